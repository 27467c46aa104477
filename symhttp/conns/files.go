package conns

const (
	// MinOpen is the lowest limit for the connections of a server.
	MinOpen = 16

	maxOpen     = 4096
	ownFiles    = 100 // that a node needs for its own work. Without requests it has some 30 open
	filesOfConn = 2   // the connection, and the blob or the connection to another node
	enoughFiles = ownFiles + filesOfConn*maxOpen
)

// DefaultMaxOpen returns how many connections a server may have, so that enough of the files that this process may open are left
// for its own work.
func DefaultMaxOpen() int { return openWithin(openFiles()) }

// openWithin is DefaultMaxOpen for a process that may open so many files.
func openWithin(files uint64) int {
	files = min(max(files, ownFiles), enoughFiles)
	return max(MinOpen, int(files-ownFiles)/filesOfConn)
}

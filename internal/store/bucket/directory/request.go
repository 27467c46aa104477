// Package directory stores the objects of a bucket as files. Package bucket uses it like a remote server: every request is
// self-contained, has a time limit, and leaves no file open. So a mount can be removed or replaced at any time.
//
// A node has a child process make the system calls. If the node itself had a file open on a hung mount, each process that it starts
// would inherit the file and hang while closing it, which would stop all validations. The node couldn't exit either.
package directory

import "time"

// An Op is the kind of a Request.
type Op int

// Kinds of requests.
const (
	Read    Op = iota // return Size bytes of Key from Offset on, or fewer at its end
	Write             // add Data to the temporary file Temp at Offset, and sync it; if Key is set, the file then becomes that object
	Discard           // delete the temporary file Temp
	List              // return a page of the objects whose keys begin with Key, and which follow After
	Remove            // delete Key
	Inspect           // compare the directory's disk with that of DataDir, and delete abandoned temporary files
	Measure           // return how full the directory's file system is
)

// OnlyReads reports whether a request of this kind leaves the directory as it is.
func (op Op) OnlyReads() bool { return op == Read || op == List || op == Measure }

// A Request is one operation on a directory.
type Request struct {
	Op    Op
	Dir   string        // an absolute path
	Limit time.Duration // after which the caller gives up; no object is replaced or deleted later than that
	// MayBeEmpty allows a directory without a backup. Otherwise such a directory counts as an empty mount point.
	MayBeEmpty bool

	Key, After, Temp, DataDir string
	Offset, Size              int64
	Data                      []byte
}

// A Response has the result of a Request, or its Fault.
type Response struct {
	Fault  Fault
	Detail string // the system's error, or the mount point for NotMounted

	Files    []File // for Read, the one that Data is from
	Data     []byte
	More     bool // the listing continues
	SameDisk bool

	Used, Avail int64 // for Measure, in bytes; both are 0 if the file system doesn't tell
}

// A File describes an object.
type File struct {
	Key      string
	Size     int64
	Modified time.Time
}

// A Fault is the reason why a request has failed, or zero.
type Fault int

// Faults.
const (
	Failed      Fault = iota + 1 // another attempt may succeed
	Missing                      // the backup is there, but the object is not
	NotAFile                     // something else has the object's name
	NoDirectory                  // the directory does not exist
	NoBackup                     // the directory exists, but may be an empty mount point
	NotMounted                   // the system declares a mount that is missing
	ReadOnly
	Denied
	Full
)

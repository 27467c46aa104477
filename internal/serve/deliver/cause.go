package deliver

import (
	"errors"
	"net"
)

// A Cause says why a download was not finished. It is the value of a metric label.
type Cause string

// Causes.
const (
	CauseClient      Cause = "client"      // the client closed the connection, or the network failed
	CauseStalled     Cause = "stalled"     // the client read nothing for too long
	CauseConnections Cause = "connections" // the client was stalled, and another one needed its connection
	CauseReplica     Cause = "replica"     // no intact replica could be read
	CauseMemory      Cause = "memory"      // all memory for downloads stayed in use
	CausePurge       Cause = "purge"       // the file was removed from the cluster
	CauseShutdown    Cause = "shutdown"    // the node stopped
)

// Causes lists all causes.
var Causes = []Cause{CauseClient, CauseStalled, CauseConnections, CauseReplica, CauseMemory, CausePurge, CauseShutdown}

// ErrPurged means that the file of a running download was deleted.
var ErrPurged = errors.New("it has been deleted")

var (
	errStopping = errors.New("the node is stopping")
	errNoMemory = errors.New("all memory for downloads is in use")
)

// CauseOf returns why the bytes of a download could not be read.
func CauseOf(err error) Cause {
	switch {
	case errors.Is(err, ErrPurged):
		return CausePurge
	case errors.Is(err, errStopping):
		return CauseShutdown
	case errors.Is(err, errNoMemory):
		return CauseMemory
	}
	return CauseReplica
}

// BreakOff ends a response that cannot be finished because of err, so that the client doesn't use the incomplete body. If a write has
// failed, the connection already knows the cause. Only the goroutine that serves the connection may call BreakOff.
func BreakOff(conn net.Conn, err error) {
	if c, ok := conn.(aborter); ok {
		c.Abort(CauseOf(err))
	}
	if c, ok := conn.(interface{ BreakOff() }); ok {
		c.BreakOff()
	}
}

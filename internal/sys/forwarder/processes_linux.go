package forwarder

import (
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/procfs"
)

// socketName returns the target of a socket's link in /proc/PID/fd.
func socketName(inode uint32) string { return fmt.Sprintf("socket:[%d]", inode) }

// socketsOfForwarders returns the open files of the forwarders that this process may inspect: those of its own account, or all for root.
func socketsOfForwarders() (names []string) {
	all, _ := procfs.AllProcs() // without /proc, no program is known
	for _, p := range all {
		if known.isForwarder(p) {
			targets, _ := p.FileDescriptorTargets()
			names = append(names, targets...)
		}
	}
	return names
}

// namesLast is how long a process is assumed to keep its name. Reading all names for each connection would take milliseconds.
const namesLast = time.Second

var known processNames

// processNames remembers which processes are forwarders.
type processNames struct {
	mu         sync.Mutex
	since      time.Time
	forwarders map[int]bool // by process ID
}

func (n *processNames) isForwarder(p procfs.Proc) bool {
	if is, ok := n.remembered(p.PID); ok {
		return is
	}
	name, err := p.Comm()
	if err != nil { // it has ended
		return false
	}
	is := isProgram(name)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.forwarders[p.PID] = is
	return is
}

func (n *processNames) remembered(pid int) (is, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.since) > namesLast {
		n.since, n.forwarders = time.Now(), map[int]bool{}
	}
	is, ok = n.forwarders[pid]
	return is, ok
}

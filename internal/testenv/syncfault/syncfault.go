// Package syncfault makes the system calls fsync, fdatasync and syncfs fail, in a function or in the programs that it starts. It
// uses seccomp notifications (see seccomp_unotify(2)), so the code under test needs no hooks, and the test doesn't need root. On
// systems other than Linux 5.19 or later, the test is skipped.
//
// The writes before a failed sync stay in the page cache, as they do after a real failure. Power cuts are not simulated.
package syncfault

import (
	"path/filepath"
	"sync/atomic"
	"syscall"
)

// A Call is a sync that is about to run.
type Call struct {
	Thread int    // a signal to this ID reaches the calling process
	Path   string // of the file or directory
}

// A Policy returns the error for a call, or 0 to let it run. It is called for one call at a time, while the caller waits.
type Policy func(Call) syscall.Errno

// FailNth returns a Policy that fails the nth sync of the file with this base name, counted from 1. A bbolt commit has two: one
// for its pages, and one for its meta page. A commit that enlarges the file has another one before those.
func FailNth(name string, n int, errno syscall.Errno) Policy {
	var seen atomic.Int64
	return func(c Call) syscall.Errno {
		if filepath.Base(c.Path) == name && seen.Add(1) == int64(n) {
			return errno
		}
		return 0
	}
}

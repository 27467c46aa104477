//go:build !windows

package lockfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// Lock takes a lock on f that ends with Close, or with the process. It does not
// wait: while another open file has the lock it is an error.
func Lock(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) }

// LockShared is Lock, but others may have a shared lock at the same time.
func LockShared(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) }

// release ignores errors: the file system may have no locks, and closing f ends the lock soon anyway.
func release(f *os.File) { _ = unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// Taken reports whether a lock failed because another open file has it.
func Taken(err error) bool { return errors.Is(err, unix.EWOULDBLOCK) }

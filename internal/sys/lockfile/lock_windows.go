package lockfile

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// Lock takes a lock on f that ends with Close, or with the process. It does not
// wait: while another open file has the lock it is an error.
func Lock(f *os.File) error { return lock(f, windows.LOCKFILE_EXCLUSIVE_LOCK) }

// LockShared is Lock, but others may have a shared lock at the same time.
func LockShared(f *os.File) error { return lock(f, 0) }

func lock(f *os.File, flags uint32) error {
	const all = ^uint32(0)
	return windows.LockFileEx(windows.Handle(f.Fd()), flags|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, all, all, new(windows.Overlapped))
}

// release does nothing, because child processes do not share the locks of their parent on Windows.
func release(*os.File) {}

// Taken reports whether a lock failed because another open file has it.
func Taken(err error) bool { return errors.Is(err, windows.ERROR_LOCK_VIOLATION) }

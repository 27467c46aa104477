// Package lockfile locks files for as long as a process lives.
//
// Closing a file does not always end its lock at once. A child process that is just starting shares the open files of its
// parent, and their locks, until its program is loaded. So end a lock with Close, or with a Holder.
package lockfile

import (
	"io/fs"
	"os"
)

// Close ends the lock of f, if it has one, and closes f.
func Close(f *os.File) error {
	release(f)
	return f.Close()
}

// A Holder opens a file for a library that locks it, and later closes it without unlocking. bbolt does that to read-only files.
type Holder struct {
	File *os.File // the first file that was opened, or nil
}

// OpenFile is os.OpenFile, to be called by the library.
func (h *Holder) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(name, flag, perm)
	if h.File == nil {
		h.File = f
	}
	return f, err
}

// Release ends the lock, if there is one. Call it just before the library closes the file.
func (h *Holder) Release() {
	if h.File != nil {
		release(h.File)
	}
}

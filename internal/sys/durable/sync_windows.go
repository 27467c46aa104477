package durable

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// Sync makes a file or the entries of a directory survive a crash of the machine. Both need a handle with write access.
func Sync(path string) error {
	fi, err := os.Stat(path)
	if err != nil {
		return err
	}
	flush := func() error {
		f, err := openShared(path, windows.GENERIC_WRITE)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	}
	if fi.IsDir() {
		_ = flush() // NTFS can flush a directory, but shares and other file systems refuse with various errors
		return nil
	}
	return retry(flush)
}

// SyncDirIn is Sync for a directory inside root. It ignores the function, because root can't open a directory for writing.
func SyncDirIn(root *os.Root, dir string, _ func(*os.File) error) error {
	return Sync(filepath.Join(root.Name(), dir))
}

package durable

import (
	"errors"
	"os"
)

// Sync makes a file survive a crash of the machine. NTFS sees to directories by itself, and
// refuses to be asked.
func Sync(path string) error {
	fi, err := os.Stat(path)
	if err != nil || fi.IsDir() {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

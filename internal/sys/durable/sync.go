//go:build !windows

// Package durable brings to the disk what programs have written.
package durable

import (
	"errors"
	"os"
	"syscall"
)

// Sync makes a file, or the names in a directory, survive a crash of the machine.
func Sync(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// SyncDirIn is Sync for a directory inside root, which it opens and passes to sync. It accepts network file systems that can't sync a
// directory, because their servers store each change before they confirm it.
func SyncDirIn(root *os.Root, dir string, sync func(*os.File) error) error {
	f, err := root.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := sync(f); !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

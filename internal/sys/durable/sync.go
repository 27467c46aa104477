//go:build !windows

// Package durable brings to the disk what programs have written.
package durable

import (
	"errors"
	"os"
)

// Sync makes a file, or the names in a directory, survive a crash of the machine.
func Sync(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

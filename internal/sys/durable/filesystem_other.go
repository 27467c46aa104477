//go:build !linux

package durable

import (
	"errors"
	"os"
)

// SyncableFileSystem returns false, because only Linux can sync one file system and wait for that.
func SyncableFileSystem(*os.File) (device uint64, ok bool) { return 0, false }

// SyncFileSystem is not supported.
func SyncFileSystem(*os.File) error { return errors.ErrUnsupported }

// WriteError is not supported.
func WriteError(*os.File) error { return errors.ErrUnsupported }

//go:build !linux

package durable

import (
	"errors"
	"os"
)

// syncableFileSystem returns false, because only Linux can sync one file system and wait for that.
func syncableFileSystem(*os.File) (device uint64, ok bool) { return 0, false }

// syncFileSystem is not supported.
func syncFileSystem(*os.File) error { return errors.ErrUnsupported }

// writeError is not supported.
func writeError(*os.File) error { return errors.ErrUnsupported }

//go:build !windows

package durable

import (
	"errors"
	"os"
	"syscall"
)

// Open is os.Open. On Windows, too, others can rename and remove the file while it is open.
func Open(path string) (*os.File, error) { return os.Open(path) }

// Rename is os.Rename. On Windows it retries while another program has the file open.
func Rename(from, to string) error { return os.Rename(from, to) }

// RenameIn is Rename for two paths inside root.
func RenameIn(root *os.Root, from, to string) error { return root.Rename(from, to) }

// Remove is os.Remove. On Windows it retries while another program has the file open.
func Remove(path string) error { return os.Remove(path) }

// IsNoSpace reports whether an error says that the disk is full.
func IsNoSpace(err error) bool { return errors.Is(err, syscall.ENOSPC) }

// IsReadOnly reports whether an error says that the file system is read-only.
func IsReadOnly(err error) bool { return errors.Is(err, syscall.EROFS) }

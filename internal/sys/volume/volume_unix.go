//go:build !windows

package volume

import (
	"os"

	"golang.org/x/sys/unix"
)

// Usage returns the bytes that anyone uses on the file system of a path, and those that are available to this process.
func Usage(path string) (used, avail int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return 0, 0, &os.PathError{Op: "statfs", Path: path, Err: err}
	}
	block := int64(st.Bsize) //nolint:unconvert // it has another type on macOS
	return (int64(st.Blocks) - int64(st.Bfree)) * block, int64(st.Bavail) * block, nil
}

// fileSystemOf returns the device number of a directory's file system.
func fileSystemOf(path string) (uint64, error) {
	var st unix.Stat_t
	err := unix.Stat(path, &st)
	return uint64(st.Dev), err //nolint:unconvert // macOS has another type
}

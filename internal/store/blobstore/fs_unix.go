//go:build unix

package blobstore

import (
	"os"

	"golang.org/x/sys/unix"
)

// Usage implements FS.
func (OS) Usage(path string) (used, avail int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return 0, 0, &os.PathError{Op: "statfs", Path: path, Err: err}
	}
	block := int64(st.Bsize)
	return (int64(st.Blocks) - int64(st.Bfree)) * block, int64(st.Bavail) * block, nil
}

// onDifferentDisks reports whether two paths are known to be on different file systems.
func onDifferentDisks(a, b string) bool {
	var first, second unix.Stat_t
	return unix.Stat(a, &first) == nil && unix.Stat(b, &second) == nil && first.Dev != second.Dev
}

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

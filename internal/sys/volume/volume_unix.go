//go:build !windows

package volume

import "golang.org/x/sys/unix"

// fileSystemOf returns the device number of a directory's file system.
func fileSystemOf(path string) (uint64, error) {
	var st unix.Stat_t
	err := unix.Stat(path, &st)
	return uint64(st.Dev), err //nolint:unconvert // macOS has another type
}

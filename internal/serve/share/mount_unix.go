//go:build !windows

package share

import (
	"path/filepath"

	"golang.org/x/sys/unix"
)

// isDeviceRoot reports whether a directory is the root, or on another device than its parent.
func isDeviceRoot(dir string) bool {
	var own, parent unix.Stat_t
	if unix.Stat(dir, &own) != nil || unix.Stat(filepath.Dir(dir), &parent) != nil {
		return false
	}
	return own.Dev != parent.Dev || own.Ino == parent.Ino
}

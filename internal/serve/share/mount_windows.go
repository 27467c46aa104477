package share

import (
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"
)

// isMountPoint reports whether a directory is the root of a drive, or a folder in which a volume is mounted.
func isMountPoint(dir string) bool {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return false
	}
	volume := make([]uint16, windows.MAX_LONG_PATH)
	if windows.GetVolumePathName(name, &volume[0], uint32(len(volume))) != nil {
		return false
	}
	return strings.EqualFold(filepath.Clean(windows.UTF16ToString(volume)), filepath.Clean(dir))
}

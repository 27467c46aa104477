package blobstore

import (
	"os"

	"golang.org/x/sys/windows"
)

// Usage implements FS.
func (OS) Usage(path string) (used, avail int64, err error) {
	p, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return 0, 0, err
	}
	var free, total, totalFree uint64
	if err := windows.GetDiskFreeSpaceEx(p, &free, &total, &totalFree); err != nil {
		return 0, 0, &os.PathError{Op: "GetDiskFreeSpaceEx", Path: path, Err: err}
	}
	return int64(total - totalFree), int64(free), nil
}

// onDifferentDisks reports whether two paths are known to be on different volumes.
func onDifferentDisks(a, b string) bool {
	first, firstErr := volumeOf(a)
	second, secondErr := volumeOf(b)
	return firstErr == nil && secondErr == nil && first != second
}

// volumeOf returns the serial number of a directory's volume. It follows links and junctions.
func volumeOf(path string) (uint32, error) {
	dir, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer dir.Close()
	var info windows.ByHandleFileInformation
	err = windows.GetFileInformationByHandle(windows.Handle(dir.Fd()), &info)
	return info.VolumeSerialNumber, err
}

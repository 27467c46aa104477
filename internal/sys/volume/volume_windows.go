package volume

import (
	"os"
	"strings"

	"golang.org/x/sys/windows"
)

// Usage returns the bytes that anyone uses on the volume of a path, and those that are available to this process.
func Usage(path string) (used, avail int64, err error) {
	p, err := windows.UTF16PtrFromString(strings.TrimSuffix(path, `\`) + `\`) // a UNC path needs the backslash
	if err != nil {
		return 0, 0, err
	}
	var free, total, totalFree uint64
	if err := windows.GetDiskFreeSpaceEx(p, &free, &total, &totalFree); err != nil {
		return 0, 0, &os.PathError{Op: "GetDiskFreeSpaceEx", Path: path, Err: err}
	}
	return int64(total - totalFree), int64(free), nil
}

// fileSystemOf returns the serial number of a directory's volume. It follows links and junctions.
func fileSystemOf(path string) (uint64, error) {
	dir, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer dir.Close()
	var info windows.ByHandleFileInformation
	err = windows.GetFileInformationByHandle(windows.Handle(dir.Fd()), &info)
	return uint64(info.VolumeSerialNumber), err
}

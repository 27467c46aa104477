package volume

import (
	"os"

	"golang.org/x/sys/windows"
)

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

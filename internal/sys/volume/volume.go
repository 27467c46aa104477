// Package volume finds out where a directory is stored, and how full that place is. Its functions block for as long as the file system does.
package volume

import "slices"

// Differ reports whether two directories are known to be on different file systems.
func Differ(a, b string) bool {
	first, firstErr := fileSystemOf(a)
	second, secondErr := fileSystemOf(b)
	return firstErr == nil && secondErr == nil && first != second
}

// MayShareDisk reports whether the failure of one disk may destroy both directories. Only on Linux does it recognize partitions,
// logical volumes and subvolumes of the same disk. It can't see through a hypervisor or a file server.
func MayShareDisk(a, b string) bool {
	if !Differ(a, b) {
		return true
	}
	others := disksOf(b)
	return slices.ContainsFunc(disksOf(a), func(disk string) bool { return slices.Contains(others, disk) })
}

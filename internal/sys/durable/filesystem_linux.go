package durable

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncableFileSystem returns the device number of a file's file system, if syncFileSystem works for it. It doesn't for FUSE and some
// network file systems, which don't pass the call on to their server.
func syncableFileSystem(f *os.File) (device uint64, ok bool) {
	var fileSystem unix.Statfs_t
	var file unix.Stat_t
	if unix.Fstatfs(int(f.Fd()), &fileSystem) != nil || unix.Fstat(int(f.Fd()), &file) != nil {
		return 0, false
	}
	switch uint32(fileSystem.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
		return file.Dev, true
	}
	return 0, false
}

// syncFileSystem makes all earlier changes to the file system of f survive a crash of the machine. Call writeError for each file too,
// because kernels before 5.8 report no errors here.
func syncFileSystem(f *os.File) error {
	if err := unix.Syncfs(int(f.Fd())); err != nil {
		return &os.PathError{Op: "syncfs", Path: f.Name(), Err: err}
	}
	return f.Sync() // without a journal, ext4 writes its last blocks after it has flushed the disk's cache
}

// writeError returns the error with which the system has failed to write a file to the disk since it was opened.
func writeError(f *os.File) error {
	if err := unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WAIT_AFTER); err != nil {
		return &os.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}

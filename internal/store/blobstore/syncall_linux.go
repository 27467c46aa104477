package blobstore

import (
	"fmt"
	"os"
	"slices"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// maxUnwritten is how many bytes may wait for the disks of the machine. Beyond that a push does not sync the file system,
// because it would wait for the files of others.
const maxUnwritten = 128 << 20

// openSyncAll returns the syncAll of a syncGroup for the file system of dir, or nil. Call it before the first write, because
// syncfs reports the errors since dir was opened.
func openSyncAll(dir string) (syncAll func() bool, release func()) {
	proc, err := procfs.NewDefaultFS()
	if err != nil || !reliableSyncfs(dir) {
		return nil, func() {}
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, func() {}
	}
	failed := false // final, because the kernel reports an error once, and the damaged file may be in a later group
	return func() bool {
		m, err := proc.Meminfo()
		if failed || err != nil || m.DirtyBytes == nil || m.WritebackBytes == nil || *m.DirtyBytes+*m.WritebackBytes > maxUnwritten {
			return false
		}
		// The fsync flushes the cache of the disk after the last write, and reports a failed journal.
		failed = unix.Syncfs(int(f.Fd())) != nil || f.Sync() != nil
		return !failed
	}, func() { f.Close() }
}

// reliableSyncfs reports whether syncfs equals an fsync of every file. Before Linux 5.8 it hides errors, and file systems such
// as FUSE do not pass it on.
func reliableSyncfs(dir string) bool {
	var system unix.Utsname
	var fs unix.Statfs_t
	if unix.Uname(&system) != nil || unix.Statfs(dir, &fs) != nil {
		return false
	}
	var major, minor int
	if _, err := fmt.Sscanf(unix.ByteSliceToString(system.Release[:]), "%d.%d", &major, &minor); err != nil {
		return false
	}
	return slices.Compare([]int{major, minor}, []int{5, 8}) >= 0 && (fs.Type == unix.EXT4_SUPER_MAGIC || fs.Type == unix.XFS_SUPER_MAGIC)
}

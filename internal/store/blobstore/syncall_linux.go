package blobstore

import (
	"fmt"
	"os"
	"slices"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// maxUnwritten limits the dirty data on the machine, in bytes. Above it, a push does not sync the whole file system, because it
// would have to wait for other processes' writes.
const maxUnwritten = 128 << 20

// openSyncAll returns a function that syncs the whole file system containing dir and reports success, or nil if syncfs is
// unreliable there. Call it before the first write, because syncfs reports only errors that occurred after dir was opened.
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
		if failed {
			return false
		}
		m, err := proc.Meminfo()
		if err != nil || m.DirtyBytes == nil || m.WritebackBytes == nil {
			return false
		}
		if *m.DirtyBytes+*m.WritebackBytes > maxUnwritten {
			return false
		}
		err = unix.Syncfs(int(f.Fd()))
		if err == nil {
			err = f.Sync() // flushes the disk cache after the last write, and reports a failed journal
		}
		failed = err != nil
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

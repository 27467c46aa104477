package clustertest

import (
	"os"
	"testing"

	"symkeep/internal/store/blobstore"
)

// MemoryDir is t.TempDir, but in memory if the system has room there. A catalog syncs thousands of writes in a minute of virtual
// time. On a disk, the test would mostly wait for them, and would slow down the tests that run in real time.
func MemoryDir(t testing.TB) string {
	t.Helper()
	const shared, needed = "/dev/shm", 1 << 30
	if _, free, err := (blobstore.OS{}).Usage(shared); err != nil || free < needed {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(shared, "symkeep-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

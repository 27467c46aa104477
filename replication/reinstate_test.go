package replication_test

import (
	"os"
	"sync/atomic"
	"syscall"
	"testing"

	"symkeep/internal/store/blobstore"
)

// A flakyDisk fails to open blobs while broken is set.
type flakyDisk struct {
	blobstore.OS
	broken atomic.Bool
}

func (d *flakyDisk) Open(path string) (*os.File, error) {
	if d.broken.Load() {
		return nil, &os.PathError{Op: "open", Path: path, Err: syscall.EIO}
	}
	return d.OS.Open(path)
}

// TestOnlyReplicaSurvivesReadError expects that a replica returns from the quarantine when the disk works again.
func TestOnlyReplicaSurvivesReadError(t *testing.T) {
	t.Parallel()
	c, disk := newCluster(t, 1), new(flakyDisk)
	a := c.add(0, options{store: func(s *blobstore.Config) { s.FS = disk }})
	a.run()
	e := a.push("a", raw(1, 1000))
	disk.broken.Store(true)
	a.r.Suspect(e.Digest, syscall.EIO)
	c.await("nobody listed", c.holders(e.Digest, 0))
	disk.broken.Store(false)
	a.passes()
	c.await("the replica listed again", c.holders(e.Digest, 1))
	c.honest(e.Digest)
}

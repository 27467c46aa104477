package bucketbackup

import (
	"context"
	"io/fs"
	"path/filepath"
	"sync"

	"symkeep/internal/store/bucket/directory"
)

const blockSize = 4096

// A disk simulates a small file system in a real directory.
type disk struct {
	size     int64
	hasQuota bool // the disk appears to be empty, even when it is full
	dir      string

	mu      sync.Mutex
	client  directory.Client
	foreign int64 // bytes of other programs
}

// leave lets another program fill all but that many bytes.
func (d *disk) leave(free int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.foreign += d.free() - free
}

func (d *disk) free() int64 {
	free := d.size - d.foreign
	filepath.WalkDir(d.dir, func(_ string, e fs.DirEntry, _ error) error {
		if info, err := e.Info(); err == nil && !e.IsDir() {
			free -= (info.Size() + blockSize - 1) / blockSize * blockSize
		}
		return nil
	})
	return free
}

func (d *disk) Do(ctx context.Context, r directory.Request) (directory.Response, error) {
	if r.Op != directory.Write && r.Op != directory.Measure {
		resp, err := d.client.Do(ctx, r)
		resp.SameDisk = false
		return resp, err
	}
	d.mu.Lock()
	free := d.free()
	d.mu.Unlock()
	switch {
	case r.Op == directory.Measure && d.hasQuota:
		return directory.Response{Avail: d.size}, nil
	case r.Op == directory.Measure:
		return directory.Response{Used: d.size - free, Avail: max(free, 0)}, nil
	case int64(len(r.Data)) > free:
		return directory.Response{Fault: directory.Full}, nil
	}
	return d.client.Do(ctx, r)
}

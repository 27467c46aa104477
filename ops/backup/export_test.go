package backup

import (
	"context"
	"io"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
	backupfile "symkeep/raftfsm/backup"
)

// For the tests.
var (
	WriteWhole = writeWhole
	LeftAfter  = leftAfter
	KeepPause  = keepPause
)

// SetFreeSpace makes all disks report so many free bytes until the test ends.
func SetFreeSpace(t *testing.T, free func(dir string) int64) {
	old := diskUsage
	diskUsage = func(dir string) (int64, int64, error) { return 1, free(dir), nil }
	t.Cleanup(func() { diskUsage = old })
}

// Record records in dir that the backup in file uses it.
func Record(ctx context.Context, dir, file string) error { return recordAs(ctx, dir, file, file) }

// SaveFrom saves a server's catalog to a file.
func SaveFrom(ctx context.Context, c *api.Client, file string) (backupfile.Info, error) {
	to := destination{file: file}
	next, err := saveFrom(ctx, c, to)
	if err != nil {
		return next.Info, err
	}
	return next.Info, to.publish(ctx, next, 0)
}

// Keep brings one blob to a folder, and returns how many were brought, are lost in the cluster, and are missing.
func Keep(ctx context.Context, dir string, clients []*api.Client, d catalog.Digest) (fetched, gone, missing int64, err error) {
	out := &result{}
	k := &keeper{clients: clients, dir: dir, env: ops.Env{Stderr: io.Discard, Now: time.Now}, out: out}
	err = k.one(ctx, backupfile.Blob{Digest: d})
	return out.Fetched, out.Gone, out.Missing, err
}

// KeepAll brings blobs to a folder as a save does, and returns how many were brought.
func KeepAll(ctx context.Context, dir string, c *api.Client, blobs []backupfile.Blob) (fetched int64, err error) {
	k := &keeper{clients: []*api.Client{c}, dir: dir, env: ops.Env{Stderr: io.Discard, Now: time.Now}, out: &result{}}
	err = k.allOf(ctx, func(visit func(backupfile.Blob) error) error {
		for _, b := range blobs {
			if err := visit(b); err != nil {
				return err
			}
		}
		return nil
	})
	return k.out.Fetched, err
}

// LockForSave locks a directory of blobs as a save does.
func LockForSave(ctx context.Context, dir string) (unlock func(), err error) {
	return lockBlobs(ctx, dir, forSave)
}

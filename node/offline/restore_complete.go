package offline

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

var errIncomplete = errors.New("a blob is missing")

// findComplete names the newest older backup that has all its files, if the restored one doesn't. A directory that was copied during
// a push has catalogs that are newer than its blobs. A bucket isn't searched, because that may download hundreds of catalogs.
func (r *restore) findComplete(ctx context.Context, _ *raftfsm.FSM) error {
	if r.result.Servable == r.result.Packages || !r.bucket.URL().IsDirectory() {
		return nil
	}
	present := map[catalog.Digest]backup.Blob{}
	check := func(b backup.Blob) error {
		if present[b.Digest] == b {
			return nil
		}
		if slices.Contains(r.result.Blobs.Lost, b.Digest) { // its object may be corrupt
			return errIncomplete
		}
		_, err := repo.StatBlob(ctx, r.bucket, catalog.Blob{Digest: b.Digest, Gen: b.Gen, Packed: b.Packed})
		if err == nil {
			present[b.Digest] = b
		}
		return err
	}
	for l, err := range r.backups(ctx) {
		if err != nil { // the restore itself has succeeded
			break
		}
		if l.Key >= r.result.Object {
			continue
		}
		r.report("looking for a complete backup: %s", l.Key)
		if savedcatalog.EachBlob(ctx, r.bucket, l.Key, check) == nil {
			r.result.NewestComplete = l.Key
			break
		}
	}
	return ctx.Err()
}

package bucketbackup

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// DiscardBackup deletes a backup that a take-over kept. It retires the blobs that only this backup needs, so that the leader
// deletes them later. The cluster must have a complete backup of its own.
func (s *Service) DiscardBackup(ctx context.Context, r api.DiscardBackupRequest) (st api.BucketStatus, err error) {
	b, err := s.current(ctx)
	switch {
	case err != nil:
		return st, err
	case b.ReadOnly:
		return st, s.rejection(repo.ErrNotBackingUp)
	case !b.Chain.Keeps(r.Key):
		return st, errmsg.New(catalog.ErrNotFound, remedy.Say("use a name that `symkeep bucket status` lists as \"kept\""),
			"%.80q is not a kept backup", r.Key)
	case b.Backup.Key == "":
		return st, errmsg.New(catalog.ErrConflict, remedy.Say("run `symkeep bucket backup` first"),
			"this cluster has no complete backup of its own yet")
	}
	audit.Describe(ctx, "discarded the kept backup %s", r.Key)
	if err := s.deleteKept(ctx, r.Key); err != nil {
		return st, s.rejection(err)
	}
	return s.propose(ctx, raftfsm.RecordChain{Number: b.Number, After: s.Catalog.Bucket().Chain.Newest.Number, Discard: r.Key})
}

// deleteKept confirms that this cluster owns the bucket, retires the blobs that only the kept backup needs, and deletes its
// catalog.
func (s *Service) deleteKept(ctx context.Context, key string) error {
	store, err := s.Link.Current()
	if err != nil {
		return err
	}
	if err := s.reconcileChain(ctx, store); err != nil {
		return err
	}
	err = s.retireBlobsOf(ctx, store, key)
	if err != nil && !savedcatalog.IsLost(err) { // the blobs of a lost catalog stay as unknown objects
		return err
	}
	return store.Remove(ctx, key)
}

// retireBlobsOf reads the backup with the given key, and commits as retired all its blobs that this cluster does not know.
func (s *Service) retireBlobsOf(ctx context.Context, store *repo.Store, key string) error {
	var unknown []raftfsm.Retiree
	err := savedcatalog.EachBlob(ctx, store.Bucket, key, func(b backup.Blob) error {
		row, err := s.Catalog.Blob(b.Digest)
		if errors.Is(err, catalog.ErrNotFound) || (row.Retired && row.Gen < b.Gen) {
			unknown = append(unknown, raftfsm.Retiree{Digest: b.Digest, Gen: b.Gen})
			return nil
		}
		return err
	})
	if err != nil { // the list may be wrong
		return err
	}
	for blobs := range slices.Chunk(unknown, pageRows) {
		_, err := s.Cluster.Propose(ctx, raftfsm.RecordChain{Number: store.Number, After: s.Catalog.Bucket().Chain.Newest.Number, Retire: blobs})
		if err != nil {
			return err
		}
	}
	return nil
}

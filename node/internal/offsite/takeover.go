package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/backing"
	"symkeep/internal/store/bucket"
	"symkeep/internal/sys/sleep"
	"symkeep/node/cluster"
	"symkeep/node/internal/saved"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// TakeOverBucket makes this cluster the owner, unless a newer backup has packages that it never had.
func (s *Service) TakeOverBucket(ctx context.Context) (api.BucketStatus, error) {
	return s.takeOver(ctx, false)
}

// TakeOverDespiteNewer makes this cluster the owner, and keeps the newer backups that have other packages.
func (s *Service) TakeOverDespiteNewer(ctx context.Context) (api.BucketStatus, error) {
	return s.takeOver(ctx, true)
}

func (s *Service) takeOver(ctx context.Context, despiteNewer bool) (st api.BucketStatus, err error) {
	b, err := s.current(ctx)
	if err != nil {
		return st, err
	}
	store, err := s.Link.Current()
	if err != nil {
		return st, s.refusal(err)
	}
	next, err := s.planSuccession(ctx, store, b)
	if err != nil {
		return st, s.refusal(err)
	}
	if len(next.others) > 0 && !despiteNewer {
		o := next.others[0]
		return st, fmt.Errorf("the newer backup %s has %s that this cluster never had (%s), so nothing was changed: restore that backup with "+
			"`symkeep backup restore`, or add --despite-newer to continue without them: %w",
			o.Key, render.Count(o.Count, "package"), render.PackageNames(o.Packages), catalog.ErrConflict)
	}
	revived, err := saved.Revived(ctx, store.Bucket, s.Catalog) // the leader will replace the list
	if err != nil && !errors.Is(err, bucket.ErrArchived) {
		return st, s.refusal(err)
	}
	if err := s.claim(ctx, &b.BucketSettings, claimTakeOver); err != nil {
		return st, err
	}
	sleep.For(ctx, 2*backing.OwnerValid) // until the former owner has noticed
	found, _, err := backing.NewestLink(ctx, store.Bucket)
	if err != nil {
		return st, s.refusal(err)
	}
	if !found.Is(next.found) {
		return st, fmt.Errorf("the bucket got the backup %s during the take-over: repeat the command: %w", found.Key, catalog.ErrConflict)
	}
	c := raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings, TakeOver: true, At: s.Now().UTC(), Chain: next.chain}
	st, err = s.propose(ctx, c)
	if st.Revived = revived; err != nil || next.chain == nil || next.chain.Newest.Number == 0 {
		return st, err
	}
	if err := store.Publish(ctx, next.chain.Newest); err != nil {
		s.Logger.Warn("link of the take-over not written, the leader will retry", "err", err)
	}
	return st, nil
}

// A succession says how this cluster would continue the history of a bucket.
type succession struct {
	found  catalog.ChainLink // the end of the chain in the bucket
	others []api.OtherBackup // newer backups with packages that this cluster never had
	chain  *catalog.Chain    // keeps the others; nil below the feature level
}

// planSuccession only reads the bucket. b is this cluster's record of it.
func (s *Service) planSuccession(ctx context.Context, store *backing.Store, b catalog.Bucket) (next succession, err error) {
	if next.found, _, err = backing.NewestLink(ctx, store.Bucket); err != nil {
		return next, err
	}
	if err := cluster.RequireLevel(s.Catalog, raftfsm.FeatureChain); err != nil {
		if next.found.Number > 0 {
			return next, fmt.Errorf("the bucket has the newer backup %s, and its chain %w", next.found.Key, err)
		}
		return next, nil
	}
	last := b.Chain.Newest
	if next.found.Displaces(last) {
		last = next.found
	}
	others, err := s.newerBackups(ctx, store, b, last)
	if err != nil {
		return next, err
	}
	next.chain = &catalog.Chain{}
	for _, k := range slices.Concat(b.Chain.Kept, last.Kept) {
		switch _, err := store.Stat(ctx, k.Key); {
		case errors.Is(err, bucket.ErrMissing), next.chain.Keeps(k.Key):
		case err != nil && !errors.Is(err, bucket.ErrArchived):
			return next, err
		default:
			next.chain.Kept = append(next.chain.Kept, k)
		}
	}
	for _, o := range others {
		if o.Count > 0 && !next.chain.Keeps(o.Key) {
			next.others, next.chain.Kept = append(next.others, o), append(next.chain.Kept, catalog.KeptBackup{Key: o.Key, Packages: o.Count})
		}
	}
	if last.Number > 0 { // a new link displaces every copy of this cluster at once
		last.Number++
		last.TakeOver, last.Kept, last.State = last.Number, next.chain.Kept, s.Catalog.Info().Hash
		next.chain.Newest = last
	}
	return next, nil
}

// newerBackups compares this cluster with the newest backup of each history: the chain that ends with last, a cluster that has
// objected, and a cluster that writes no links.
func (s *Service) newerBackups(ctx context.Context, store *backing.Store, b catalog.Bucket, last catalog.ChainLink) (others []api.OtherBackup, err error) {
	for l := last; l.Key != "" && (l.Number == 0 || !l.Is(b.Chain.Newest) && l.State != b.Chain.Restored); {
		other, err := s.compareWith(ctx, store, l.Key)
		if err == nil {
			others = append(others, other)
			break
		}
		if !saved.IsLost(err) {
			return nil, err
		}
		s.Logger.Warn("newer backup is missing or damaged, so its packages are unknown", "key", l.Key, "err", err)
		if l, err = backing.Predecessor(ctx, store.Bucket, l); err != nil {
			return nil, err
		}
	}
	objection, err := backing.StandingObjection(ctx, store.Bucket, last)
	if err != nil {
		return nil, err
	}
	if objection.Backup != "" && objection.Backup != b.Chain.Newest.Key {
		other, err := s.compareWith(ctx, store, objection.Backup)
		if err != nil && !saved.IsLost(err) {
			return nil, err
		}
		others = append(others, other)
	}
	after := cmp.Or(last.Key, b.Upload.Key)
	catalogs, err := backing.SearchCatalogs(ctx, store.Bucket, after)
	if err != nil {
		return nil, err
	}
	other, err := s.outsider(ctx, store, catalogs, after)
	return append(others, other), err
}

// DiscardBackup deletes a kept backup. It retires the blobs that only this backup has, so the leader deletes them as usual.
func (s *Service) DiscardBackup(ctx context.Context, r api.DiscardBackupRequest) (st api.BucketStatus, err error) {
	b, err := s.current(ctx)
	switch {
	case err != nil:
		return st, err
	case b.ReadOnly:
		return st, errReadOnly
	case !b.Chain.Keeps(r.Key):
		return st, fmt.Errorf("backup %.80q is not kept: wanted a name from a line \"kept\" of `symkeep bucket status`: %w", r.Key, catalog.ErrNotFound)
	case b.Backup.Key == "":
		return st, fmt.Errorf("this cluster has no complete backup of its own yet: run `symkeep bucket backup` first: %w", catalog.ErrConflict)
	}
	audit.Describe(ctx, "discarded the kept backup %s", r.Key)
	store, err := s.Link.Current()
	if err == nil {
		err = s.examine(ctx, store)
	}
	if err == nil {
		err = s.retireBlobsOf(ctx, store, r.Key)
	}
	if err == nil || saved.IsLost(err) { // the blobs of a lost catalog stay as unknown objects
		err = store.Remove(ctx, r.Key)
	}
	if err != nil {
		return st, s.refusal(err)
	}
	return s.propose(ctx, raftfsm.RecordChain{Number: b.Number, After: s.Catalog.Bucket().Chain.Newest.Number, Discard: r.Key})
}

func (s *Service) retireBlobsOf(ctx context.Context, store *backing.Store, key string) error {
	var unknown []raftfsm.Retiree
	err := saved.Verify(ctx, store.Bucket, key, func(b backup.Blob) error {
		row, err := s.Catalog.Blob(b.Digest)
		if errors.Is(err, catalog.ErrNotFound) || row.Retired && row.Gen < b.Gen {
			unknown, err = append(unknown, raftfsm.Retiree{Digest: b.Digest, Gen: b.Gen}), nil
		}
		return err
	})
	for blobs := range slices.Chunk(unknown, pageRows) {
		if err == nil {
			_, err = s.Cluster.Propose(ctx, raftfsm.RecordChain{Number: store.Number, After: s.Catalog.Bucket().Chain.Newest.Number, Retire: blobs})
		}
	}
	return err
}

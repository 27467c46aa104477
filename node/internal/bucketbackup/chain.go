package bucketbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
)

// reconcileChain compares the bucket's backup chain with the local catalog, and returns nil if this cluster may continue the
// chain.
//
// It writes to both the bucket and Raft. If another cluster has saved a newer backup, it writes an objection and records that this
// cluster is displaced. Otherwise it restores a lost owner object, repairs the end of the chain (on the leader), and records any
// objection from another cluster.
func (s *Service) reconcileChain(ctx context.Context, store *repo.Store) error {
	ownerErr := store.CheckID(ctx)
	if ownerErr != nil && !errors.Is(ownerErr, repo.ErrNotOwner) {
		return ownerErr
	}
	chain, err := repo.ReadChain(ctx, store.Bucket)
	if err != nil {
		return err
	}
	s.objectionUnreadable.Store(slices.Contains(chain.Unreadable, repo.ObjectionKey))
	if ownerErr != nil || len(chain.Unreadable) > 0 { // another cluster may not have been able to object, so the wait starts again
		s.reachableSince.Store(new(time.Now()))
	}
	b := s.Catalog.Bucket()
	if !chain.Published || !chain.Newest.Is(b.Chain.Newest) || ownerErr != nil {
		if err := s.Cluster.ConfirmApplied(ctx); err != nil { // the local catalog may not know this cluster's newest link yet
			return err
		}
		b = s.Catalog.Bucket()
	}
	own := b.Chain.Newest
	if store.URL().IsDirectory() && errors.Is(ownerErr, repo.ErrOtherOwner) && b.Writable() {
		if err := s.checkRelated(ctx, store, own); err != nil {
			return err
		}
	}
	diskChanged := ownerErr == nil && isOtherDisk(b, chain)
	s.diskChanged.Store(diskChanged)
	switch {
	case !store.IsCurrent():
		return repo.ErrNoBucket
	case diskChanged:
		return errDiskChanged
	case chain.Displaces(own):
		return s.writeObjection(ctx, store, b, chain)
	case b.Chain.DisplacedBy != "":
		return repo.ErrNotBackingUp
	case ownerErr != nil:
		endsWithOwnLink := own.Number > 0 && chain.Newest.Is(own) // another owner would have added a link
		if !errors.Is(ownerErr, repo.ErrNoOwner) || !endsWithOwnLink {
			return ownerErr
		}
		s.Logger.Warn("replacing a missing or unreadable object in the backup location", "key", catalog.OwnerKey)
		if err := store.Claim(ctx); err != nil {
			return err
		}
	}
	if s.leading.Load() {
		if err := s.repairChainEnd(ctx, store, b, chain); err != nil {
			return err
		}
	}
	objectionStands := chain.Objection.From != "" && chain.Objection.Against >= own.TakeOver
	if objectionStands && b.Chain.Objector == "" {
		_, err = s.Cluster.Propose(ctx, raftfsm.RecordChain{Number: b.Number, After: own.Number, Objector: chain.Objection.From})
	}
	return err
}

// repairChainEnd writes the newest link again if necessary, and requests a backup if the newest catalog is gone.
func (s *Service) repairChainEnd(ctx context.Context, store *repo.Store, b catalog.Bucket, chain repo.Chain) error {
	own := b.Chain.Newest
	if !chain.Published || !chain.Newest.Is(own) {
		if len(chain.Unreadable) > 0 {
			s.Logger.Warn("bucket contains unreadable objects, rewriting the record of the newest backup", "key", strings.Join(chain.Unreadable, ", "))
		}
		if err := store.Publish(ctx, own); err != nil {
			return err
		}
	}
	if own.Number == own.TakeOver || b.Missed > 0 { // a backup is already due
		return nil
	}
	_, err := store.Stat(ctx, own.Key)
	if isUnusable(err) {
		s.Logger.Warn("catalog is missing or corrupt in the backup location", "key", own.Key, "err", err)
		_, err = s.Cluster.Propose(ctx, raftfsm.RecordBucketTasks{Number: store.Number, Miss: true})
	}
	return err
}

// isUnusable reports whether an object is missing, corrupt or archived, so that retrying would not help.
func isUnusable(err error) bool {
	return savedcatalog.IsLost(err) || errors.Is(err, bucket.ErrArchived)
}

// writeObjection tells the cluster that saved the newest backup that this one still needs the bucket, unless an objection already
// exists. It then calls recordDisplaced, and so always returns an error.
func (s *Service) writeObjection(ctx context.Context, store *repo.Store, b catalog.Bucket, chain repo.Chain) error {
	var writeErr error
	if chain.Objection.From == "" {
		from := fmt.Sprintf("node %s at peer address %s", s.Members.NameOf(s.Self), s.PeerAddr())
		writeErr = store.WriteObjection(ctx, repo.Objection{Against: chain.LastNumber, From: from, Backup: b.Chain.Newest.Key})
	}
	displaced := s.recordDisplaced(ctx, b, chain.LastKey()) // even if the write failed, as it does with read-only credentials
	return cmp.Or(writeErr, displaced)
}

// recordDisplaced commits that this cluster must stop backing up, because another cluster saved the newer backup key. It always
// returns an error, normally repo.ErrNotBackingUp.
func (s *Service) recordDisplaced(ctx context.Context, b catalog.Bucket, key string) error {
	if b.Chain.DisplacedBy == "" {
		if _, err := s.Cluster.Propose(ctx, raftfsm.RecordChain{Number: b.Number, After: b.Chain.Newest.Number, DisplacedBy: key}); err != nil {
			return err
		}
	}
	return repo.ErrNotBackingUp
}

// compareUnlinked compares this cluster with the catalogs whose names are greater than after, from the newest down to the first
// readable one. No link names them: they are from an interrupted backup, or from an old version that wrote no links.
func (s *Service) compareUnlinked(ctx context.Context, store *repo.Store, catalogs []bucket.Object, after string) ([]savedcatalog.Difference, error) {
	var found []savedcatalog.Difference
	for _, o := range slices.Backward(catalogs) {
		if o.Key <= after || s.Catalog.Bucket().Chain.Keeps(o.Key) {
			break
		}
		other, err := s.compareWith(ctx, store, o.Key)
		if err != nil {
			return nil, err
		}
		found = append(found, other)
		if !other.Unreadable {
			break
		}
	}
	return found, nil
}

// compareWith downloads the catalog with the given key into reserved temporary space, and compares its packages with this
// cluster's.
func (s *Service) compareWith(ctx context.Context, store *repo.Store, key string) (savedcatalog.Difference, error) {
	tmp, release, err := s.reserveUnpackSpace()
	if err != nil {
		return savedcatalog.Difference{}, err
	}
	defer release()
	return savedcatalog.Compare(ctx, store.Bucket, key, tmp, s.Catalog)
}

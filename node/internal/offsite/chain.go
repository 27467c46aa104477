package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/backing"
	"symkeep/internal/store/bucket"
	"symkeep/node/internal/saved"
	"symkeep/raftfsm"
)

// examine compares the chain in the bucket with the catalog, and returns nil if this cluster may continue it. If the cluster is
// displaced, it objects. Otherwise it records the objection of another cluster, and the leader repairs the end of the chain.
func (s *Service) examine(ctx context.Context, store *backing.Store) error {
	ownerErr := store.CheckID(ctx)
	if ownerErr != nil && !errors.Is(ownerErr, backing.ErrNoOwner) {
		return ownerErr
	}
	found, named, err := backing.NewestLink(ctx, store.Bucket)
	if err != nil {
		return err
	}
	objection, err := backing.StandingObjection(ctx, store.Bucket, found)
	if err != nil {
		return err
	}
	b := s.Catalog.Bucket()
	if !named || !found.Is(b.Chain.Newest) || ownerErr != nil {
		if err := s.Cluster.ConfirmApplied(ctx); err != nil { // afterwards the catalog has each own link that the bucket has
			return err
		}
		b = s.Catalog.Bucket()
	}
	own := b.Chain.Newest
	switch {
	case !store.IsCurrent():
		return backing.ErrNoBucket
	case ownerErr != nil && (own.Number == 0 || !found.Is(own)):
		return ownerErr
	case found.Displaces(own):
		if objection.From == "" {
			from := fmt.Sprintf("node %s with the peer address %s", s.Members.NameOf(s.Self), s.PeerAddr())
			err = store.Object(ctx, backing.Objection{Against: found.Number, From: from, Backup: own.Key})
		}
		return cmp.Or(err, s.displace(ctx, b, found.Key))
	case b.Chain.DisplacedBy != "":
		return backing.Displaced(b.Chain.DisplacedBy)
	case ownerErr != nil: // a lifecycle rule deletes or archives this object first. Another owner would have added a link
		s.Logger.Warn("object is missing in the bucket, and is written again", "key", catalog.OwnerKey)
		err = cmp.Or(store.Claim(ctx), store.CheckID(ctx))
	case s.leading.Load() && (!named || !found.Is(own)):
		err = store.Publish(ctx, own)
	}
	if err == nil && s.leading.Load() && own.Number > own.TakeOver && b.Missed == 0 {
		err = s.checkNewestExists(ctx, store, own.Key)
	}
	if err == nil && b.Chained() && objection.From != "" && objection.Against >= own.TakeOver && b.Chain.Objector == "" {
		_, err = s.Cluster.Propose(ctx, raftfsm.RecordChain{Number: b.Number, After: own.Number, Objector: objection.From})
	}
	return err
}

// checkNewestExists notices if somebody has deleted the newest catalog, or has set the bucket back.
func (s *Service) checkNewestExists(ctx context.Context, store *backing.Store, key string) error {
	_, err := store.Stat(ctx, key)
	if errors.Is(err, bucket.ErrMissing) || errors.Is(err, bucket.ErrArchived) {
		s.Logger.Warn("catalog is missing or damaged in the bucket", "key", key, "err", err)
		_, err = s.Cluster.Propose(ctx, raftfsm.RecordBucketTasks{Number: store.Number, Miss: true})
	}
	return err
}

// displace records that the cluster does not descend from a backup. It always returns an error.
func (s *Service) displace(ctx context.Context, b catalog.Bucket, key string) error {
	if b.Chained() && b.Chain.DisplacedBy == "" {
		if _, err := s.Cluster.Propose(ctx, raftfsm.RecordChain{Number: b.Number, After: b.Chain.Newest.Number, DisplacedBy: key}); err != nil {
			return err
		}
	}
	return backing.Displaced(cmp.Or(b.Chain.DisplacedBy, key))
}

// outsider compares this cluster with the newest readable catalog whose name is greater than after. No link names such a catalog. It
// is from an interrupted backup, or from a cluster below the feature level of the chain.
func (s *Service) outsider(ctx context.Context, store *backing.Store, catalogs []bucket.Object, after string) (api.OtherBackup, error) {
	for _, o := range slices.Backward(catalogs) {
		if o.Key <= after || s.Catalog.Bucket().Chain.Keeps(o.Key) {
			break
		}
		if other, err := s.compareWith(ctx, store, o.Key); !saved.IsLost(err) {
			return other, err
		}
	}
	return api.OtherBackup{}, nil
}

func (s *Service) compareWith(ctx context.Context, store *backing.Store, key string) (api.OtherBackup, error) {
	return saved.Compare(ctx, store.Bucket, key, filepath.Join(s.Blobs.Dir(), "tmp"), s.Catalog)
}

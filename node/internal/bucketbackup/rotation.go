package bucketbackup

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// This file continues the backups when disks take turns at the path of the backup directory.

// errDiskChanged is the result of reconcileChain for a directory that has this cluster's ID, but is in an earlier state than the catalog
// expects. Nothing is written there until the leader has decided, in reconcileDisk, whose backups these are.
var errDiskChanged = errors.New("the backup directory has changed, and the leader has not checked it yet")

// isOtherDisk reports whether a directory's chain ends where this cluster once left a disk, or else before the cluster's last backups.
func isOtherDisk(b catalog.Bucket, chain repo.Chain) bool {
	if !b.IsDirectory() || !b.Writable() || chain.Newest.Is(b.Chain.Newest) {
		return false
	}
	return isReturned(b, chain) || isBehind(b, chain.Newest) && !chain.Displaces(b.Chain.Newest)
}

// isReturned reports whether the catalog records the end of a chain as this cluster's own.
func isReturned(b catalog.Bucket, chain repo.Chain) bool {
	endsThere := func(d catalog.FormerDisk) bool { return d.Link().Is(chain.Newest) }
	return chain.LastNumber == chain.Newest.Number && slices.ContainsFunc(b.FormerDisks, endsThere)
}

// isBehind reports whether the last link of a directory precedes the cluster's newest, other than after an interrupted write of that link.
func isBehind(b catalog.Bucket, last catalog.ChainLink) bool {
	own := b.Chain.Newest
	wasInterrupted := last.Key == own.Key || last.Key == own.Previous
	return b.IsDirectory() && last.Number > 0 && last.Number < own.Number && !wasInterrupted
}

// reconcileDisk is reconcileChain for the leader's backup task. If the disk has changed, it continues the chain there, or records that
// another cluster has used the disk.
func (s *Service) reconcileDisk(ctx context.Context, store *repo.Store) error {
	if err := s.reconcileChain(ctx, store); !errors.Is(err, errDiskChanged) {
		return err
	}
	base, err := cluster.BaseRevision(ctx, s.Cluster, s.Catalog, catalog.SectionBucket)
	if err != nil {
		return err
	}
	b := s.Catalog.Bucket()
	chain, err := repo.ReadChain(ctx, store.Bucket)
	if err != nil {
		return err
	}
	if !isOtherDisk(b, chain) {
		return errDiskChanged
	}
	next, err := s.planReturn(ctx, store, b, chain)
	if err != nil {
		return err
	}
	if next == nil {
		return s.writeObjection(ctx, store, b, chain)
	}
	if err := s.checkOnlyCopiesAt(ctx, store.URL()); repo.IsBad(err) {
		return repo.LacksOnlyCopies(store.URL())
	} else if err != nil {
		return err
	}
	if err := s.markAbsent(ctx, store); err != nil {
		return err
	}
	c := raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings, TakeOver: true, At: s.Now().UTC(), Chain: next}
	if _, err := s.Cluster.ProposeBasedOn(ctx, c, base); err != nil {
		return err
	}
	s.Logger.Info("backups continue on a returning disk", "dir", b.URL, "key", chain.Newest.Key)
	return s.reconcileChain(ctx, store)
}

// planReturn returns the cluster's place in the chain of a returning disk, or nil if another cluster may need the disk. The new link is
// that of a take-over, so it displaces every clone that knows the disk too.
func (s *Service) planReturn(ctx context.Context, store *repo.Store, b catalog.Bucket, chain repo.Chain) (*catalog.Chain, error) {
	if chain.Objection.From != "" || slices.Contains(chain.Unreadable, repo.ObjectionKey) {
		return nil, nil
	}
	if !isReturned(b, chain) {
		if harmless, err := s.isOlderCopy(ctx, store, b, chain); err != nil || !harmless {
			return nil, err
		}
	}
	asLeft := b
	asLeft.Chain = catalog.Chain{Newest: chain.Newest, Kept: b.Chain.Kept}
	plan, err := s.planTakeOver(ctx, store, asLeft)
	if err != nil || len(plan.others) > 0 {
		return nil, err
	}
	if !plan.chainEnd.Is(chain.Newest) { // another cluster was faster
		return nil, errDiskChanged
	}
	next := plan.chain
	next.Newest.Number = max(next.Newest.Number, b.Chain.Newest.Number+1)
	next.Newest.TakeOver = next.Newest.Number
	next.Objector = b.Chain.Objector // only an operator ends a conflict
	return next, nil
}

// isOlderCopy reports whether a directory that the catalog doesn't record can be continued without a loss, such as one that its file
// server has rolled back. It can't if another cluster has added to a disk since this one left it, or has backed up other packages there.
func (s *Service) isOlderCopy(ctx context.Context, store *repo.Store, b catalog.Bucket, chain repo.Chain) (bool, error) {
	for _, disk := range b.FormerDisks {
		if continued, err := repo.HasLink(ctx, store.Bucket, disk.Link()); err != nil || continued {
			return false, err
		}
	}
	other, err := s.compareWith(ctx, store, chain.Newest.Key)
	return other.Count == 0 && !other.Unreadable, err
}

// markAbsent records which blobs a returning disk lacks, so that the nodes upload them, and no backup counts them as a loss.
func (s *Service) markAbsent(ctx context.Context, store *repo.Store) error {
	v := &bucketScan{Service: s, store: store}
	for first := range 256 {
		objects, err := repo.ListFolder(ctx, store.Bucket, byte(first))
		if err != nil {
			return err
		}
		err = s.eachBlob(ctx, byte(first), func(row catalog.Blob) error {
			if row.InBucket && row.Packed.Size > 0 && objects[row.ObjectKey()].Size != row.Packed.Size {
				v.queueMark(row, catalog.ObjectAbsent)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return v.commitMarks(ctx)
}

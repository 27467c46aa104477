package bucketbackup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
)

// backupDue reports whether the bucket is writable and needs a backup now: on schedule, on request, to start the backup chain, after a
// purge or another safety decision, after the loss of an object or a change of the disk, or because an incomplete backup can
// now be completed.
func (s *Service) backupDue(b catalog.Bucket) bool {
	decided := b.Chain.DueAt > 0 && s.Catalog.ClusterTime() >= b.Chain.DueAt
	completable := b.Upload.Unsent > 0 && s.Catalog.Counts().Blobs == b.Blobs
	missed := b.Missed > 0 && s.isDue(b.Upload, 0, time.Minute)
	return b.Writable() && (b.AwaitsChain() || s.diskChanged.Load() || missed || decided || completable || s.isDue(b.Upload, b.BackupAsked, b.BackupEvery()))
}

// backUp uploads the present catalog as soon as the bucket has its blobs. If some do not arrive, it uploads the catalog to protect all
// other packages, and marks it as incomplete.
func (s *Service) backUp(ctx context.Context, store *repo.Store, deletions *deleter) error {
	if err := s.Cluster.ConfirmApplied(ctx); err != nil {
		return err
	}
	if err := s.reconcileDisk(ctx, store); err != nil {
		return err
	}
	before, clock := s.Catalog.Bucket(), s.Catalog.ClusterTime()
	v := &bucketScan{Service: s, store: store}
	file, state, err := s.saveCatalog(ctx, &v.run)
	if err != nil {
		return err
	}
	defer file.Abort()
	if err := v.reconcileListing(ctx); err != nil {
		return err
	}
	if _, err := s.Link.Measure(ctx, store); err != nil { // tells awaitBlobs whether waiting can help
		return err
	}
	if err := v.awaitBlobs(ctx, io.NewSectionReader(file, 0, v.run.Bytes)); err != nil {
		return err
	}
	if v.run.Key, err = s.nextKey(ctx, store, before, v.run.At); err != nil {
		return err
	}
	if err := s.putCatalog(ctx, store, v.run, file); err != nil {
		return err
	}
	if err := savedcatalog.EachBlob(ctx, store.Bucket, v.run.Key, nil); err != nil { // older backups expire because this one exists
		return fmt.Errorf("verify the uploaded catalog: %w", err)
	}
	if !store.IsCurrent() {
		return repo.ErrNoBucket
	}
	last := before.Chain.Newest
	link := catalog.ChainLink{Layout: catalog.ChainLayout, Number: last.Number + 1, Key: v.run.Key, State: state, At: v.run.At,
		Previous: cmp.Or(last.Key, before.Upload.Key), Lacks: v.run.Lost, TakeOver: last.TakeOver, Kept: s.Catalog.Bucket().Chain.Kept}
	if err := s.appendLink(ctx, store, link, clock); err != nil {
		return err
	}
	deletions.add(store, link, v.retired)
	result := raftfsm.RecordBucketTasks{Number: store.Number, Upload: &v.run, Checked: v.checked}
	_ = s.addTraits(ctx, store, &result) // the comparison reports a lasting error
	if _, err := s.Cluster.Propose(ctx, result); err != nil {
		return err
	}
	s.Logger.Info("catalog copied to the backup location", "key", v.run.Key, "index", v.run.Index, "bytes", v.run.Bytes, "lost", v.run.Lost)
	if err := s.expireCatalogs(ctx, store, before.Upload); err != nil {
		return err
	}
	return s.protectReserve(ctx, store)
}

// nextKey returns a name that is greater than all others, also if a clock was wrong. It fails if another history has a newer backup.
func (s *Service) nextKey(ctx context.Context, store *repo.Store, b catalog.Bucket, now time.Time) (_ string, err error) {
	last := max(b.Chain.Newest.Key, b.Upload.Key)
	var catalogs []bucket.Object
	if at, ok := catalog.ParseCatalogKey(last); ok && !b.AwaitsChain() {
		catalogs, err = repo.ListCatalogs(ctx, store.Bucket, at, s.Now())
	} else {
		catalogs, err = repo.SearchCatalogs(ctx, store.Bucket, cmp.Or(last, catalog.CatalogKey(now.Add(-keepCatalogs))))
	}
	if err != nil {
		return "", err
	}
	if err := s.reconcileChain(ctx, store); err != nil {
		return "", err
	}
	if err := store.CheckOwner(ctx); err != nil {
		return "", err
	}
	unlinked, err := s.compareUnlinked(ctx, store, catalogs, last)
	if err != nil {
		return "", err
	}
	for _, other := range unlinked {
		if other.Count > 0 {
			return "", s.recordDisplaced(ctx, b, other.Key)
		}
	}
	if len(catalogs) > 0 {
		last = max(last, catalogs[len(catalogs)-1].Key)
	}
	at, _ := catalog.ParseCatalogKey(last)
	return max(catalog.CatalogKey(now), catalog.CatalogKey(at.Add(time.Second))), nil
}

// appendLink commits a link, and then publishes it. So the bucket never has a link of this cluster that its catalog lacks. The catalog
// refuses the link if another leader has appended one since this backup began.
func (s *Service) appendLink(ctx context.Context, store *repo.Store, link catalog.ChainLink, began catalog.ClusterTime) error {
	_, err := s.Cluster.Propose(ctx, raftfsm.RecordChain{Number: store.Number, After: link.Number - 1, Append: &link, Clock: began})
	if err == nil {
		err = s.reconcileChain(ctx, store) // publishes it, unless another cluster was faster
	}
	return cmp.Or(err, ctx.Err())
}

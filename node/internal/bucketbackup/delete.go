package bucketbackup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm/backup"
)

// maxRetired bounds the blobs that wait for their deletion. A later backup finds the others.
const maxRetired = 1 << 20

// retiredBlobs maps a blob to its newest retired generation.
type retiredBlobs map[catalog.Digest]uint64

// A deleter deletes the objects of retired blobs from the bucket. Each backup gives it the blobs that were retired before.
// That backup displaces every copy of the cluster that may still need them, so the deleter first waits for an objection.
type deleter struct {
	*Service

	mu      sync.Mutex
	batches []batch // oldest first

	protectedBy []catalog.KeptBackup
	protected   map[catalog.Digest]bool // caches the retired blobs that these backups list
}

// A batch holds the blobs that were retired before one backup. It is valid only for the bucket and take-over under which that
// backup was saved.
type batch struct {
	bucket, takeOver uint64
	published        time.Time
	blobs            retiredBlobs
}

// add queues blobs for deletion after the backup link was published. It skips blobs that are already queued, and drops batches
// from a previous bucket or take-over.
func (d *deleter) add(store *repo.Store, published catalog.ChainLink, blobs retiredBlobs) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.batches = slices.DeleteFunc(d.batches, func(b batch) bool { return b.bucket != store.Number || b.takeOver != published.TakeOver })
	waiting := 0
	for _, b := range d.batches {
		waiting += len(b.blobs)
		maps.DeleteFunc(blobs, func(digest catalog.Digest, gen uint64) bool { return b.blobs[digest] == gen })
	}
	if len(blobs) > 0 && waiting < maxRetired {
		d.batches = append(d.batches, batch{store.Number, published.TakeOver, time.Now(), blobs})
	}
}

// next returns the oldest batch, and whether it may be deleted now. That requires a full waiting period in which no other cluster
// objected. An outage restarts the period, because no cluster could have objected during it.
func (d *deleter) next(b catalog.Bucket) (batch, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.batches) == 0 {
		return batch{}, false
	}
	first := d.batches[0]
	reached := d.reachableSince.Load()
	wait := time.Duration(fault.Number("objection-seconds", uint64(catalog.ObjectionTime/time.Second))) * time.Second

	mayDelete := b.Writable() && b.Chain.Objector == "" && d.catalogCorruption() == nil
	sameHistory := first.bucket == b.Number && first.takeOver == b.Chain.Newest.TakeOver
	waitedSinceBackup := time.Since(first.published) >= wait
	waitedSinceOutage := reached != nil && time.Since(*reached) >= wait
	return first, mayDelete && sameHistory && waitedSinceBackup && waitedSinceOutage
}

// due reports whether a batch may be deleted now.
func (d *deleter) due(b catalog.Bucket) bool {
	_, ok := d.next(b)
	return ok
}

// deleteNext confirms that this cluster still owns the bucket, and deletes the objects in the oldest batch if it is due, except
// those that a kept backup needs. It records the deletions in the catalog.
func (d *deleter) deleteNext(ctx context.Context, store *repo.Store) error {
	if err := d.reconcileChain(ctx, store); err != nil {
		return err
	}
	b := d.Catalog.Bucket()
	first, ok := d.next(b)
	if !ok {
		return nil
	}
	digests, err := d.withoutKept(ctx, store, b.Chain.Kept, first.blobs)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(digests, maxMarks) {
		if !d.due(d.Catalog.Bucket()) {
			return nil
		}
		var marks []catalog.ObjectMark
		g, erasing := errgroup.WithContext(ctx)
		g.SetLimit(maxRequests)
		for _, digest := range some {
			row := catalog.Blob{Digest: digest, Gen: first.blobs[digest], Retired: true, InBucket: true}
			marks = append(marks, row.Mark(store.Number, catalog.ObjectAbsent))
			g.Go(func() error { return store.Erase(erasing, row) })
		}
		if err := g.Wait(); err != nil {
			return err
		}
		if err := d.Link.Mark(ctx, marks); err != nil {
			return err
		}
	}
	d.Logger.Info("unused blobs deleted from the backup location", "blobs", len(digests), "kept", len(first.blobs)-len(digests))
	d.mu.Lock()
	d.batches = slices.DeleteFunc(d.batches, func(b batch) bool { return b.published.Equal(first.published) })
	d.mu.Unlock()
	return d.useFreedRoom(ctx, store)
}

// isWaiting reports whether any blobs are queued for deletion from the current bucket.
func (d *deleter) isWaiting(b catalog.Bucket) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.batches, func(q batch) bool { return q.bucket == b.Number && q.takeOver == b.Chain.Newest.TakeOver })
}

// withoutKept returns the blobs that no kept backup needs, which are safe to delete. It fails if a kept backup cannot be read.
func (d *deleter) withoutKept(ctx context.Context, store *repo.Store, kept []catalog.KeptBackup, blobs retiredBlobs) ([]catalog.Digest, error) {
	if !slices.Equal(kept, d.protectedBy) {
		d.protectedBy, d.protected = kept, map[catalog.Digest]bool{}
	}
	isProtected := func(digest catalog.Digest) bool { return d.protected[digest] }
	digests := slices.DeleteFunc(slices.Collect(maps.Keys(blobs)), isProtected)
	for _, k := range kept {
		if len(digests) == 0 {
			break
		}
		err := savedcatalog.EachBlob(ctx, store.Bucket, k.Key, func(b backup.Blob) error {
			if b.Gen <= blobs[b.Digest] {
				d.protected[b.Digest] = true
			}
			return nil
		})
		if err != nil {
			return nil, errmsg.New(nil, remedy.Say("recover that object, or delete the backup with `symkeep bucket discard %s`", k.Key),
				"no blobs are deleted while a kept backup is unreadable: %w", err)
		}
	}
	return slices.DeleteFunc(digests, isProtected), nil
}

// keepCatalogs is how long catalogs stay in the bucket. Deleted packages stay in the trash equally long, so the blobs of every
// catalog's good packages still exist, unless they were purged.
const keepCatalogs = 14 * 24 * time.Hour

// expireCatalogs runs after a backup and deletes catalogs older than keepCatalogs. It spares kept backups, the newest backup, the
// newest complete one, and previous, the one before the newest. It deletes nothing if the clock seems wrong or no complete backup
// exists.
func (s *Service) expireCatalogs(ctx context.Context, store *repo.Store, previous catalog.BucketRun) error {
	b := s.Catalog.Bucket()
	now := b.Upload.At
	clockMayHaveJumped := now.Sub(cmp.Or(previous.At, now)) > keepCatalogs/2
	if b.Backup.Key == "" || clockMayHaveJumped || s.hasAlarm(catalog.AlarmClock) {
		return nil
	}
	limit := now.Add(-keepCatalogs)
	catalogs, err := repo.ListCatalogs(ctx, store.Bucket, limit.Add(-keepCatalogs), limit)
	if err != nil {
		return err
	}
	for _, o := range catalogs {
		isLatest := o.Key == b.Upload.Key || o.Key == b.Backup.Key || o.Key == previous.Key
		if !isExpired(o, limit) || isLatest || b.Chain.Keeps(o.Key) {
			continue
		}
		err := store.Remove(ctx, o.Key)
		if errors.Is(err, repo.ErrNotOwner) { // the backup has succeeded, and the status says why nothing is deleted
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isExpired reports whether the time in a catalog's name or its modification time is before limit.
func isExpired(o bucket.Object, limit time.Time) bool {
	named, _ := catalog.ParseCatalogKey(o.Key)
	storedLongAgo := !o.Modified.IsZero() && o.Modified.Before(limit) // a wrong clock may have given it a name in the future
	return named.Before(limit) || storedLongAgo
}

package bucketbackup

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
)

const (
	parallelListings = 8
	maxLogged        = 1000 // unknown objects of one comparison
	maxMarks         = 256  // in one command
)

// A bucketScan compares the catalog's blobs with the objects in the bucket, as part of a backup or a comparison. Where the catalog
// is wrong about an object, the scan commits a mark, which records the object as present or absent.
type bucketScan struct {
	*Service
	store     *repo.Store
	comparing bool // also look for unknown objects, and count lost blobs

	checked uint64 // the count of a backup includes the losses up to this log index

	mu      sync.Mutex
	run     catalog.BucketRun
	marks   []catalog.ObjectMark // not committed yet
	retired retiredBlobs         // that may still have objects
	sample  []catalog.Blob
	offered int // blobs from which the sample was drawn
}

// reconcileListing lists all blob objects in the bucket, compares them with the catalog, and commits the corrections.
func (v *bucketScan) reconcileListing(ctx context.Context) error {
	v.retired = retiredBlobs{}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelListings)
	for first := range 256 {
		g.Go(func() error {
			scanErr := v.reconcilePrefix(ctx, byte(first))
			commitErr := v.commitMarks(ctx) // keeps the corrections found before an error
			return errors.Join(scanErr, commitErr)
		})
	}
	return g.Wait()
}

// reconcilePrefix compares the catalog with the bucket for the blobs whose digest starts with the byte first. It verifies objects
// on which they disagree, and queues marks. It reads the rows first, so every upload that they record finished before the listing.
func (v *bucketScan) reconcilePrefix(ctx context.Context, first byte) error {
	var rows []catalog.Blob
	used := v.comparing
	err := v.eachBlob(ctx, first, func(row catalog.Blob) error {
		used = true
		if row.Packed.Size > 0 {
			rows = append(rows, row)
		} else if row.Retired && row.InBucket {
			v.noteRetired(row)
		}
		return nil
	})
	if err != nil || !used {
		return err
	}
	objects, err := repo.ListFolder(ctx, v.store.Bucket, first)
	if err != nil {
		return err
	}
	v.add(&v.run.Listed, len(objects))
	hadArchived := v.Catalog.Bucket().Compare.Archived > 0 // listings do not show every kind of archive
	for _, row := range rows {
		o := objects[row.ObjectKey()]
		switch found := o.Size == row.Packed.Size; {
		case row.InBucket && found && !o.Archived && !hadArchived:
			v.offerToSample(row)
		case row.InBucket: // listings may omit objects, so request this one directly
			_, err = repo.StatBlob(ctx, v.store.Bucket, row)
			if err == nil {
				v.offerToSample(row)
			} else {
				err = v.verifyAndMark(ctx, row)
			}
		case found && len(row.Holders) == 0: // an operator may have recovered it, or its reads failed only for a while
			err = v.verifyAndMark(ctx, row)
		default:
			err = v.countIfLost(row)
		}
		if err != nil {
			return err
		}
		delete(objects, o.Key)
	}
	for key := range objects {
		if err := v.handleUnreferenced(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// handleUnreferenced handles an object that is not the current object of any blob. If its blob is retired, the object is
// remembered for deletion. An unknown object is only counted, because a newer catalog may need it.
func (v *bucketScan) handleUnreferenced(ctx context.Context, key string) error {
	object, ok := catalog.ParseObjectKey(key)
	switch row, err := v.Catalog.Blob(object.Digest); {
	case err != nil && !errors.Is(err, catalog.ErrNotFound):
		return err
	case !ok || err != nil || object.Gen > row.Gen:
		v.noteUnknown(key)
	case repo.IsRetired(object, row):
		v.noteRetired(object)
	}
	return nil
}

// noteUnknown counts and logs an object that the catalog does not know. It does nothing during a backup.
func (v *bucketScan) noteUnknown(key string) {
	if !v.comparing {
		return
	}
	count := v.add(&v.run.Unknown, 1)
	if count <= maxLogged && v.Catalog.Bucket().Writable() {
		v.Logger.Info("unknown object in the backup location", "key", key)
	}
	if _, ok := catalog.ParseObjectKey(key); ok {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.run.UnknownKey = max(v.run.UnknownKey, key)
	}
}

// noteRetired remembers a retired blob whose objects should be deleted, up to maxRetired blobs.
func (v *bucketScan) noteRetired(b catalog.Blob) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.retired) < maxRetired {
		v.retired[b.Digest] = max(v.retired[b.Digest], b.Gen)
	}
}

// offerToSample considers a blob for the random sample that a comparison verifies, using reservoir sampling.
func (v *bucketScan) offerToSample(row catalog.Blob) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.offered++
	if i := rand.N(v.offered); i < sampleBlobs {
		v.sample = slices.Insert(v.sample, i, row)[:min(v.offered, sampleBlobs)]
	}
}

// verifyAndMark downloads and verifies a blob's object. It counts missing, corrupt and archived objects, and queues a mark if the
// catalog is wrong about the object.
func (v *bucketScan) verifyAndMark(ctx context.Context, row catalog.Blob) error {
	row, err := v.Catalog.Blob(row.Digest)
	if err != nil || row.Packed.Size == 0 { // it was retired meanwhile
		return err
	}
	err = v.store.Verify(ctx, row)
	switch {
	case repo.IsBad(err):
		v.Logger.Warn("object is missing or corrupt in the backup location", "blob", row.Digest, "err", err)
		v.queueMark(row, catalog.ObjectAbsent)
		row.InBucket = false
		if !v.comparing {
			v.add(&v.run.Bad, 1) // a backup lists the affected packages later, if the blob is still missing then
			return nil
		}
		return errors.Join(v.countNeeded(row, &v.run.Bad), v.countIfLost(row))
	case errors.Is(err, bucket.ErrArchived):
		v.Logger.Warn("object is archived in the bucket", "blob", row.Digest, "err", err)
		return v.countNeeded(row, &v.run.Archived)
	case err == nil && !row.InBucket:
		v.queueMark(row, catalog.ObjectPresent)
	}
	return err
}

// countIfLost counts a blob that is neither on a node nor in the bucket. It does nothing during a backup.
func (v *bucketScan) countIfLost(row catalog.Blob) error {
	if row.HasCopy() || !v.comparing {
		return nil
	}
	return v.countNeeded(row, &v.run.Lost)
}

// countNeeded increments the counters and adds the blob's packages to the run's list of affected packages. It does nothing if all
// those packages are deleted.
func (v *bucketScan) countNeeded(row catalog.Blob, counters ...*int) error {
	names, err := v.Catalog.NeededBy(row.Digest, catalog.MaxNamed)
	for _, counter := range counters {
		v.add(counter, min(len(names), 1))
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, name := range names {
		if len(v.run.Packages) < catalog.MaxNamed && !slices.Contains(v.run.Packages, name) {
			v.run.Packages = append(v.run.Packages, name)
		}
	}
	return err
}

// add changes a counter of the run, and returns its new value.
func (v *bucketScan) add(counter *int, n int) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	*counter += n
	return *counter
}

// queueMark notes that a blob's object is present or absent, for the next commitMarks.
func (v *bucketScan) queueMark(row catalog.Blob, state catalog.ObjectState) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.marks = append(v.marks, row.Mark(v.store.Number, state))
}

// commitMarks writes the queued marks to the catalog in batches.
func (v *bucketScan) commitMarks(ctx context.Context) error {
	v.mu.Lock()
	all := v.marks
	v.marks = nil
	v.mu.Unlock()
	for marks := range slices.Chunk(all, maxMarks) {
		if err := v.Link.Mark(ctx, marks); err != nil {
			return err
		}
	}
	return nil
}

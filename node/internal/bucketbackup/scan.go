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
	foldersAtOnce = 8
	maxLogged     = 1000 // unknown objects of one comparison
	maxMarks      = 256  // in one command
)

// A bucketScan corrects the marks of the catalog by the objects of one bucket. Each backup and each comparison makes one.
type bucketScan struct {
	*Service
	store     *repo.Store
	comparing bool // it also finds unknown objects, and objects that an operator has brought back
	deletes   bool // the objects of retired blobs, which is right only without a chain

	checked uint64 // the count of a backup includes the losses up to this log index

	mu      sync.Mutex
	run     catalog.BucketRun
	marks   []catalog.ObjectMark // not committed yet
	retired retiredBlobs         // that may still have objects
	sample  []catalog.Blob
	offered int // blobs from which the sample was drawn
}

// list compares the rows of all blobs with listings.
func (v *bucketScan) list(ctx context.Context) error {
	v.retired = retiredBlobs{}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(foldersAtOnce)
	for first := range 256 {
		g.Go(func() error { return errors.Join(v.listFolder(ctx, byte(first)), v.commit(ctx)) })
	}
	return g.Wait()
}

// listFolder compares the blobs whose digest begins with a byte. It reads the rows first, so each object that they name was complete
// before the listing.
func (v *bucketScan) listFolder(ctx context.Context, first byte) error {
	var rows []catalog.Blob
	used := v.comparing
	err := v.eachBlob(ctx, first, func(row catalog.Blob) error {
		if used = true; row.Packed.Size > 0 {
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
		case row.InBucket: // a listing proves no loss
			if _, err = repo.StatBlob(ctx, v.store.Bucket, row); err == nil {
				v.offerToSample(row)
			} else {
				err = v.verify(ctx, row)
			}
		case v.comparing && found && len(row.Holders) == 0:
			err = v.verify(ctx, row)
		default:
			err = v.countIfLost(row)
		}
		if err != nil {
			return err
		}
		delete(objects, o.Key)
	}
	for key := range objects {
		if err := v.noteSurplus(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// noteSurplus handles an object that no row names. An unknown object stays, because a newer catalog may need it.
func (v *bucketScan) noteSurplus(ctx context.Context, key string) error {
	object, ok := catalog.ParseObjectKey(key)
	switch row, err := v.Catalog.Blob(object.Digest); {
	case err != nil && !errors.Is(err, catalog.ErrNotFound):
		return err
	case !ok || err != nil || object.Gen > row.Gen:
		v.noteUnknown(key)
	case !repo.IsRetired(object, row):
	case v.deletes:
		v.add(&v.run.Deleted, 1)
		return v.store.Remove(ctx, key)
	default:
		v.noteRetired(object)
	}
	return nil
}

func (v *bucketScan) noteUnknown(key string) {
	if !v.comparing {
		return
	}
	if v.add(&v.run.Unknown, 1) <= maxLogged && v.Catalog.Bucket().Writable() {
		v.Logger.Info("unknown object in the bucket", "key", key)
	}
	if _, ok := catalog.ParseObjectKey(key); ok {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.run.UnknownKey = max(v.run.UnknownKey, key)
	}
}

func (v *bucketScan) noteRetired(b catalog.Blob) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.retired) < maxRetired {
		v.retired[b.Digest] = max(v.retired[b.Digest], b.Gen)
	}
}

// offerToSample gives each blob the same chance for each place in the sample.
func (v *bucketScan) offerToSample(row catalog.Blob) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.offered++
	if i := rand.N(v.offered); i < sampleBlobs {
		v.sample = slices.Insert(v.sample, i, row)[:min(v.offered, sampleBlobs)]
	}
}

// verify reads the object of a blob, and notes a mark if the row is wrong.
func (v *bucketScan) verify(ctx context.Context, row catalog.Blob) error {
	row, err := v.Catalog.Blob(row.Digest)
	if err != nil || row.Packed.Size == 0 { // it was retired meanwhile
		return err
	}
	switch err = v.store.Verify(ctx, row); {
	case repo.IsBad(err):
		v.Logger.Warn("object is missing or corrupt in the bucket", "blob", row.Digest, "err", err)
		v.mark(row, catalog.ObjectAbsent)
		if row.InBucket = false; !v.comparing {
			v.add(&v.run.Bad, 1) // a backup names only the packages that it lacks in the end
			return nil
		}
		return errors.Join(v.countNeeded(row, &v.run.Bad), v.countIfLost(row))
	case errors.Is(err, bucket.ErrArchived):
		v.Logger.Warn("object is archived in the bucket", "blob", row.Digest, "err", err)
		return v.countNeeded(row, &v.run.Archived)
	case err == nil && !row.InBucket:
		v.mark(row, catalog.ObjectPresent)
	}
	return err
}

func (v *bucketScan) countIfLost(row catalog.Blob) error {
	if row.HasCopy() || !v.comparing {
		return nil
	}
	return v.countNeeded(row, &v.run.Lost)
}

// countNeeded counts a blob and names its packages, unless all of them are deleted.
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

func (v *bucketScan) mark(row catalog.Blob, state catalog.ObjectState) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.marks = append(v.marks, row.Mark(v.store.Number, state))
}

func (v *bucketScan) commit(ctx context.Context) error {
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

// result returns the run without the fields that the feature level does not allow.
func (v *bucketScan) result() *catalog.BucketRun {
	run := v.run
	if !v.Catalog.Bucket().Chained() {
		run.Unsent, run.UnknownKey, run.Packages = 0, "", nil
	}
	return &run
}

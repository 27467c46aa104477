package offsite

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/backing"
	"symkeep/internal/store/bucket"
	"symkeep/internal/sys/fault"
	"symkeep/raftfsm"
)

const (
	sampleBlobs = 100
	sampleBytes = 1 << 30 // the sample ends with the blob that exceeds this
	maxLogged   = 1000    // unknown objects of one comparison
	maxMarks    = 256     // in one command
)

func compareDue(b catalog.Bucket) bool { return isDue(b.Compare, b.CompareAsked, 24*time.Hour) }

// A comparison corrects the marks of the catalog by the objects of one bucket.
type comparison struct {
	*Service
	store  *backing.Store
	owns   bool
	run    catalog.BucketRun
	marks  []catalog.ObjectMark // not committed yet
	sample []catalog.Blob
	listed int // blobs from which the sample was drawn
}

// compare lists the bucket, corrects the catalog, deletes the objects of retired blobs, and verifies a sample. If this cluster does
// not own the bucket, it only reads.
func (s *Service) compare(ctx context.Context, store *backing.Store) error {
	err := store.CheckOwner(ctx)
	if err != nil && !errors.Is(err, backing.ErrNotOwner) || errors.Is(err, backing.ErrNoOwner) { // the server may have started without its disk
		return err
	}
	if err != nil && !s.Catalog.Bucket().ReadOnly {
		s.Link.Note(backing.Reach, err)
	}
	c := comparison{Service: s, store: store, owns: err == nil, run: catalog.BucketRun{Index: s.Catalog.AppliedIndex(), At: fault.Now().UTC()}}
	for first := range 256 {
		if err := errors.Join(c.comparePrefix(ctx, byte(first)), c.commit(ctx)); err != nil {
			return err
		}
	}
	if err := errors.Join(c.verifySample(ctx), c.commit(ctx)); err != nil {
		return err
	}
	result := raftfsm.RecordBucketTasks{Number: store.Number, Compare: &c.run}
	if store.CheckOwner(ctx) == nil {
		traits, err := store.Probe(ctx)
		if err != nil {
			return err
		}
		result.Versioned = &traits.Versioned
		if err := c.checkBackup(ctx); err != nil {
			return err
		}
	}
	s.Logger.Info("bucket compared", "objects", c.run.Listed, "bad", c.run.Bad, "deleted", c.run.Deleted, "unknown", c.run.Unknown, "lost", c.run.Lost)
	_, err = s.Cluster.Propose(ctx, result)
	return err
}

// checkBackup asks for a new backup if the catalog of the last one is gone.
func (c *comparison) checkBackup(ctx context.Context) error {
	last := c.Catalog.Bucket().Backup
	if last.Key == "" {
		return nil
	}
	found, err := hasCatalog(ctx, c.store, last)
	if found || err != nil {
		return err
	}
	c.Logger.Warn("catalog is missing or damaged in the bucket", "key", last.Key)
	c.run.Bad++
	_, err = c.Cluster.Propose(ctx, raftfsm.RecordBucketTasks{Number: c.store.Number, AskBackup: true})
	return err
}

// hasCatalog reports whether a bucket has the catalog of a run, or any catalog if the run has none.
func hasCatalog(ctx context.Context, store *backing.Store, run catalog.BucketRun) (found bool, err error) {
	err = store.List(ctx, catalog.CatalogPrefix, func(o bucket.Object) error {
		found = found || run.Key == "" || o.Key == run.Key && o.Size == run.Bytes
		return nil
	})
	return found, err
}

// comparePrefix compares the blobs whose digest begins with a byte. It reads the rows first, so each object that they name was
// complete before the listing.
func (c *comparison) comparePrefix(ctx context.Context, first byte) error {
	var rows []catalog.Blob
	err := c.eachBlob(ctx, first, func(row catalog.Blob) error {
		if row.Packed.Size > 0 {
			rows = append(rows, row)
		}
		return nil
	})
	if err != nil {
		return err
	}
	sizes := map[string]int64{}
	err = c.store.List(ctx, catalog.ObjectFolder(first), func(o bucket.Object) error {
		sizes[o.Key] = o.Size
		return nil
	})
	if err != nil {
		return err
	}
	c.run.Listed += len(sizes)
	for _, row := range rows {
		key := row.ObjectKey()
		switch found := sizes[key] == row.Packed.Size; {
		case row.InBucket && found:
			c.offerToSample(row)
		case row.InBucket, found && len(row.Holders) == 0: // a listing proves neither a loss nor the bytes
			err = c.verify(ctx, row)
		default:
			err = c.countLost(&c.run, row)
		}
		if err != nil {
			return err
		}
		delete(sizes, key)
	}
	for key := range sizes {
		if err := c.deleteIfRetired(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// deleteIfRetired leaves an object without a row, because a newer catalog may need it.
func (c *comparison) deleteIfRetired(ctx context.Context, key string) error {
	object, ok := catalog.ParseObjectKey(key)
	switch row, err := c.Catalog.Blob(object.Digest); {
	case err != nil && !errors.Is(err, catalog.ErrNotFound):
		return err
	case !ok || err != nil || object.Gen > row.Gen:
		if c.run.Unknown++; c.owns && c.run.Unknown <= maxLogged {
			c.Logger.Info("unknown object in the bucket", "key", key)
		}
	case c.owns && backing.IsRetired(object, row):
		c.run.Deleted++
		return c.store.Remove(ctx, key)
	}
	return nil
}

// offerToSample gives each blob the same chance for each place in the sample.
func (c *comparison) offerToSample(row catalog.Blob) {
	c.listed++
	if i := rand.N(c.listed); i < sampleBlobs {
		c.sample = slices.Insert(c.sample, i, row)[:min(c.listed, sampleBlobs)]
	}
}

func (c *comparison) verifySample(ctx context.Context) error {
	for bytes := int64(0); c.run.Sampled < len(c.sample) && bytes < sampleBytes; c.run.Sampled++ {
		row := c.sample[c.run.Sampled]
		if err := c.verify(ctx, row); err != nil {
			return err
		}
		bytes += row.Packed.Size
	}
	return nil
}

// verify reads the object of a blob, and notes a mark if the row is wrong.
func (c *comparison) verify(ctx context.Context, row catalog.Blob) error {
	row, err := c.Catalog.Blob(row.Digest)
	if err != nil || row.Packed.Size == 0 { // it was retired meanwhile
		return err
	}
	switch err = c.store.Verify(ctx, row); {
	case backing.IsBad(err):
		c.Logger.Warn("object is missing or damaged in the bucket", "blob", row.Digest, "err", err)
		c.run.Bad++
		c.marks = append(c.marks, row.Mark(c.store.Number, catalog.ObjectAbsent))
		row.InBucket = false
		return c.countLost(&c.run, row)
	case errors.Is(err, bucket.ErrArchived):
		c.Logger.Warn("object is archived in the bucket", "blob", row.Digest, "err", err)
		c.run.Archived++
		return c.countLost(&c.run, row)
	case err == nil && !row.InBucket:
		c.marks = append(c.marks, row.Mark(c.store.Number, catalog.ObjectPresent))
	}
	return err
}

func (c *comparison) commit(ctx context.Context) error {
	for marks := range slices.Chunk(c.marks, maxMarks) {
		if err := c.Link.Mark(ctx, marks); err != nil {
			return err
		}
	}
	c.marks = nil
	return nil
}

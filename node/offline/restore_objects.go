package offline

import (
	"context"
	"errors"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/raftfsm"
)

const (
	parallelListings = 8    // how many of the 256 blob prefixes a restore lists in parallel, and holds in memory
	maxFailedReads   = 1000 // a restore trusts the listing after so many requests in a row have confirmed it

	sampleBlobs = 16      // a restore reads objects until this many have proved intact
	maxSampled  = 4 << 20 // size limit for a sampled object, in bytes
)

// noteLostObjects remembers the blobs of which the old cluster had no copy. Their objects may have the right size and wrong bytes.
func (r *restore) noteLostObjects(fsm *raftfsm.FSM) error {
	r.unusable = map[catalog.Digest]bool{}
	for after := (catalog.Digest{}); ; {
		page, err := fsm.Blobs(after, blobPage)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, b := range page {
			after = b.Digest
			if b.Refs > 0 && b.Packed.Size > 0 && !b.HasCopy() {
				r.unusable[b.Digest] = true
			}
		}
	}
}

// An inventory compares the rows of a restored catalog with the objects, in the order of the digests.
type inventory struct {
	*restore
	fsm         *raftfsm.FSM
	listed      int                      // number of prefixes listed so far
	objects     map[string]bucket.Object // from the latest listings, and not matched to a row yet
	failedReads int                      // in a row
}

// adoptBucket records in the catalog which blobs the bucket has now. The backup does not know of later uploads and purges.
func (r *restore) adoptBucket(ctx context.Context, fsm *raftfsm.FSM) error {
	in := &inventory{restore: r, fsm: fsm}
	former, _ := bucket.Parse(fsm.Bucket().URL) // reading needs no options for encryption, so the operator may have omitted them
	err := fsm.AdoptBucket(r.bucket.URL().OrEncryptionOf(former).String(), func(b catalog.Blob) (bool, error) {
		if err := in.listUpTo(ctx, int(b.Digest[0])); err != nil {
			return false, err
		}
		return in.checkObject(ctx, b)
	})
	if err != nil {
		return err
	}
	if err := in.listUpTo(ctx, 255); err != nil {
		return err
	}
	return in.countNewer()
}

// checkObject reports whether the bucket contains a blob's object, and updates the result's counters. It verifies the content of a
// sample of objects, or all with ReadAll. It requests unlisted objects directly, because some servers omit objects from long
// listings. An archived object counts as present, so that nodes serve it once an operator has restored it from the archive.
func (in *inventory) checkObject(ctx context.Context, b catalog.Blob) (bool, error) {
	o, listed := in.objects[b.ObjectKey()]
	delete(in.objects, o.Key)
	sampled := b.Refs > 0 && b.Packed.Size <= maxSampled && in.result.Blobs.Verified < sampleBlobs
	worthReading := (in.unusable[b.Digest] || sampled) && in.failedReads < maxFailedReads
	trustListing := !o.Archived && (listed || in.failedReads >= maxFailedReads)
	var err error
	switch {
	case worthReading, in.cfg.ReadAll && b.Refs > 0:
		object := in.bucket.Reader(ctx, b.ObjectKey(), b.Packed.Size)
		defer object.Close()
		err = repo.VerifyForm(ctx, object, b)
		if err == nil {
			in.result.Blobs.Verified++
		}
	case b.Refs == 0, trustListing:
		return o.Size == b.Packed.Size && !in.unusable[b.Digest], nil
	case in.failedReads >= maxFailedReads:
		err = bucket.ErrArchived
	default:
		_, err = repo.StatBlob(ctx, in.bucket, b)
	}
	in.failedReads++
	switch {
	case repo.IsBad(err):
		return false, nil
	case errors.Is(err, bucket.ErrArchived):
		in.unusable[b.Digest] = true
		in.result.Blobs.Archived++
		return true, nil
	}
	in.failedReads = 0
	delete(in.unusable, b.Digest)
	return true, err
}

// listUpTo advances the bucket listing until in.objects covers the digests that start with the byte prefix. Objects left over from
// earlier prefixes are passed to countNewer.
func (in *inventory) listUpTo(ctx context.Context, prefix int) error {
	for ; in.listed <= prefix; in.listed += parallelListings {
		in.report("comparing the catalog with the backup location: %d %%", in.listed*100/256)
		var found [parallelListings]map[string]bucket.Object
		g, ctx := errgroup.WithContext(ctx)
		for i := range found {
			g.Go(func() (err error) {
				found[i], err = repo.ListFolder(ctx, in.bucket, byte(in.listed+i))
				return err
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
		if err := in.countNewer(); err != nil {
			return err
		}
		for _, objects := range found {
			maps.Copy(in.objects, objects)
		}
	}
	return nil
}

// countNewer counts the remaining objects that were pushed after the catalog was saved, and forgets all of them.
func (in *inventory) countNewer() error {
	for _, key := range slices.Sorted(maps.Keys(in.objects)) {
		object, ok := catalog.ParseObjectKey(key)
		row, err := in.fsm.Blob(object.Digest)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
		wasUploading := object.Gen == row.Gen && !row.Retired && row.Packed.Size == 0
		if ok && (object.Gen > row.Gen || wasUploading) {
			b := &in.result.Blobs
			b.Newer++
			if b.Newer <= maxLost {
				b.NewerKeys = append(b.NewerKeys, key)
			}
		}
	}
	in.objects = map[string]bucket.Object{}
	return nil
}

package offsite

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/store/backing"
	"symkeep/internal/store/bucket"
	"symkeep/node/internal/saved"
	"symkeep/raftfsm"
)

const (
	sampleBlobs   = 100
	sampleBytes   = 1 << 30 // the sample ends with the blob that exceeds this
	readsAtOnce   = 8
	progressEvery = 2 * time.Second
)

func (s *Service) compareDue(b catalog.Bucket) bool {
	return b.Proof.Asked > 0 || s.isDue(b.Compare, b.CompareAsked, 24*time.Hour)
}

// compare lists the bucket, corrects the catalog, and verifies a sample or all objects. If this cluster does not own the bucket, it
// only reads.
func (s *Service) compare(ctx context.Context, store *backing.Store) error {
	err := store.CheckOwner(ctx)
	if err != nil && !errors.Is(err, backing.ErrNotOwner) || errors.Is(err, backing.ErrNoOwner) { // the server may have started without its disk
		return err
	}
	index := s.Catalog.AppliedIndex()
	b := s.Catalog.Bucket()
	v := &survey{Service: s, store: store, comparing: true, deletes: err == nil && !b.Chained(), run: catalog.BucketRun{Index: index, At: s.Now().UTC()}}
	result := raftfsm.RecordBucketTasks{Number: store.Number}
	if b.Proof.Asked > 0 {
		result.Proof, err = &catalog.BucketProof{Asked: b.Proof.Asked}, v.verifyAll(ctx, b.Proof)
	} else {
		err = v.verifySample(ctx)
	}
	if err != nil {
		return err
	}
	if err = store.CheckOwner(ctx); err != nil && !errors.Is(err, backing.ErrNotOwner) {
		return err
	}
	if err == nil {
		if err := errors.Join(s.addTraits(ctx, store, &result), v.checkCatalog(ctx)); err != nil {
			return err
		}
		// The next backup replaces a bad catalog, lets a restore know of bad blobs, or shows that they are back.
		result.AskBackup = v.run.Faulty() || s.Catalog.Bucket().Upload.Lost > 0
		result.Proven = v.run.All && !v.run.Faulty()
	}
	s.Logger.Info("bucket compared", "objects", v.run.Listed, "bad", v.run.Bad, "deleted", v.run.Deleted, "unknown", v.run.Unknown, "lost", v.run.Lost)
	result.Compare = v.result()
	_, err = s.Cluster.Propose(ctx, result)
	return err
}

func (v *survey) verifySample(ctx context.Context) error {
	err := v.list(ctx)
	for bytes := int64(0); err == nil && v.run.Sampled < len(v.sample) && bytes < sampleBytes; v.run.Sampled++ {
		row := v.sample[v.run.Sampled]
		err, bytes = v.verify(ctx, row), bytes+row.Packed.Size
	}
	return errors.Join(err, v.commit(ctx))
}

// verifyAll reads the objects from where a proof has stopped. The listing comes last, because reading may take days.
func (v *survey) verifyAll(ctx context.Context, proof catalog.BucketProof) error {
	v.run, v.run.Packages = proof.Found, slices.Clone(proof.Found.Packages)
	for recorded := time.Now(); ; {
		rows, err := v.Catalog.Blobs(proof.After, 4*readsAtOnce)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			break
		}
		if err := v.verifyRows(ctx, rows); err != nil {
			return err
		}
		proof.After, proof.Found = rows[len(rows)-1].Digest, v.run
		if time.Since(recorded) >= progressEvery || len(v.marks) > 0 {
			if err := v.commit(ctx); err != nil {
				return err
			}
			if _, err := v.Cluster.Propose(ctx, raftfsm.RecordBucketTasks{Number: v.store.Number, Proof: &proof}); err != nil {
				return err
			}
			recorded = time.Now()
		}
	}
	read := v.run
	v.run = catalog.BucketRun{Index: v.Catalog.AppliedIndex(), At: v.Now().UTC(), All: true, Sampled: read.Sampled, Packages: read.Packages}
	err := v.list(ctx)
	v.run.Bad, v.run.Archived = max(v.run.Bad, read.Bad), max(v.run.Archived, read.Archived) // the listing finds some of them again
	return err
}

func (v *survey) verifyRows(ctx context.Context, rows []catalog.Blob) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(readsAtOnce)
	for _, row := range rows {
		if row.InBucket && row.Refs > 0 {
			v.add(&v.run.Sampled, 1)
			g.Go(func() error { return v.verify(ctx, row) })
		}
	}
	return g.Wait()
}

// checkCatalog reads the newest catalog.
func (v *survey) checkCatalog(ctx context.Context) error {
	b := v.Catalog.Bucket()
	if b.Backup.Key == "" { // after a take-over, Upload is from the former owner
		return nil
	}
	err := saved.Verify(ctx, v.store.Bucket, b.Upload.Key, nil)
	if saved.IsLost(err) || errors.Is(err, bucket.ErrArchived) {
		v.Logger.Warn("catalog is missing or damaged in the bucket", "key", b.Upload.Key, "err", err)
		v.run.Bad, err = v.run.Bad+1, nil
	}
	return err
}

// addTraits adds to a result whether the bucket has versioning, and whether it expires objects.
func (s *Service) addTraits(ctx context.Context, store *backing.Store, result *raftfsm.RecordBucketTasks) error {
	traits, err := store.Probe(ctx)
	if err != nil {
		return err
	}
	if result.Versioned = &traits.Versioned; s.Catalog.Bucket().Chained() {
		result.Expires = new(expiry(ctx, store, traits))
	}
	return nil
}

// expiry names a rule that expires objects. It also asks for one blob, because a rule may have a prefix.
func expiry(ctx context.Context, store *backing.Store, traits bucket.Traits) string {
	if traits.Expires == "" {
		_ = store.List(ctx, catalog.BlobPrefix, func(o bucket.Object) error { // nodes check each object again before it becomes cold
			o, _ = store.Stat(ctx, o.Key)
			traits.Expires = o.Expires
			return errors.New("one is enough")
		})
	}
	return traits.Expires
}

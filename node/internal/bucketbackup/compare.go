package bucketbackup

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
)

const (
	sampleBlobs   = 100
	sampleBytes   = 1 << 30 // the sample ends with the blob that exceeds this
	readsAtOnce   = 8
	progressEvery = 2 * time.Second
)

// compareDue reports whether to compare the bucket with the catalog now, which happens daily and on request.
func (s *Service) compareDue(b catalog.Bucket) bool {
	return b.Proof.Asked > 0 || s.isDue(b.Compare, b.CompareAsked, 24*time.Hour)
}

// compare lists the bucket, corrects the catalog, and verifies a sample or all objects. If this cluster does not own the bucket, it
// only reads.
func (s *Service) compare(ctx context.Context, store *repo.Store) error {
	snapshot, err := s.checkedSnapshot(ctx, s.Now()) // corrupt rows would hide blobs from the comparison
	if err != nil {
		return err
	}
	snapshot.Close()
	if _, err := s.reconcileOwnership(ctx, store); err != nil {
		return err
	}
	index := s.Catalog.AppliedIndex()
	b := s.Catalog.Bucket()
	v := &bucketScan{Service: s, store: store, comparing: true, run: catalog.BucketRun{Index: index, At: s.Now().UTC()}}
	result := raftfsm.RecordBucketTasks{Number: store.Number}
	if b.Proof.Asked > 0 {
		result.Proof = &catalog.BucketProof{Asked: b.Proof.Asked}
		err = v.verifyAll(ctx, b.Proof)
	} else {
		err = v.verifySample(ctx)
	}
	if err != nil {
		return err
	}
	isOwner, err := s.reconcileOwnership(ctx, store)
	if err != nil {
		return err
	}
	if isOwner {
		if err := s.addTraits(ctx, store, &result); err != nil {
			return err
		}
		if err := v.checkPurgeList(ctx); err != nil {
			return err
		}
		if err := v.checkCatalog(ctx); err != nil {
			return err
		}
		// The next backup replaces a bad catalog, lets a restore know of bad blobs, or shows that they are back.
		result.AskBackup = v.run.Faulty() || s.Catalog.Bucket().Upload.Lost > 0
		result.Proven = v.run.All && !v.run.Faulty()
	}
	s.Logger.Info("bucket compared with the catalog", "objects", v.run.Listed, "bad", v.run.Bad, "unknown", v.run.Unknown, "lost", v.run.Lost)
	result.Compare = &v.run
	_, err = s.Cluster.Propose(ctx, result)
	return err
}

// reconcileOwnership reports whether this cluster may change the bucket, after repairing the objects that say so.
func (s *Service) reconcileOwnership(ctx context.Context, store *repo.Store) (bool, error) {
	if !s.Catalog.Bucket().Writable() {
		return false, nil
	}
	err := s.reconcileChain(ctx, store)
	if errors.Is(err, repo.ErrNotOwner) && !errors.Is(err, repo.ErrNoOwner) { // without an owner, the server may have lost its disk
		return false, nil
	}
	return err == nil, err
}

// verifySample compares the bucket's listing with the catalog, downloads and verifies about sampleBytes of objects at most, and
// commits the corrections to the catalog.
func (v *bucketScan) verifySample(ctx context.Context) error {
	err := v.reconcileListing(ctx)
	for bytes := int64(0); err == nil && v.run.Sampled < len(v.sample) && bytes < sampleBytes; v.run.Sampled++ {
		row := v.sample[v.run.Sampled]
		err = v.verifyAndMark(ctx, row)
		bytes += row.Packed.Size
	}
	return errors.Join(err, v.commitMarks(ctx))
}

// verifyAll reads the objects from where a proof has stopped. The listing comes last, because reading may take days.
func (v *bucketScan) verifyAll(ctx context.Context, proof catalog.BucketProof) error {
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
			if err := v.commitMarks(ctx); err != nil {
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
	err := v.reconcileListing(ctx)
	v.run.Bad, v.run.Archived = max(v.run.Bad, read.Bad), max(v.run.Archived, read.Archived) // the listing finds some of them again
	return err
}

// verifyRows concurrently downloads and verifies the blobs in rows that are in use and recorded as being in the bucket. The caller
// must commit the queued corrections.
func (v *bucketScan) verifyRows(ctx context.Context, rows []catalog.Blob) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(readsAtOnce)
	for _, row := range rows {
		if row.InBucket && row.Refs > 0 {
			v.add(&v.run.Sampled, 1)
			g.Go(func() error { return v.verifyAndMark(ctx, row) })
		}
	}
	return g.Wait()
}

// checkCatalog reads the newest catalog as a restore would.
func (v *bucketScan) checkCatalog(ctx context.Context) error {
	b := v.Catalog.Bucket()
	if b.Backup.Key == "" { // after a take-over, Upload is from the former owner
		return nil
	}
	tmp, release, err := v.reserveUnpackSpace()
	if err != nil {
		return err
	}
	defer release()
	err = savedcatalog.Open(ctx, v.store.Bucket, b.Upload.Key, tmp, func(*raftfsm.FSM) error { return nil })
	if !isUnusable(err) {
		return err
	}
	v.countUnusable(b.Upload.Key, err)
	return nil
}

// checkPurgeList reads the list of purges as a restore would, and schedules a new upload. It does so even if the list looks intact,
// because the list has no checksum that would reveal missing lines.
func (v *bucketScan) checkPurgeList(ctx context.Context) error {
	_, err := savedcatalog.PurgedButServed(ctx, v.store.Bucket, v.Catalog)
	v.purgeListChecks.Add(1)
	if !isUnusable(err) {
		return err
	}
	v.countUnusable(catalog.PurgedKey, err)
	return nil
}

// countUnusable logs that the object at key must be replaced because of err. It records the key in v.run, and counts the object there
// as archived (moved to an archive storage class) or otherwise as bad. It does not lock v.mu.
func (v *bucketScan) countUnusable(key string, err error) {
	v.Logger.Warn("object is unusable and will be replaced", "key", key, "err", err)
	v.run.Key = key
	if errors.Is(err, bucket.ErrArchived) {
		v.run.Archived++
	} else {
		v.run.Bad++
	}
}

// addTraits adds to a result whether the bucket has versioning, whether it expires objects, and whether a directory has moved to a disk
// of its own.
func (s *Service) addTraits(ctx context.Context, store *repo.Store, result *raftfsm.RecordBucketTasks) error {
	traits, err := store.Probe(ctx)
	if err != nil {
		return err
	}
	result.Versioned = &traits.Versioned
	result.Expires = new(expiry(ctx, store, traits))
	if s.Catalog.Bucket().SameDisk && !traits.SameDisk { // the directory may be on another member's disk
		if traits, err = s.testDirectoryFromAllMembers(ctx, store, claimSettings); err == nil {
			result.SameDisk = &traits.SameDisk
		}
	}
	return nil
}

// expiry names a rule that expires objects. It also asks for one blob, because a rule may have a prefix.
func expiry(ctx context.Context, store *repo.Store, traits bucket.Traits) string {
	if traits.Expires == "" {
		_ = store.List(ctx, catalog.BlobPrefix, func(o bucket.Object) error { // nodes check each object again before it becomes cold
			o, _ = store.Stat(ctx, o.Key)
			traits.Expires = o.Expires
			return errors.New("one is enough")
		})
	}
	return traits.Expires
}

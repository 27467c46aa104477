package offsite

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"symkeep/internal/catalog"
	"symkeep/internal/store/backing"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// keepCatalogs is as long as the trash lasts, so each catalog has the blobs of its good packages, unless they were purged.
const keepCatalogs = 14 * 24 * time.Hour

// holderGrace is how long one backup waits in all for members that are down.
const holderGrace = 2 * time.Minute

func backupDue(b catalog.Bucket) bool {
	if b.Backup.At.IsZero() && b.CompareAsked > b.Compare.Index {
		return false // after a take-over, the marks may name objects that the former owner has deleted
	}
	return b.Writable() && isDue(b.Upload, b.BackupAsked, b.BackupEvery())
}

// backUp uploads the present catalog as soon as the bucket has its blobs. If blobs are lost, the catalog is uploaded to protect all
// other packages, but does not count as a backup.
func (s *Service) backUp(ctx context.Context, store *backing.Store) error {
	if err := cmp.Or(store.CheckOwner(ctx), s.Cluster.ConfirmApplied(ctx)); err != nil {
		return err
	}
	file, run, err := s.saveCatalog(ctx)
	if err != nil {
		return err
	}
	defer file.Abort()
	grace := holderGrace
	for first := range 256 { // the present rows include those of the file
		if err := s.eachBlob(ctx, byte(first), func(row catalog.Blob) error { return s.awaitObject(ctx, store, &run, row, &grace) }); err != nil {
			return err
		}
	}
	var expired []string
	name, previous := run.At, cmp.Or(s.Catalog.Bucket().Upload.At, run.At)
	err = store.List(ctx, catalog.CatalogPrefix, func(o bucket.Object) error {
		at, ok := catalog.ParseCatalogKey(o.Key)
		if ok && at.Add(time.Second).After(name) { // a restore takes the greatest name, also if a clock was wrong
			name = at.Add(time.Second)
		}
		if ok && (run.At.Sub(at) > keepCatalogs || !o.Modified.IsZero() && run.At.Sub(o.Modified) > keepCatalogs) {
			expired = append(expired, o.Key)
		}
		return nil
	})
	if err := cmp.Or(err, store.CheckOwner(ctx)); err != nil {
		return err
	}
	run.Key = catalog.CatalogKey(name)
	if err := store.Put(ctx, run.Key, file, run.Bytes); err != nil {
		return err
	}
	if err := s.recordUpload(ctx, store, run); err != nil {
		return err
	}
	s.Logger.Info("catalog copied to the bucket", "key", run.Key, "index", run.Index, "bytes", run.Bytes, "lost", run.Lost)
	if run.At.Sub(previous) > keepCatalogs/2 || slices.ContainsFunc(s.Catalog.Alarms(), func(a catalog.Alarm) bool { return a.Code == catalog.AlarmClock }) {
		return nil // the clock may have jumped, so the ages may be wrong
	}
	for _, key := range expired {
		if key != s.Catalog.Bucket().Backup.Key && err == nil {
			err = store.Remove(ctx, key)
		}
	}
	return err
}

// recordUpload also records whether the bucket still has the versioning that cold files need.
func (s *Service) recordUpload(ctx context.Context, store *backing.Store, run catalog.BucketRun) error {
	result := raftfsm.RecordBucketTasks{Number: store.Number, Upload: &run}
	if b := s.Catalog.Bucket(); b.KeepLocalMillis > 0 && !b.AllowUnversioned {
		if traits, err := store.Probe(ctx); err == nil { // the comparison reports a lasting error
			result.Versioned = &traits.Versioned
		}
	}
	_, err := s.Cluster.Propose(ctx, result)
	return err
}

// saveCatalog writes the catalog to a local file, so that a slow bucket holds no transaction. The caller aborts the file.
func (s *Service) saveCatalog(ctx context.Context) (*blobstore.Staging, catalog.BucketRun, error) {
	run := catalog.BucketRun{At: fault.Now().UTC()}
	b, err := backup.New(s.Catalog, run.At)
	if err != nil {
		return nil, run, err
	}
	defer b.Close()
	file, err := s.Blobs.CreateFor(blobstore.ForIngest, b.Size()/2) // a catalog shrinks to about a third
	if err != nil {
		return nil, run, err
	}
	out := &countingWriter{ctx: ctx, to: file}
	packer, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
	if err == nil {
		_, err = b.WriteTo(packer)
		err = errors.Join(err, packer.Close())
	}
	if err != nil {
		file.Abort()
		return nil, run, err
	}
	run.Index, run.Bytes = b.Info().AppliedIndex, out.bytes
	return file, run, nil
}

// A countingWriter counts its bytes, and fails when ctx has ended.
type countingWriter struct {
	ctx   context.Context
	to    io.Writer
	bytes int64
}

// Write implements io.Writer.
func (w *countingWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	w.bytes += int64(n)
	return n, errors.Join(err, w.ctx.Err())
}

// awaitObject returns when the bucket has a blob, no package lists the blob, or no member has it. While all holders are down it
// uses up grace, and then takes the blob for lost.
func (s *Service) awaitObject(ctx context.Context, store *backing.Store, run *catalog.BucketRun, row catalog.Blob, grace *time.Duration) (err error) {
	for pause := time.Duration(0); !row.InBucket && row.Refs > 0 && len(row.Holders) > 0; pause = poll / 5 {
		if !sleep.For(ctx, pause) {
			return ctx.Err()
		}
		if s.Catalog.Bucket().Number != store.Number {
			return backing.ErrNoBucket
		}
		if row, err = s.Catalog.Blob(row.Digest); err != nil {
			return err
		}
		if !slices.ContainsFunc(row.Holders, s.Cluster.Alive) {
			if *grace -= pause; *grace <= 0 {
				row.Holders = nil
			}
		}
	}
	return s.countLost(run, row)
}

package bucketbackup

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm/backup"
)

const (
	maxAwaited = 50_000           // blobs in memory
	stallLimit = 45 * time.Second // without the arrival of a blob, if a fault explains it
)

// awaitBlobs waits until the bucket has the blobs of a saved catalog, or until waiting does not help. Then it counts the blobs that
// the bucket lacks.
func (v *bucketScan) awaitBlobs(ctx context.Context, file *io.SectionReader) error {
	each := func(f func(backup.Blob, catalog.Blob) error) error {
		_, err := backup.Verify(io.NewSectionReader(file, 0, file.Size()), func(b backup.Blob) error {
			row, err := v.Catalog.Blob(b.Digest)
			if err = errors.Join(err, ctx.Err()); err != nil {
				return err
			}
			return f(b, row)
		})
		return err
	}
	deadline := time.Now().Add(v.Catalog.Bucket().BackupEvery())
	for more := true; more; {
		var awaited []catalog.Digest
		err := each(func(_ backup.Blob, row catalog.Blob) error {
			if isUnsent(row) && len(awaited) < maxAwaited {
				awaited = append(awaited, row.Digest)
			}
			return nil
		})
		if err != nil {
			return err
		}
		more = v.awaitUploads(ctx, awaited, deadline) && len(awaited) == maxAwaited
	}
	v.checked, v.run.Lost = v.Catalog.AppliedIndex(), v.run.Archived
	return each(func(b backup.Blob, row catalog.Blob) error {
		if v.retired[b.Digest] >= b.Gen {
			delete(v.retired, b.Digest) // it was retired after the catalog was saved
		}
		return v.countIfLacking(ctx, b, row)
	})
}

// isUnsent reports whether a member has to upload a blob.
func isUnsent(row catalog.Blob) bool { return !row.InBucket && row.Refs > 0 && len(row.Holders) > 0 }

// awaitUploads reports whether all blobs have arrived. Without a known fault it waits until the deadline, because the upload of a
// large blob shows no progress.
func (v *bucketScan) awaitUploads(ctx context.Context, awaited []catalog.Digest, deadline time.Time) bool {
	for progress := time.Now(); ; {
		began, before, reachable := time.Now(), len(awaited), false
		awaited = slices.DeleteFunc(awaited, func(d catalog.Digest) bool {
			row, _ := v.Catalog.Blob(d) // the count reports an error
			reachable = reachable || isUnsent(row) && slices.ContainsFunc(row.Holders, v.Cluster.Alive)
			return !isUnsent(row)
		})
		if len(awaited) == 0 {
			return true
		}
		if len(awaited) < before || v.reachedSince.Load() == nil { // during an outage, an incomplete catalog could not be saved either
			progress = began
		}
		b := v.Catalog.Bucket()
		stalled := began.Sub(progress) >= stallLimit && (!reachable || v.hasAlarm(catalog.AlarmBucket))
		if stalled || began.After(deadline) || b.Number != v.store.Number || !b.Writable() || !sleep.For(ctx, poll/5+10*time.Since(began)) {
			return false
		}
	}
}

// countIfLacking counts a blob of a saved catalog if a restore would not find it. row is its present row.
func (v *bucketScan) countIfLacking(ctx context.Context, b backup.Blob, row catalog.Blob) error {
	if row.Gen != b.Gen || row.Retired || row.InBucket && row.Packed == b.Packed {
		return nil
	}
	if row.Packed != b.Packed { // a push has brought another packed form
		_, err := repo.StatBlob(ctx, v.store.Bucket, catalog.Blob{Digest: b.Digest, Gen: b.Gen, Packed: b.Packed})
		if !repo.IsBad(err) && !errors.Is(err, bucket.ErrArchived) {
			return err
		}
	}
	if len(row.Holders) > 0 {
		return v.countNeeded(row, &v.run.Lost, &v.run.Unsent)
	}
	return v.countNeeded(row, &v.run.Lost)
}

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
	maxAwaited = 50_000           // limits the digests held in memory
	stallLimit = 45 * time.Second // how long uploads may stall when there is a known cause
)

// awaitBlobs waits until the blobs listed in a backup file have been uploaded, or until awaitUploads gives up. It then counts the
// blobs that are still missing in v.run, and removes the listed blobs from the deletion candidates in v.retired.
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
			if awaitsUpload(row) && len(awaited) < maxAwaited {
				awaited = append(awaited, row.Digest)
			}
			return nil
		})
		if err != nil {
			return err
		}
		uploaded := v.awaitUploads(ctx, awaited, deadline)
		more = uploaded && len(awaited) == maxAwaited
	}
	v.checked = v.Catalog.AppliedIndex()
	v.run.Lost = v.run.Archived
	return each(func(b backup.Blob, row catalog.Blob) error {
		if v.retired[b.Digest] >= b.Gen {
			delete(v.retired, b.Digest) // it was retired after the catalog was saved
		}
		return v.countIfMissing(ctx, b, row)
	})
}

// awaitsUpload reports whether a blob is in use and stored on a node, but not in the bucket yet.
func awaitsUpload(row catalog.Blob) bool {
	return !row.InBucket && row.Refs > 0 && len(row.Holders) > 0
}

// awaitUploads waits for blobs to be uploaded, and reports whether all of them were. It gives up early if the bucket changes or is full, or
// if uploads stall for a known reason. Otherwise it waits until the deadline, because the upload of a large blob shows no
// progress.
func (v *bucketScan) awaitUploads(ctx context.Context, awaited []catalog.Digest, deadline time.Time) bool {
	for progress := time.Now(); ; {
		began := time.Now()
		before := len(awaited)
		reachable := false
		awaited = slices.DeleteFunc(awaited, func(d catalog.Digest) bool {
			row, _ := v.Catalog.Blob(d) // awaitBlobs reads the row again and reports any error
			if awaitsUpload(row) && slices.ContainsFunc(row.Holders, v.Cluster.Alive) {
				reachable = true
			}
			return !awaitsUpload(row)
		})
		if len(awaited) == 0 {
			return true
		}
		if len(awaited) < before || v.reachableSince.Load() == nil { // during an outage, an incomplete catalog could not be saved either
			progress = began
		}
		b := v.Catalog.Bucket()
		stalled := began.Sub(progress) >= stallLimit && (!reachable || v.hasAlarm(catalog.AlarmBucket))
		bucketChanged := b.Number != v.store.Number || !b.Writable()
		if stalled || bucketChanged || v.store.IsFull() || began.After(deadline) {
			return false
		}
		if !sleep.For(ctx, poll/5+10*time.Since(began)) {
			return false
		}
	}
}

// countIfMissing counts a blob that the backup lists as lost if a restore would not find it in the bucket. row is the blob's
// current row in the catalog.
func (v *bucketScan) countIfMissing(ctx context.Context, b backup.Blob, row catalog.Blob) error {
	deletedSince := row.Gen != b.Gen || row.Retired
	uploaded := row.InBucket && row.Packed == b.Packed
	if deletedSince || uploaded {
		return nil
	}
	if row.Packed != b.Packed { // a later push stored the blob with different compression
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

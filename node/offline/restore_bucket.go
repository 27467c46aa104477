package offline

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/source"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

const (
	oldDownload = datadir.RestoringFile + ".bak.zst" // left by an interrupted restore of an older version
	maxSkipped  = 20                                 // in a result
)

// fromBucket restores the newest usable backup of a bucket.
func (r *restore) fromBucket(ctx context.Context) error {
	if err := r.openBucket(r.cfg.Source); err != nil {
		return err
	}
	u := r.bucket.URL()
	defer r.bucket.Close()
	switch err := r.readHistory(ctx); {
	case errors.Is(err, bucket.ErrNoBackup):
		return errmsg.New(catalog.ErrNotFound, remedy.Say("check that it is mounted, or pass a file from `symkeep backup save` instead"), "%v", err)
	case err != nil:
		return err
	}
	var lastResort catalog.ChainLink // the newest backup that is intact as a file, but has a corrupt catalog
	var newerThanLastResort []string
	var lock *os.File
	defer func() { lock.Close() }()
	for l, err := range r.backups(ctx) {
		if err == nil && lock == nil {
			lock, err = r.claimDir(bucketMark) // not the key, because the bucket may have a newer backup when the restore is repeated
		}
		if err == nil {
			l, err = r.preferUnlinked(ctx, l)
		}
		if err != nil {
			return err
		}
		err = r.download(ctx, l)
		if !savedcatalog.IsLost(err) || r.cfg.Object != "" { // after any other error the backup may be valid, and an older one would lose packages
			return r.finish(ctx, err)
		}
		if lastResort.Key == "" && errors.Is(err, schema.ErrDamaged) {
			lastResort, newerThanLastResort = l, r.result.Skipped
		}
		r.skip(l.Key, err)
	}
	switch {
	case lastResort.Key != "":
		r.result.Skipped = newerThanLastResort
		r.skippedKeys = r.skippedKeys[:len(newerThanLastResort)]
		err := r.download(ctx, lastResort)
		return r.finish(ctx, err)
	case len(r.result.Skipped) > 0:
		return errmsg.New(nil, remedy.Say("recover an earlier version of these objects, or use another backup"),
			"every backup in %s is corrupt or deleted (the newest is %s)", u, r.result.Skipped[0])
	case r.history.oldest != "":
		return errmsg.Errorf(catalog.ErrNotFound, "%s contains no backup from before %s; the oldest is %s", u, r.cfg.Before.UTC().Format(time.RFC3339), r.history.oldest)
	}
	return errmsg.New(catalog.ErrNotFound, remedy.Say("use the same URL and prefix that you passed to `symkeep bucket set`"),
		"%s contains no backup under %s", u, catalog.CatalogPrefix)
}

// openBucket sets r.bucket. The caller closes it.
func (r *restore) openBucket(url string) (err error) {
	r.bucket, err = source.Open(url, r.cfg, func(err error) {
		r.report("waiting up to %s for the backup location: %v", render.Duration(r.cfg.BucketPatience), err)
	})
	return err
}

// findRestInBucket looks for the blobs that a backup file lacks in the bucket of its cluster. A bucket that cannot be read doesn't stop
// the restore, because it may have been lost with the cluster. Then those blobs count as missing.
func (r *restore) findRestInBucket(ctx context.Context, fsm *raftfsm.FSM) error {
	blobs := &r.result.Blobs
	if fsm.Bucket().URL == "" || blobs.Missing+blobs.Damaged == 0 {
		return nil
	}
	err := r.openBucket(fsm.Bucket().URL)
	if err == nil {
		defer r.bucket.Close()
		err = r.adoptBucket(ctx, fsm)
	}
	if err != nil {
		r.bucket, r.result.BucketError = nil, errmsg.Line(err)
		return ctx.Err()
	}
	r.result.Proven = fsm.Bucket().Proven
	blobs.Missing, blobs.Damaged, blobs.Lost = 0, 0, nil
	for after := (catalog.Digest{}); ; {
		page, err := fsm.Blobs(after, blobPage)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, b := range page {
			after = b.Digest
			switch {
			case b.Refs == 0 || b.Packed.Size == 0 || r.hasCopy(b.Digest):
			case b.InBucket && !r.unusable[b.Digest]:
				blobs.InBucket++
				blobs.Bytes += b.Packed.Size
			default:
				r.countLost(b.Digest)
			}
		}
	}
}

// download unpacks the catalog of a backup into the data directory.
func (r *restore) download(ctx context.Context, l catalog.ChainLink) error {
	r.result.Object = l.Key
	err := savedcatalog.Read(ctx, r.bucket, l.Key, func(body io.Reader, size int64) error { return r.unpack(ctx, body, size) })
	if err == nil && l.Number != l.TakeOver && r.info.Hash != l.State {
		r.skip(l.Key, errors.New("another cluster overwrote it with a backup of the same name, which was restored instead"))
	}
	return err
}

func (r *restore) skip(key string, why error) {
	if content, ok := errors.AsType[*savedcatalog.ContentError](why); ok {
		why = content.Err
	}
	if !slices.Contains(r.skippedKeys, key) && len(r.skippedKeys) < maxSkipped {
		r.skippedKeys = append(r.skippedKeys, key)
		r.result.Skipped = append(r.result.Skipped, key+": "+why.Error())
	}
}

// reportPurged names the packages that the new cluster will serve although the old one has purged them, unless the result names them
// already. They stay in the catalog, because a restore is also the way to undo a purge.
func (r *restore) reportPurged(ctx context.Context, fsm *raftfsm.FSM) error {
	revived, err := savedcatalog.PurgedButServed(ctx, r.bucket, fsm)
	if savedcatalog.IsLost(err) || errors.Is(err, bucket.ErrArchived) {
		r.result.PurgesUnknown, err = true, nil
	}
	r.result.Purged = slices.DeleteFunc(revived, func(p catalog.PackageName) bool { return slices.Contains(r.result.Lacking, p.ID) })
	return err
}

package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket"
	"symkeep/node/datadir"
	"symkeep/node/internal/saved"
	"symkeep/raftfsm"
)

const (
	downloadFile = datadir.RestoringFile + ".bak.zst" // stays after an interruption
	maxSkipped   = 20                                 // in a result
)

// fromBucket restores the newest usable backup of a bucket.
func (r *restore) fromBucket(ctx context.Context) error {
	u, err := bucket.Parse(r.cfg.Source)
	if err != nil {
		return err
	}
	r.bucket, err = bucket.Open(u, bucket.Access{
		CredentialsFile: r.cfg.BucketCredentialsFile, Role: r.cfg.BucketRole, CAFile: r.cfg.BucketCAFile, Transport: r.cfg.BucketTransport, Patience: r.cfg.BucketPatience,
		Waiting: func(err error) {
			r.report("waiting up to %s for the bucket: %v", render.Duration(r.cfg.BucketPatience), err)
		},
	})
	if err != nil {
		return err
	}
	defer r.bucket.Close()
	if err := r.readHistory(ctx); err != nil {
		return err
	}
	r.file = filepath.Join(r.cfg.DataDir, downloadFile)
	var lock *os.File
	defer func() { lock.Close() }()
	for l, err := range r.backups(ctx) {
		if err == nil && lock == nil {
			lock, err = r.claimDir("bucket") // not the key, because the bucket may have a newer backup when the restore is repeated
		}
		if err == nil {
			l, err = r.withSuccessor(ctx, l)
		}
		if err != nil {
			return err
		}
		switch err := r.download(ctx, l); {
		case err == nil:
			r.result.Object = l.Key
			return r.createNode(ctx)
		case !saved.IsLost(err) || r.cfg.Object != "": // the backup may be valid, and an older one would lose packages
			return fmt.Errorf("%s: %w", l.Key, err)
		case len(r.result.Skipped) < maxSkipped:
			r.result.Skipped = append(r.result.Skipped, fmt.Sprintf("%s: %v", l.Key, err))
		}
	}
	switch {
	case len(r.result.Skipped) > 0:
		return fmt.Errorf("every backup in %s is damaged or deleted: recover an earlier version of these objects, or use another backup; the newest is %s", u, r.result.Skipped[0])
	case r.history.oldest != "":
		return fmt.Errorf("%s has no backup from before %s, the oldest is %s: %w", u, r.cfg.Before.UTC().Format(time.RFC3339), r.history.oldest, catalog.ErrNotFound)
	}
	return fmt.Errorf("%s has no backup below %s: use the URL of `symkeep bucket set`, with the same prefix: %w", u, catalog.CatalogPrefix, catalog.ErrNotFound)
}

// download copies a backup to r.file unless an interrupted restore has done so, and verifies it.
func (r *restore) download(ctx context.Context, l catalog.ChainLink) error {
	if _, err := r.readBackup(); err == nil && r.info.Hash == l.State {
		return nil
	}
	body, size, err := r.bucket.Get(ctx, l.Key, 0)
	if err != nil {
		return err
	}
	defer body.Close()
	f, err := os.Create(r.file)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r.watch(ctx, "downloading "+l.Key, body, size))
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if _, err = r.readBackup(); err == nil && l.Number != l.TakeOver && r.info.Hash != l.State {
		r.result.Skipped = append(r.result.Skipped, l.Key+": another cluster has replaced it with its own backup of the same name, which this restore uses")
	}
	return err
}

// namePurged names the packages that the new cluster will serve although the old one has purged them, unless the result names them
// already. They stay in the catalog, because a restore is also the way to undo a purge.
func (r *restore) namePurged(ctx context.Context, fsm *raftfsm.FSM) error {
	revived, err := saved.Revived(ctx, r.bucket, fsm)
	if r.result.PurgesUnknown = errors.Is(err, bucket.ErrArchived); r.result.PurgesUnknown {
		return nil
	}
	r.result.Purged = slices.DeleteFunc(revived, func(p catalog.PackageName) bool { return slices.Contains(r.result.Lacking, p.ID) })
	return err
}

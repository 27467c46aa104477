package offline

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// fromBucket restores the newest usable backup of a bucket.
func (r *restore) fromBucket(ctx context.Context) error {
	u, err := bucket.Parse(r.cfg.Source)
	if err != nil {
		return err
	}
	r.bucket, err = bucket.Open(u, bucket.Access{CredentialsFile: r.cfg.BucketCredentialsFile, Role: r.cfg.BucketRole, CAFile: r.cfg.BucketCAFile})
	if err != nil {
		return err
	}
	defer r.bucket.Close()
	keys, err := r.listBackups(ctx)
	if err != nil {
		return err
	}
	lock, err := r.claimDir("bucket") // not the key, because the bucket may have a newer backup when the restore is repeated
	if err != nil {
		return err
	}
	defer lock.Close()
	r.file = filepath.Join(r.cfg.DataDir, "tmp", "catalog.bak.zst") // the blob store empties tmp
	for _, key := range keys {
		switch err := r.download(ctx, key); {
		case err == nil:
			r.result.Object = key
			return r.createNode(ctx)
		case errors.Is(err, backup.ErrUnusable) && !errors.Is(err, raftfsm.ErrVersion):
			r.result.Skipped = append(r.result.Skipped, fmt.Sprintf("%s: %v", key, err))
		default: // the backup may be valid, and an older one would lose packages
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return fmt.Errorf("every backup in %s is damaged: recover an earlier version of these objects, or use another backup; the newest is %s", u, r.result.Skipped[0])
}

// listBackups returns the keys of the backups that may be restored, newest first. It fails if there is none.
func (r *restore) listBackups(ctx context.Context) ([]string, error) {
	r.report("searching the bucket for backups")
	var keys, newer []string
	err := r.bucket.List(ctx, catalog.CatalogPrefix, func(o bucket.Object) error {
		switch at, ok := catalog.ParseCatalogKey(o.Key); {
		case !ok:
		case r.cfg.Before.IsZero() || at.Before(r.cfg.Before):
			keys = append(keys, o.Key)
		default:
			newer = append(newer, o.Key)
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case len(keys) == 0 && len(newer) > 0:
		return nil, fmt.Errorf("%s has no backup from before %s, the oldest is %s: %w", r.bucket.URL(), r.cfg.Before.UTC().Format(time.RFC3339), slices.Min(newer), catalog.ErrNotFound)
	case len(keys) == 0:
		return nil, fmt.Errorf("%s has no backup below %s: use the URL of `symkeep bucket set`, with the same prefix: %w", r.bucket.URL(), catalog.CatalogPrefix, catalog.ErrNotFound)
	}
	slices.SortFunc(keys, func(a, b string) int { return strings.Compare(b, a) })
	return keys, nil
}

// download copies a backup to r.file, and verifies it.
func (r *restore) download(ctx context.Context, key string) error {
	if err := os.MkdirAll(filepath.Dir(r.file), 0o755); err != nil {
		return err
	}
	body, size, err := r.bucket.Get(ctx, key, 0)
	if err != nil {
		return err
	}
	defer body.Close()
	f, err := os.Create(r.file)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r.watch(ctx, "downloading "+key, body, size))
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	_, err = r.readBackup()
	return err
}

const (
	listedAtOnce = 8    // how many of the 256 prefixes of blobs a restore lists in parallel, and holds in memory
	maxDoubts    = 1000 // a restore trusts the listing after so many unlisted objects in a row were really missing
)

// adoptBucket records in the catalog which blobs the bucket has now. The backup does not know of later uploads and purges. Some
// servers omit objects from long listings, so it also requests the objects that seem to be missing.
func (r *restore) adoptBucket(ctx context.Context, fsm *raftfsm.FSM) error {
	var sizes map[int]map[string]int64
	doubts := 0
	return fsm.AdoptBucket(r.bucket.URL().String(), func(b catalog.Blob) (has bool, err error) {
		prefix := int(b.Digest[0])
		if sizes[prefix] == nil {
			r.report("comparing the catalog with the bucket: %d %%", prefix*100/256)
			if sizes, err = r.listBlobs(ctx, prefix); err != nil {
				return false, err
			}
		}
		if size, listed := sizes[prefix][b.ObjectKey()]; listed || b.Refs == 0 || doubts == maxDoubts {
			return size == b.Packed.Size, nil
		}
		body, size, err := r.bucket.Get(ctx, b.ObjectKey(), 0)
		if errors.Is(err, bucket.ErrMissing) {
			doubts++
			return false, nil
		}
		if err != nil {
			return false, err
		}
		doubts = 0
		return size == b.Packed.Size, body.Close()
	})
}

// listBlobs returns the sizes of the objects below some consecutive prefixes, by prefix and key.
func (r *restore) listBlobs(ctx context.Context, first int) (map[int]map[string]int64, error) {
	all := map[int]map[string]int64{}
	g, ctx := errgroup.WithContext(ctx)
	for prefix := first; prefix < min(first+listedAtOnce, 256); prefix++ {
		sizes := map[string]int64{}
		all[prefix] = sizes
		g.Go(func() error {
			return r.bucket.List(ctx, catalog.ObjectFolder(byte(prefix)), func(o bucket.Object) error {
				sizes[o.Key] = o.Size
				return nil
			})
		})
	}
	return all, g.Wait()
}

// namePurged names the packages that the new cluster will serve although the old one has purged them, unless the result names them
// already. They stay in the catalog, because a restore is also the way to undo a purge.
func (r *restore) namePurged(ctx context.Context, fsm *raftfsm.FSM) error {
	body, _, err := r.bucket.Get(ctx, catalog.PurgedKey, 0)
	if errors.Is(err, bucket.ErrMissing) {
		return nil
	}
	if err != nil {
		return err
	}
	defer body.Close()
	lines := bufio.NewScanner(body)
	for lines.Scan() {
		switch p, err := fsm.Package(catalog.PackageID(lines.Text())); {
		case errors.Is(err, catalog.ErrNotFound): // it was pushed after the backup
		case err != nil:
			return err
		case (p.State == catalog.StateGood || p.State == catalog.StateCommitted) && !slices.Contains(r.result.Lacking, p.ID):
			r.result.Purged = append(r.result.Purged, api.IncompletePackage{ID: p.ID, Product: p.Product, Version: p.Version})
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("object %s: %w: if it is damaged, delete it and restore again", catalog.PurgedKey, err)
	}
	return nil
}

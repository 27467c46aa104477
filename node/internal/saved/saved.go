// Package saved reads the catalogs that clusters have saved in a bucket, without restoring them.
package saved

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
	"symkeep/raftfsm/view"
)

// IsLost reports whether an error of this package proves that a catalog is missing or damaged.
func IsLost(err error) bool {
	damaged := errors.Is(err, backup.ErrUnusable) || errors.Is(err, raftfsm.ErrSnapshot)
	return errors.Is(err, bucket.ErrMissing) || damaged && !errors.Is(err, raftfsm.ErrVersion)
}

// Verify is backup.Verify for a catalog in a bucket.
func Verify(ctx context.Context, b *bucket.Bucket, key string, each func(backup.Blob) error) error {
	return read(ctx, b, key, func(r io.Reader) error {
		_, err := backup.Verify(r, each)
		return err
	})
}

// Open unpacks a catalog below the folder tmp, and calls use with it.
func Open(ctx context.Context, b *bucket.Bucket, key, tmp string, use func(*raftfsm.FSM) error) error {
	dir, err := os.MkdirTemp(tmp, "catalog-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fsm, err := raftfsm.Open(filepath.Join(dir, "fsm.db"))
	if err != nil {
		return err
	}
	defer fsm.Close()
	err = read(ctx, b, key, func(r io.Reader) error {
		snapshot, err := backup.Catalog(r)
		if err != nil {
			return err
		}
		return fsm.Restore(io.NopCloser(snapshot)) // verifies the hash of the snapshot
	})
	if IsLost(err) { // Restore also takes a full disk for a damaged snapshot, and Verify needs no disk
		return cmp.Or(Verify(ctx, b, key, nil), fmt.Errorf("unpack %v: check that %s has room for a second catalog", err, tmp))
	}
	if err != nil {
		return err
	}
	return use(fsm)
}

// Compare returns the packages of a catalog in a bucket that own never had. They are good, or may still become good.
func Compare(ctx context.Context, b *bucket.Bucket, key, tmp string, own *raftfsm.FSM) (api.OtherBackup, error) {
	other := api.OtherBackup{Key: key}
	err := Open(ctx, b, key, tmp, func(theirs *raftfsm.FSM) error {
		for p, err := range theirs.EachPackage(ctx, view.PackageFilter{}, "") {
			if err != nil {
				return err
			}
			if !wasCommitted(p) || p.State == catalog.StateFailed || p.State == catalog.StatePurged {
				continue
			}
			switch mine, err := own.Package(p.ID); {
			case err != nil && !errors.Is(err, catalog.ErrNotFound):
				return err
			case err != nil || !wasCommitted(mine):
				if other.Count++; other.Count <= catalog.MaxNamed {
					other.Packages = append(other.Packages, catalog.PackageName{ID: p.ID, Product: p.Product, Version: p.Version})
				}
			}
		}
		return nil
	})
	return other, err
}

// wasCommitted reports whether the upload of a package has ended. The catalog never deletes the row of such a package.
func wasCommitted(p catalog.Package) bool {
	return p.State != catalog.StateOpen && p.State != catalog.StateExpired
}

// Revived returns the packages that own serves or will serve, although the bucket's list says that they were purged.
func Revived(ctx context.Context, b *bucket.Bucket, own *raftfsm.FSM) (revived []catalog.PackageName, err error) {
	err = read(ctx, b, catalog.PurgedKey, func(r io.Reader) error {
		lines := bufio.NewScanner(r)
		for lines.Scan() {
			switch p, err := own.Package(catalog.PackageID(lines.Text())); {
			case errors.Is(err, catalog.ErrNotFound): // it was pushed later
			case err != nil:
				return err
			case p.State == catalog.StateGood || p.State == catalog.StateCommitted:
				revived = append(revived, catalog.PackageName{ID: p.ID, Product: p.Product, Version: p.Version})
			}
		}
		if err := lines.Err(); err != nil {
			return fmt.Errorf("%w: if this object is damaged, delete it and repeat the command", err)
		}
		return nil
	})
	if errors.Is(err, bucket.ErrMissing) {
		return nil, nil
	}
	return revived, err
}

// read prefers an error of the download to the error of parse, which would take a broken connection for a cut file.
func read(ctx context.Context, b *bucket.Bucket, key string, parse func(io.Reader) error) error {
	body, _, err := b.Get(ctx, key, 0)
	if err != nil {
		return err
	}
	defer body.Close()
	d := &download{body: body}
	if err := parse(d); err != nil {
		return fmt.Errorf("%s: %w", key, cmp.Or(d.err, err))
	}
	return nil
}

type download struct {
	body io.Reader
	err  error
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		d.err = err
	}
	return n, err
}

// Package savedcatalog reads the catalogs that clusters have saved in a bucket or a file, without restoring them.
package savedcatalog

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

// IsLost reports whether an error of this package proves that an object is missing or corrupt.
func IsLost(err error) bool {
	invalid := errors.Is(err, backup.ErrUnusable) && !errors.Is(err, raftfsm.ErrVersion)
	return invalid || errors.Is(err, bucket.ErrMissing) || errors.Is(err, bucket.ErrDamaged)
}

// EachBlob downloads a catalog, verifies its hash, and calls each, if not nil, for the blobs that it lists. It needs no disk space.
func EachBlob(ctx context.Context, b *bucket.Bucket, key string, each func(backup.Blob) error) error {
	return Read(ctx, b, key, func(r io.Reader, _ int64) error {
		_, err := backup.Verify(r, each)
		return err
	})
}

// Open unpacks a catalog below the directory tmp, checks it as a restore does, and calls use with it.
func Open(ctx context.Context, b *bucket.Bucket, key, tmp string, use func(*raftfsm.FSM) error) error {
	unpack := func(path string) error {
		return Read(ctx, b, key, func(r io.Reader, _ int64) error {
			_, err := backup.Unpack(ctx, r, path)
			return err
		})
	}
	return open(tmp, unpack, use)
}

// OpenFile is Open for a backup file.
func OpenFile(ctx context.Context, file, tmp string, use func(*raftfsm.FSM) error) error {
	in, err := os.Open(file)
	if err != nil {
		return err
	}
	defer in.Close()
	unpack := func(path string) error {
		_, err := backup.Unpack(ctx, in, path)
		return err
	}
	return open(tmp, unpack, use)
}

func open(tmp string, unpack func(path string) error, use func(*raftfsm.FSM) error) error {
	dir, err := os.MkdirTemp(tmp, "catalog-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "fsm.db")
	if err := unpack(path); err != nil {
		return err
	}
	fsm, err := raftfsm.OpenReadOnly(path)
	if err != nil {
		return err
	}
	defer fsm.Close()
	return use(fsm)
}

// A Difference compares the packages of a backup with those of a cluster.
type Difference struct {
	api.OtherBackup      // the packages that only the backup has
	MissingOwn      bool // the cluster has packages that the backup never had
	Unreadable      bool // the backup is missing or corrupt, so its packages are unknown
}

// Compare downloads a catalog into the directory tmp and compares its packages with those in own. A missing or corrupt backup is
// not an error; it sets Difference.Unreadable.
func Compare(ctx context.Context, b *bucket.Bucket, key, tmp string, own *raftfsm.FSM) (Difference, error) {
	var d Difference
	err := Open(ctx, b, key, tmp, func(theirs *raftfsm.FSM) error {
		onlyOwn, err := packagesOnlyIn(ctx, own, theirs)
		if err != nil {
			return err
		}
		d.MissingOwn = onlyOwn.Count > 0
		d.OtherBackup, err = packagesOnlyIn(ctx, theirs, own)
		return err
	})
	d.Key = key
	if IsLost(err) {
		d.Unreadable = true
		return d, nil
	}
	return d, err
}

// packagesOnlyIn counts the accepted packages in a that b never had, and lists the newest of them.
func packagesOnlyIn(ctx context.Context, a, b *raftfsm.FSM) (only api.OtherBackup, _ error) {
	for p, err := range a.EachPackage(ctx, view.PackageFilter{}, "") {
		if err != nil {
			return only, err
		}
		if !IsAccepted(p) {
			continue
		}
		same, err := b.Package(p.ID)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return only, err
		}
		if err == nil && wasCommitted(same) {
			continue
		}
		only.Count++
		if only.Count <= catalog.MaxNamed {
			only.Packages = append(only.Packages, catalog.PackageName{ID: p.ID, Product: p.Product, Version: p.Version})
		}
	}
	return only, nil
}

// Salvage reads as much as possible of a corrupt backup, using the directory tmp, and returns the packages in it that own never had.
// complete is false if there may be others. Errors only make the result incomplete, so that they cannot prevent a restore.
func Salvage(ctx context.Context, b *bucket.Bucket, key, tmp string, own *raftfsm.FSM) (packages []catalog.Package, complete bool) {
	scratch, err := os.CreateTemp(tmp, "catalog-")
	if err != nil {
		return nil, false
	}
	defer os.Remove(scratch.Name())
	defer scratch.Close()
	body, _, err := b.Get(ctx, key, 0)
	if err != nil {
		return nil, false
	}
	defer body.Close()
	complete = backup.SalvagePackages(ctx, body, scratch, func(p catalog.Package) {
		same, err := own.Package(p.ID)
		if err != nil || !wasCommitted(same) {
			packages = append(packages, p)
		}
	})
	return packages, complete
}

// IsAccepted reports whether a package is good or may still become good, so that losing it would lose a push.
func IsAccepted(p catalog.Package) bool {
	return wasCommitted(p) && p.State != catalog.StateFailed && p.State != catalog.StatePurged
}

// wasCommitted reports whether the upload of a package has ended. The catalog never deletes the row of such a package.
func wasCommitted(p catalog.Package) bool {
	return p.State != catalog.StateOpen && p.State != catalog.StateExpired
}

// PurgedButServed returns the packages that own serves or will serve, although the bucket's list says that they were purged.
// If the list is corrupt, it also returns what it could read.
func PurgedButServed(ctx context.Context, b *bucket.Bucket, own *raftfsm.FSM) (revived []catalog.PackageName, err error) {
	err = Read(ctx, b, catalog.PurgedKey, func(r io.Reader, _ int64) error {
		lines := bufio.NewScanner(r)
		malformed := false
		for lines.Scan() {
			id, err := catalog.ParsePackageID(lines.Text())
			if err != nil {
				malformed = true
				continue
			}
			switch p, err := own.Package(id); {
			case errors.Is(err, catalog.ErrNotFound): // it was pushed later
			case err != nil:
				return err
			case p.State == catalog.StateGood || p.State == catalog.StateCommitted:
				revived = append(revived, catalog.PackageName{ID: p.ID, Product: p.Product, Version: p.Version})
			}
		}
		if malformed || lines.Err() != nil {
			return fmt.Errorf("a line is not a package ID: %w", bucket.ErrDamaged)
		}
		return nil
	})
	if errors.Is(err, bucket.ErrMissing) {
		return nil, nil
	}
	return revived, err
}

// Read passes an object to parse. It prefers a download error to the error of parse, which would mistake a broken connection for
// a truncated file.
func Read(ctx context.Context, b *bucket.Bucket, key string, parse func(r io.Reader, size int64) error) error {
	body, size, err := b.Get(ctx, key, 0)
	if err != nil {
		return err
	}
	defer body.Close()
	d := &download{body: body}
	if err := parse(d, size); err != nil {
		return &ContentError{key, cmp.Or(d.err, err)}
	}
	return nil
}

// A ContentError says why a backup that exists could not be read.
type ContentError struct {
	Key string
	Err error
}

// Error implements error.
func (e *ContentError) Error() string { return e.Key + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *ContentError) Unwrap() error { return e.Err }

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

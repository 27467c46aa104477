package view

import (
	"bytes"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// maxShownFindings bounds the findings that a view returns with a package or a file.
const maxShownFindings = 1000

// Package returns one package with its package-level findings, at most 1000, or an
// ErrNotFound.
func (views Views) Package(id catalog.PackageID) (catalog.Package, error) {
	var p catalog.Package
	err := views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(id)
		if err != nil {
			return err
		}
		p = r.Package
		p.Findings = findings(views.in(tx), r, -1, 0, maxShownFindings)
		return nil
	})
	return p, err
}

// PackageWithKey returns the package that has an idempotency key, without its findings, or an ErrNotFound.
func (views Views) PackageWithKey(key string) (catalog.Package, error) {
	var p catalog.Package
	err := views.read(func(tx *bolt.Tx) error {
		id := tx.Bucket(schema.BucketIdempotent).Get([]byte(key))
		if id == nil {
			return errmsg.Errorf(catalog.ErrNotFound, "no package has this idempotency key")
		}
		p = referencedPackage(tx, catalog.PackageID(id)).Package
		return nil
	})
	return p, err
}

// Checked returns how many files the current validator has reported. After the verdict this is the number of
// all files.
func (views Views) Checked(id catalog.PackageID) (int, error) {
	n := 0
	err := views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(id)
		if err == nil {
			n = r.Reported
		}
		return err
	})
	return n, err
}

// Files returns files of a package with their findings, at most limit. It begins after the file with number
// after; -1 begins with the first file. If a package failed and its blobs have been deleted, only files with
// findings are left. A purged package has no files, unless it was imported: then their paths, sizes and digests are left.
func (views Views) Files(id catalog.PackageID, after, limit int) ([]catalog.File, error) {
	files := []catalog.File{}
	err := views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(id)
		if err != nil {
			return err
		}
		c := tx.Bucket(schema.BucketFiles).Cursor()
		next := after + 1
		for k, v := c.Seek(schema.FileKey(id, next)); k != nil && bytes.HasPrefix(k, []byte(id)) && len(files) < limit; k, v = c.Next() {
			file := r.Shown(schema.DecodeFile(v), schema.FileNo(k))
			if file.No != next {
				checkNoFile(r, next)
			}
			next = file.No + 1
			file.Findings = findings(views.in(tx), r, file.No, 0, maxShownFindings)
			files = append(files, file)
		}
		if len(files) < limit {
			checkNoFile(r, next)
		}
		return nil
	})
	return files, err
}

// Lost counts the files of a package that neither a member nor the bucket has, and returns the path of the first one.
func (views Views) Lost(id catalog.PackageID) (first string, lost int, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		c := tx.Bucket(schema.BucketFiles).Cursor()
		for k, v := c.Seek(schema.FileKey(id, 0)); k != nil && bytes.HasPrefix(k, []byte(id)); k, v = c.Next() {
			d, _ := schema.FileHead(v)
			if b := schema.BlobByDigest(tx, d); b != nil && views.head().Blob(d, b).HasCopy() {
				continue
			}
			if lost++; lost == 1 {
				first = schema.DecodeFile(v).Path
			}
		}
		return nil
	})
	return first, lost, err
}

// File returns one file with its findings, or an ErrNotFound.
func (views Views) File(id catalog.PackageID, no int) (catalog.File, error) {
	var file catalog.File
	err := views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(id)
		if err != nil {
			return err
		}
		row := schema.FileByNo(tx, id, no)
		if no < 0 || row == nil {
			checkNoFile(r, no)
			return errmsg.Errorf(catalog.ErrNotFound, "package %s has no file %d", id, no)
		}
		file = r.Shown(row, no)
		file.Findings = findings(views.in(tx), r, no, 0, maxShownFindings)
		return nil
	})
	return file, err
}

func findings(tx scopedTx, r *schema.PackageRow, no, first, limit int) []catalog.Finding {
	var found []catalog.Finding
	token := r.ActiveToken()
	prefix := schema.FindingPrefix(r.ID, token, no)
	c := table.Open(tx.Tx, schema.BucketFindings)
	defer c.Close()
	start := schema.FindingKey(r.ID, token, no, first)
	for k, v := c.SeekWithin(prefix, start); bytes.HasPrefix(k, prefix) && len(found) < limit; k, v = c.NextWithin(prefix) {
		found = append(found, tx.shownFinding(schema.DecodeFinding(v)))
	}
	return found
}

// Claimable returns the committed packages that no member validates, oldest commit first.
func (views Views) Claimable(limit int) ([]catalog.Package, error) {
	return views.packagesOf(schema.BucketQueue, limit)
}

// Claimed returns the packages under validation, the next deadline first.
func (views Views) Claimed(limit int) ([]catalog.Package, error) {
	return views.packagesOf(schema.BucketClaims, limit)
}

// packagesOf returns the packages of an index whose keys are 8 bytes for the order and then the package id.
func (views Views) packagesOf(bucket []byte, limit int) ([]catalog.Package, error) {
	page := []catalog.Package{}
	err := views.read(func(tx *bolt.Tx) error {
		c := tx.Bucket(bucket).Cursor()
		for k, _ := c.First(); k != nil && len(page) < limit; k, _ = c.Next() {
			r := referencedPackage(tx, catalog.PackageID(k[8:]))
			page = append(page, r.Package)
		}
		return nil
	})
	return page, err
}

// FileWith returns the first file of a package that has a digest, or an ErrNotFound. The result has no data
// from the validation.
func (views Views) FileWith(id catalog.PackageID, d catalog.Digest) (catalog.File, error) {
	var file catalog.File
	err := views.read(func(tx *bolt.Tx) error {
		prefix := append(d[:], id...)
		k, _ := table.Open(tx, schema.BucketRefs).Seek(prefix)
		if len(id) != schema.PackageLen || !bytes.HasPrefix(k, prefix) {
			return errmsg.Errorf(catalog.ErrNotFound, "package %.64q does not list a file with sha256 %s", id, d)
		}
		no := schema.FileNo(k[32:])
		row := schema.FileByNo(tx, id, no)
		file = catalog.File{No: no, Path: row.Path, Size: row.Size, SHA256: d}
		return nil
	})
	return file, err
}

package view

import (
	"bytes"
	"context"
	"runtime"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// maxFollowed is the number of deleted files above which a scan of the catalog is cheaper than following each file.
const maxFollowed = 100_000

// A Deletion describes the effects of deleting packages. It combines the results of Freed and Needs.Losses.
type Deletion struct {
	Freed, Shared Space
	Losses        []Need
}

// PlanDeletion finds out what deleting packages would do. It follows the blobs and ids of their files, so its time does not depend
// on the size of the catalog, unless they have very many files. It uses several short transactions.
func (views Views) PlanDeletion(ctx context.Context, ids []catalog.PackageID) (d Deletion, err error) {
	doomed, files := make(map[catalog.PackageID]bool, len(ids)), 0
	for _, id := range ids {
		doomed[id] = true
		if files <= maxFollowed {
			p, err := views.Package(id)
			if err != nil {
				return d, err
			}
			files += p.Files
		}
	}
	n, err := views.newNeeds(func(id catalog.PackageID) bool { return doomed[id] })
	if err != nil {
		return d, err
	}
	n.certain = true
	if files > maxFollowed && len(ids) > 1 {
		d.Freed, d.Shared, err = views.Freed(ctx, n.doomed)
		if err == nil {
			_, err = n.scan(ctx, views)
		}
	} else {
		err = d.follow(ctx, newDeletionTracer(views, n), ids)
	}
	d.Losses = n.Losses()
	return d, err
}

// follow adds the blobs of the packages ids, which are to be deleted, to d. It then uses f to find the packages that depend on their
// files.
func (d *Deletion) follow(ctx context.Context, f *deletionTracer, ids []catalog.PackageID) error {
	counted := map[catalog.Digest]bool{}
	for _, id := range ids {
		err := f.views.eachFile(ctx, id, func(tx *bolt.Tx, k, v []byte) {
			if blob, _ := schema.FileHead(v); !schema.FileReleased(v) && !counted[blob] {
				counted[blob] = true
				d.addBlob(tx, blob, f.doomed)
			}
			f.addDoomed(tx, k, v)
		})
		if err != nil {
			return err
		}
	}
	return f.findNeeds(ctx)
}

// addBlob counts a blob as shared if a remaining package references it, and as freed otherwise.
func (d *Deletion) addBlob(tx *bolt.Tx, blob catalog.Digest, gone func(catalog.PackageID) bool) {
	c := table.Open(tx, schema.BucketRefs)
	for k, _ := c.Seek(blob[:]); bytes.HasPrefix(k, blob[:]); k, _ = c.Next() {
		if !gone(catalog.PackageID(k[len(blob) : len(blob)+schema.PackageLen])) {
			d.Shared.add(schema.BlobByDigest(tx, blob))
			return
		}
	}
	d.Freed.add(schema.BlobByDigest(tx, blob))
}

// eachFile calls visit for the file rows of a package, in several short transactions.
func (views Views) eachFile(ctx context.Context, id catalog.PackageID, visit func(tx *bolt.Tx, k, v []byte)) (err error) {
	const rows = 256
	for from := []byte(id); err == nil && bytes.HasPrefix(from, []byte(id)); runtime.Gosched() {
		err = views.read(func(tx *bolt.Tx) error {
			c := tx.Bucket(schema.BucketFiles).Cursor()
			k, v := c.Seek(from)
			for n := 0; n < rows && bytes.HasPrefix(k, []byte(id)); n++ {
				visit(tx, k, v)
				k, v = c.Next()
			}
			from = bytes.Clone(k)
			return ctx.Err()
		})
	}
	return err
}

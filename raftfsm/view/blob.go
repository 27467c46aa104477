package view

import (
	"bytes"
	"context"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/schema"
)

// Blob returns the blob with a digest, even if it is retired, or an ErrNotFound.
func (views Views) Blob(d catalog.Digest) (catalog.Blob, error) {
	var b catalog.Blob
	err := views.read(func(tx *bolt.Tx) error {
		r := schema.BlobByDigest(tx, d)
		if r == nil {
			checkNoBlob(tx, d)
			return errmsg.Errorf(catalog.ErrNotFound, "blob %s is not in the catalog", d)
		}
		b = blobOf(tx, views.head(), d, r)
		return nil
	})
	return b, err
}

// Blobs lists at most limit blobs after a digest in rising order, retired ones
// included; the zero digest begins with the first.
func (views Views) Blobs(after catalog.Digest, limit int) ([]catalog.Blob, error) {
	blobs := []catalog.Blob{}
	err := views.read(func(tx *bolt.Tx) error {
		h := views.head()
		c := tx.Bucket(schema.BucketBlobs).Cursor()
		for k, v := seekAfter(c, after); k != nil && len(blobs) < limit; k, v = c.Next() {
			blobs = append(blobs, blobOf(tx, h, catalog.Digest(k), schema.MustBlob(v)))
		}
		return nil
	})
	return blobs, err
}

func blobOf(tx *bolt.Tx, h *schema.Head, d catalog.Digest, r *schema.BlobRow) catalog.Blob {
	b := h.Blob(d, r)
	skipsGracePeriod := r.Idle() && r.IdleAt == 0 // so do the blobs of an expired upload, but those have no mark
	b.Purged = skipsGracePeriod && h.FrozenFor() > 0 && hasPurgeMark(tx, d)
	return b
}

func seekAfter(c *bolt.Cursor, after catalog.Digest) (k, v []byte) {
	if after.IsZero() {
		return c.First()
	}
	if k, v = c.Seek(after[:]); bytes.Equal(k, after[:]) {
		return c.Next()
	}
	return k, v
}

// Lacking returns those digests of which no member has a copy, in the same order.
func (views Views) Lacking(digests []catalog.Digest) ([]catalog.Digest, error) {
	lacking := []catalog.Digest{}
	err := views.read(func(tx *bolt.Tx) error {
		h := views.head()
		for _, d := range digests {
			if h.Lacks(schema.BlobByDigest(tx, d)) {
				lacking = append(lacking, d)
			}
		}
		return nil
	})
	return lacking, err
}

// PartitionSizes returns the number and packed size of the referenced blobs in each of the
// catalog.Partitions. It reads in several short transactions, so it may or may not include changes that
// happen meanwhile. It stops if ctx ends.
func (views Views) PartitionSizes(ctx context.Context) ([]catalog.PartitionSize, error) {
	sizes := make([]catalog.PartitionSize, catalog.Partitions)
	for after, more := (catalog.Digest{}), true; more; {
		if err := ctx.Err(); err != nil {
			return sizes, err
		}
		err := views.read(func(tx *bolt.Tx) error {
			c := tx.Bucket(schema.BucketBlobs).Cursor()
			k, v := seekAfter(c, after)
			for n := 0; k != nil && n < schema.MaxScan; n++ {
				after = catalog.Digest(k)
				if r := schema.MustBlob(v); r.Refs > 0 && r.IsPacked() && !views.head().IsCold(r) {
					p := &sizes[after.Partition()]
					p.Blobs++
					p.Bytes += r.Packed.Size
				}
				k, v = c.Next()
			}
			more = k != nil
			return nil
		})
		if err != nil {
			return sizes, err
		}
	}
	return sizes, nil
}

// Needed reports whether a package that is not deleted lists a blob.
func (views Views) Needed(d catalog.Digest) (needed bool, err error) {
	names, err := views.NeededBy(d, 1)
	return len(names) > 0, err
}

// NeededBy returns up to limit packages that are not deleted, and list a blob.
func (views Views) NeededBy(d catalog.Digest, limit int) (names []catalog.PackageName, err error) {
	isDeleted := func(s catalog.State) bool { return s == catalog.StateTrashed || s == catalog.StatePurged }
	err = views.read(func(tx *bolt.Tx) error {
		c := references(tx, d, func(class postings.Class) bool { return !isDeleted(class.State) })
		for k, _ := c.Seek(d[:]); bytes.HasPrefix(k, d[:]) && len(names) < limit; k, _ = c.Skip(k) {
			r := referencedPackage(tx, catalog.PackageID(k[len(d):len(d)+schema.PackageLen]))
			if !isDeleted(r.State) && (len(names) == 0 || names[len(names)-1].ID != r.ID) {
				names = append(names, catalog.PackageName{ID: r.ID, Product: r.Product, Version: r.Version})
			}
		}
		return nil
	})
	return names, err
}

// InPush reports whether a package that is being uploaded or validated lists a blob.
func (views Views) InPush(d catalog.Digest) (listed bool, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		listed = schema.InPush(tx, d)
		return nil
	})
	return listed, err
}

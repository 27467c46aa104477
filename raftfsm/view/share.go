package view

import (
	"bytes"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// A Share is the disk space of files of packages, in bytes. If several files have the same blob, each counts
// an equal part of it. So the shares of all packages add up to the space of all blobs.
type Share struct {
	Pushed int64   // size of the files
	Unique float64 // the same, with only a part of shared blobs
	Stored float64 // one copy, packed
	Copies float64 // all copies
}

// Add adds another share.
func (s *Share) Add(o Share) {
	s.Pushed += o.Pushed
	s.Unique += o.Unique
	s.Stored += o.Stored
	s.Copies += o.Copies
}

// Share returns the share of at most limit files of a package, beginning with file number from. next is the
// number of the next file, or -1 if there is none.
func (views Views) Share(id catalog.PackageID, from, limit int) (sum Share, next int, err error) {
	next = -1
	err = views.read(func(tx *bolt.Tx) error {
		c := tx.Bucket(schema.BucketFiles).Cursor()
		k, v := c.Seek(schema.FileKey(id, from))
		for n := 0; bytes.HasPrefix(k, []byte(id)); k, v = c.Next() {
			if n++; n > limit {
				next = schema.FileNo(k)
				return nil
			}
			d, size := schema.FileHead(v)
			b := schema.BlobByDigest(tx, d)
			if schema.FileReleased(v) || b == nil || !b.IsPacked() || b.Retired {
				continue
			}
			refs := float64(b.Refs)
			packed := float64(b.Packed.Size) / refs
			sum.Add(Share{Pushed: size, Unique: float64(b.RawSize) / refs, Stored: packed, Copies: packed * float64(len(b.Holders))})
		}
		return nil
	})
	return sum, next, err
}

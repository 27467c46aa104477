package view

import (
	"bytes"
	"context"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// Space counts blobs, with their packed size.
type Space struct {
	Blobs int64
	Bytes int64
}

func (s *Space) add(b *schema.BlobRow) {
	if b != nil {
		s.Blobs++
		s.Bytes += b.Packed.Size
	}
}

// Freed returns the space that the cluster would free if it deleted the packages for which gone returns true:
// the blobs that no other package has. shared is the space of their other blobs. Freed reads the references
// of all packages in several short transactions, so it may or may not include changes that happen meanwhile.
func (views Views) Freed(ctx context.Context, gone func(catalog.PackageID) bool) (freed, shared Space, err error) {
	after := []byte{}
	for after != nil {
		if err := ctx.Err(); err != nil {
			return freed, shared, err
		}
		err := views.read(func(tx *bolt.Tx) error {
			after = countFreed(tx, after, gone, &freed, &shared)
			return nil
		})
		if err != nil {
			return freed, shared, err
		}
	}
	return freed, shared, nil
}

// countFreed reads references from a key on. It stops at the end of a blob after schema.MaxScan references.
// It returns the next key, or nil at the end.
func countFreed(tx *bolt.Tx, from []byte, gone func(catalog.PackageID) bool, freed, shared *Space) []byte {
	c := tx.Bucket(schema.BucketRefs).Cursor()
	k, _ := c.Seek(from)
	for n := 0; k != nil; {
		if n >= schema.MaxScan {
			return bytes.Clone(k)
		}
		blob, some, all := catalog.Digest(k), false, true
		for ; k != nil && bytes.HasPrefix(k, blob[:]); k, _ = c.Next() {
			deleted := gone(catalog.PackageID(k[len(blob) : len(blob)+schema.PackageLen]))
			some, all = some || deleted, all && deleted
			n++
		}
		switch {
		case some && all:
			freed.add(schema.BlobByDigest(tx, blob))
		case some:
			shared.add(schema.BlobByDigest(tx, blob))
		}
	}
	return nil
}

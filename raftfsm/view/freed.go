package view

import (
	"bytes"
	"context"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/table"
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
	err = views.eachStep(ctx, schema.BucketRefs, func(c *table.Cursor, k, v []byte) ([]byte, []byte) {
		blob, some, all := catalog.Digest(k), false, true
		for ; bytes.HasPrefix(k, blob[:]); k, v = c.Next() {
			deleted := gone(catalog.PackageID(k[len(blob) : len(blob)+schema.PackageLen]))
			some, all = some || deleted, all && deleted
		}
		switch {
		case some && all:
			freed.add(schema.BlobByDigest(c.Tx(), blob))
		case some:
			shared.add(schema.BlobByDigest(c.Tx(), blob))
		}
		return k, v
	})
	return freed, shared, err
}

package view

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/schema"
)

// The views in this file tell a file share which keys a change can affect. They ignore the scope.

// SharedKeys returns at most limit keys of a kind whose ID belongs to several products and begins with idPrefix. They are in the order
// of Keys. after is the last key of the previous page, or empty.
func (views Views) SharedKeys(kind symid.Kind, idPrefix string, after symid.IndexKey, limit int) (keys []symid.IndexKey, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		owners := tx.Bucket(schema.BucketOwners)
		if owners == nil {
			return nil
		}
		c := owners.Cursor()
		start := append([]byte{byte(kind)}, idPrefix...)
		firstOfLength := func(n uint16) []byte { return append(binary.BigEndian.AppendUint16(nil, n), start...) }
		// Rows begin with the length of their key, so each length needs a search.
		for k, _ := c.Seek(pastKey(after)); k != nil && len(keys) < limit; {
			n := binary.BigEndian.Uint16(k)
			key := k[2 : 2+int(n)]
			switch {
			case bytes.HasPrefix(key, start):
				keys = append(keys, symid.IndexKey(key))
				k, _ = c.Seek(pastKey(symid.IndexKey(key)))
			case bytes.Compare(k, firstOfLength(n)) < 0:
				k, _ = c.Seek(firstOfLength(n))
			case n == math.MaxUint16:
				return nil
			default:
				k, _ = c.Seek(firstOfLength(n + 1))
			}
		}
		return nil
	})
	return keys, err
}

// KeysOfBlob returns the keys of the files in good packages that have a blob, each once. It reads a row for every such file, so it is
// only for rare events.
func (views Views) KeysOfBlob(d catalog.Digest) (keys []symid.Key, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		c := references(tx, d, postings.Class.IsGood)
		for k, _ := c.Seek(d[:]); bytes.HasPrefix(k, d[:]); k, _ = c.Next() {
			id := k[len(d) : len(d)+schema.PackageLen]
			if _, _, good := schema.Visible(tx, id); !good {
				continue
			}
			f := schema.FileByNo(tx, catalog.PackageID(id), schema.FileNo(k[len(d):]))
			if f == nil || f.Report == nil {
				continue
			}
			for _, ranked := range f.Report.Keys {
				if !slices.Contains(keys, ranked.Key) {
					keys = append(keys, ranked.Key)
				}
			}
		}
		return nil
	})
	return keys, err
}

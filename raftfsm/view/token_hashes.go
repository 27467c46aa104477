package view

import (
	"bytes"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// TokenHashes returns the hashes that begin with a prefix, of all tokens and of the revoked ones that the catalog remembers.
func (views Views) TokenHashes(prefix []byte) (hashes []catalog.Digest, err error) {
	err = views.viewAccess(func(tx *bolt.Tx) error {
		for _, b := range []*bolt.Bucket{tx.Bucket(schema.BucketTokens), tx.Bucket(schema.BucketRevoked)} {
			if b == nil { // nothing was revoked yet
				continue
			}
			c := b.Cursor()
			for k, _ := c.Seek(prefix); len(k) == len(catalog.Digest{}) && bytes.HasPrefix(k, prefix); k, _ = c.Next() {
				hashes = append(hashes, catalog.Digest(k))
			}
		}
		return nil
	})
	return hashes, err
}

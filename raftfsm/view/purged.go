package view

import (
	"bytes"
	"crypto/sha256"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// BlobPurged reports whether somebody has purged a file with this content, from feature level 14 on.
func (views Views) BlobPurged(d catalog.Digest) bool {
	return views.purged(schema.PurgedBlobKey(d), func(tx *bolt.Tx, pending map[catalog.PackageID]bool) bool {
		c := tx.Bucket(schema.BucketRefs).Cursor()
		for k, _ := c.Seek(d[:]); bytes.HasPrefix(k, d[:]); k, _ = c.Next() {
			if purgedRow(tx, pending, catalog.PackageID(k[len(d):][:schema.PackageLen])) != nil {
				return true
			}
		}
		return false
	})
}

// KeyPurged reports whether somebody has purged the debug information of a key, from feature level 14 on.
func (views Views) KeyPurged(key symid.IndexKey) bool {
	return views.purged(schema.PurgedKeyKey(sha256.Sum256([]byte(key))), func(tx *bolt.Tx, pending map[catalog.PackageID]bool) bool {
		prefix, c := schema.KeyPrefix(key), tx.Bucket(schema.BucketCandidates).Cursor()
		for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = c.Next() {
			at := schema.DecodeCandidate(k, len(prefix))
			if r := purgedRow(tx, pending, at.Pkg); r != nil && slices.Contains(schema.PurgedKeys(r, schema.FileByNo(tx, at.Pkg, at.No)), key) {
				return true
			}
		}
		return false
	})
}

// KeySumPurged is KeyPurged for the SHA-256 of a key. It knows only the files that Sweep has released.
func (views Views) KeySumPurged(sum catalog.Digest) (found bool) {
	_ = views.read(func(tx *bolt.Tx) error {
		found = isMarked(tx, schema.PurgedKeyKey(sum))
		return nil
	})
	return found
}

// purged reports whether a mark exists. Sweep writes the marks some time after a purge, so search looks for the file in the packages
// for which a Sweep is pending. The result is also true if the catalog cannot be read.
func (views Views) purged(mark []byte, search func(tx *bolt.Tx, pending map[catalog.PackageID]bool) bool) bool {
	found, now := true, views.head().Clock
	_ = views.read(func(tx *bolt.Tx) error {
		pending := map[catalog.PackageID]bool{}
		c := tx.Bucket(schema.BucketSweep).Cursor()
		for k, _ := c.First(); k != nil && schema.KeyTime(k) <= now; k, _ = c.Next() {
			if k[8] == schema.SweepRelease {
				pending[catalog.PackageID(k[9:])] = true
			}
		}
		found = isMarked(tx, mark) || len(pending) > 0 && search(tx, pending)
		return nil
	})
	return found
}

func isMarked(tx *bolt.Tx, mark []byte) bool {
	b := tx.Bucket(schema.BucketPrivate)
	return b != nil && b.Get(mark) != nil
}

// purgedRow returns the row of a package if it is pending and somebody has purged it, and otherwise nil.
func purgedRow(tx *bolt.Tx, pending map[catalog.PackageID]bool, id catalog.PackageID) *schema.PackageRow {
	if pending[id] {
		if r, err := schema.PackageByID(tx, id); err == nil && r.PurgedOnRequest() {
			return r
		}
	}
	return nil
}

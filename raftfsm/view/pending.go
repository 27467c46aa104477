package view

import (
	"encoding/binary"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// maxPending bounds the result of PendingBefore.
const maxPending = 10_000

// PendingBefore returns up to 10,000 packages that were committed before a log index and are queued or being validated. It ignores
// the scope. Unlike separate calls of Claimable and Claimed, it cannot miss a package that is claimed or released meanwhile.
func (views Views) PendingBefore(index uint64) ([]catalog.Package, error) {
	var pending []catalog.Package
	err := views.read(func(tx *bolt.Tx) error {
		add := func(key, _ []byte) error {
			if row := referencedPackage(tx, catalog.PackageID(key[8:])); row.CommittedIndex < index {
				pending = append(pending, row.Package)
			}
			return nil
		}
		if err := tx.Bucket(schema.BucketClaims).ForEach(add); err != nil {
			return err
		}
		queue := tx.Bucket(schema.BucketQueue).Cursor() // sorted by commit index
		for key, _ := queue.First(); key != nil && len(pending) < maxPending; key, _ = queue.Next() {
			if binary.BigEndian.Uint64(key) >= index {
				break
			}
			if err := add(key, nil); err != nil {
				return err
			}
		}
		return nil
	})
	return pending, err
}

package raftfsm

import (
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// RetireCandidates lists blobs that have had no reference for at least graceMillis of cluster time, longest
// first. Blobs of purged and expired packages come before them, because they need no grace period.
func (f *FSM) RetireCandidates(graceMillis int64, limit int) ([]Retiree, error) {
	list := []Retiree{}
	err := f.view(func(tx *bolt.Tx) error {
		latest := f.head.Load().Clock - catalog.ClusterTime(graceMillis)
		c := tx.Bucket(schema.BucketIdle).Cursor()
		for k, _ := c.First(); k != nil && len(list) < limit && schema.KeyTime(k) <= max(0, latest); k, _ = c.Next() {
			d := catalog.Digest(k[8:])
			list = append(list, Retiree{Digest: d, Gen: schema.BlobByDigest(tx, d).Gen})
		}
		return nil
	})
	return list, err
}

// SweepDue reports whether a Sweep would find rows now.
func (f *FSM) SweepDue() (bool, error) {
	due := false
	err := f.view(func(tx *bolt.Tx) error {
		due = dueNow(tx, f.head.Load())
		return nil
	})
	return due, err
}

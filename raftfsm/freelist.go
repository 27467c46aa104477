package raftfsm

import (
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// maxPendingPages is the number of pages that only old readers need, above which commits stop writing the list of free pages.
const maxPendingPages = 8192

// limitFreelistWrites keeps the file from growing exponentially during a long read, such as a backup or CheckContents. No page can be
// reused until the read ends, and each commit would write a longer list of free pages, which then becomes part of the next list.
//
// A file without that list is valid, but takes longer to open. The caller must be in a write transaction.
func limitFreelistWrites(db *bolt.DB) {
	db.NoFreelistSync = db.Stats().PendingPageN > maxPendingPages
}

// SweepShouldWait reports whether the leader should postpone Sweep until a long read has ended. Sweeping many packages rewrites much
// of the file, which would grow by gigabytes while no page can be reused. Purges and departed members never wait.
func (f *FSM) SweepShouldWait() (bool, error) {
	const heldPages = 4 * maxPendingPages // more than a few Sweep commands free
	return f.sweepShouldWaitAbove(heldPages)
}

func (f *FSM) sweepShouldWaitAbove(heldPages int) (wait bool, err error) {
	err = f.view(func(tx *bolt.Tx) error {
		wait = tx.DB().Stats().PendingPageN > heldPages && !isSweepUrgent(tx, f.head.Load())
		return nil
	})
	return wait, err
}

func isSweepUrgent(tx *bolt.Tx, h *schema.Head) bool {
	if h.Departed > 0 {
		return true
	}
	c := tx.Bucket(schema.BucketSweep).Cursor()
	for k, _ := c.First(); k != nil && schema.KeyTime(k) <= h.Clock; k, _ = c.Next() {
		kind, id := k[8], catalog.PackageID(k[9:])
		if kind != schema.SweepRelease {
			continue
		}
		if p, err := schema.PackageByID(tx, id); err != nil || p.PurgedOnRequest() {
			return true
		}
	}
	return false
}

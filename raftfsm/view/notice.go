package view

import (
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// Notices lists notices in a state, at most limit: pending ones oldest first, the
// others newest first.
func (views Views) Notices(state catalog.NoticeState, limit int) ([]catalog.Notice, error) {
	list := []catalog.Notice{}
	err := views.read(func(tx *bolt.Tx) error {
		rows := tx.Bucket(schema.BucketNotices)
		if state == catalog.NoticePending {
			c := tx.Bucket(schema.BucketPending).Cursor()
			for k, _ := c.First(); k != nil && len(list) < limit; k, _ = c.Next() {
				list = append(list, schema.DecodeNotice(rows.Get(k)).Notice)
			}
			return nil
		}
		c := rows.Cursor()
		scanned := 0
		for k, v := c.Last(); k != nil && len(list) < limit && scanned < schema.MaxScan; k, v = c.Prev() {
			scanned++
			if n := schema.DecodeNotice(v); n.State == state {
				list = append(list, n.Notice)
			}
		}
		return nil
	})
	return list, err
}

// DueNotices lists pending notices that are due now, oldest first, at most limit. It omits notices for which
// skip returns true. skip may be nil.
func (views Views) DueNotices(limit int, skip func(seq uint64) bool) ([]catalog.Notice, error) {
	list := []catalog.Notice{}
	now := views.ClusterTime()
	err := views.read(func(tx *bolt.Tx) error {
		rows := tx.Bucket(schema.BucketNotices)
		c := tx.Bucket(schema.BucketPending).Cursor()
		for k, _ := c.First(); k != nil && len(list) < limit; k, _ = c.Next() {
			if skip != nil && skip(schema.NoticeSeq(k)) {
				continue
			}
			if n := schema.DecodeNotice(rows.Get(k)).Notice; n.Next <= now {
				list = append(list, n)
			}
		}
		return nil
	})
	return list, err
}

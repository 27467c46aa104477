package view

import (
	"context"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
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

// EachUndelivered calls visit for all notices that are pending or dropped, oldest first. It reads them in many short transactions.
func (views Views) EachUndelivered(ctx context.Context, visit func(catalog.Notice)) error {
	const page = 1000
	for from, more := uint64(0), true; more; {
		var found []catalog.Notice
		err := views.read(func(tx *bolt.Tx) error {
			c := tx.Bucket(schema.BucketNotices).Cursor()
			k, v := c.Seek(schema.NoticeKey(from))
			for scanned := 0; k != nil && scanned < page; scanned++ {
				if n := schema.DecodeNotice(v).Notice; n.State != catalog.NoticeSent {
					found = append(found, n)
				}
				from = schema.NoticeSeq(k) + 1
				k, v = c.Next()
			}
			more = k != nil
			return ctx.Err()
		})
		if err != nil {
			return err
		}
		for _, n := range found {
			visit(n)
		}
	}
	return nil
}

// WasFixedBefore reports whether a notice before a log index has announced the fix of a failure. It reads at most schema.MaxScan notices.
func (views Views) WasFixedBefore(failure catalog.Fix, index uint64) (found bool, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		c := tx.Bucket(schema.BucketNotices).Cursor()
		k, v := c.Seek(schema.NoticeKey(failure.Seq + 1))
		for scanned := 0; k != nil && schema.NoticeSeq(k) < index && !found && scanned < schema.MaxScan; scanned++ {
			fixes := schema.DecodeNotice(v).Fixes
			found = fixes != nil && *fixes == failure
			k, v = c.Next()
		}
		return nil
	})
	return found, err
}

// Notice returns one notice, or an ErrNotFound.
func (views Views) Notice(seq uint64) (n catalog.Notice, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		row := tx.Bucket(schema.BucketNotices).Get(schema.NoticeKey(seq))
		if row == nil {
			return errmsg.Errorf(catalog.ErrNotFound, "notification %d does not exist", seq)
		}
		n = schema.DecodeNotice(row).Notice
		return nil
	})
	return n, err
}

// NoticesAfter lists the notices after seq in any state, oldest first, at most limit. It omits those before the oldest pending one.
func (views Views) NoticesAfter(seq uint64, limit int) (list []catalog.Notice, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		oldest, _ := tx.Bucket(schema.BucketPending).Cursor().First()
		if oldest == nil {
			return nil
		}
		c := tx.Bucket(schema.BucketNotices).Cursor()
		for k, v := c.Seek(schema.NoticeKey(max(seq+1, schema.NoticeSeq(oldest)))); k != nil && len(list) < limit; k, v = c.Next() {
			list = append(list, schema.DecodeNotice(v).Notice)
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

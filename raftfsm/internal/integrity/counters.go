package integrity

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// ErrMiscounted is the kind of schema.ErrDamaged for counters in the head row that differ from the rows that they count.
var ErrMiscounted error = miscounted{}

type miscounted struct{}

// Error implements error.
func (miscounted) Error() string { return catalog.MiscountedText }

// Unwrap returns the kind.
func (miscounted) Unwrap() error { return schema.ErrDamaged }

// Counters compares all counters of head with the rows. Rows compares only the numbers of packages, because a restore would skip
// a backup that fails it, and the other counters are no reason to prefer an older one.
func Counters(ctx context.Context, tx *bolt.Tx, head *schema.Head) error {
	right := head.Clone()
	if err := Recount(ctx, tx, right); err != nil {
		return err
	}
	var wrong []string
	for name, equal := range map[string]bool{
		"packages":              maps.Equal(head.States, right.States),
		"replicas":              slices.Equal(head.Histogram, right.Histogram),
		"blobs in the bucket":   bucketCounters(head) == bucketCounters(right),
		"pending notifications": head.Pending == right.Pending,
		"tokens":                head.Tokens == right.Tokens,
	} {
		if !equal {
			wrong = append(wrong, name)
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	slices.Sort(wrong)
	return fmt.Errorf("%w (%s)", ErrMiscounted, strings.Join(wrong, ", "))
}

func bucketCounters(h *schema.Head) [5]int64 {
	b := &h.Bucket
	return [...]int64{int64(b.Blobs), b.Bytes, int64(b.OnlyCopies), int64(b.ColdBlobs), b.ColdBytes}
}

// Recount sets the counters of head from the rows. Like the decoders of package schema, it panics on a malformed row.
func Recount(ctx context.Context, tx *bolt.Tx, head *schema.Head) error {
	b := &head.Bucket
	b.Blobs, b.Bytes, b.OnlyCopies, b.ColdBlobs, b.ColdBytes = 0, 0, 0, 0, 0
	head.States, head.Pending, head.Tokens = map[catalog.State]int{}, 0, 0
	clear(head.Histogram) // keeps its length, so that members with the same row still have the same row afterwards

	rows := 0
	for name, count := range map[string]func(value []byte){
		string(schema.BucketPackages): func(value []byte) { head.States[schema.DecodePackage(value).State]++ },
		string(schema.BucketBlobs):    func(value []byte) { head.CountBlob(schema.MustBlob(value), 1) },
		string(schema.BucketPending):  func([]byte) { head.Pending++ },
		string(schema.BucketTokens):   func([]byte) { head.Tokens++ },
	} {
		table := tx.Bucket([]byte(name))
		if table == nil { // it belongs to a higher feature level
			continue
		}
		err := table.ForEach(func(_, value []byte) error {
			count(value)
			if rows++; rows%unmapEvery == 0 {
				view.ForgetPages(tx)
			}
			return ctx.Err()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

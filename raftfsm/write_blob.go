package raftfsm

import (
	"fmt"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// putBlob replaces old, the stored row of a blob or nil, by r. If r is nil, it deletes the row. It also
// updates the histogram of holders and the list of idle blobs.
func (s *state) putBlob(d catalog.Digest, old, r *schema.BlobRow) {
	s.head.CountBlob(old, -1)
	s.head.CountBlob(r, 1)
	if old.Idle() && !(r.Idle() && r.IdleAt == old.IdleAt) {
		s.delete(schema.BucketIdle, schema.TimeKey(old.IdleAt, d[:]))
	}
	if r.Idle() {
		s.put(schema.BucketIdle, schema.TimeKey(r.IdleAt, d[:]), nil)
	}
	if r == nil {
		s.delete(schema.BucketBlobs, d[:])
		return
	}
	s.put(schema.BucketBlobs, d[:], r.Encode())
}

// withoutDeparted returns the holders that are still members.
func (s *state) withoutDeparted(holders []uint32) []uint32 {
	return slices.DeleteFunc(slices.Clone(holders), func(no uint32) bool {
		_, ok := s.head.ByNumber(no)
		return !ok
	})
}

// addReference adds a reference to a blob, and reports whether no member has a copy. A retired blob begins a
// new generation.
func (s *state) addReference(d catalog.Digest, size int64) (lacking bool) {
	old := schema.BlobByDigest(s.tx, d)
	r := &schema.BlobRow{Gen: 1, RawSize: size, Refs: 1}
	switch {
	case old == nil:
	case old.Retired:
		r.Gen = old.Gen + 1
	default:
		*r = *old
		r.Refs++
		r.IdleAt = 0
		if old.Idle() { // its replicas were not repaired while it was idle
			s.emitBlob(BlobReused, d)
		}
	}
	if !s.legacy.lacksBlobTimes {
		r.AddedAt = s.head.Clock
	}
	s.putBlob(d, old, r)
	return s.head.LiveHolders(r) == 0
}

// removeReference removes a reference to a blob. If no member has ever stored the blob, its row is deleted,
// or the blob is retired again. If atOnce is true, an idle blob may be retired without a grace period.
func (s *state) removeReference(d catalog.Digest, atOnce bool) {
	old := schema.BlobByDigest(s.tx, d)
	if old == nil || old.Refs == 0 {
		panic(fmt.Sprintf("raftfsm: log index %d: blob %s: reference given back twice", s.index, d))
	}
	r := *old
	r.Refs--
	switch {
	case r.Refs > 0:
	case r.IsPacked():
		r.IdleAt = s.head.Clock
		if atOnce {
			r.IdleAt = 0
		}
		s.emitBlob(BlobIdle, d)
	case r.Gen == 1:
		s.putBlob(d, old, nil)
		return
	default:
		r.Retired, r.RawSize, r.Holders, r.Bucket = true, 0, nil, s.head.Bucket.Number
	}
	s.putBlob(d, old, &r)
}

package raftfsm

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/schema"
)

func (c PutReceipts) apply(s *state) (any, error) {
	value := ReceiptsValue{Receipts: []ReceiptOutcome{}}
	for _, r := range c.Receipts {
		value.Receipts = append(value.Receipts, s.putReceipt(r))
	}
	return value, nil
}

// putReceipt judges one receipt and records it unless it is refused.
func (s *state) putReceipt(c catalog.Receipt) ReceiptOutcome {
	out := ReceiptOutcome{Digest: c.Digest}
	old := schema.BlobByDigest(s.tx, c.Digest)
	if old == nil || old.Refs == 0 {
		out.Refused = RefusedUnreferenced
		return out
	}
	numbers := s.numbers(c.Holders)
	if out.Refused = s.judge(old, c, numbers); out.Refused == "" {
		r := *old
		r.RawSize, r.Packed, r.Cold = c.RawSize, c.Packed, false
		if r.Packed != old.Packed {
			r.Bucket = 0
		}
		r.Holders = s.withoutDeparted(append(numbers, old.Holders...))
		slices.Sort(r.Holders)
		r.Holders = slices.Compact(r.Holders)
		if !slices.Equal(r.Holders, old.Holders) || r.Packed != old.Packed {
			s.putBlob(c.Digest, old, &r)
			s.emitBlob(BlobHolders, c.Digest)
		}
		old = &r
	}
	out.Gen, out.Packed, out.Holders = old.Gen, old.Packed, s.head.HolderIDs(old)
	return out
}

// judge returns why a receipt for a referenced blob is refused. While a member
// holds a copy the packed form and size are settled; without one there is nothing
// left to agree with, and the next copy settles them again. The form in the bucket
// is replaced only by as many copies as a commit needs, so that a push never waits for the bucket.
func (s *state) judge(old *schema.BlobRow, c catalog.Receipt, numbers []uint32) string {
	few := len(numbers) < catalog.WriteQuorum(s.head.Settings.Replicas, len(s.head.Members))
	settled := old.IsPacked() && (s.head.LiveHolders(old) > 0 || s.head.InBucket(old) && few)
	switch {
	case c.Packed.SHA256.IsZero() || c.Packed.Size < 1 || c.RawSize < 0 || !slices.Contains(schema.Containers, c.Packed.Container):
		return RefusedInvalid
	case old.IsPacked() && c.RawSize != old.RawSize:
		return RefusedSize
	case settled && c.Packed != old.Packed:
		return RefusedPacked
	case len(numbers) == 0:
		return RefusedHolders
	}
	return ""
}

// numbers translates the ids of members and leaves out everyone else.
func (s *state) numbers(ids []catalog.NodeID) []uint32 {
	var ns []uint32
	for _, id := range ids {
		if m, ok := s.head.Member(id); ok {
			ns = append(ns, m.No)
		}
	}
	return ns
}

func (c DropHolders) apply(s *state) (any, error) {
	m, err := s.memberOf(c.Node)
	if err != nil {
		return nil, err
	}
	for _, d := range c.Digests {
		old := schema.BlobByDigest(s.tx, d)
		if old == nil || !slices.Contains(old.Holders, m.No) {
			continue
		}
		r := *old
		r.Holders = slices.DeleteFunc(slices.Clone(old.Holders), func(no uint32) bool { return no == m.No })
		s.putBlob(d, old, &r)
		s.emitBlob(BlobHolders, d)
	}
	return nil, nil
}

func (c RetireBlobs) apply(s *state) (any, error) {
	value := RetireValue{Retired: []Retiree{}, FrozenMillis: s.head.FrozenFor()}
	for _, b := range c.Blobs {
		old := schema.BlobByDigest(s.tx, b.Digest)
		if old == nil || old.Refs > 0 || old.Gen != b.Gen {
			continue
		}
		if !old.Retired {
			if value.FrozenMillis > 0 {
				continue
			}
			s.putBlob(b.Digest, old, &schema.BlobRow{Gen: old.Gen, Retired: true, Bucket: s.head.Bucket.Number})
			s.emit(Event{Type: BlobRetired, Digest: b.Digest, Gen: b.Gen})
		}
		value.Retired = append(value.Retired, b)
	}
	return value, nil
}

func (c Sweep) apply(s *state) (any, error) {
	if c.Limit < 1 || c.Limit > MaxSweep {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "the sweep limit is %d rows, expected 1 to %d", c.Limit, MaxSweep)
	}
	left := c.Limit
	for left > 0 && s.sweepNext(&left) {
	}
	for left > 0 && s.head.Departed > 0 {
		s.sweepDeparted(&left)
	}
	if s.head.PrivateScan != nil {
		s.scanPrivate(&left)
	}
	if s.head.AliasScan != nil {
		s.scanAliases(&left)
	}
	return SweepValue{Rows: c.Limit - max(0, left), More: s.sweepDue()}, nil
}

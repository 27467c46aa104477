package schema

import (
	"bytes"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/internal/table"
)

// InBucket reports whether the present object store has a blob. For a retired blob it reports whether objects may be left.
func (h *Head) InBucket(r *BlobRow) bool { return h.Bucket.URL != "" && r.Bucket == h.Bucket.Number }

// IsCold reports whether only the object store should have a blob.
func (h *Head) IsCold(r *BlobRow) bool { return r.Cold && h.InBucket(r) }

// CountBlob adds by to the histogram and to the counts of the object store, if the blob has references and a packed form.
func (h *Head) CountBlob(r *BlobRow, by int) {
	if r == nil || r.Refs == 0 || !r.IsPacked() {
		return
	}
	if b := &h.Bucket; h.InBucket(r) {
		b.Blobs += by
		b.Bytes += int64(by) * r.Packed.Size
		if r.Cold || len(r.Holders) == 0 {
			b.OnlyCopies += by
		}
		if r.Cold {
			b.ColdBlobs += by
			b.ColdBytes += int64(by) * r.Packed.Size
			return
		}
	}
	h.addToHistogram(len(r.Holders), by)
}

func (h *Head) addToHistogram(holders, blobs int) {
	for len(h.Histogram) <= holders {
		h.Histogram = append(h.Histogram, 0)
	}
	h.Histogram[holders] += blobs
}

// ReplaceBucket forgets the object store and all marks. Cold blobs have no holders, so they are lost.
func (h *Head) ReplaceBucket(at time.Time) {
	h.addToHistogram(0, h.Bucket.ColdBlobs)
	h.Bucket = catalog.Bucket{Number: h.Bucket.Number + 1, Since: at}
}

// CheckBucketUnneeded returns an error that wraps catalog.ErrConflict if the object store may have the only copy of a blob.
func (h *Head) CheckBucketUnneeded() error {
	switch b := h.Bucket; {
	case b.OnlyCopies > 0:
		return errmsg.Errorf(catalog.ErrConflict, "the backup location has the only copy of %d blobs", b.OnlyCopies)
	case b.Blobs > 0 && h.Departed > 0:
		return errmsg.New(catalog.ErrConflict, remedy.Say("retry in a minute"),
			"a member was just removed, so the backup location may have the only copy of some blobs")
	}
	return nil
}

// Marked returns the row of a blob after a mark, or nil if the mark is outdated or not allowed.
func (h *Head) Marked(tx *bolt.Tx, old *BlobRow, m catalog.ObjectMark) *BlobRow {
	if old == nil || m.Bucket != h.Bucket.Number || m.Gen != old.Gen || m.From != h.Blob(m.Digest, old).ObjectState() {
		return nil
	}
	if !old.Retired && (!old.IsPacked() || m.Packed != old.Packed.SHA256) {
		return nil
	}
	r := *old
	switch m.To {
	case catalog.ObjectAbsent:
		r.Bucket, r.Cold = 0, false
	case catalog.ObjectPresent:
		r.Bucket, r.Cold = m.Bucket, false
	case catalog.ObjectCold:
		if r.Retired || !h.InBucket(old) || !h.Bucket.Evicts() || !h.Bucket.IsOld(r.AddedAt, h.Clock) || InPush(tx, m.Digest) {
			return nil
		}
		r.Cold, r.Holders = true, nil // before the copies go, so that no push relies on them
	default:
		return nil
	}
	return &r
}

// InPush reports whether a package that is being uploaded or validated lists a blob.
func InPush(tx *bolt.Tx, d catalog.Digest) bool {
	refs := table.Open(tx, BucketRefs)
	for _, name := range [][]byte{BucketLeases, BucketQueue, BucketClaims} {
		c := tx.Bucket(name).Cursor()
		for k, _ := c.First(); k != nil; k, _ = c.Next() {
			prefix := append(d[:], k[8:]...)
			if ref, _ := refs.Seek(prefix); bytes.HasPrefix(ref, prefix) {
				return true
			}
		}
	}
	return false
}

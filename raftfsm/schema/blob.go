package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/rowcount"
)

// A BlobRow is the row of one digest. Holders has member numbers in rising order, including departed members
// until Sweep removes them.
type BlobRow struct {
	Gen     uint64
	RawSize int64
	Refs    uint64
	IdleAt  catalog.ClusterTime
	Retired bool
	Packed  catalog.Packed // zero size and digest until the first receipt
	Holders []uint32

	// Since feature level 11:
	AddedAt catalog.ClusterTime
	Bucket  uint64 // number of the bucket that has the object, see Head.InBucket
	Cold    bool   // counts only if Bucket is the present bucket
}

// IsPacked reports whether a member ever confirmed a copy.
func (r *BlobRow) IsPacked() bool { return !r.Packed.SHA256.IsZero() }

// Containers are the packed forms. A row contains the position of its form plus one.
var Containers = []catalog.Container{catalog.ContainerCab, catalog.ContainerGzip, catalog.ContainerZstd}

const (
	blobVersion = 1
	flagRetired = 1
	flagPacked  = 2
	flagAdded   = 4 // the row has AddedAt and Bucket
	flagCold    = 8
)

// Encode returns the row as it is stored.
func (r *BlobRow) Encode() []byte {
	var flags byte
	if r.Retired {
		flags |= flagRetired
	}
	if r.IsPacked() {
		flags |= flagPacked
	}
	if r.AddedAt != 0 || r.Bucket != 0 {
		flags |= flagAdded
	}
	if r.Cold {
		flags |= flagCold
	}
	b := []byte{blobVersion, flags}
	b = binary.AppendUvarint(b, r.Gen)
	b = binary.AppendUvarint(b, uint64(r.RawSize))
	b = binary.AppendUvarint(b, r.Refs)
	b = binary.AppendUvarint(b, uint64(r.IdleAt))
	if flags&flagAdded != 0 {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.AddedAt)), r.Bucket)
	}
	if r.IsPacked() {
		b = append(b, byte(slices.Index(Containers, r.Packed.Container)+1))
		b = append(b, r.Packed.SHA256[:]...)
		b = binary.AppendUvarint(b, uint64(r.Packed.Size))
	}
	for _, h := range r.Holders {
		b = binary.AppendUvarint(b, uint64(h))
	}
	return b
}

var errBlobRow = errors.New("malformed blob row")

// DecodeBlob reads what Encode wrote.
func DecodeBlob(v []byte) (*BlobRow, error) {
	if len(v) < 6 || v[0] != blobVersion || v[1]&^(flagRetired|flagPacked|flagAdded|flagCold) != 0 {
		return nil, fmt.Errorf("%d bytes: %w", len(v), errBlobRow)
	}
	r := &BlobRow{Retired: v[1]&flagRetired != 0, Cold: v[1]&flagCold != 0}
	packed, added := v[1]&flagPacked != 0, v[1]&flagAdded != 0
	v = v[2:]
	bad := false
	next := func() uint64 {
		n, size := binary.Uvarint(v)
		if size <= 0 {
			bad, v = true, nil
			return 0
		}
		v = v[size:]
		return n
	}
	r.Gen, r.RawSize, r.Refs, r.IdleAt = next(), int64(next()), next(), catalog.ClusterTime(next())
	if added {
		r.AddedAt, r.Bucket = catalog.ClusterTime(next()), next()
	}
	if packed {
		if len(v) < 34 || v[0] == 0 || int(v[0]) > len(Containers) {
			return nil, fmt.Errorf("invalid compression fields: %w", errBlobRow)
		}
		r.Packed = catalog.Packed{Container: Containers[v[0]-1], SHA256: catalog.Digest(v[1:33])}
		v = v[33:]
		r.Packed.Size = int64(next())
	}
	for len(v) > 0 && !bad {
		n := next()
		if n > 1<<32-1 || (len(r.Holders) > 0 && uint32(n) <= r.Holders[len(r.Holders)-1]) {
			return nil, fmt.Errorf("holder %d: %w", n, errBlobRow)
		}
		r.Holders = append(r.Holders, uint32(n))
	}
	if bad {
		return nil, fmt.Errorf("the row is truncated: %w", errBlobRow)
	}
	return r, nil
}

// BlobByDigest reads a row; nil if there is none.
func BlobByDigest(tx *bolt.Tx, d catalog.Digest) *BlobRow {
	v := tx.Bucket(BucketBlobs).Get(d[:])
	if v == nil {
		return nil
	}
	return MustBlob(v)
}

// KeyAfter returns the key from which on a search finds the blobs after a digest. For the zero digest it
// finds all blobs.
func KeyAfter(d catalog.Digest) []byte {
	if d.IsZero() {
		return d[:]
	}
	return append(d[:], 0)
}

// MustBlob decodes a row of the catalog. A malformed row panics.
func MustBlob(v []byte) *BlobRow {
	rowcount.Add()
	r, err := DecodeBlob(v)
	if err != nil {
		panic(fmt.Sprintf("raftfsm: %v", err))
	}
	return r
}

// Idle reports whether the blob has no reference, but is not retired yet.
func (r *BlobRow) Idle() bool { return r != nil && r.Refs == 0 && r.IsPacked() && !r.Retired }

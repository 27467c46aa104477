// Package backup writes and reads backup files. A backup file contains the catalog of a cluster at one log index, and a list of
// the blobs to which the catalog refers. It does not contain the blobs.
//
// ../FORMAT.md specifies version 1 of the file.
package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// Magic is at the beginning of each backup file.
const Magic = "SYMKBKUP"

const (
	version = 1
	infoLen = 168 // without its SHA-256
	headLen = infoLen + sha256.Size
	blobLen = 32 + 32 + 8 + 8 + 8 + 1
)

// ErrUnusable is wrapped by every error about the bytes of a backup file. If another version of symkeep can read the file, the
// error also wraps raftfsm.ErrVersion.
var ErrUnusable = errmsg.New(nil, remedy.Say("use another backup"), "backup file cannot be used")

// An Info is the header of a backup file.
type Info struct {
	raftfsm.Info           // the file stores only the first 64 bytes of the cluster id
	Created      time.Time // with a precision of one millisecond
	SnapshotSize int64     // size of the catalog in the file, in bytes
	Blobs        int64     // number of packed blobs to which the catalog refers
	BlobBytes    int64     // packed size of these blobs, which are not in the file; Writer.Info may report 0 for a large catalog
}

// Size returns the size of the whole file.
func (i Info) Size() int64 {
	return headLen + i.SnapshotSize + i.Blobs*blobLen + sha256.Size
}

// A Blob is one blob that the catalog of a backup needs.
type Blob struct {
	Digest  catalog.Digest
	Gen     uint64
	RawSize int64
	Packed  catalog.Packed
}

func (i Info) encode() []byte {
	b := append(make([]byte, 0, headLen), Magic...)
	b = binary.BigEndian.AppendUint32(b, version)
	b = binary.BigEndian.AppendUint32(b, uint32(i.Schema))
	b = binary.BigEndian.AppendUint64(b, uint64(i.Feature))
	for _, v := range []uint64{i.AppliedIndex, i.AppliedTerm, uint64(i.Created.UnixMilli()), uint64(i.SnapshotSize), uint64(i.Blobs), uint64(i.BlobBytes)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = append(b, i.Hash[:]...)
	var id [64]byte
	copy(id[:], i.ClusterID)
	b = append(b, id[:]...)
	sum := sha256.Sum256(b)
	return append(b, sum[:]...)
}

func decodeInfo(b []byte) (Info, error) {
	u32, u64 := binary.BigEndian.Uint32, binary.BigEndian.Uint64
	if string(b[:8]) != Magic {
		return Info{}, errmsg.Errorf(ErrUnusable, "this is not a symkeep backup: it begins with %q, expected %q", b[:8], Magic)
	}
	if v := u32(b[8:]); v != version {
		return Info{}, errmsg.New(errors.Join(raftfsm.ErrVersion, ErrUnusable), remedy.Say("use the symkeep version that wrote it"),
			"the file has format version %d, but this build reads version %d", v, version)
	}
	if got, want := sha256.Sum256(b[:infoLen]), b[infoLen:headLen]; !bytes.Equal(got[:], want) {
		return Info{}, errmsg.Errorf(ErrUnusable, "the file is corrupt: its header has sha256 %x, expected %x", got, want)
	}
	i := Info{
		Info: raftfsm.Info{Schema: int(u32(b[12:])), Feature: int(u64(b[16:])), AppliedIndex: u64(b[24:]), AppliedTerm: u64(b[32:]),
			Hash: catalog.Digest(b[72:104]), ClusterID: catalog.ClusterID(bytes.TrimRight(b[104:infoLen], "\x00"))},
		Created: time.UnixMilli(int64(u64(b[40:]))).UTC(), SnapshotSize: int64(u64(b[48:])), Blobs: int64(u64(b[56:])), BlobBytes: int64(u64(b[64:])),
	}
	const most = math.MaxInt64 / 1024
	switch {
	case i.Schema != schema.Version || i.Feature < raftfsm.MinFeature || i.Feature > raftfsm.MaxFeature:
		return i, errmsg.New(errors.Join(raftfsm.ErrVersion, ErrUnusable), remedy.Say("use the symkeep version that wrote it, or a newer one"),
			"the file has schema %d and feature level %d, but this build reads schema %d and levels %d to %d", i.Schema, i.Feature, schema.Version, raftfsm.MinFeature, raftfsm.MaxFeature)
	case i.SnapshotSize < raftfsm.SnapshotHeadLen || i.SnapshotSize > most || i.Blobs < 0 || i.Blobs > most:
		return i, errmsg.Errorf(ErrUnusable, "the catalog size (%d bytes) or blob count (%d) is out of range", i.SnapshotSize, i.Blobs)
	}
	return i, nil
}

func (b Blob) encode() []byte {
	row := append(make([]byte, 0, blobLen), b.Digest[:]...)
	row = append(row, b.Packed.SHA256[:]...)
	row = binary.BigEndian.AppendUint64(row, b.Gen)
	row = binary.BigEndian.AppendUint64(row, uint64(b.RawSize))
	row = binary.BigEndian.AppendUint64(row, uint64(b.Packed.Size))
	return append(row, byte(slices.Index(schema.Containers, b.Packed.Container)+1))
}

func decodeBlob(row []byte) (Blob, error) {
	u64 := binary.BigEndian.Uint64
	b := Blob{Digest: catalog.Digest(row[:32]), Gen: u64(row[64:]), RawSize: int64(u64(row[72:])),
		Packed: catalog.Packed{SHA256: catalog.Digest(row[32:64]), Size: int64(u64(row[80:]))}}
	c := int(row[88])
	if c < 1 || c > len(schema.Containers) || b.RawSize < 0 || b.Packed.Size < 1 {
		return b, errmsg.Errorf(ErrUnusable, "the file is corrupt: invalid entry for blob %s (container %d, %d bytes compressed to %d)", b.Digest, c, b.RawSize, b.Packed.Size)
	}
	b.Packed.Container = schema.Containers[c-1]
	return b, nil
}

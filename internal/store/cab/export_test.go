package cab

import (
	"bytes"
	"crypto/sha256"
	"hash/crc32"
	"io"
)

// Sizes tests reason about.
const (
	BlockSize   = blockSize
	MaxDistance = maxDistance
)

// NewWriterLimits is NewWriter with the two limits of a cabinet lowered, to
// reach the gz container with small files.
func NewWriterLimits(f File, o Options, cabRaw, cabFile int64) (*Writer, error) {
	return newWriter(f, o, limits{cabRaw, cabFile})
}

// AssemblerOf returns an Assembler with the file and the limits of a new Writer.
func AssemblerOf(w *Writer) *Assembler { return &Assembler{w: w} }

// DeflateGroup returns the framed blocks of one group.
func DeflateGroup(group []byte) []byte {
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)
	return e.appendGroup(nil, group)
}

// VerifyGroup is the check every group passes after packing.
func VerifyGroup(framed, raw []byte) error {
	return new(strictInflater).verify(make([]byte, len(raw)), framed, raw)
}

// InflateGroup decodes the framed blocks of a group as VerifyRaw does.
func InflateGroup(framed []byte, raw int) ([]byte, error) {
	deflated, err := strip(append(bytes.Clone(framed), finalMarker[:]...)[:len(framed)], raw, final)
	if err != nil {
		return nil, err
	}
	z := inflaters.Get().(*inflater)
	defer inflaters.Put(z)
	out := make([]byte, raw)
	return out, z.stream(out, deflated)
}

// CodeLengths is codeLengths.
func CodeLengths(lens []uint8, freq []uint32, limit int) { codeLengths(lens, freq, limit) }

// FrameChecksum is frameChecksum.
func FrameChecksum(frame []byte) uint32 { return frameChecksum(frame) }

// StrictGroup decodes the framed blocks of one group as an Assembler does.
func StrictGroup(framed []byte, raw int) ([]byte, error) {
	z := strictInflaters.Get().(*strictInflater)
	defer strictInflaters.Put(z)
	if len(framed) > maxPackedGroup || raw > GroupSize {
		return nil, ErrCorrupt
	}
	out := make([]byte, raw)
	return out, z.group(Cab, out, framed, open)
}

// StrictGZGroup is StrictGroup for the deflate form of the only group of a file.
func StrictGZGroup(deflated []byte, raw int) ([]byte, error) {
	z := strictInflaters.Get().(*strictInflater)
	defer strictInflaters.Put(z)
	if len(deflated) > maxPackedGroup || raw > GroupSize {
		return nil, ErrCorrupt
	}
	out := make([]byte, raw)
	return out, z.group(GZ, out, deflated, final)
}

// GZOf makes a gz container of raw bytes out of the deflate forms of its groups, with an
// index and checksums that fit them, whatever they are.
func GZOf(raw []byte, name string, groups ...[]byte) []byte {
	l := layout{Info: Info{Container: GZ, RawSize: int64(len(raw)), RawSHA256: sha256.Sum256(raw), RawCRC32: crc32.ChecksumIEEE(raw), Name: name}}
	p := append([]byte{}, gzHeader[:]...)
	for _, g := range groups {
		l.groups = append(l.groups, group{int64(len(p)), crc32.Checksum(g, castagnoli)})
		p = append(p, g...)
	}
	p = append(p, l.gzipTrailer()...)
	l.bodySHA = sha256.Sum256(p)
	l.EncodedSize = int64(len(p))
	l.PackedSize = l.EncodedSize + l.tailSize()
	return append(p, l.tail()...)
}

// RangeWorkers is RangeWindow with so many workers, whatever the processors.
func (r *Reader) RangeWorkers(off, n int64, window, workers int) io.ReadCloser {
	s := r.RangeWindow(off, n, window)
	s.(*rangeReader).crew.workers = workers
	return s
}

// Gzip returns the encoded forms of all runs as one stream, and the length that the file promises.
func (r *Reader) Gzip() (io.ReadCloser, int64) {
	runs := r.Runs()
	room := min(RunRoom, r.l.PackedSize)
	packed, out := make([]byte, room), make([]byte, room)
	load := func(_ []byte, i int) ([]byte, error) {
		p, err := r.ReadRun(packed, runs[i])
		if err != nil {
			return nil, err
		}
		return r.EncodeRun(out, runs[i], p)
	}
	return &groupStream{groups: len(runs), load: load, left: r.l.EncodedSize}, r.l.EncodedSize
}

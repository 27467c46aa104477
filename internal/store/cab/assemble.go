package cab

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
)

// AppendBlocks packs one group of a file, and appends its blocks to dst as the CFDATA records of a cabinet. It does not verify
// them, because an Assembler does. It is safe for concurrent use.
func AppendBlocks(dst, group []byte) []byte {
	readByInnerLoops(group)
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)
	return e.appendGroup(dst, group)
}

// A zstd block is a whole group in an upload: the length of a Zstandard frame, a zero where a CFDATA record has its two sizes, and
// the frame.
const zstdBlockPrefix = 8

// AppendZstdBlock is AppendBlocks for a zstd container. It appends one block, which may be a little larger than the group.
func AppendZstdBlock(dst, group []byte) []byte {
	start := len(dst)
	dst = append(dst, make([]byte, zstdBlockPrefix)...)
	dst = appendZstd(dst, group)
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-zstdBlockPrefix))
	return dst
}

func isZstdBlock(p []byte) bool {
	return len(p) >= zstdBlockPrefix && binary.LittleEndian.Uint32(p[4:]) == 0
}

// FirstBlock returns the length of the CFDATA record or zstd block at the start of p, and the number of raw bytes that it claims to
// contain. The error wraps ErrCorrupt.
func FirstBlock(p []byte) (packed, raw int, err error) {
	if isZstdBlock(p) {
		size, rest := int64(binary.LittleEndian.Uint32(p)), p[zstdBlockPrefix:]
		if size > int64(len(rest)) {
			return 0, 0, fmt.Errorf("%w: the last %d bytes do not contain a complete zstd frame", ErrCorrupt, len(p))
		}
		raw, err = checkZstdFrame(rest[:size])
		return zstdBlockPrefix + int(size), raw, err
	}
	if len(p) >= frameHead {
		packed, raw = 8+int(binary.LittleEndian.Uint16(p[4:])), int(binary.LittleEndian.Uint16(p[6:]))
	}
	if raw == 0 || raw > blockSize || packed > min(len(p), maxFrame) {
		return 0, 0, fmt.Errorf("%w: the last %d bytes do not contain a complete block", ErrCorrupt, len(p))
	}
	return packed, raw, nil
}

// An Assembler writes a packed file from blocks that another machine has packed. It decodes each block, and refuses all that a
// Writer cannot have made, although some readers would accept it. It computes the frame and all hashes itself, so the other machine can
// send blocks before it has packed the whole file.
//
// For a zstd container, each group may arrive as one zstd block, or as CFDATA records, which the Assembler compresses again. The
// records are small, so they pass any proxy.
//
// Between calls, an Assembler has no goroutine, and less than one group in memory. It is not safe for concurrent use.
type Assembler struct {
	w       *Writer
	partial []byte // the blocks of a group that is not complete
}

// assembleJobs has the buffers of groups that were written.
var assembleJobs = sync.Pool{New: func() any { return &packJob{raw: make([]byte, GroupSize)} }}

// NewAssembler returns an Assembler that writes to f. The options are those of NewWriter; Workers is the number of groups that are
// decompressed in parallel.
func NewAssembler(f File, o Options) (*Assembler, error) {
	w, err := NewWriter(f, o)
	if err != nil {
		return nil, err
	}
	return &Assembler{w: w}, nil
}

// Write appends whole blocks. A zstd block replaces the CFDATA records that its group already has. An error is final, and wraps ErrCorrupt if the blocks are wrong.
func (a *Assembler) Write(blocks []byte) (int, error) {
	w := a.w
	for rest := blocks; w.err == nil && len(rest) > 0; {
		rest, w.err = a.addBlock(rest)
	}
	for w.err == nil && len(w.queue) > 0 {
		w.err = a.collect()
	}
	if w.err != nil {
		return 0, w.err
	}
	return len(blocks), nil
}

// addBlock adds the first block of p to its group, and starts to decode the group if that is complete.
func (a *Assembler) addBlock(p []byte) (rest []byte, err error) {
	w := a.w
	packed, raw, err := FirstBlock(p)
	if err != nil {
		return nil, err
	}
	size := w.layout.rawGroup(int(w.seen / GroupSize))
	want := min(blockSize, w.layout.RawSize-w.seen)
	if isZstdBlock(p) && w.layout.Container != Zstd {
		return nil, fmt.Errorf("%w: block at offset %d is a zstd frame, expected MSZIP", ErrCorrupt, w.seen)
	}
	if isZstdBlock(p) && want > 0 {
		w.seen -= w.seen % GroupSize
		a.partial = a.partial[:0]
		want = int64(size)
	}
	if int64(raw) != want {
		return nil, fmt.Errorf("%w: block at offset %d has %d uncompressed bytes, expected %d", ErrCorrupt, w.seen, raw, want)
	}
	a.partial = append(a.partial, p[:packed]...)
	w.seen += int64(raw)
	if w.seen%GroupSize != 0 && w.seen < w.layout.RawSize {
		return p[packed:], nil
	}
	j := assembleJobs.Get().(*packJob)
	j.packed, a.partial = a.partial, j.packed[:0]
	j.raw = j.raw[:size]
	j.end = ending(w.seen == w.layout.RawSize)
	j.done = make(chan struct{})
	w.queue = append(w.queue, j)
	go j.decode(w.layout.Container)
	if len(w.queue) == cap(w.slots) {
		err = a.collect()
	}
	return p[packed:], err
}

// decode strictly decompresses j.packed into j.raw, converts the blocks to the format of container c, and closes j.done.
func (j *packJob) decode(c Container) {
	defer close(j.done)
	if isZstdBlock(j.packed) {
		j.packed = slices.Delete(j.packed, 0, zstdBlockPrefix)
		j.err = decodeZstd(j.raw, j.packed)
	} else {
		j.err = j.decodeRecords(c)
	}
	if j.err == nil {
		j.convert(c)
	}
}

// decodeRecords decodes a group of CFDATA records, and replaces them if container c needs a zstd frame.
func (j *packJob) decodeRecords(c Container) error {
	z := strictInflaters.Get().(*strictInflater)
	defer strictInflaters.Put(z)
	if err := z.group(Cab, j.raw, j.packed, j.end); err != nil || c != Zstd {
		return err
	}
	return j.compress(c)
}

// collect waits for the oldest group, writes it, and hashes its raw bytes.
func (a *Assembler) collect() error {
	w := a.w
	j := w.queue[0]
	if err := w.collect(); err != nil {
		return err
	}
	w.rawSHA.Write(j.raw)
	w.layout.RawCRC32 = crc32.Update(w.layout.RawCRC32, crc32.IEEETable, j.raw)
	w.free = nil
	assembleJobs.Put(j)
	return nil
}

// Close finishes the file and returns its sizes and hashes. The caller must compare Info.RawSHA256 with the expected digest.
func (a *Assembler) Close() (Info, error) { return a.w.Close() }

// Abort stops writing and leaves the file incomplete.
func (a *Assembler) Abort() { a.w.Abort() }

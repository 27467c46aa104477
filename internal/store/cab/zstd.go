package cab

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// In a zstd container, each group is one Zstandard frame (RFC 8878 section 3.1.1), and the tail is a skippable frame (section 3.1.2).
const (
	zstdMagic      = "\x28\xb5\x2f\xfd"
	skippableMagic = "\x50\x2a\x4d\x18"
	skippableHead  = 8 // the magic and a length

	zstdBlockHead = 3
	zstdChecksum  = 4
)

// The options are constants, so the constructors cannot fail.
var (
	zstdEncoders = sync.Pool{New: func() any {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(GroupSize), zstd.WithSingleSegment(true), zstd.WithEncoderCRC(true))
		return e
	}}
	zstdDecoders = sync.Pool{New: func() any {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(false), zstd.WithDecoderMaxMemory(GroupSize))
		return d
	}}
)

// appendZstd appends a group as one Zstandard frame.
func appendZstd(dst, group []byte) []byte {
	yield()
	e := zstdEncoders.Get().(*zstd.Encoder)
	defer zstdEncoders.Put(e)
	return e.EncodeAll(group, dst)
}

// decodeZstd decodes a packed group into raw, which has its size. It compares the frame's own checksum. Errors wrap ErrCorrupt.
func decodeZstd(raw, packed []byte) error {
	size, err := checkZstdFrame(packed)
	if err != nil {
		return err
	}
	if size != len(raw) {
		return fmt.Errorf("%w: zstd frame has %d uncompressed bytes, expected %d", ErrCorrupt, size, len(raw))
	}
	d := zstdDecoders.Get().(*zstd.Decoder)
	defer zstdDecoders.Put(d)
	out, err := d.DecodeAll(packed, raw[:0])
	if err != nil {
		return fmt.Errorf("%w: zstd frame: %v", ErrCorrupt, err)
	}
	if &out[0] != &raw[0] { // the decoder wanted more room
		copy(raw, out)
	}
	return nil
}

// verifyZstd decodes a packed group into out, which is as long as raw, and compares the two. Errors wrap ErrVerify.
func verifyZstd(out, packed, raw []byte) error {
	if err := decodeZstd(out, packed); err != nil {
		return fmt.Errorf("%w: %v", ErrVerify, err)
	}
	if !bytes.Equal(out, raw) {
		return fmt.Errorf("%w: zstd frame differs from the input", ErrVerify)
	}
	return nil
}

// checkZstdFrame checks that p is exactly one frame of the kind that FORMAT.md allows, and returns the number of raw bytes that it
// claims to contain. The decoder alone would also accept further frames, skippable ones, and frames without a checksum.
func checkZstdFrame(p []byte) (raw int, err error) {
	var h zstd.Header
	if err := h.Decode(p); err != nil {
		return 0, fmt.Errorf("%w: zstd frame header: %v", ErrCorrupt, err)
	}
	switch {
	case h.Skippable || !h.SingleSegment || !h.HasCheckSum || h.DictionaryID != 0:
		err = errors.New("expected a single segment with a checksum and without a dictionary")
	case h.FrameContentSize == 0 || h.FrameContentSize > GroupSize:
		err = fmt.Errorf("%d uncompressed bytes, expected 1 to %d", h.FrameContentSize, GroupSize)
	case len(p) > maxPackedGroup:
		err = fmt.Errorf("%d compressed bytes, expected at most %d", len(p), maxPackedGroup)
	case zstdBlocksEnd(p, h.HeaderSize)+zstdChecksum != len(p):
		err = fmt.Errorf("its blocks do not end with its %d bytes", len(p))
	}
	if err != nil {
		return 0, fmt.Errorf("%w: zstd frame: %v", ErrCorrupt, err)
	}
	return int(h.FrameContentSize), nil
}

// zstdBlocksEnd returns where the last block of a frame ends, or len(p) if there is none. The first block is at off.
func zstdBlocksEnd(p []byte, off int) int {
	const lastBlock, typeRLE = 1, 1
	for off+zstdBlockHead <= len(p) {
		head := int(binary.LittleEndian.Uint16(p[off:])) | int(p[off+2])<<16
		size := head >> 3
		if head>>1&3 == typeRLE {
			size = 1
		}
		off += zstdBlockHead + size
		if head&lastBlock != 0 {
			return off
		}
	}
	return len(p)
}

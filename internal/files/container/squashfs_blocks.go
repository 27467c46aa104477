package container

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/anchore/go-lzo"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/therootcompany/xz"
)

const (
	squashTableBlock = 8 << 10
	squashCache      = 32 << 20
)

// A squashBlock says where a block of an image is.
type squashBlock struct {
	position    int64
	packed, raw int  // the size in the image, and the maximum decompressed size
	stored      bool // not compressed
}

// dataBlock decodes the size field of a data block, which includes a flag for uncompressed blocks.
func (s *squashfs) dataBlock(position int64, size uint32) squashBlock {
	const stored = 1 << 24
	return squashBlock{position, int(size & (stored - 1)), int(s.BlockSize), size&stored != 0}
}

// table returns a reader for a metadata table, such as the inodes, that starts offset bytes into the block at position.
func (s *squashfs) table(position int64, offset int) io.Reader {
	const stored = 1 << 15
	return &blockReader{next: func() ([]byte, error) {
		var head [2]byte
		if _, err := s.image.ReadAt(head[:], position); err != nil {
			return nil, err
		}
		size := int(binary.LittleEndian.Uint16(head[:]))
		b, err := s.readCached(squashBlock{position + 2, size &^ stored, squashTableBlock, size&stored != 0})
		if err != nil {
			return nil, err
		}
		if offset > len(b) {
			return nil, fmt.Errorf("offset %d is outside the %d-byte block", offset, len(b))
		}
		b = b[offset:]
		position += 2 + int64(size&^stored)
		offset = 0
		return b, nil
	}}
}

// fragment returns the decompressed fragment block with the given number.
func (s *squashfs) fragment(no int64) ([]byte, error) {
	const entrySize, perBlock = 16, squashTableBlock / 16
	le := binary.LittleEndian
	var b [entrySize]byte
	if _, err := s.image.ReadAt(b[:8], s.Fragments+no/perBlock*8); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(s.table(int64(le.Uint64(b[:])), int(no%perBlock*entrySize)), b[:]); err != nil {
		return nil, err
	}
	return s.readCached(s.dataBlock(int64(le.Uint64(b[:])), le.Uint32(b[8:])))
}

// readCached is like read, but caches the result. The whole cache is dropped when it is full.
func (s *squashfs) readCached(b squashBlock) ([]byte, error) {
	if raw, ok := s.cache[b.position]; ok {
		return raw, nil
	}
	raw, err := s.read(b)
	if err != nil {
		return nil, err
	}
	s.cached += b.raw
	if s.cached > squashCache {
		clear(s.cache)
		s.cached = b.raw
	}
	s.cache[b.position] = raw
	return raw, nil
}

// read returns the content of a block, and charges the bytes that it decompresses to the walk's budget.
func (s *squashfs) read(b squashBlock) ([]byte, error) {
	if b.packed == 0 || b.packed > b.raw {
		return nil, fmt.Errorf("block at %d: %d bytes, expected 1 to %d", b.position, b.packed, b.raw)
	}
	packed := make([]byte, b.packed)
	_, err := s.image.ReadAt(packed, b.position)
	if err != nil || b.stored {
		return packed, err
	}
	raw := make([]byte, b.raw)
	n, err := guard(func() (int, error) { return s.decompress(packed, raw) })
	if err != nil {
		return nil, fmt.Errorf("block at %d: %w", b.position, err)
	}
	return raw[:n], s.w.budget.add(&s.w.budget.decoded, n)
}

// blockDecoder returns a function that decodes a whole block into raw, and returns its length.
func blockDecoder(compression uint16) (func(packed, raw []byte) (int, error), error) {
	const withZlib, withLZO, withXZ, withLZ4, withZstd = 1, 3, 4, 5, 6
	switch compression {
	case withZlib:
		return streamDecoder(func(r io.Reader) (io.Reader, error) { return zlib.NewReader(r) }), nil
	case withLZO:
		return lzo.Decompress, nil
	case withXZ:
		return streamDecoder(func(r io.Reader) (io.Reader, error) { return xz.NewReader(r, squashMaxBlock) }), nil
	case withLZ4:
		return lz4.UncompressBlock, nil
	case withZstd:
		z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8*squashMaxBlock)) // starts no goroutine
		return streamDecoder(func(r io.Reader) (io.Reader, error) { return z, z.Reset(r) }), err
	}
	return nil, unsupported("squashfs compression type %d, expected gzip, lzo, xz, lz4 or zstd", compression)
}

// streamDecoder turns a streaming decompressor into a block decoder, which fails if the output does not fit in raw.
func streamDecoder(open func(io.Reader) (io.Reader, error)) func(packed, raw []byte) (int, error) {
	var out bytes.Buffer
	return func(packed, raw []byte) (int, error) {
		r, err := open(bytes.NewReader(packed))
		if err != nil {
			return 0, err
		}
		out.Reset()
		_, err = out.ReadFrom(io.LimitReader(r, int64(len(raw))+1))
		if out.Len() > len(raw) {
			return 0, errors.New("the decompressed data exceeds the block size")
		}
		return copy(raw, out.Bytes()), err
	}
}

// A blockReader joins the blocks that next returns.
type blockReader struct {
	next func() ([]byte, error)
	rest []byte
	err  error
}

func (r *blockReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		r.rest, r.err = r.next()
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

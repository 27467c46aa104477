package pdb

import (
	"bytes"
	"fmt"
	"io"
	"sort"
	"sync"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"

	"symkeep/internal/symfile"
)

// Chunks are the compressed parts of an MSFZ container. They are safe for concurrent use.
type Chunks struct {
	r        io.ReaderAt
	size     int64 // of the file
	rows     []chunk
	total    int64 // bytes of all chunks, unpacked
	used     int64 // bytes of all segments
	segments []segment

	mu     sync.Mutex
	recent [4]unpackedChunk // streams are read in a row, at most three at once
	oldest int
	zstd   *zstd.Decoder // made for the first chunk that needs it; it has no goroutines
}

// A chunk is a part that is unpacked as a whole.
type chunk struct {
	off, packed int64 // in the file
	how         uint32
	at, n       int64 // in the row of unpacked chunks
}

type unpackedChunk struct {
	no   int
	data []byte // nil: none
}

func readChunkTable(r io.ReaderAt, size int64, h msfzHeader) (*Chunks, error) {
	c := &Chunks{r: r, size: size}
	if h.chunks == 0 {
		return c, nil
	}
	b, err := symfile.Read(r, size, h.tableOff, h.tableBytes, "chunk table", ErrTruncated)
	if err != nil {
		return nil, err
	}
	end := size
	for at := h.tableOff; len(b) > 0; b, at = b[chunkRowLen:], at+chunkRowLen {
		k := chunk{off: int64(le.Uint64(b)), how: le.Uint32(b[8:]), packed: int64(le.Uint32(b[12:])), at: c.total, n: int64(le.Uint32(b[16:]))}
		if k.off < 0 || k.n == 0 || max(k.n, k.packed) > maxChunk {
			return nil, bad(ErrDirectory, at, fmt.Sprintf("chunk %d", len(c.rows)), fmt.Sprintf("%d bytes from %#x", max(k.n, k.packed), uint64(k.off)), fmt.Sprintf("1 to %d bytes inside the file", maxChunk))
		}
		end = max(end, k.off+k.packed)
		c.rows, c.total = append(c.rows, k), c.total+k.n
	}
	switch {
	case end > size:
		return nil, symfile.CutOff(ErrTruncated, size, end, "compressed streams")
	case c.total > freeSize && c.total/maxUnpacked > size:
		return nil, bad(ErrDirectory, h.tableOff, "chunk table", fmt.Sprintf("%d decompressed bytes in a %d-byte file", c.total, size), fmt.Sprintf("a compression ratio of at most %d:1", maxUnpacked))
	}
	return c, nil
}

// Check unpacks every chunk. Errors wrap ErrDirectory or are those of the reader.
func (c *Chunks) Check() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.rows {
		if _, err := c.unpack(i); err != nil {
			return err
		}
	}
	return nil
}

// readUnpacked reads from the row of unpacked chunks.
func (c *Chunks) readUnpacked(p []byte, off int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	done := 0
	for done < len(p) {
		i := sort.Search(len(c.rows), func(i int) bool { return c.rows[i].at+c.rows[i].n > off })
		if i == len(c.rows) {
			return done, io.EOF
		}
		data, err := c.recall(i)
		if err != nil {
			return done, err
		}
		n := copy(p[done:], data[off-c.rows[i].at:])
		done, off = done+n, off+int64(n)
	}
	return done, nil
}

// recall returns chunk i, which may be unpacked already. c.mu is held.
func (c *Chunks) recall(i int) ([]byte, error) {
	for _, u := range c.recent {
		if u.no == i && u.data != nil {
			return u.data, nil
		}
	}
	data, err := c.unpack(i)
	if err != nil {
		return nil, err
	}
	c.recent[c.oldest] = unpackedChunk{i, data}
	c.oldest = (c.oldest + 1) % len(c.recent)
	return data, nil
}

// unpack returns chunk i. c.mu is held.
func (c *Chunks) unpack(i int) ([]byte, error) {
	k, what := c.rows[i], fmt.Sprintf("compressed chunk %d", i)
	packed, err := symfile.Read(c.r, c.size, k.off, k.packed, what, ErrTruncated)
	if err != nil {
		return nil, err
	}
	return c.unpackBytes(k.how, packed, k.n, what, k.off)
}

// unpackBytes returns the n bytes that b was made of. Errors wrap ErrDirectory. c.mu is held.
func (c *Chunks) unpackBytes(how uint32, b []byte, n int64, what string, off int64) ([]byte, error) {
	var r io.Reader = bytes.NewReader(b)
	switch how {
	case 0:
	case 1:
		if err := c.resetZstd(r); err != nil {
			return nil, bad(ErrDirectory, off, what, err.Error(), "a zstd stream")
		}
		r = c.zstd
	case 2:
		r = flate.NewReader(r)
	default:
		return nil, bad(ErrDirectory, off, what, fmt.Sprintf("compression %d", how), "0 (none), 1 (zstd) or 2 (deflate)")
	}
	var out bytes.Buffer // grows with what is there, not with what is announced
	_, err := io.Copy(&out, symfile.Exactly(r, uint64(n), func(found, want string) error {
		return bad(ErrDirectory, off, what, found, want)
	}))
	return out.Bytes(), err
}

func (c *Chunks) resetZstd(r io.Reader) (err error) {
	if c.zstd != nil {
		return c.zstd.Reset(r)
	}
	c.zstd, err = zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxChunk))
	return err
}

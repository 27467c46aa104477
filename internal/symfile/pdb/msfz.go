package pdb

import (
	"fmt"
	"io"
	"sort"

	"symkeep/internal/symfile"
)

const (
	msfzMagic     = "Microsoft MSFZ Container\r\n\x1aALD\x00\x00"
	msfzHeaderLen = 80
	chunkRowLen   = 20

	msfzBlock   = 64 << 10 // block size of the MSF that a container is presented as
	maxChunk    = 64 << 20 // bytes of an unpacked chunk; writers make them of 1 MiB
	maxChunks   = 1 << 20
	maxMSFZDir  = 64 << 20 // bytes of the stream directory
	maxUnpacked = 1100     // times the size of the file, past 1 MiB
	freeSize    = 1 << 20
)

// OpenMSFZ reads a PDB in a container that compresses its streams, as Open does for one that
// does not. Offsets in errors that wrap ErrDirectory or ErrTruncated are those of the file.
// Source: microsoft/pdb-rs, docs/pdb/msfz.md.
func OpenMSFZ(r io.ReaderAt, size int64) (*File, *Chunks, error) {
	h, err := readMSFZHeader(r, size)
	if err != nil {
		return nil, nil, err
	}
	c, err := readChunkTable(r, size, h)
	if err != nil {
		return nil, nil, err
	}
	packed, err := symfile.Read(r, size, h.dirOff, h.dirPacked, "stream directory", ErrTruncated)
	if err != nil {
		return nil, nil, err
	}
	dir, err := c.unpackBytes(h.dirPacking, packed, h.dirBytes, "stream directory", h.dirOff)
	if err != nil {
		return nil, nil, err
	}
	m, err := c.lay(dir, h.streams)
	if err != nil {
		return nil, nil, err
	}
	return openStreams(m), c, nil
}

type msfzHeader struct {
	dirOff, dirPacked, dirBytes int64
	dirPacking                  uint32
	tableOff, tableBytes        int64
	streams, chunks             uint32
}

func readMSFZHeader(r io.ReaderAt, size int64) (msfzHeader, error) {
	b, err := symfile.Read(r, size, 0, msfzHeaderLen, "MSFZ header", ErrTruncated)
	if err != nil {
		return msfzHeader{}, err
	}
	h := msfzHeader{
		dirOff: int64(le.Uint64(b[40:])), tableOff: int64(le.Uint64(b[48:])), streams: le.Uint32(b[56:]), dirPacking: le.Uint32(b[60:]),
		dirPacked: int64(le.Uint32(b[64:])), dirBytes: int64(le.Uint32(b[68:])), chunks: le.Uint32(b[72:]), tableBytes: int64(le.Uint32(b[76:])),
	}
	switch {
	case string(b[:32]) != msfzMagic:
		return h, bad(ErrSuperblock, 0, "magic", fmt.Sprintf("%q", b[:32]), fmt.Sprintf("%q", msfzMagic))
	case le.Uint64(b[32:]) != 0:
		return h, bad(ErrSuperblock, 32, "version of the MSFZ container", fmt.Sprint(le.Uint64(b[32:])), "0")
	case h.streams == 0 || h.streams > maxStreams:
		return h, bad(ErrSuperblock, 56, "number of streams", fmt.Sprint(h.streams), fmt.Sprintf("1 to %d", maxStreams))
	case max(h.dirBytes, h.dirPacked) > maxMSFZDir:
		return h, bad(ErrSuperblock, 64, "size of the stream directory", fmt.Sprint(max(h.dirBytes, h.dirPacked)), fmt.Sprintf("at most %d", maxMSFZDir))
	case h.chunks > maxChunks:
		return h, bad(ErrSuperblock, 72, "number of chunks", fmt.Sprint(h.chunks), fmt.Sprintf("at most %d", maxChunks))
	case h.tableBytes != chunkRowLen*int64(h.chunks):
		return h, bad(ErrSuperblock, 76, "size of the chunk table", fmt.Sprint(h.tableBytes), fmt.Sprintf("%d for each of %d chunks", chunkRowLen, h.chunks))
	}
	for _, part := range []struct {
		at, off, n int64
		what       string
	}{{40, h.dirOff, h.dirPacked, "stream directory"}, {48, h.tableOff, h.tableBytes, "chunk table"}} {
		if part.off < 0 {
			return h, bad(ErrSuperblock, part.at, "offset of the "+part.what, fmt.Sprintf("%#x", uint64(part.off)), "an offset in the file")
		}
		if part.n > 0 && part.off > size-part.n {
			return h, symfile.CutOff(ErrTruncated, size, max(h.dirOff+h.dirPacked, h.tableOff+h.tableBytes), part.what)
		}
	}
	return h, nil
}

// A segment is a part of a stream, and where its bytes are: in the unpacked chunks, which count
// as one row of bytes, or in the file.
type segment struct {
	at     int64 // in the presented MSF
	n      int64
	from   int64
	packed bool
}

// lay turns the stream directory of a container into an MSF whose blocks are all in a row. Its
// reader unpacks what is read.
func (c *Chunks) lay(dir []byte, streams uint32) (*MSF, error) {
	m := &MSF{BlockSize: msfzBlock, r: c}
	sizes, lists := le.AppendUint32(nil, streams), []byte{}
	block, at := int64(1), 0
	for i := range streams {
		n, end, err := c.fragments(dir, at, block*msfzBlock)
		switch {
		case err != nil:
			return nil, err
		case n == nilSize:
			sizes = le.AppendUint32(sizes, nilSize)
		case n > nilSize:
			return nil, bad(ErrDirectory, int64(at), fmt.Sprintf("stream %d in the directory", i), fmt.Sprintf("%d bytes", n), "less than 4 GiB")
		default:
			sizes = le.AppendUint32(sizes, uint32(n))
			for range m.blocksFor(uint32(n)) {
				lists = le.AppendUint32(lists, uint32(block))
				block++
			}
		}
		at = end
	}
	m.NumBlocks, m.size = uint32(block), block*msfzBlock
	m.dir = append(sizes, lists...)
	m.DirBytes = uint32(len(m.dir))
	return m, m.indexStreams()
}

// fragments reads where one stream is, to be presented from base on. It returns the size of the
// stream, or nilSize, and where in dir the next one begins.
func (c *Chunks) fragments(dir []byte, at int, base int64) (n int64, end int, err error) {
	for first := at; ; at += 12 {
		if len(dir) < at+4 {
			return 0, 0, bad(ErrDirectory, int64(at), "stream directory", "the end of the directory", "another stream")
		}
		size := int64(le.Uint32(dir[at:]))
		if size == 0 || size == nilSize && at == first {
			return max(n, size), at + 4, nil
		}
		if len(dir) < at+12 {
			return 0, 0, bad(ErrDirectory, int64(at), "stream directory", "the end of the directory", "a fragment location")
		}
		s, err := c.segment(le.Uint64(dir[at+4:]), size)
		if err != nil {
			return 0, 0, err
		}
		s.at = base + n
		c.segments = append(c.segments, s)
		n += size
	}
}

// segment returns where the bytes of a fragment are. No two fragments share bytes, so all of
// them are no more than the file and its unpacked chunks.
func (c *Chunks) segment(place uint64, n int64) (segment, error) {
	const packedBit, offsetBits = 1 << 63, 48
	s := segment{n: n, from: int64(place & (1<<offsetBits - 1))}
	limit := c.size
	if place&packedBit != 0 {
		chunk := int64(place &^ packedBit >> 32)
		if chunk >= int64(len(c.rows)) {
			return s, bad(ErrDirectory, 0, "fragment's chunk index", fmt.Sprint(chunk), fmt.Sprintf("below %d", len(c.rows)))
		}
		s.packed, s.from, limit = true, c.rows[chunk].at+int64(uint32(place)), c.total
	}
	if c.used += n; s.from+n > limit || c.used > c.size+c.total {
		return s, bad(ErrDirectory, 0, "stream fragment", fmt.Sprintf("%d bytes at %#x", n, s.from), fmt.Sprintf("a range within %d bytes", limit))
	}
	return s, nil
}

// ReadAt implements io.ReaderAt for the presented MSF. Between streams there are zeros.
func (c *Chunks) ReadAt(p []byte, off int64) (int, error) {
	done := 0
	for done < len(p) {
		i := sort.Search(len(c.segments), func(i int) bool { return c.segments[i].at+c.segments[i].n > off })
		if i == len(c.segments) || c.segments[i].at > off { // no stream: the rest of a block
			gap := int64(len(p) - done)
			if i < len(c.segments) {
				gap = min(gap, c.segments[i].at-off)
			}
			clear(p[done : done+int(gap)])
			done, off = done+int(gap), off+gap
			continue
		}
		s := c.segments[i]
		part := p[done:min(int64(len(p)), int64(done)+s.at+s.n-off)]
		read := c.r.ReadAt
		if s.packed {
			read = c.readUnpacked
		}
		n, err := read(part, s.from+off-s.at)
		if done, off = done+n, off+int64(n); n < len(part) {
			return done, err
		}
	}
	return done, nil
}

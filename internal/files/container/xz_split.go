package container

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

// xz compresses on several threads by writing independent blocks, and lists them in an index at the end. This file cuts such a stream
// into shorter ones, which any decoder reads and verifies. The format is specified at https://tukaani.org/xz/xz-file-format.txt.

const (
	xzHeaderLen = 12
	xzFooterLen = 12
	maxXZIndex  = 1 << 20 // bytes; a stream with a larger index is not split
	maxXZSize   = 1 << 40 // of one block, which keeps the sums from overflowing

	// minXZRun is how many bytes a run decodes to at least, because each needs a new dictionary.
	minXZRun = 8 << 20
)

// An xzBlock is a record in the index.
type xzBlock struct{ unpadded, decoded int64 }

// stored returns the size of the block with its padding.
func (b xzBlock) stored() int64 { return (b.unpadded + 3) &^ 3 }

// An xzRun is a sequence of neighboring blocks.
type xzRun struct {
	header  []byte // of the stream
	blocks  []xzBlock
	data    *io.SectionReader
	decoded int64 // according to the index
}

// stream returns a complete xz stream that consists of the run.
func (r xzRun) stream() io.Reader {
	data := io.NewSectionReader(r.data, 0, r.data.Size())
	return io.MultiReader(bytes.NewReader(r.header), data, bytes.NewReader(xzTail(r.header, r.blocks)))
}

// splitXZ divides a stream into runs of at least minRun decoded bytes, apart from the last. It returns nil unless r is exactly one
// stream with an intact index. The decoder then reads it as a whole, and reports what is wrong.
func splitXZ(r *io.SectionReader, minRun int64) (runs []xzRun) {
	header := make([]byte, xzHeaderLen)
	if _, err := r.ReadAt(header, 0); err != nil {
		return nil
	}
	tail := readXZTail(r)
	blocks := parseXZIndex(tail)
	if !bytes.Equal(tail, xzTail(header, blocks)) { // this verifies the checksums and the footer
		return nil
	}
	start, end := int64(xzHeaderLen), int64(xzHeaderLen)
	run := xzRun{header: header}
	for i, b := range blocks {
		run.blocks = append(run.blocks, b)
		run.decoded += b.decoded
		end += b.stored()
		if run.decoded >= minRun || i == len(blocks)-1 {
			run.data = io.NewSectionReader(r, start, end-start)
			runs = append(runs, run)
			run, start = xzRun{header: header}, end
		}
	}
	if end+int64(len(tail)) != r.Size() {
		return nil
	}
	return runs
}

// readXZTail returns the index and the footer at the end of r, or nil.
func readXZTail(r *io.SectionReader) []byte {
	footer := make([]byte, xzFooterLen)
	if _, err := r.ReadAt(footer, r.Size()-xzFooterLen); err != nil {
		return nil
	}
	indexLen := 4 * (int64(binary.LittleEndian.Uint32(footer[4:])) + 1)
	if indexLen > min(maxXZIndex, r.Size()) {
		return nil
	}
	tail := make([]byte, indexLen+xzFooterLen)
	if _, err := r.ReadAt(tail, r.Size()-int64(len(tail))); err != nil {
		return nil
	}
	return tail
}

// parseXZIndex returns the records of an index, or nil if they are malformed.
func parseXZIndex(index []byte) (blocks []xzBlock) {
	in := bytes.NewReader(index)
	next := func() (int64, bool) {
		n, err := binary.ReadUvarint(in)
		return int64(n), err == nil && n <= maxXZSize
	}
	next() // the indicator
	count, ok := next()
	if !ok {
		return nil
	}
	for range count {
		unpadded, hasUnpadded := next()
		decoded, hasDecoded := next()
		if !hasUnpadded || !hasDecoded {
			return nil
		}
		blocks = append(blocks, xzBlock{unpadded, decoded})
	}
	return blocks
}

// xzTail returns the index and the footer of a stream with a header and blocks.
func xzTail(header []byte, blocks []xzBlock) []byte {
	le := binary.LittleEndian
	index := binary.AppendUvarint([]byte{0}, uint64(len(blocks)))
	for _, b := range blocks {
		index = binary.AppendUvarint(index, uint64(b.unpadded))
		index = binary.AppendUvarint(index, uint64(b.decoded))
	}
	for len(index)%4 != 0 {
		index = append(index, 0)
	}
	index = le.AppendUint32(index, crc32.ChecksumIEEE(index))
	flags := header[6:8]
	footer := slices.Concat(le.AppendUint32(nil, uint32(len(index)/4-1)), flags)
	return slices.Concat(index, le.AppendUint32(nil, crc32.ChecksumIEEE(footer)), footer, []byte("YZ"))
}

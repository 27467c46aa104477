package pdb

import (
	"bytes"
	"fmt"
	"io"

	"symkeep/internal/symfile"
)

// Kinds of subsection after the symbol records of a module.
// Source: microsoft/microsoft-pdb, include/cvinfo.h, DEBUG_S_SUBSECTION_TYPE.
const (
	subsecLines     = 0xF2
	subsecChecksums = 0xF4
	subsecFrames    = 0xF5
	subsecInlinees  = 0xF6
	subsecIgnore    = 0x80000000 // set: readers skip it
)

// A lineParser reads the line information of one module. The check and the index both use it, so they agree on what is damaged.
// Errors wrap ErrLines, or come from the file. Source: cvinfo.h, CV_DebugSLinesHeader_t and the types after it.
type lineParser struct {
	from, end int64   // of the line information, in the stream of the module
	stream    *Stream // nil if buf has all of the line information
	buf       []byte
	at, until int64    // the part of stream that is in buf
	files     []uint64 // bitmap: where in the checksums a row begins
}

// A subsection is one part of the line information of a module.
type subsection struct {
	kind     uint32
	off, end int64 // of its data, in the stream
}

// streamLines returns a parser that reads one piece at a time into buf.
func (f *File) streamLines(m Module, buf []byte) *lineParser {
	from := int64(m.SymBytes) + int64(m.C11Bytes)
	return &lineParser{from: from, end: from + int64(m.C13Bytes), stream: f.Stream(int(m.Stream)), buf: buf}
}

// loadLines returns a parser that has read all of the line information into buf. After an error, it has the bytes in front of it.
func (f *File) loadLines(m Module, buf *bytes.Buffer) (p *lineParser, err error) {
	p = f.streamLines(m, nil)
	p.buf, err = load(buf, io.NewSectionReader(p.stream, p.from, p.end-p.from))
	p.stream, p.end = nil, p.from+int64(len(p.buf))
	return p, err
}

// loaded returns the bytes between two offsets. The parser must come from loadLines.
func (p *lineParser) loaded(off, end int64) []byte { return p.buf[off-p.from : end-p.from] }

// read returns n bytes at off, which are valid until the next call. It reads ahead, because most pieces have only a few bytes.
func (p *lineParser) read(off, n int64) ([]byte, error) {
	if p.stream == nil {
		return p.loaded(off, off+n), nil
	}
	if off < p.at || off+n > p.until {
		k, err := p.stream.ReadAt(p.buf[:min(int64(len(p.buf)), max(n, p.end-off))], off)
		if p.at, p.until = off, off+int64(k); int64(k) < n {
			return nil, fmt.Errorf("line information at %#x: %w", off, err)
		}
	}
	return p.buf[off-p.at:][:n], nil
}

// subsections calls visit for each subsection of the wanted kind.
func (p *lineParser) subsections(want uint32, visit func(subsection) error) error {
	for at := p.from; at < p.end; {
		if p.end-at < 8 {
			return symfile.EndsAt(p.end, ErrLines, at, "line information", "8 bytes")
		}
		b, err := p.read(at, 8)
		if err != nil {
			return err
		}
		sub := subsection{le.Uint32(b), at + 8, at + 8 + int64(le.Uint32(b[4:]))}
		if sub.end > p.end {
			return bad(ErrLines, at+4, fmt.Sprintf("size of a subsection of kind %#x", sub.kind), fmt.Sprint(sub.end-sub.off), fmt.Sprintf("at most %d", p.end-sub.off))
		}
		if sub.kind == want {
			if err := visit(sub); err != nil {
				return err
			}
		}
		at = (sub.end-p.from+3)&^3 + p.from
	}
	return nil
}

// readFiles reads the checksums of the source files, given the size of /names, and returns their offset. The caller calls it before
// blocks and inlinees, which refer to the files.
func (p *lineParser) readFiles(names int64) (off int64, err error) {
	tables := 0
	err = p.subsections(subsecChecksums, func(sub subsection) error {
		tables++
		if tables > 1 {
			return nil
		}
		off = sub.off
		return p.readChecksums(sub, names)
	})
	if err == nil && tables > 1 {
		err = bad(ErrLines, p.from, "source file checksums", fmt.Sprintf("%d tables", tables), "at most one")
	}
	return off, err
}

// readChecksums notes where in sub the row of each source file begins: line blocks
// name files by that.
func (p *lineParser) readChecksums(sub subsection, names int64) error {
	size := sub.end - sub.off
	p.files = make([]uint64, size/256+1)
	for off := int64(0); off < size; {
		if size-off < 6 {
			return bad(ErrLines, sub.off+off, "source file checksum", fmt.Sprintf("%d bytes", size-off), "at least 6")
		}
		h, err := p.read(sub.off+off, 6)
		if err != nil {
			return err
		}
		name, n := int64(le.Uint32(h)), int64(h[4])
		switch {
		case off+6+n > size:
			return bad(ErrLines, sub.off+off+4, "source file checksum", fmt.Sprintf("%d bytes", n), fmt.Sprintf("at most %d", size-off-6))
		case name >= names:
			return bad(ErrLines, sub.off+off, "source file name", fmt.Sprintf("offset %d", name), fmt.Sprintf("less than %d, the size of %s", names, namesStream))
		}
		p.files[off/256] |= 1 << (off / 4 % 64)
		off = (off + 6 + n + 3) &^ 3
	}
	return nil
}

// hasFile reports whether the row of a source file begins at off.
func (p *lineParser) hasFile(off uint32) bool {
	i := int(off / 256)
	return off%4 == 0 && i < len(p.files) && p.files[i]&(1<<(off/4%64)) != 0
}

// A lineHeader starts the blocks of line numbers of one piece of code.
type lineHeader struct {
	blocks       subsection
	offset, size uint32 // of the code
	section      uint16
	hasColumns   bool
}

// header reads the start of a subsection of line numbers.
func (p *lineParser) header(sub subsection) (lineHeader, error) {
	const haveColumns, headerLen = 1, 12
	if sub.end-sub.off < headerLen {
		return lineHeader{}, bad(ErrLines, sub.off, "line numbers", fmt.Sprintf("%d bytes", sub.end-sub.off), fmt.Sprintf("at least %d", headerLen))
	}
	b, err := p.read(sub.off, headerLen)
	if err != nil {
		return lineHeader{}, err
	}
	sub.off += headerLen
	return lineHeader{blocks: sub, offset: le.Uint32(b), section: le.Uint16(b[4:]), hasColumns: b[6]&haveColumns != 0, size: le.Uint32(b[8:])}, nil
}

// lineRowLen is the size of an offset in the code and its line. The columns come after all rows of a block.
const lineRowLen = 8

// blocks calls visit for each block that has rows, with its source file and the bounds of the rows.
func (p *lineParser) blocks(h lineHeader, visit func(file uint32, off, end int64)) error {
	const blockLen, columnsLen = 12, 4
	sub, perLine := h.blocks, int64(lineRowLen)
	if h.hasColumns {
		perLine += columnsLen
	}
	for at := sub.off; at < sub.end; {
		if sub.end-at < blockLen {
			return bad(ErrLines, at, "block of line numbers", fmt.Sprintf("%d bytes", sub.end-at), fmt.Sprintf("at least %d", blockLen))
		}
		b, err := p.read(at, blockLen)
		if err != nil {
			return err
		}
		file, lines, size := le.Uint32(b), int64(le.Uint32(b[4:])), int64(le.Uint32(b[8:]))
		switch {
		case size < blockLen || at+size > sub.end || blockLen+lines*perLine > size:
			return bad(ErrLines, at, "block of line numbers", fmt.Sprintf("%d lines in %d bytes", lines, size), fmt.Sprintf("all lines to fit in a block of at most %d bytes", sub.end-at))
		case !p.hasFile(file):
			return bad(ErrLines, at, "source file of a line number block", fmt.Sprintf("%#x", file), "the offset of a checksum")
		}
		if lines > 0 {
			visit(file, at+blockLen, at+blockLen+lines*lineRowLen)
		}
		at += size
	}
	return nil
}

// A sourcePlace is a line in a file, which is given by the offset of its checksum.
type sourcePlace struct{ file, line uint32 }

// inlinees calls visit for each function that was inlined, with the start of its source.
func (p *lineParser) inlinees(sub subsection, visit func(id uint32, start sourcePlace)) error {
	const extraFiles = 1
	size := sub.end - sub.off
	if size < 4 {
		return bad(ErrLines, sub.off, "inlined functions", fmt.Sprintf("%d bytes", size), "at least 4")
	}
	h, err := p.read(sub.off, 4)
	if err != nil {
		return err
	}
	extra := le.Uint32(h) == extraFiles
	if !extra && le.Uint32(h) != 0 {
		return bad(ErrLines, sub.off, "inlined functions signature", fmt.Sprint(le.Uint32(h)), "0 or 1")
	}
	row := int64(12)
	if extra {
		row = 16
	}
	for at := sub.off + 4; at < sub.end; {
		if sub.end-at < row {
			return bad(ErrLines, at, "inlined function", fmt.Sprintf("%d bytes", sub.end-at), fmt.Sprintf("at least %d", row))
		}
		b, err := p.read(at, row)
		if err != nil {
			return err
		}
		if file := le.Uint32(b[4:]); !p.hasFile(file) {
			return bad(ErrLines, at+4, "source file of an inlined function", fmt.Sprintf("%#x", file), "the offset of a checksum")
		}
		visit(le.Uint32(b), sourcePlace{le.Uint32(b[4:]), le.Uint32(b[8:])})
		at += row
		if extra {
			if more := 4 * int64(le.Uint32(b[12:])); more > sub.end-at {
				return bad(ErrLines, at-4, "extra file count of an inlined function", fmt.Sprint(more/4), fmt.Sprintf("at most %d", (sub.end-at)/4))
			} else {
				at += more
			}
		}
	}
	return nil
}

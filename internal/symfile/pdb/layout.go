package pdb

import (
	"bufio"
	"cmp"
	"io"
	"slices"
	"sort"

	"symkeep/internal/symfile"
)

// A codeLayout says where the linker has put code. Its addresses count from the image base as it was before a tool such as BBT
// reordered the image. The zero value has no code.
type codeLayout struct {
	sections []symfile.Range // by number less one; empty if the section has no code
	shares   []share         // sorted
	moves    omap
}

// A share is code that one module contributed to the image.
type share struct {
	symfile.Range
	module int
}

// Code returns the offsets of the code that modules have contributed to the image, sorted. It leaves out the padding that the linker
// has put between contributions. Errors wrap ErrDBI or come from the reader.
func (f *File) Code() ([]symfile.Range, error) {
	l, err := f.readCodeLayout()
	code := make([]symfile.Range, len(l.shares))
	for i, s := range l.shares {
		code[i] = s.Range
	}
	if len(l.moves) > 0 {
		code = l.moves.ranges(code)
	}
	return code, err
}

// Sections returns the code in each section of the image. Public and private PDBs of one link agree on it. It is empty for managed
// code, and for an image that a tool has reordered.
func (f *File) Sections() ([]symfile.Range, error) {
	l, err := f.readCodeLayout()
	if len(l.moves) > 0 {
		return nil, err
	}
	return l.sections, err
}

// readCodeLayout reads the copy of the section table, the contributions and the OMAP. A PDB of managed code has none of them.
// Source: LLVM, docs/PDB/DbiStream.rst, "Optional Debug Header Stream".
func (f *File) readCodeLayout() (l codeLayout, err error) {
	streams, err := f.debugStreams()
	if err != nil {
		return l, err
	}
	if l.moves, err = f.readOMAP(streams); err != nil {
		return l, err
	}
	table := f.optionalStream(streams[debugSections])
	if old := f.optionalStream(streams[debugOldSections]); len(l.moves) > 0 && old.Size() > 0 { // Syzygy leaves the old table in place
		table = old
	}
	err = eachRow(table, debugRow[debugSections], func(row []byte) {
		code := symfile.RangeAt(uint64(le.Uint32(row[12:])), 0)
		if le.Uint32(row[36:])&flagsCode != 0 {
			code = symfile.RangeAt(code.Start, uint64(le.Uint32(row[8:])))
		}
		l.sections = append(l.sections, code)
	})
	if err != nil {
		return l, err
	}
	return l, l.readShares(f)
}

// flagsCode is IMAGE_SCN_CNT_CODE or IMAGE_SCN_MEM_EXECUTE.
const flagsCode = 0x20000020

// readShares reads the contributions to sections with code. Source: LLVM, docs/PDB/DbiStream.rst, "Section Contribution Substream".
func (l *codeLayout) readShares(f *File) error {
	rowLen, err := f.contributionLen()
	if err != nil || rowLen == 0 {
		return err
	}
	rows := io.NewSectionReader(f.Stream(streamDBI), f.DBI.substream(subContributions)+4, f.DBI.sizes[subContributions]-4)
	err = eachRow(rows, rowLen, func(row []byte) {
		if code := l.code(le.Uint16(row), le.Uint32(row[4:]), le.Uint32(row[8:])); code.Size() > 0 {
			l.shares = append(l.shares, share{code, int(le.Uint16(row[16:]))})
		}
	})
	slices.SortFunc(l.shares, func(a, b share) int { return cmp.Compare(a.Start, b.Start) })
	return err
}

// code returns size bytes at an offset in a section, as far as they are code of the image.
func (l *codeLayout) code(section uint16, offset, size uint32) symfile.Range {
	if section == 0 || int(section) > len(l.sections) {
		return symfile.Range{}
	}
	s := l.sections[section-1]
	if uint64(offset) >= s.Size() {
		return symfile.Range{}
	}
	start := s.Start + uint64(offset)
	return symfile.Range{Start: start, End: min(start+uint64(size), s.End)}
}

// shareAt returns the contribution that has addr.
func (l *codeLayout) shareAt(addr uint64) (share, bool) {
	n := sort.Search(len(l.shares), func(i int) bool { return l.shares[i].Start > addr })
	if n == 0 || addr >= l.shares[n-1].End {
		return share{}, false
	}
	return l.shares[n-1], true
}

// A sized reader is a stream or a part of one.
type sized interface {
	io.ReaderAt
	Size() int64
}

// eachRow calls visit for each complete row of a table.
func eachRow(table sized, rowLen int64, visit func(row []byte)) error {
	in := bufio.NewReaderSize(io.NewSectionReader(table, 0, table.Size()), int(min(table.Size(), 64<<10)))
	row := make([]byte, rowLen)
	for range table.Size() / rowLen {
		if _, err := io.ReadFull(in, row); err != nil {
			return err
		}
		visit(row)
	}
	return nil
}

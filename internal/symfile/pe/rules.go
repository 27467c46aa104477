package pe

import (
	"errors"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

const machineARM64 = 0xaa64

// errEntry says that an entry of the unwind table is damaged, or has a code that the reader does not support.
var errEntry = errors.New("unusable unwind entry")

// Rules passes the unwind table of an x64 or ARM64 image to sink, with exact rules for prologues and epilogues. Leaf functions
// have no entry, and so no rule. It returns the number of entries that it skipped because they are damaged or have an
// unsupported code. The error comes from the reader or from sink.
func (f *File) Rules(sink cfi.Sink) (damaged int, err error) {
	return f.rules(sink, func([]byte) bool { return true })
}

// RulesNear is Rules for the functions that may have one of the sorted offsets. It does not read the code of the others.
func (f *File) RulesNear(offsets []uint64, sink cfi.Sink) (damaged int, err error) {
	return f.rules(sink, func(row []byte) bool {
		const maxARM64Function = 1 << 20
		start, end := uint64(le.Uint32(row)), uint64(le.Uint32(row[4:]))
		if f.Machine == machineARM64 { // its rows have no end
			end = start + maxARM64Function
		}
		i, _ := slices.BinarySearch(offsets, start)
		return i < len(offsets) && offsets[i] < end
	})
}

func (f *File) rules(sink cfi.Sink, wanted func(row []byte) bool) (damaged int, err error) {
	t := &unwindTable{f: f, sink: sink, pages: map[int64][]byte{}, codeLeft: 2 * f.size}
	rowLen, entry := uint32(x64RowLen), t.x64Entry
	if f.Machine == machineARM64 {
		rowLen, entry = arm64RowLen, t.arm64Entry
	}
	d := f.Dirs[DirException]
	if f.Machine != machineX64 && f.Machine != machineARM64 || d.RVA == 0 || f.inEmptySection(d.RVA) {
		return 0, nil
	}
	for i := range d.Size / rowLen {
		row, err := t.read(d.RVA+i*rowLen, rowLen)
		if errors.Is(err, errEntry) || int64(i*rowLen) > f.size {
			return damaged + 1, nil
		}
		if err == nil && le.Uint64(row) != 0 && wanted(row) { // linkers leave empty rows
			err = entry(row)
		}
		if errors.Is(err, errEntry) {
			damaged++
		} else if err != nil {
			return damaged, err
		}
	}
	return damaged, nil
}

// An unwindTable reads the entries of one image.
type unwindTable struct {
	f        *File
	sink     cfi.Sink
	rule     cfi.Builder
	pages    map[int64][]byte // of the file, by offset
	codeLeft int64            // bounds the work if functions overlap
}

const (
	pageLen  = 64 << 10
	maxPages = 256
)

// read returns the n bytes at rva. It caches pages, because the table, the unwind codes and the instructions lie far apart.
func (t *unwindTable) read(rva, n uint32) ([]byte, error) {
	off, ok := t.f.place(rva, int64(n))
	if !ok {
		return nil, errEntry
	}
	first := off &^ (pageLen - 1)
	if off+int64(n) > first+pageLen {
		return symfile.Read(t.f.r, t.f.size, off, int64(n), "unwind data", ErrUnwind)
	}
	page, ok := t.pages[first]
	if !ok {
		var err error
		if page, err = symfile.Read(t.f.r, t.f.size, first, min(pageLen, t.f.size-first), "unwind data", ErrUnwind); err != nil {
			return nil, err
		}
		if len(t.pages) == maxPages {
			clear(t.pages)
		}
		t.pages[first] = page
	}
	return page[off-first:][:n], nil
}

// function returns the range of a function, if the file can have that much more code.
func (t *unwindTable) function(begin, size uint32) (symfile.Range, error) {
	if int64(size) > t.codeLeft {
		return symfile.Range{}, errEntry
	}
	t.codeLeft -= int64(size)
	return symfile.RangeAt(uint64(begin), uint64(size)), nil
}

// emit passes t.rule to the sink, for the addresses from start up to end that are within the function.
func (t *unwindTable) emit(function symfile.Range, start, end uint64) error {
	if end = min(end, function.End); start >= end {
		return nil
	}
	return t.sink.Rule(symfile.Range{Start: start, End: end}, t.rule.Rule())
}

// A stackPointer is the value of the stack pointer while unwind codes are undone: an offset from a register of the callee.
type stackPointer struct {
	base   cfi.Reg
	offset int64
}

// restore appends the step that gives r the word at offset from the stack pointer.
func (p stackPointer) restore(b *cfi.Builder, r cfi.Reg, offset int64) {
	b.Callee(p.base, p.offset+offset).Op(cfi.Load).Set(r)
}

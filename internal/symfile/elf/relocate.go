package elf

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"slices"
)

// Bounds of what is kept in memory while a section is relocated.
const (
	maxSymbols  = 1 << 22
	maxUnsorted = 1 << 20 // relocations that are not in the order of their offsets
)

// sectionRela holds relocations with addends; sh_info is the section they apply to.
const sectionRela SectionType = 4

// A relocation is one entry of a section of type sectionRela.
type relocation struct {
	offset, addend uint64
	symbol, kind   uint32
}

// relas returns the relocations with addends of s, or nil. Those without keep the
// addend in place, and the symbols that debug sections refer to are sections, whose
// value is 0: what is in place is right already.
func (f *File) relas(s *Section) *Section {
	if f.Type != TypeRel {
		return nil
	}
	for i := range f.Sections {
		if r := &f.Sections[i]; r.Type == sectionRela && r.Size > 0 && int(r.info) < len(f.Sections) && &f.Sections[r.info] == s {
			return r
		}
	}
	return nil
}

func (f *File) relocationSize() int {
	if f.Class == Class32 {
		return 12
	}
	return 24
}

func (f *File) relocation(b []byte) relocation {
	o := f.Order
	if f.Class == Class32 {
		info := o.Uint32(b[4:])
		return relocation{offset: uint64(o.Uint32(b)), addend: uint64(int32(o.Uint32(b[8:]))), symbol: info >> 8, kind: info & 0xff}
	}
	info := o.Uint64(b[8:])
	r := relocation{offset: o.Uint64(b), addend: o.Uint64(b[16:]), symbol: uint32(info >> 32), kind: uint32(info)}
	if f.Machine == machineMIPS { // the symbol comes first in both byte orders, and the first of three types comes last
		r.symbol, r.kind = o.Uint32(b[8:]), binary.BigEndian.Uint32(b[12:])
	}
	return r
}

func (f *File) eachRelocation(relas *Section, visit func(relocation)) error {
	size := f.relocationSize()
	return f.table("relocations", relas.Offset, relas.Size/uint64(size), size, func(b []byte) { visit(f.relocation(b)) })
}

// inspectRelocations reports whether relas can be applied, and whether they are in the order of their offsets.
func (f *File) inspectRelocations(relas *Section) (supported, sorted bool) {
	types := fixups[f.Machine]
	if types == nil || !f.fits(relas.Offset, relas.Size) {
		return false, false
	}
	supported, sorted = true, true
	var previous uint64
	err := f.eachRelocation(relas, func(r relocation) {
		supported = supported && (r.kind == 0 || types[r.kind].op != 0)
		sorted = sorted && r.offset >= previous
		previous = r.offset
	})
	fitsInMemory := relas.Size/uint64(f.relocationSize()) <= maxUnsorted
	return supported && err == nil && (sorted || fitsInMemory), sorted
}

// A relocationStream returns relocations in the order of their offsets, and false after the last one.
type relocationStream func() (relocation, bool)

// streamRelocations reads relocations that are already sorted.
func (f *File) streamRelocations(relas *Section) relocationStream {
	in := bufio.NewReaderSize(f.Raw(relas), readChunk(relas.Size))
	entry := make([]byte, f.relocationSize())
	return func() (relocation, bool) {
		_, err := io.ReadFull(in, entry)
		return f.relocation(entry), err == nil
	}
}

// sortRelocations loads all relocations. Those of one field keep their order, because they build on each other.
func (f *File) sortRelocations(relas *Section) (relocationStream, error) {
	var all []relocation
	err := f.eachRelocation(relas, func(r relocation) { all = append(all, r) })
	slices.SortStableFunc(all, func(a, b relocation) int { return cmp.Compare(a.offset, b.offset) })
	return func() (next relocation, ok bool) {
		if len(all) == 0 {
			return next, false
		}
		next, all = all[0], all[1:]
		return next, true
	}, err
}

// symbolValues returns the values of the symbols that relas refers to.
func (f *File) symbolValues(relas *Section) []uint64 {
	if int(relas.link) >= len(f.Sections) {
		return nil
	}
	s := &f.Sections[relas.link]
	entry, _, _ := f.symbolLayout()
	if s.Type != SectionSymtab || s.Size/uint64(entry) > maxSymbols {
		return nil
	}
	var values []uint64
	err := f.table("symbol table", s.Offset, s.Size/uint64(entry), entry, func(b []byte) {
		if f.Class == Class32 {
			values = append(values, uint64(f.Order.Uint32(b[4:])))
		} else {
			values = append(values, f.Order.Uint64(b[8:]))
		}
	})
	if err != nil {
		return nil
	}
	return values
}

// openRelocated returns the unpacked content of s with the relocations of next, which come from relas.
func (f *File) openRelocated(s, relas *Section, next relocationStream) (io.ReadCloser, error) {
	body, _, err := f.Open(s)
	if err != nil {
		return nil, err
	}
	r := &relocator{body: body, order: f.Order, types: fixups[f.Machine], values: f.symbolValues(relas), next: next, buf: make([]byte, 0, 64<<10)}
	r.pending, r.more = next()
	return r, nil
}

// A relocator reads a section and fills in offsets on the way.
type relocator struct {
	body    io.ReadCloser
	order   binary.ByteOrder
	types   map[uint32]fixup
	values  []uint64
	next    relocationStream
	pending relocation // valid if more is set
	more    bool

	buf  []byte // from off on, relocated up to done
	off  uint64
	done int
}

// Close implements io.Closer.
func (r *relocator) Close() error { return r.body.Close() }

// Read implements io.Reader.
func (r *relocator) Read(p []byte) (int, error) {
	if r.done == 0 {
		if err := r.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.buf[:r.done])
	r.buf = r.buf[:copy(r.buf, r.buf[n:])]
	r.off, r.done = r.off+uint64(n), r.done-n
	return n, nil
}

// fill reads on and relocates all but the last bytes, which the next relocation may
// share with what follows.
func (r *relocator) fill() error {
	have := len(r.buf)
	n, err := io.ReadFull(r.body, r.buf[have:cap(r.buf)])
	r.buf = r.buf[:have+n]
	r.done = max(0, len(r.buf)-maxField)
	if err != nil {
		if err == io.ErrUnexpectedEOF {
			err = io.EOF
		}
		if r.done = len(r.buf); r.done == 0 || err != io.EOF {
			return err
		}
	}
	r.apply()
	return nil
}

// apply fills in what starts before done.
func (r *relocator) apply() {
	for ; r.more && r.pending.offset < r.off+uint64(r.done); r.pending, r.more = r.next() {
		value := r.pending.addend
		if int64(r.pending.symbol) < int64(len(r.values)) {
			value += r.values[r.pending.symbol]
		}
		if r.pending.offset >= r.off {
			r.types[r.pending.kind].apply(r.buf[r.pending.offset-r.off:], r.order, value)
		}
	}
}

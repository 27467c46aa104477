package elf

import (
	"io"
	"strings"

	"symkeep/internal/symfile"
)

// Code returns the addresses of the instructions, without the stubs that the linker adds. A split
// debug file has the same result as its image. The result is empty for files whose sections have
// no addresses yet, such as kernel modules.
func (f *File) Code() []symfile.Range {
	if f.Type == TypeRel || f.Device() {
		return nil
	}
	var code []symfile.Range
	for i := range f.Sections {
		if s := &f.Sections[i]; s.Executable() && s.Allocated() && !strings.HasPrefix(s.Name, ".plt") {
			code = append(code, symfile.RangeAt(s.Addr, s.Size))
		}
	}
	return code
}

// SegmentCode returns the addresses of the executable segments, without the ELF header. It is for files that have no sections.
func (f *File) SegmentCode() (code []symfile.Range) {
	const executable = 1 // PF_X
	header, _, _ := f.entrySizes()
	for _, p := range f.Segments {
		skipped := uint64(header) - min(p.Offset, uint64(header))
		if p.Type == segLoad && p.Flags&executable != 0 && p.FileSize > skipped {
			code = append(code, symfile.RangeAt(p.Addr+skipped, p.FileSize-skipped))
		}
	}
	return code
}

// LoadedBytes returns what the file loads at a range of addresses, or nil if no segment contains all of it.
func (f *File) LoadedBytes(r symfile.Range) *io.SectionReader {
	for _, p := range f.Segments {
		contains := r.Start >= p.Addr && r.End >= r.Start && r.End-p.Addr <= p.FileSize
		if p.Type == segLoad && contains && f.fits(p.Offset, p.FileSize) {
			return io.NewSectionReader(f.r, int64(p.Offset+r.Start-p.Addr), int64(r.Size()))
		}
	}
	return nil
}

// EachFunction calls visit for the functions that the full symbol table defines. The error is the reader's.
func (f *File) EachFunction(visit func(symfile.Function)) error {
	table := f.symtab()
	if table == nil {
		return nil
	}
	text := f.linked(table)
	if text == nil || !f.fits(text.Offset, text.Size) {
		return nil
	}
	names, err := symfile.ReadNames(f.Raw(text), 0, int64(text.Size))
	if err != nil {
		return err
	}
	entry, info, shndx := f.symbolLayout()
	return f.table("symbol table", table.Offset, table.Size/uint64(entry), entry, func(b []byte) {
		if b[info]&0xf != symFunc || f.Order.Uint16(b[shndx:]) == 0 {
			return
		}
		addr := f.Order.Uint64(b[8:])
		if f.Class == Class32 {
			addr = uint64(f.Order.Uint32(b[4:]))
		}
		visit(symfile.Function{Name: names.At(f.Order.Uint32(b)), Addr: addr, Global: b[info]>>4 != 0})
	})
}

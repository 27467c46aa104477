package pe

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"sort"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/symfile/msvc"
)

// CodeSymbols passes the symbols that name code to sink. They come from the COFF symbol table if the image has one, or else from the
// exports. A damaged table costs only its own symbols, so the error comes from the reader or from sink.
func (f *File) CodeSymbols(sink debuginfo.Sink) error {
	found, err := f.coffSymbols(sink)
	if err == nil && !found {
		err = f.exportedSymbols(sink)
	}
	if _, damaged := errors.AsType[*symfile.FormatError](err); damaged {
		return nil
	}
	return err
}

// coffSymbols reports whether the COFF symbol table names code. Source: PE format, "COFF Symbol Table".
func (f *File) coffSymbols(sink debuginfo.Sink) (found bool, err error) {
	const typeFunction, classExternal = 0x20, 2
	if !f.HasSymbols() {
		return false, nil
	}
	var long debuginfo.SymbolTable
	table := bufio.NewReaderSize(io.NewSectionReader(f.r, f.SymbolsOff, symbolLen*f.SymbolCount), 64<<10)
	row, auxiliary := make([]byte, symbolLen), 0
	for range f.SymbolCount {
		if _, err := io.ReadFull(table, row); err != nil {
			return found, err
		}
		if auxiliary > 0 {
			auxiliary--
			continue
		}
		auxiliary = int(row[17])
		section, global := int(le.Uint16(row[12:])), row[16] == classExternal
		if section == 0 || section > len(f.Sections) || le.Uint16(row[14:]) != typeFunction && !global { // assemblers give no type
			continue
		}
		s, offset := f.Sections[section-1], le.Uint32(row[8:])
		if !s.HasCode() || offset >= s.VirtualSize {
			continue
		}
		found = true
		symbol := debuginfo.Symbol{Addr: uint64(s.VirtualAddress) + uint64(offset), Limit: s.memory().End, Global: global}
		if short, _, _ := bytes.Cut(row[:8], []byte{0}); len(short) == 0 {
			long.Add(symbol, le.Uint32(row[4:]))
		} else if symbol.Name = sink.Name(f.coffName(short)); symbol.Name != 0 {
			if err := sink.Symbol(symbol); err != nil {
				return found, err
			}
		}
	}
	return found, long.Flush(io.NewSectionReader(f.r, f.strings(), f.SymbolsEnd()-f.strings()), f.coffName, sink)
}

// coffName removes the decoration of a C name. It returns nothing for the marks that GNU ld puts between sections, such as __end__.
func (f *File) coffName(name []byte) []byte {
	switch {
	case bytes.HasPrefix(name, []byte("__")) && bytes.HasSuffix(name, []byte("__")):
		return nil
	case f.Arch() == symfile.ArchX86:
		return msvc.TrimX86(name)
	}
	return msvc.TrimConvention(name)
}

// memory returns the relative addresses of the section.
func (s Section) memory() symfile.Range {
	return symfile.RangeAt(uint64(s.VirtualAddress), uint64(s.VirtualSize))
}

// An export is a named function of the export table.
type export struct{ addr, name uint32 }

// exportedSymbols passes on the exports. Most functions of an image are not exported, so an export must not extend to the next one.
func (f *File) exportedSymbols(sink debuginfo.Sink) error {
	exports, err := f.namedExports()
	if err != nil || len(exports) == 0 {
		return err
	}
	ends, err := f.newEndFinder()
	if err != nil {
		return err
	}
	names := f.sectionAt(exports[0].name) // linkers put all names into one section
	var symbols debuginfo.SymbolTable
	var symbol debuginfo.Symbol
	for i, e := range exports {
		code := f.sectionAt(e.addr)
		if code == nil || !code.HasCode() || names == nil || e.name < names.VirtualAddress {
			continue
		}
		if symbol.Limit == 0 || symbol.Addr != uint64(e.addr) {
			symbol = debuginfo.Symbol{Addr: uint64(e.addr), Limit: code.memory().End, Global: true}
			if next := i + sort.Search(len(exports)-i, func(n int) bool { return exports[i+n].addr > e.addr }); next < len(exports) {
				symbol.Limit = min(symbol.Limit, uint64(exports[next].addr))
			}
			if symbol.Limit, err = ends.find(code, symfile.Range{Start: symbol.Addr, End: symbol.Limit}); err != nil {
				return err
			}
		}
		symbols.Add(symbol, e.name-names.VirtualAddress)
	}
	if names == nil {
		return nil
	}
	return symbols.Flush(f.Content(names), msvc.TrimConvention, sink)
}

// namedExports returns the exports that have a name and do not forward to another image, sorted by address.
// Source: PE format, "The .edata Section".
func (f *File) namedExports() ([]export, error) {
	d := f.Dirs[DirExport]
	if d.RVA == 0 {
		return nil, nil
	}
	head, err := f.table(d.RVA, 40, f.DirOff(DirExport), "export directory")
	if head == nil {
		return nil, err
	}
	functions, count := int64(min(le.Uint32(head[20:]), maxExports)), int64(min(le.Uint32(head[24:]), maxExports))
	var tables [3][]byte
	for i, size := range []int64{4 * functions, 4 * count, 2 * count} {
		if tables[i], err = f.table(le.Uint32(head[28+4*i:]), size, f.DirOff(DirExport), "export table"); tables[i] == nil {
			return nil, err
		}
	}
	addrs, names, ordinals := tables[0], tables[1], tables[2]
	var exports []export
	for i := range count {
		ordinal := int64(le.Uint16(ordinals[2*i:]))
		if ordinal >= functions {
			continue
		}
		e := export{le.Uint32(addrs[4*ordinal:]), le.Uint32(names[4*i:])}
		if f.Arch() == symfile.ArchARM {
			e.addr &^= 1 // marks Thumb code
		}
		if forwards := e.addr-d.RVA < d.Size; !forwards {
			exports = append(exports, e)
		}
	}
	slices.SortStableFunc(exports, func(a, b export) int { return cmp.Compare(a.addr, b.addr) })
	return exports, nil
}

// sectionAt returns the section that has a relative address, or nil. Sections are sorted by address, or the image does not load.
func (f *File) sectionAt(rva uint32) *Section {
	n := sort.Search(len(f.Sections), func(i int) bool { return f.Sections[i].VirtualAddress > rva })
	if n == 0 || uint64(rva) >= f.Sections[n-1].memory().End {
		return nil
	}
	return &f.Sections[n-1]
}

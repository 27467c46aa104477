package elf

import (
	"slices"
	"strings"
)

// Dart's compiler writes ELF files itself, and they differ from those of linkers in two ways. A library exports its code as data
// objects. In a separate debug file, the code sections have size 0, and only their segment has the true size.

// dartSymbol is the prefix of the symbols that Dart exports, such as _kDartIsolateSnapshotInstructions.
const dartSymbol = "_kDart"

// Dart reports whether the file is a library with compiled Dart code, or the debug file of one.
func (f *File) Dart() bool {
	const maxTable = 1 << 10 // bytes; Dart exports about five symbols
	i := slices.IndexFunc(f.Sections, func(s Section) bool { return s.Type == sectionDynsym })
	if i < 0 || f.Sections[i].Size > maxTable {
		return false
	}
	table := &f.Sections[i]
	names := symbolScan{file: f, names: f.linked(table)}
	entry, _, shndx := f.symbolLayout()
	found := false
	err := f.table("symbol table", table.Offset, table.Size/uint64(entry), entry, func(b []byte) {
		section := int(f.Order.Uint16(b[shndx:]))
		inCode := section < len(f.Sections) && f.Sections[section].Executable()
		found = found || inCode && strings.HasPrefix(names.name(f.Order.Uint32(b)), dartSymbol)
	})
	return found && err == nil
}

// restoreCodeSizes extends each code section to the next one or to the end of its segment, if none of them has content or a size.
func (f *File) restoreCodeSizes() {
	const maxCodeSections, segmentExecutable = 2, 1
	var code []*Section
	for i := range f.Sections {
		s := &f.Sections[i]
		if !s.Executable() {
			continue
		}
		if s.Type != SectionNoBits || s.Size > 0 || len(code) == maxCodeSections {
			return
		}
		code = append(code, s)
	}
	for i, s := range code {
		for _, p := range f.Segments {
			if p.Type == segLoad && p.Flags&segmentExecutable != 0 && s.Addr >= p.Addr && s.Addr-p.Addr < p.MemSize {
				s.Size = p.MemSize - (s.Addr - p.Addr)
			}
		}
		if i+1 < len(code) && code[i+1].Addr >= s.Addr {
			s.Size = min(s.Size, code[i+1].Addr-s.Addr)
		}
	}
}

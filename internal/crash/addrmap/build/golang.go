package build

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pclntab"
	"symkeep/internal/symfile/pe"
)

// addGoOfELF adds the functions of a Go program without DWARF. Every Go program has the section that `go version -m` reads.
func addGoOfELF(f *elf.File, w *addrmap.Writer) error {
	if f.Section(".go.buildinfo") == nil || f.DebugInfo() != nil {
		return nil
	}
	p := pclntab.Program{Order: f.Order, Pointers: f.EachPointer}
	for i := range f.Sections {
		if s := &f.Sections[i]; s.Allocated() && s.HasContent() {
			p.Sections = append(p.Sections, pclntab.Section{Addr: s.Addr, Content: f.Raw(s), Code: s.Executable()})
		}
	}
	return addGo(p, w)
}

func addGoOfMachO(in Input, s *macho.Slice, w *addrmap.Writer) error {
	if !slices.ContainsFunc(s.Sections, func(c macho.Section) bool { return c.Name == "__go_buildinfo" }) || s.Dwarf() != nil {
		return nil
	}
	p := pclntab.Program{Order: s.Order}
	for i := range s.Sections {
		if c := &s.Sections[i]; s.Holds(c) && c.Size <= uint64(s.Size) {
			content := io.NewSectionReader(in.File, s.Offset+int64(c.Offset), int64(c.Size))
			p.Sections = append(p.Sections, pclntab.Section{Addr: c.Address, Content: content, Code: c.HasCode()})
		}
	}
	return addGo(p, w)
}

// addGoOfPE recognizes a Go program by its build information, which is near the start of the data.
func addGoOfPE(f *pe.File, w *addrmap.Writer) error {
	data := f.Section(".data")
	if data == nil || f.HasDWARF() {
		return nil
	}
	start, err := io.ReadAll(io.LimitReader(f.Content(data), 1<<20))
	if err != nil || !bytes.Contains(start, []byte("\xff Go buildinf:")) {
		return err
	}
	p := pclntab.Program{Order: binary.LittleEndian}
	for i := range f.Sections {
		s := &f.Sections[i]
		p.Sections = append(p.Sections, pclntab.Section{Addr: f.ImageBase + uint64(s.VirtualAddress), Content: f.Content(s), Code: s.HasCode()})
	}
	return addGo(p, w)
}

func addGo(p pclntab.Program, w *addrmap.Writer) error {
	p.Base = w.Base
	damaged, err := pclntab.Functions(p, w)
	w.Damaged += damaged
	return err
}

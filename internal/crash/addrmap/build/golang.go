package build

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pclntab"
	"symkeep/internal/symfile/pe"
)

// A goIndex adds the table of Go's runtime to an index. It is also the cfi.Sink for the other rules of the file, and drops those for
// Go code. The linker derives them from the table, but loses the frame pointer, and what the assembler knows of the stack pointer.
type goIndex struct {
	w        *addrmap.Writer
	arch     *cfi.Arch // nil for other processors
	hasDWARF bool      // DWARF has given the functions
	code     symfile.Ranges
}

// Rule implements cfi.Sink.
func (x *goIndex) Rule(code symfile.Range, rule cfi.Rule) error {
	if x.code.Contains(code.Start) {
		return nil
	}
	return x.w.Rule(code, rule)
}

// addGoOfELF adds the table of a Go program. Every Go program has the section that `go version -m` reads.
func addGoOfELF(f *elf.File, w *addrmap.Writer) (cfi.Sink, error) {
	if f.Section(".go.buildinfo") == nil {
		return w, nil
	}
	p := pclntab.Program{Order: f.Order, Pointers: f.EachPointer}
	for i := range f.Sections {
		if s := &f.Sections[i]; s.Allocated() && s.HasContent() {
			p.Sections = append(p.Sections, pclntab.Section{Addr: s.Addr, Content: f.Raw(s), Code: s.Executable()})
		}
	}
	x := &goIndex{w: w, arch: cfi.ArchOf(f.Arch()), hasDWARF: f.DebugInfo() != nil}
	return x, x.add(p)
}

func addGoOfMachO(in Input, s *macho.Slice, w *addrmap.Writer) (cfi.Sink, error) {
	if !slices.ContainsFunc(s.Sections, func(c macho.Section) bool { return c.Name == "__go_buildinfo" }) {
		return w, nil
	}
	p := pclntab.Program{Order: s.Order}
	for i := range s.Sections {
		if c := &s.Sections[i]; s.Holds(c) && c.Size <= uint64(s.Size) {
			content := io.NewSectionReader(in.File, s.Offset+int64(c.Offset), int64(c.Size))
			p.Sections = append(p.Sections, pclntab.Section{Addr: c.Address, Content: content, Code: c.HasCode()})
		}
	}
	x := &goIndex{w: w, arch: cfi.ArchOf(s.Arch()), hasDWARF: s.Dwarf() != nil}
	return x, x.add(p)
}

// addGoOfPE recognizes a Go program by its build information, which is near the start of the data.
func addGoOfPE(f *pe.File, w *addrmap.Writer) (cfi.Sink, error) {
	data := f.Section(".data")
	if data == nil {
		return w, nil
	}
	start, err := io.ReadAll(io.LimitReader(f.Content(data), 1<<20))
	if err != nil || !bytes.Contains(start, []byte("\xff Go buildinf:")) {
		return w, err
	}
	p := pclntab.Program{Order: binary.LittleEndian}
	for i := range f.Sections {
		s := &f.Sections[i]
		p.Sections = append(p.Sections, pclntab.Section{Addr: f.ImageBase + uint64(s.VirtualAddress), Content: f.Content(s), Code: s.HasCode()})
	}
	x := &goIndex{w: w, arch: cfi.ArchOf(f.Arch()), hasDWARF: f.HasDWARF()}
	return x, x.add(p)
}

func (x *goIndex) add(p pclntab.Program) error {
	p.Base = x.w.Base
	t, err := pclntab.Find(p)
	if t == nil {
		return err
	}
	if !x.hasDWARF {
		damaged, err := t.Functions(x.w)
		if x.w.Damaged += damaged; err != nil {
			return err
		}
	}
	if x.arch != nil && p.Order == binary.LittleEndian {
		x.code, err = t.Rules(x.arch, x.w)
	}
	return err
}

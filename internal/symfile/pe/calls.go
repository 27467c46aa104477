package pe

import (
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

// Calls returns the code for package calls. Source: PE format, "Import Address Table".
func (f *File) Calls() calls.Image {
	const dirImportAddresses = 12
	imports := f.Dirs[dirImportAddresses]
	m := calls.Image{Arch: cfi.ArchOf(f.Arch()), Base: f.ImageBase, Slot: func(offset uint64) calls.Callee {
		if offset-uint64(imports.RVA) < uint64(imports.Size) {
			return calls.Callee{Kind: calls.Import}
		}
		return calls.Callee{}
	}}
	for i := range f.Sections {
		if s := &f.Sections[i]; s.HasCode() && s.End() > 0 && s.End() <= f.size {
			m.Sections = append(m.Sections, calls.Section{Start: uint64(s.VirtualAddress), Content: f.Content(s)})
		}
	}
	return m
}

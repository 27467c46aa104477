package pe

import (
	"bytes"
	"cmp"
	"slices"

	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

// Calls returns the code for package calls.
func (f *File) Calls() calls.Image {
	const dirImportAddresses = 12
	slots, libraries := f.Dirs[dirImportAddresses], f.importedLibraries()
	m := calls.Image{Arch: cfi.ArchOf(f.Arch()), Base: f.ImageBase, Slot: func(offset uint64) calls.Callee {
		i, _ := slices.BinarySearchFunc(libraries, offset+1, func(l importedLibrary, at uint64) int { return cmp.Compare(l.slots, at) })
		if i > 0 && libraries[i-1].runtime && offset-uint64(slots.RVA) < uint64(slots.Size) {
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

// An importedLibrary is a DLL whose functions the loader writes into the words from the offset slots on.
type importedLibrary struct {
	slots   uint64
	runtime bool
}

// importedLibraries returns the libraries by their slots, or nil if their table cannot be read.
// Source: PE format, "Import Directory Table".
func (f *File) importedLibraries() (all []importedLibrary) {
	const rowLen, maxName = 20, 64
	name := make([]byte, maxName)
	for i := range uint32(maxImports) {
		row, _ := f.table(f.Dirs[DirImport].RVA+i*rowLen, rowLen, 0, "imports")
		if row == nil || f.Dirs[DirImport].RVA == 0 {
			return nil
		}
		at, ok := f.place(le.Uint32(row[12:]), 1)
		if !ok || le.Uint32(row[16:]) == 0 {
			break
		}
		n, _ := f.r.ReadAt(name, at) // the last name may end with the file
		dll, _, _ := bytes.Cut(name[:n], []byte{0})
		all = append(all, importedLibrary{uint64(le.Uint32(row[16:])), calls.IsRuntime(string(dll))})
	}
	slices.SortFunc(all, func(a, b importedLibrary) int { return cmp.Compare(a.slots, b.slots) })
	return all
}

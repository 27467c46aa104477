package validate

import (
	"errors"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/portablepdb"
)

// overlayFrom is the least data after the last section that is more than padding to a
// whole file block, in bytes.
const overlayFrom = 512

// followed lists the data directories that LLVM's readers follow when they open an image: exports,
// imports, relocations, debug data, thread-local storage, load configuration, delayed imports and the
// managed header. They open one in which any other leads nowhere, and so does GDB.
var followed = []int{0, 1, 5, pe.DirDebug, 9, 10, 13, pe.DirCLR}

// checkPELayout looks at where sections and what they hold lie, in memory and in the
// file.
func (s *subject) checkPELayout(f *pe.File) {
	if first, second, ok := f.Overlap(); ok {
		s.add("PE-HDR", f.HeaderOff, "section %s starts at %#x, before the end (%#x) of section %s, so the binary cannot be loaded", quote(second.Name), second.VirtualAddress, int64(first.VirtualAddress)+int64(first.VirtualSize), quote(first.Name))
	}
	for i, d := range f.Dirs {
		if i != pe.DirCertificate && d.Size != 0 && d.RVA >= f.SizeOfImage {
			sev := catalog.Warning
			if slices.Contains(followed, i) {
				sev = catalog.Error
			}
			s.addAs(sev, "PE-HDR", f.DirOff(i), "data directory %d at %#x: found %#x, expected an address below SizeOfImage %#x", i, f.DirOff(i), d.RVA, f.SizeOfImage)
		}
	}
	end := max(f.SectionsEnd(), f.SymbolsEnd())
	if off, last, ok := f.Certificate(); ok {
		if off-end >= overlayFrom && off < s.size {
			s.add("PE-OVERLAY", end, "%d bytes between its last section and its signature", off-end)
		}
		end = max(end, last)
	}
	if extra := s.size - end; extra >= overlayFrom {
		s.add("PE-OVERLAY", end, "%d bytes after its last section", extra)
	}
}

// checkPETables reads the symbol table and the unwind table. Images of tools that need
// the first for the names of their sections have it whole; others may have kept fields
// of it that mean nothing.
func (s *subject) checkPETables(f *pe.File) {
	sev := catalog.Warning
	if f.LongNames() {
		sev = catalog.Error
	}
	if end := f.SymbolsEnd(); end > s.size {
		s.addAs(catalog.Warning, "PE-TRUNC", s.size, "ends after %d bytes, but its symbol and string tables at %#x require a file size of %d", s.size, f.SymbolsOff, end)
	} else {
		s.damagedAs(sev, "PE-SYMS", f.CheckSymbols())
	}
	s.checkPEUnwind(f)
	if !s.failed() { // what is cut or out of place explains the rest
		s.damaged("PE-TABLES", f.CheckTables())
	}
}

func (s *subject) checkPEUnwind(f *pe.File) {
	err := f.CheckUnwind()
	if !errors.Is(err, pe.ErrUnwindVersion3) {
		s.damaged("PE-UNWIND", err)
		return
	}
	s.addWithAdvice(catalog.Warning, "PE-UNWIND", 0, "some functions use version 3 of the x64 unwind format",
		"Use a debugger to get stack traces through these functions, because `symkeep symbolicate` supports only versions 1 and 2")
}

// checkPEManaged wants the metadata of a managed image to be there: debuggers take
// names and types from it.
func (s *subject) checkPEManaged(f *pe.File) {
	m, err := f.Metadata()
	if err != nil {
		s.damaged("PE-CLR", err)
		return
	}
	if m == nil {
		return
	}
	var fe *symfile.FormatError
	switch err := portablepdb.CheckAssembly(m, m.Size()); {
	case errors.As(err, &fe):
		_, off, _ := m.Outer()
		s.add("PE-CLR", off+fe.Off, "%s at %#x in the metadata: found %s, expected %s", fe.What, fe.Off, fe.Found, fe.Want)
	case err == nil:
		s.gives(catalog.QualityPublic)
	}
}

// givesPE notes what a debugger gets from the image itself.
func (s *subject) givesPE(f *pe.File) {
	if f.HasUnwind() {
		s.gives(catalog.QualityUnwind)
	}
	if f.HasSymbols() {
		s.gives(catalog.QualityPublic)
	}
}

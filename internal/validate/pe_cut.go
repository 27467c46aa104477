package validate

import (
	"fmt"
	"io"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/pe"
)

// checkPETruncated is PE-TRUNC, once for all that is missing.
func (s *subject) checkPETruncated(f *pe.File) {
	whole, least, what := f.SectionsEnd(), false, ""
	for _, sec := range f.Sections {
		if what == "" && sec.End() > s.size {
			what = fmt.Sprintf("section %s is %d bytes at %#x", quote(sec.Name), sec.RawSize, sec.RawOffset)
		}
	}
	if end := f.SymbolsEnd(); end > s.size && f.LongNames() { // without long names the fields may mean nothing
		whole, least = max(whole, end), true
		if what == "" {
			what = fmt.Sprintf("the symbol table is at %#x", f.SymbolsOff)
		}
	}
	if off, end, ok := f.Certificate(); ok && end > s.size {
		whole, least = max(whole, end), false
		if what == "" {
			what = fmt.Sprintf("the signature is %d bytes at %#x", end-off, off)
		}
	}
	if what != "" {
		s.addTruncated(catalog.Error, "PE-TRUNC", s.size, s.sizeOutOf(whole, least), what)
		return
	}
	if sec := emptyEnd(f); sec != nil {
		s.add("PE-TRUNC", int64(sec.RawOffset), "the end of the file is missing: section %s at %#x contains only zero bytes", quote(sec.Name), sec.RawOffset)
	}
}

// neverEmpty lists the data directories whose tables have other bytes than zeros in every image:
// exports, relocations, thread-local storage, load configuration and the managed header.
var neverEmpty = []int{0, 5, 9, 10, pe.DirCLR}

// emptyEnd returns the last section in the file if it holds only zeros although a table begins in it,
// and nil otherwise. An interrupted copy can have the full size and end in zeros.
func emptyEnd(f *pe.File) *pe.Section {
	var last *pe.Section
	for i := range f.Sections {
		if s := &f.Sections[i]; s.End() > 0 && (last == nil || s.RawOffset > last.RawOffset) {
			last = s
		}
	}
	if last == nil || !slices.ContainsFunc(neverEmpty, func(i int) bool {
		d := f.Dirs[i]
		return d.Size > 0 && d.RVA >= last.VirtualAddress && int64(d.RVA) < int64(last.VirtualAddress)+int64(last.RawSize)
	}) {
		return nil
	}
	r, b := f.Content(last), make([]byte, 4<<10)
	for {
		n, err := r.Read(b)
		if slices.ContainsFunc(b[:n], func(c byte) bool { return c != 0 }) {
			return nil
		}
		if err == io.EOF {
			return last
		}
		if err != nil { // for the core to report
			return nil
		}
	}
}

// dropCutPE removes the findings of a PE image that only follow from its missing end. Nobody can tell
// whether it had line information, so none is required.
func (s *subject) dropCutPE() {
	if !s.hasError("PE-TRUNC") {
		return
	}
	s.programs = nil
	follow := []string{"PE-RSDS", "PE-NODEBUG-LINK", "PE-EMBED", "PE-SYMS", "PE-UNWIND", "PE-CLR", "PE-DWARF", "PE-CHECKSUM"}
	s.found = slices.DeleteFunc(s.found, func(l located) bool {
		return slices.Contains(follow, l.Code) || l.Code == "PE-TRUNC" && l.Severity != catalog.Error
	})
}

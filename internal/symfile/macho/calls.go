package macho

import (
	"io"

	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

// Calls returns the code for package calls, with addresses that count from base, the address of __TEXT. Stubs count as indirect
// calls, because they also lead to the weak functions of the slice itself.
func (s *Slice) Calls(base uint64) calls.Image {
	if s.Encrypted || s.Type == TypeDSYM || s.Type == TypeObject {
		return calls.Image{}
	}
	m := calls.Image{Arch: cfi.ArchOf(s.Arch()), Base: base, Slot: func(uint64) calls.Callee { return calls.Callee{} }}
	for _, c := range s.Sections {
		if c.code && c.Offset > 0 && c.Address >= base && s.fits(c.Offset, c.Size) {
			m.Sections = append(m.Sections, calls.Section{Start: c.Address - base, Content: io.NewSectionReader(s.r, int64(c.Offset), int64(c.Size))})
		}
	}
	return m
}

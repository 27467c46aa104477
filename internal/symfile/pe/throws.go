package pe

import (
	"bufio"
	"errors"
	"io"

	"symkeep/internal/symfile/msvc"
)

// ThrownTypes calls visit with the offset and type name of each MSVC ThrowInfo. No table lists them, so it tries every offset in the
// read-only data. False matches are harmless, because no exception refers to them. It returns only read errors.
func (f *File) ThrownTypes(visit func(offset uint64, name string)) error {
	const writable, discardable, allAttributes, maxTries = 0x80000000, 0x02000000, 0x1f, 1 << 20
	image := &throwInfoReader{pages: unwindTable{f: f, pages: map[int64][]byte{}}}
	table, tries := msvc.ThrowTable{Image: image, Word: 8}, 0
	if !f.PE32Plus {
		image.base, table.Word = uint32(f.ImageBase), 4
	}
	for i := range min(len(f.Sections), MaxSections) {
		s := &f.Sections[i]
		// The x86 Windows system libraries have no .rdata, and keep their constants in the code section.
		isOnlyCode := s.HasCode() && f.Section(".rdata") != nil
		if s.Characteristics&(writable|discardable) != 0 || s.Name == ".rsrc" || isOnlyCode {
			continue
		}
		in := bufio.NewReaderSize(f.Content(s), pageLen)
		for at := s.VirtualAddress; tries < maxTries && image.err == nil; at += 4 {
			b, err := in.Peek(msvc.ThrowInfoLen)
			if errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return err
			}
			typeListInSection := le.Uint32(b[12:])-image.base-s.VirtualAddress < s.VirtualSize
			if le.Uint32(b) <= allAttributes && le.Uint32(b[8:]) == 0 && typeListInSection {
				tries++
				if thrown, ok := table.Catchable(int64(image.base+at), 0); ok {
					visit(uint64(at), thrown.Name)
				}
			}
			_, _ = in.Discard(4) // Peek has buffered them
		}
	}
	return image.err
}

// A throwInfoReader reads an image for a msvc.ThrowTable. It remembers I/O errors, which the table ignores.
type throwInfoReader struct {
	pages unwindTable
	base  uint32
	err   error
}

// ReadAt implements io.ReaderAt within one section.
func (r *throwInfoReader) ReadAt(b []byte, at int64) (int, error) {
	rva := uint32(at) - r.base
	s := r.pages.f.sectionAt(rva)
	if s == nil || rva-s.VirtualAddress >= s.RawSize {
		return 0, io.EOF
	}
	content, err := r.pages.read(rva, min(uint32(len(b)), s.RawSize-(rva-s.VirtualAddress)))
	if err != nil && !errors.Is(err, errEntry) {
		r.err = err
	}
	n := copy(b, content)
	if n < len(b) {
		return n, io.EOF
	}
	return len(b), nil
}

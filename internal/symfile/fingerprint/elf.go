package fingerprint

import (
	"cmp"
	"debug/elf"
	"encoding/binary"
	"errors"
	"slices"
)

// maxSegments bounds the program headers, because each section is compared with all of them.
const maxSegments = 256

func readELF(src source) ([]image, error) {
	f, err := elf.NewFile(src)
	switch {
	case err != nil:
		return nil, err
	case len(f.Progs) > maxSegments:
		return nil, errors.New("too many program headers")
	}
	isRemovedCode := func(s *elf.Section) bool { return s.Type == elf.SHT_NOBITS && s.Flags&elf.SHF_EXECINSTR != 0 }
	if slices.ContainsFunc(f.Sections, isRemovedCode) { // a debug file
		return nil, nil
	}
	e := elfFile{f, src}
	if f.Type == elf.ET_REL {
		return []image{e.relocatable()}, nil
	}
	return []image{{code: e.code(), extra: e.layout(), strict: e.segments()}}, nil
}

type elfFile struct {
	*elf.File
	src source
}

func (e elfFile) newHasher() hasher {
	h := e.src.newHasher()
	h.numbers(uint64(e.Class), uint64(e.Data), uint64(e.Machine), uint64(e.Type), e.Entry)
	return h
}

func (e elfFile) allocated() []*elf.Section {
	return slices.DeleteFunc(slices.Clone(e.Sections), func(s *elf.Section) bool { return s.Flags&elf.SHF_ALLOC == 0 || s.Size == 0 })
}

// code hashes the sections without the padding between them, which GNU strip replaces with zeros. It reads them through the program
// headers, as the loader does, so that a section header cannot point to an unpatched copy.
func (e elfFile) code() string {
	sections := e.allocated()
	if len(sections) == 0 {
		return ""
	}
	slices.SortStableFunc(sections, func(a, b *elf.Section) int { return cmp.Compare(a.Addr, b.Addr) })
	h := e.newHasher()
	for _, s := range sections {
		h.numbers(s.Addr, s.Size)
		for _, p := range e.Progs {
			start, end := max(s.Addr, p.Vaddr), min(s.Addr+s.Size, p.Vaddr+p.Filesz)
			if p.Type == elf.PT_LOAD && s.Type != elf.SHT_NOBITS && start < end {
				h.numbers(start)
				h.content(spanOf(p.Off+start-p.Vaddr, end-start))
			}
		}
	}
	return h.String()
}

// layout hashes the program headers that decide what runs, and the appended data.
func (e elfFile) layout() string {
	h := e.newHasher()
	for _, p := range e.Progs {
		switch p.Type {
		case elf.PT_LOAD:
			h.numbers(uint64(p.Type), uint64(p.Flags), p.Vaddr, p.Filesz, p.Memsz)
		case elf.PT_DYNAMIC, elf.PT_TLS, elf.PT_GNU_EH_FRAME:
			h.numbers(uint64(p.Type), p.Vaddr, p.Filesz)
		case elf.PT_INTERP:
			h.content(spanOf(p.Off, p.Filesz))
		}
	}
	h.appended(e.end(), e.signature())
	return h.String()
}

// segments hashes all loaded bytes, except for the fields of the file header that describe the section table.
func (e elfFile) segments() string {
	tableOffset, tableShape := span{32, 36}, span{46, 52}
	if e.Class == elf.ELFCLASS64 {
		tableOffset, tableShape = span{40, 48}, span{58, 64}
	}
	h := e.newHasher()
	for _, p := range e.Progs {
		h.numbers(uint64(p.Type), uint64(p.Flags), p.Vaddr, p.Filesz, p.Memsz)
		if p.Type == elf.PT_LOAD || p.Type == elf.PT_INTERP {
			h.content(spanOf(p.Off, p.Filesz), tableOffset, tableShape)
		}
	}
	h.appended(e.end(), e.signature())
	return h.String()
}

// relocatable describes a kernel module. Its relocations decide what the code does, but strip rewrites them. So only a file that is
// otherwise identical, apart from its signature, counts as the same.
func (e elfFile) relocatable() image {
	code, whole := e.newHasher(), e.newHasher()
	for _, s := range e.allocated() {
		code.text(s.Name)
		if s.Type != elf.SHT_NOBITS {
			code.content(spanOf(s.Offset, s.FileSize))
		}
	}
	whole.content(span{0, e.src.size()}, e.signature())
	return image{code: code.String(), extra: whole.String()}
}

// end returns the offset behind everything that the headers describe.
func (e elfFile) end() uint64 {
	header := e.src.read(0, 52)
	end := uint64(e.ByteOrder.Uint32(header[32:])) + uint64(len(e.Sections))*40
	if e.Class == elf.ELFCLASS64 {
		end = e.ByteOrder.Uint64(header[40:]) + uint64(len(e.Sections))*64
	}
	for _, s := range e.Sections {
		if s.Type != elf.SHT_NOBITS {
			end = max(end, s.Offset+s.FileSize)
		}
	}
	for _, p := range e.Progs {
		end = max(end, p.Off+p.Filesz)
	}
	return end
}

// signature returns what Linux's sign-file has appended: the signature, a struct module_signature that ends with its length, and a
// marker. See include/linux/module_signature.h.
func (e elfFile) signature() span {
	const marker, infoSize = "~Module signature appended~\n", 12
	const trailerSize = infoSize + uint64(len(marker))
	size := e.src.size() // at least that of the file header
	trailer := e.src.read(size-trailerSize, int(trailerSize))
	length := trailerSize + uint64(binary.BigEndian.Uint32(trailer[infoSize-4:]))
	if string(trailer[infoSize:]) != marker || length > size || size-length < e.end() {
		return span{}
	}
	return span{size - length, size}
}

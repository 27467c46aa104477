package elf

import "cmp"

// Keys of the auxiliary vector.
const (
	auxHeaders = 3  // AT_PHDR, the program headers of the program
	auxLoader  = 7  // AT_BASE, the start of the dynamic loader
	auxPath    = 31 // AT_EXECFN, the path of the program
)

const (
	minPage  = 4 << 10
	maxPath  = 4 << 10
	maxLinks = 1 << 13
)

// ExecutedStart returns the address of the file that the kernel has executed for a core dump's process, or 0.
func (f *File) ExecutedStart() (uint64, error) {
	headers, err := f.auxiliary(auxHeaders)
	return headers &^ (minPage - 1), err
}

// linked returns the path and the start of the program, and of the libraries that the dynamic loader lists.
func (c *coreReader) linked() ([]Mapped, error) {
	r := c.f.newPeeker()
	var all []Mapped
	if headers := r.auxiliary(auxHeaders); headers != 0 { // they follow the ELF header
		all = append(all, Mapped{Path: cmp.Or(r.text(r.auxiliary(auxPath)), "[program]"), Start: headers &^ (minPage - 1)})
	}
	// Source: struct link_map in link.h. glibc, musl and Bionic agree on these fields.
	const address, name, next, previous = 0, 1, 3, 4
	loader := r.auxiliary(auxLoader)
	for link, before, n := c.firstLink(r, loader), uint64(0), 0; link != 0 && r.word(link, previous) == before && n < maxLinks; n++ {
		m := Mapped{Path: r.text(r.word(link, name)), Start: r.word(link, address)}
		if m.Start == loader { // its name is in the first page of the program, which the dump may lack
			m.Path = cmp.Or(m.Path, "ld.so")
		}
		if before != 0 && m.Path != "" { // the first link is the program
			all = append(all, m)
		}
		link, before = r.word(link, next), link
	}
	return all, r.err
}

// firstLink searches the data of the dynamic loader for its struct r_debug, and returns the start of the list in it, or 0. The
// usual way to it leads through the program headers, which qemu leaves out.
func (c *coreReader) firstLink(r *peeker, loader uint64) uint64 {
	const version, list, base = 0, 1, 4
	const maxAreas, maxData = 8, 256 << 10
	if loader == 0 {
		return 0
	}
	word := int(r.f.wordSize())
	areas := c.areasFrom(loader)
	for _, s := range areas[:min(len(areas), maxAreas)] {
		if s.Flags&segWritable == 0 {
			continue
		}
		for b := r.bytes(s.Addr, maxData); len(b) >= (base+1)*word; b = b[word:] {
			if v := r.f.Order.Uint32(b[version:]); (v == 1 || v == 2) && r.f.word(b[base*word:]) == loader {
				return r.f.word(b[list*word:])
			}
		}
	}
	return 0
}

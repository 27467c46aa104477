package elf

import (
	"fmt"

	"symkeep/internal/symfile"
)

// Section types of symbol versions.
const (
	sectionVersionsDefined SectionType = 0x6ffffffd
	sectionVersionsNeeded  SectionType = 0x6ffffffe
)

// maxVersions bounds the tables that are looked at, in bytes; large ones have some KiB.
const maxVersions = 16 << 20

// A versionTable is made of entries, each of which leads to a list of parts.
type versionTable struct {
	entry        versionEntry
	count, parts int // where an entry has the number of its parts, and how far they are
	part         versionEntry
}

// A versionEntry has a size, an offset of a name, and how far the next one is.
type versionEntry struct{ size, name, next int }

// noName stands for the place of a name in entries without one.
const noName = -1

// versionTables has the layouts of LSB Core 5.0, 10.7.
var versionTables = map[SectionType]versionTable{
	sectionVersionsDefined: {versionEntry{20, noName, 16}, 6, 12, versionEntry{8, 0, 4}},
	sectionVersionsNeeded:  {versionEntry{16, 4, 12}, 2, 8, versionEntry{16, 8, 12}},
}

// CheckVersions follows the tables of symbol versions as GDB does, which shows no symbol of
// a file where they lead nowhere. Of several tables of a type the last one counts. Errors
// wrap ErrHeader or are the reader's.
// Source: binutils, bfd/elf.c, bfd_section_from_shdr and _bfd_elf_slurp_version_tables.
func (f *File) CheckVersions() error {
	seen := map[SectionType]bool{}
	for i := len(f.Sections) - 1; i >= 0; i-- {
		s := &f.Sections[i]
		t, ok := versionTables[s.Type]
		if !ok || seen[s.Type] {
			continue
		}
		seen[s.Type] = true
		if s.info == 0 || s.Size > maxVersions || int(s.link) >= len(f.Sections) {
			continue
		}
		b, err := f.whole(s, maxVersions, ErrHeader)
		if err != nil {
			return err
		}
		v := versions{f, s, b, f.Sections[s.link].Size}
		if err := v.check(t); err != nil {
			return err
		}
	}
	return nil
}

// versions is the content of one table.
type versions struct {
	f     *File
	s     *Section
	b     []byte
	names uint64 // bytes of them
}

// check follows the table. Entries may lead to the same parts: no more are looked at than
// have room beside each other.
func (v versions) check(t versionTable) error {
	room := len(v.b) / t.part.size
	return v.chain(0, int(v.s.info), t.entry, func(at int64) error {
		count := min(int(v.f.Order.Uint16(v.b[at+int64(t.count):])), room)
		room -= count
		return v.chain(at+v.u32(at, t.parts), count, t.part, func(int64) error { return nil })
	})
}

// chain visits up to count entries, from at on. The last one must not lead past the end either.
func (v versions) chain(at int64, count int, e versionEntry, visit func(at int64) error) error {
	for ; ; count-- {
		if at+int64(e.size) > int64(len(v.b)) {
			return v.damaged(at, "an entry past the end of the section", fmt.Sprintf("an offset below %#x", len(v.b)))
		}
		if count == 0 {
			return nil
		}
		if e.name != noName && uint64(v.u32(at, e.name)) >= v.names {
			return v.damaged(at, fmt.Sprintf("a name at %#x", v.u32(at, e.name)), fmt.Sprintf("an offset below the string table size %#x", v.names))
		}
		if err := visit(at); err != nil {
			return err
		}
		next := v.u32(at, e.next)
		if next == 0 {
			return nil
		}
		at += next
	}
}

// u32 reads a number of the entry at at.
func (v versions) u32(at int64, field int) int64 {
	return int64(v.f.Order.Uint32(v.b[at+int64(field):]))
}

func (v versions) damaged(at int64, found, want string) error {
	return &symfile.FormatError{Off: int64(v.s.Offset) + at, What: "section " + v.s.Name, Found: found, Want: want, Kind: ErrHeader}
}

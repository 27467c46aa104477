package functions

import (
	"encoding/binary"
	"slices"

	"symkeep/internal/symfile/dwarf"
)

// maxCached limits the bytes of units, abbreviations and outlines that the files of a reader keep.
const maxCached = 32 << 20

type sectionID int

const (
	infoSection sectionID = iota
	abbrevSection
	lineSection
	strSection
	lineStrSection
	strOffsetsSection
	addrSection
	rangesSection
	rnglistsSection
	sectionCount
)

var sectionNames = [sectionCount]string{"info", "abbrev", "line", "str", "line_str", "str_offsets", "addr", "ranges", "rnglists"}

// A file is the debug file of the module, its common file or its package.
type file struct {
	r        *reader
	src      dwarf.File
	suffix   string // of the names of its sections
	sections [sectionCount]*section
	offsets  []uint64 // of its units; nil before the first use

	units   map[uint64]*unit // by offset; nil for a unit that cannot be read
	abbrevs map[abbrevKey]abbrevTable
}

type abbrevKey struct {
	off   uint64
	shape shape
}

func newFile(r *reader, src dwarf.File, suffix string) *file {
	return &file{r: r, src: src, suffix: suffix, units: map[uint64]*unit{}, abbrevs: map[abbrevKey]abbrevTable{}}
}

// section returns a section, and unpacks it at its first use. It is empty if the file does not have it.
func (f *file) section(id sectionID) *section {
	if f.sections[id] == nil {
		f.load(id, f.src.DebugSections(sectionNames[id]+f.suffix))
	}
	return f.sections[id]
}

// load makes the first of all the section id of f.
func (f *file) load(id sectionID, all []dwarf.Section) {
	st := &f.r.store
	s := &section{store: st, bigEndian: f.src.ByteOrder() == binary.BigEndian}
	f.sections[id] = s
	if len(all) > 0 && st.err == nil {
		st.fail(st.load(s, id, all[0]))
	}
}

// unitOffsets yields the offsets of the units, up to the first one whose length is damaged.
func (f *file) unitOffsets(yield func(uint64) bool) {
	const maxUnits = 1 << 23
	info := f.section(infoSection)
	for off, n := uint64(0), 0; off+4 <= info.size; {
		c := info.cursor(off, info.size)
		if c.length(); !c.ok() || n == maxUnits {
			f.r.damaged = true
			return
		}
		if c.more() { // linkers put zeros between units
			if n++; !yield(off) {
				return
			}
		}
		off = c.end
	}
}

// unit returns the unit that starts at off, or nil if it cannot be read.
func (f *file) unit(off uint64) *unit {
	u, ok := f.units[off]
	if !ok {
		if u = f.readHeader(off, 0); u != nil && !u.readRoot() {
			u = nil
		}
		f.r.cache(unitBytes)
		f.units[off] = u
	}
	return u
}

// unitAround returns the last unit that starts before off, or nil.
func (f *file) unitAround(off uint64) *unit {
	if f.offsets == nil {
		f.r.store.fail(f.section(infoSection).endStream()) // otherwise the search would unpack the section once more
		f.offsets = slices.AppendSeq([]uint64{}, f.unitOffsets)
	}
	if i, _ := slices.BinarySearch(f.offsets, off); i > 0 {
		return f.unit(f.offsets[i-1])
	}
	return nil
}

// abbrevTable returns the table of abbreviations at off.
func (f *file) abbrevTable(off uint64, sh shape) abbrevTable {
	key := abbrevKey{off, sh}
	table, ok := f.abbrevs[key]
	if !ok {
		s := f.section(abbrevSection)
		c := s.cursor(off, s.size)
		start := c.offset()
		table = f.r.abbrevs.read(&c, sh)
		size := c.offset() - start
		f.r.store.spend(size)
		f.r.cache(64 + 8*int(size)) // an estimate
		f.abbrevs[key] = table
	}
	return table
}

// cache makes room for n more bytes in the caches of the files. Units that are in use stay valid.
func (r *reader) cache(n int) {
	if r.cached += n; r.cached <= r.maxCached {
		return
	}
	r.cached = n
	for _, f := range []*file{r.main, r.common, r.dwp} {
		if f != nil {
			clear(f.units)
			clear(f.abbrevs)
		}
	}
}

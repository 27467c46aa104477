package functions

import "math"

// Types of units that have more fields in their header. DWARF 5, section 7.5.1.
const (
	typeUnit      = 0x02
	skeletonUnit  = 0x04
	splitUnit     = 0x05
	splitTypeUnit = 0x06
	vendorUnit    = 0x80 // and above
)

// unitBytes is about the size of a unit in memory.
const unitBytes = 256

// A unit is the header of a unit, and the values of its first entry. Offsets count from the start of their section.
type unit struct {
	shape
	file            *file
	off, first, end uint64 // of the header, of the first entry, and after the last entry
	abbrevs         abbrevTable
	outline         outline // nil before its first use

	compiled     bool // it is a compilation unit or a skeleton. Other units have no code
	partial      bool
	language     uint64
	base         uint64 // the address that lists of ranges count from
	name, folder value
	lines        value
	dwoID        value
	split        bool // it is in the package

	strOffsetsBase, addrBase, rnglistsBase uint64
	// rangesBase is added to the offsets of lists of ranges in a split unit. Before DWARF 5, the skeleton has the number.
	rangesBase uint64
}

// readHeader reads the header of the unit at off. The offset of its abbreviations counts from abbrevBase. It returns nil if the
// header is damaged or only its vendor knows it.
func (f *file) readHeader(off, abbrevBase uint64) *unit {
	info := f.section(infoSection)
	c := info.cursor(off, info.size)
	u := &unit{file: f, off: off}
	u.offSize = c.length()
	u.version = uint16(c.fixed(2))
	var abbrevOff uint64
	if u.version < 5 {
		abbrevOff, u.addrSize = c.fixed(u.offSize), c.u8()
	} else {
		unitType := c.u8()
		u.addrSize, abbrevOff = c.u8(), c.fixed(u.offSize)
		switch {
		case unitType == skeletonUnit || unitType == splitUnit:
			u.dwoID = value{constant, c.fixed(8)}
		case unitType == typeUnit || unitType == splitTypeUnit:
			c.skip(8 + uint64(u.offSize))
		case unitType >= vendorUnit && u.version == 5:
			return nil
		}
	}
	u.first, u.end = c.offset(), c.end
	if !c.ok() || u.version < 2 || u.version > 5 || u.addrSize < 2 || u.addrSize > 8 || u.end-off > math.MaxUint32 {
		f.r.damaged = true
		return nil
	}
	u.abbrevs = f.abbrevTable(abbrevBase+abbrevOff, u.shape)
	return u
}

// readRoot reads the first entry, and reports whether it could. A unit without entries is no damage.
func (u *unit) readRoot() bool {
	var e entry
	if u.first == u.end || !u.readEntry(u.first, &e) {
		return false
	}
	v := &e.values
	u.compiled, u.partial, u.language = e.kind == unitKind, e.kind == partialKind, v[languageField].n
	u.name, u.folder, u.lines = v[nameField], v[compDirField], v[stmtListField]
	u.strOffsetsBase, u.addrBase = v[strOffsetsBaseField].n, v[addrBaseField].n
	u.rnglistsBase, u.rangesBase = v[rnglistsBaseField].n, v[rangesBaseField].n
	u.base, _ = u.address(v[lowField])
	if u.dwoID.class == absent {
		u.dwoID = v[dwoIDField]
	}
	return true
}

// splitUnit returns the unit in the package that the skeleton u stands for, or nil. DWARF 5, section 3.1.3.
func (u *unit) splitUnit() *unit {
	r := u.file.r
	parts, ok := r.splitUnits[u.dwoID.n]
	if !ok || u.dwoID.class == absent {
		return nil
	}
	s := r.dwp.readHeader(parts.Info.Start, parts.Abbrev.Start)
	if s == nil || !s.readRoot() {
		return nil
	}
	if s.dwoID != u.dwoID {
		r.damaged = true
		return nil
	}
	s.split, s.base, s.addrBase = true, u.base, u.addrBase
	s.strOffsetsBase, s.rangesBase = parts.StrOffsets.Start, u.rangesBase
	if s.version >= 5 { // the tables have headers
		length := 2*uint64(s.offSize) - 4
		s.strOffsetsBase += length + 4
		s.rangesBase, s.rnglistsBase = parts.Rnglists.Start, parts.Rnglists.Start+length+8
	}
	return s
}

// readEntry reads the entry at off into e, and reports whether it could.
func (u *unit) readEntry(off uint64, e *entry) bool {
	info := u.file.section(infoSection)
	c := info.cursor(off, u.end)
	if a := u.abbrevs.find(c.uleb()); a != nil && off >= u.first {
		if c.readValues(a, u.shape, e); c.ok() {
			return info.store.spend(c.offset() - off)
		}
		info.store.spend(u.end - off)
	}
	u.file.r.damaged = true
	return false
}

// A place is the offset of an entry, and its unit.
type place struct {
	unit *unit
	off  uint64
}

// follow returns the entry that v refers to. It reports false if v is no reference, or if its target is not available.
func (u *unit) follow(v value) (place, bool) {
	target := u
	switch {
	case v.class == localRef:
		v.n += u.off
	case v.class == globalRef && !u.split: // a package does not adjust these offsets
		if v.n < u.off || v.n >= u.end {
			target = u.file.unitAround(v.n)
		}
	case v.class == commonRef && u.file.r.common != nil:
		target = u.file.r.common.unitAround(v.n)
	default:
		return place{}, false
	}
	return place{target, v.n}, target != nil && v.n >= target.first && v.n < target.end
}

// address returns the address that v stands for.
func (u *unit) address(v value) (uint64, bool) {
	if v.class == addrIndex {
		return u.file.r.main.section(addrSection).element(u.addrBase, v.n, u.addrSize)
	}
	return v.n, v.class == address
}

// appendText appends the text that v stands for. v was read from the section in.
func (u *unit) appendText(dst []byte, v value, in sectionID) []byte {
	f, ok := u.file, true
	switch v.class {
	case inlineText:
	case strText:
		in = strSection
	case lineStrText:
		in = lineStrSection
	case commonText:
		f, in, ok = f.r.common, strSection, f.r.common != nil
	case textIndex:
		in = strSection
		v.n, ok = f.section(strOffsetsSection).element(u.strOffsetsBase, v.n, u.offSize)
	default:
		ok = false
	}
	if !ok {
		return dst
	}
	before := len(dst)
	dst = f.section(in).appendText(dst, v.n)
	u.file.r.store.spend(uint64(len(dst)-before) / 8)
	return dst
}

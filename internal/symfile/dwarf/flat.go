package dwarf

import (
	"encoding/binary"
	"math"
)

// A flat describes a kind of fixed-size entry whose attributes need only bounds checks, which is true of most entries. They are checked
// without branching on each attribute's form, because the CPU cannot predict those branches.
type flat struct {
	usable bool
	size   uint8    // bytes after the code
	depth  uint8    // 1 if the entry has children
	fields [5]field // an unused field has the mask 0
}

// A field is a number of up to 4 bytes in a flat entry.
type field struct {
	mask  uint32
	at    uint8
	limit uint8 // index of flatLimits
}

// flatLimits holds the exclusive upper bounds for fields, indexed by the constants below.
type flatLimits [4]uint64

const (
	inUnit = iota
	inStrings
	inInfo
	inStringOffsets
)

// flatRoom is how many bytes flatEntries may read of an entry: its code, and a field at any position.
const flatRoom = 2 + math.MaxUint8 + 4

// flatten computes the fixed layout of the entries that use the abbreviation d. It returns the zero value if they need the general
// decoder.
func (d *decl) flatten() flat {
	f, used := flat{usable: true}, 0
	if d.children {
		f.depth = 1
	}
	for _, o := range d.ops {
		if uint32(f.size)+o.n > math.MaxUint8 {
			return flat{}
		}
		if o.code != opSkip {
			limit, ok := o.flatLimit()
			if !ok || o.n == 0 || o.n > 4 || used == len(f.fields) {
				return flat{}
			}
			f.fields[used] = field{math.MaxUint32 >> (32 - 8*o.n), f.size, limit}
			used++
		}
		f.size += uint8(o.n)
	}
	return f
}

// flatLimit returns the index in flatLimits of an attribute's upper bound. It reports false if walker.value does more than check that
// bound.
func (o op) flatLimit() (limit uint8, ok bool) {
	switch {
	case o.code == opRef:
		return inUnit, true
	case o.code == opIndex:
		return inStringOffsets, true
	case o.code == opTarget && o.to == toStr:
		return inStrings, true
	}
	return inInfo, o.code == opTarget && o.to == toInfo
}

// flatLimits returns the upper bounds for the offsets and string indexes that attributes in u may contain.
func (w *walker) flatLimits(u *unit) *flatLimits {
	return &flatLimits{
		inUnit: u.end - u.off, inStrings: w.limits[toStr].end, inInfo: w.limits[toInfo].end,
		inStringOffsets: w.limits[toStrOffsets].end / uint64(u.offSize),
	}
}

// flatEntries is the fast path for little-endian entries below the root of a unit. It validates and skips flat entries, and returns the
// new nesting depth. It stops before an entry that is invalid or not flat, and near the end of the unit or the buffer.
func (w *walker) flatEntries(u *unit, t *table, limits *flatLimits, depth int) int {
	r := w.in
	buf, pos := r.buf[:min(uint64(len(r.buf)), u.end-r.off)], r.pos
	for pos+flatRoom < len(buf) {
		code, start := uint(buf[pos]), pos+1
		if code == 0 && depth > 1 {
			pos, depth = start, depth-1
			continue
		}
		if code >= 0x80 {
			if buf[start] >= 0x80 {
				break
			}
			code = code&0x7f | uint(buf[start])<<7
			start++
		}
		if code >= uint(len(t.flats)) {
			break
		}
		f, e := &t.flats[code], (*flatEntry)(buf[start:])
		// The loop over the fields is unrolled for speed.
		if !f.usable || e.exceeds(&f.fields[0], limits) || e.exceeds(&f.fields[1], limits) || e.exceeds(&f.fields[2], limits) ||
			e.exceeds(&f.fields[3], limits) || e.exceeds(&f.fields[4], limits) {
			break
		}
		pos = start + int(f.size)
		depth += int(f.depth)
		w.facts.Entries++
	}
	r.pos = pos
	return depth
}

// A flatEntry has the bytes after the code of an entry.
type flatEntry [flatRoom - 2]byte

// exceeds reports whether a field's value is out of bounds.
func (e *flatEntry) exceeds(f *field, limits *flatLimits) bool {
	return uint64(binary.LittleEndian.Uint32(e[f.at:int(f.at)+4])&f.mask) >= limits[f.limit%uint8(len(limits))]
}

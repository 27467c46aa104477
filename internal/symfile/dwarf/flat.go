package dwarf

import (
	"encoding/binary"
	"math"
)

// A flat describes entries of a fixed size, whose values only have to stay below limits. Most entries are flat. They are
// checked without a branch for each attribute, because a processor cannot predict such branches.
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

// flatLimits has the numbers below which fields must stay.
type flatLimits [4]uint64

const (
	inUnit = iota
	inStrings
	inInfo
	inStringOffsets
)

// flatRoom is how many bytes flatEntries may read of an entry: its code, and a field at any position.
const flatRoom = 2 + math.MaxUint8 + 4

// flatten returns the zero value if the entries of d are not flat.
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

// flatLimit reports whether walker.value only compares the value with a limit, and with which.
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

func (w *walker) flatLimits(u *unit) *flatLimits {
	return &flatLimits{
		inUnit: u.end - u.off, inStrings: w.limits[toStr].end, inInfo: w.limits[toInfo].end,
		inStringOffsets: w.limits[toStrOffsets].end / uint64(u.offSize),
	}
}

// flatEntries skips little-endian entries below the root of a unit, and returns the new depth. It stops in front of an entry
// that is not flat or has a fault, and before the end of the unit or the buffer.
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
			code, start = code&0x7f|uint(buf[start])<<7, start+1
		}
		if code >= uint(len(t.flats)) {
			break
		}
		f, e := &t.flats[code], (*flatEntry)(buf[start:])
		if !f.usable || e.exceeds(&f.fields[0], limits) || e.exceeds(&f.fields[1], limits) || e.exceeds(&f.fields[2], limits) ||
			e.exceeds(&f.fields[3], limits) || e.exceeds(&f.fields[4], limits) {
			break
		}
		pos, depth = start+int(f.size), depth+int(f.depth)
		w.facts.Entries++
	}
	r.pos = pos
	return depth
}

// A flatEntry has the bytes after the code of an entry.
type flatEntry [flatRoom - 2]byte

func (e *flatEntry) exceeds(f *field, limits *flatLimits) bool {
	return uint64(binary.LittleEndian.Uint32(e[f.at:int(f.at)+4])&f.mask) >= limits[f.limit%uint8(len(limits))]
}

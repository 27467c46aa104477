package pclntab

import (
	"bytes"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
)

// A version describes one layout of the table.
type version struct {
	magic       uint32
	absolute    bool   // it has pointers where later versions have offsets of 32 bits
	fixedLen    uint64 // of the record of a function, without its entry
	callLen     uint64 // of the record of an inlined call
	callNameOff uint64 // the offset of the call instruction follows the name
}

var versions = []version{
	{magic: 0xfffffff1, fixedLen: 40, callLen: 16, callNameOff: 4},                  // Go 1.20 and later
	{magic: 0xfffffff0, fixedLen: 36, callLen: 20, callNameOff: 12},                 // Go 1.18
	{magic: 0xfffffffa, fixedLen: 36, callLen: 20, callNameOff: 12, absolute: true}, // Go 1.16
}

// A table is the pclntab of a program. Its methods return zeros for what is outside of its parts.
type table struct {
	*memory
	version
	addr       uint64 // of the header
	storedAddr uint64 // the same, as the file stores it
	quantum    uint64 // the size of the smallest instruction
	wordLen    uint64
	count      uint64 // of functions

	funcNames, units, files, values, funcs []byte

	module []byte // the record moduledata of the runtime
	text   uint64 // the address from which the entries of functions count
	trees  uint64 // the address from which the offsets of inline trees count, or 0 if it is unknown
}

// readHeader returns the table that b starts with, or nil if b only has the same magic.
func (m *memory) readHeader(addr uint64, b []byte, v version) *table {
	if len(b) < 8 || b[6] == 0 || b[6] > 4 || b[7] != 4 && b[7] != 8 {
		return nil
	}
	t := &table{memory: m, version: v, addr: addr, quantum: uint64(b[6]), wordLen: uint64(b[7])}
	t.count = t.word(b[8:], 0)
	word, previous := uint64(3), uint64(0)
	if v.absolute {
		word = 2
	}
	for _, part := range []*[]byte{&t.funcNames, &t.units, &t.files, &t.values, &t.funcs} {
		offset := t.word(b[8:], word)
		if offset <= previous || offset >= uint64(len(b)) {
			return nil
		}
		*part, word, previous = b[offset:], word+1, offset
	}
	if t.count == 0 || t.count > uint64(len(t.funcs))/8 {
		return nil
	}
	return t
}

// Words of the record moduledata that are the same in all versions.
const (
	moduleHeader   = 0
	moduleFuncsLen = 17
	moduleFuncsCap = 18
	moduleFirstPC  = 20
	moduleText     = 22
)

// findModule searches the record moduledata, which has no symbol in a stripped program. Only that record says where the code
// of Go starts, because a linker for C may put other code first.
func (t *table) findModule() bool {
	const pageSize = 4096
	for _, r := range t.data {
		for b := r.bytes; uint64(len(b)) > moduleText*t.wordLen; b = b[t.wordLen:] {
			if t.word(b, moduleFuncsLen) != t.count+1 || t.word(b, moduleFuncsCap) != t.count+1 || (t.word(b, moduleHeader)-t.addr)%pageSize != 0 {
				continue
			}
			t.module, t.storedAddr = b, t.word(b, moduleHeader)
			t.text = t.pointer(b, moduleText)
			if first := t.entry(0); first == t.pointer(b, moduleFirstPC) && t.isCode(symfile.RangeAt(first, 1)) {
				return true
			}
		}
	}
	return false
}

// entry returns the address of function i. For the number after the last function, it returns the end of the code.
func (t *table) entry(i uint64) uint64 {
	if t.absolute {
		return t.pointer(t.funcs, 2*i)
	}
	return t.text + uint64(t.u32(t.funcs, 8*i))
}

// record returns the record of function i, from the field after its entry on.
func (t *table) record(i uint64) []byte {
	if t.absolute {
		return from(t.funcs, t.word(t.funcs, 2*i+1)+t.wordLen)
	}
	return from(t.funcs, uint64(t.u32(t.funcs, 8*i+4))+4)
}

// Fields of the record of a function.
const (
	funcName        = 0
	funcFrameSizes  = 12
	funcFiles       = 16
	funcLines       = 20
	funcValuesCount = 24
	funcUnit        = 28
)

// inlining returns the offset of the values that say which inlined call each instruction belongs to, and the tree of those calls.
// Both are optional fields after the fixed part of the record of a function.
func (t *table) inlining(record []byte) (values uint32, tree []byte) {
	const valuesOfCalls, dataOfCalls = 2, 3 // PCDATA_InlTreeIndex and FUNCDATA_InlTree
	count := uint64(t.u32(record, funcValuesCount))
	if uint64(len(record)) < t.fixedLen || count <= valuesOfCalls || record[t.fixedLen-1] <= dataOfCalls {
		return 0, nil
	}
	values, data := t.u32(record, t.fixedLen+4*valuesOfCalls), t.fixedLen+4*count
	switch {
	case t.absolute:
		return values, t.at(t.pointer(from(record, (data+t.wordLen-1)&^(t.wordLen-1)), dataOfCalls))
	case t.trees == 0:
		return 0, nil
	}
	return values, t.at(t.trees + uint64(t.u32(record, data+4*dataOfCalls)))
}

// pointer returns the address in word i of b. Mach-O files keep other data in the upper bits of a pointer, and may count from their
// base. So this uses only the distance from the pointer to the header, whose target is known.
func (t *table) pointer(b []byte, i uint64) uint64 {
	return t.addr + uint64(int32(t.word(b, i)-t.storedAddr))
}

func (t *table) setPointer(addr, value uint64) {
	switch b := t.at(addr); {
	case uint64(len(b)) < t.wordLen:
	case t.wordLen == 4:
		t.order.PutUint32(b, uint32(value))
	default:
		t.order.PutUint64(b, value)
	}
}

func (t *table) word(b []byte, i uint64) uint64 {
	if t.wordLen == 4 {
		return uint64(t.u32(b, 4*i))
	}
	if b = from(b, 8*i); len(b) < 8 {
		return 0
	}
	return t.order.Uint64(b)
}

func (t *table) u32(b []byte, offset uint64) uint32 {
	if b = from(b, offset); len(b) < 4 {
		return 0
	}
	return t.order.Uint32(b)
}

func from(b []byte, offset uint64) []byte { return b[min(offset, uint64(len(b))):] }

// textAt returns the text that starts at an offset and ends with a NUL. It returns nothing if the offset is within another text.
func textAt(b []byte, offset uint32) []byte {
	if uint64(offset) >= uint64(len(b)) || offset > 0 && b[offset-1] != 0 {
		return nil
	}
	b = b[offset:]
	text, _, _ := bytes.Cut(b[:min(len(b), debuginfo.MaxText)], []byte{0})
	return text
}

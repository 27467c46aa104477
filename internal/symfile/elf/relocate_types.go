package elf

import "encoding/binary"

// A fixup is what one type of relocation does with the sum of its symbol and its addend.
type fixup struct {
	op   fixupOp
	bits int // of the field, or uleb128
}

type fixupOp int

const (
	opSet fixupOp = iota + 1
	opAdd
	opSubtract
	opIgnore // the field holds no offset or length, such as the location of a thread-local variable
)

const (
	uleb128  = -1 // the field is a ULEB128 number, which keeps its length
	maxField = 10 // bytes
)

var (
	set32   = fixup{opSet, 32}
	set64   = fixup{opSet, 64}
	ignored = fixup{op: opIgnore}
)

const machineMIPS = 8

// fixups lists, by machine, the relocation types that occur in debug sections. RISC-V and LoongArch linkers shorten instructions, so the
// length of a piece of code is a pair of relocations. Sources: the psABI of each machine.
var fixups = map[uint16]map[uint32]fixup{
	2:           {3: set32, 23: set32},                                      // R_SPARC_32, _UA32
	4:           {1: set32},                                                 // R_68K_32
	machineMIPS: {2: set32, 18: set64, 39: ignored, 41: ignored},            // R_MIPS_32, _64, _TLS_DTPREL32, _TLS_DTPREL64
	20:          {1: set32, 78: ignored},                                    // R_PPC_ADDR32, _DTPREL32
	21:          {1: set32, 38: set64, 78: ignored},                         // R_PPC64_ADDR32, _ADDR64, _DTPREL64
	22:          {4: set32, 22: set64, 52: ignored, 53: ignored},            // R_390_32, _64, _TLS_LDO32, _TLS_LDO64
	43:          {3: set32, 23: set32, 32: set64, 54: set64},                // R_SPARC_32, _UA32, _64, _UA64
	62:          {1: set64, 10: set32, 11: set32, 17: ignored, 21: ignored}, // R_X86_64_64, _32, _32S, _DTPOFF64, _DTPOFF32
	183:         {257: set64, 258: set32},                                   // R_AARCH64_ABS64, _ABS32
	243: { // R_RISCV_*
		1: set32, 2: set64, 8: ignored, 9: ignored, // 32, 64, TLS_DTPREL32, TLS_DTPREL64
		33: {opAdd, 8}, 34: {opAdd, 16}, 35: {opAdd, 32}, 36: {opAdd, 64},
		37: {opSubtract, 8}, 38: {opSubtract, 16}, 39: {opSubtract, 32}, 40: {opSubtract, 64}, 52: {opSubtract, 6},
		53: {opSet, 6}, 54: {opSet, 8}, 55: {opSet, 16}, 56: set32,
		60: {opSet, uleb128}, 61: {opSubtract, uleb128},
	},
	258: { // R_LARCH_*
		1: set32, 2: set64, 8: ignored, 9: ignored, // 32, 64, TLS_DTPREL32, TLS_DTPREL64
		47: {opAdd, 8}, 48: {opAdd, 16}, 49: {opAdd, 24}, 50: {opAdd, 32}, 51: {opAdd, 64},
		52: {opSubtract, 8}, 53: {opSubtract, 16}, 54: {opSubtract, 24}, 55: {opSubtract, 32}, 56: {opSubtract, 64},
		105: {opAdd, 6}, 106: {opSubtract, 6}, 107: {opAdd, uleb128}, 108: {opSubtract, uleb128},
	},
}

// apply changes the field at the start of b, unless b is too short for it.
func (x fixup) apply(b []byte, order binary.ByteOrder, value uint64) {
	switch {
	case x.bits == uleb128:
		old, size := binary.Uvarint(b)
		value = x.result(old, value)
		for i := range size {
			b[i] = b[i]&0x80 | byte(value>>(7*i))&0x7f
		}
	case x.bits == 6 && len(b) > 0: // the other two bits are the opcode of a call frame instruction
		b[0] = b[0]&0xc0 | byte(x.result(uint64(b[0]), value))&0x3f
	case x.bits >= 8 && len(b) >= x.bits/8:
		var word [8]byte
		field := word[:x.bits/8]
		if order == binary.BigEndian {
			field = word[8-x.bits/8:]
		}
		copy(field, b)
		order.PutUint64(word[:], x.result(order.Uint64(word[:]), value))
		copy(b, field)
	}
}

func (x fixup) result(old, value uint64) uint64 {
	switch x.op {
	case opAdd:
		return old + value
	case opSubtract:
		return old - value
	}
	return value
}

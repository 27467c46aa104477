package calls

import (
	"bytes"
	"encoding/binary"

	"symkeep/internal/symfile/cfi"
)

// Source: Intel 64 and IA-32 Architectures Software Developer's Manual, volume 2: CALL, JMP, Jcc, and table 2-2 for ModR/M.
const (
	opCall      = 0xe8
	opJump      = 0xe9
	opShortJump = 0xeb
	opTwoBytes  = 0x0f
	opIndirect  = 0xff
)

// opensSite has the first bytes of calls and jumps. It leaves out short conditional jumps, because too many bytes look like them.
var opensSite = [256]bool{opCall: true, opJump: true, opShortJump: true, opTwoBytes: true, opIndirect: true}

func (f *finder) decodeX86(c code) {
	for i, op := range c.bytes {
		if !opensSite[op] {
			continue
		}
		b, at := c.bytes[i:], c.start+uint64(i)
		switch {
		case len(b) < 2:
		case op == opIndirect:
			f.indirectX86(&c, i)
		case op == opShortJump:
			f.add(&c, Site{Callee{Direct, at + 2 + uint64(int8(b[1]))}, at + 2, true})
		case op == opTwoBytes:
			if b[1]&0xf0 == 0x80 && len(b) >= 6 {
				f.add(&c, Site{Callee{Direct, at + 6 + displacement(b[2:])}, at + 6, true})
			}
		case len(b) >= 5:
			target := at + 5 + displacement(b[1:])
			if op == opJump && target%16 == 0 { // a leaf function of Windows has no rule that would tell its start
				f.starts.add(target)
			}
			f.add(&c, Site{Callee{Direct, target}, at + 5, op == opJump})
		}
	}
}

// indirectX86 decodes a call or jump through a register or memory, whose opcode is at index i.
func (f *finder) indirectX86(c *code, i int) {
	const call, jump = 2, 4
	const absolute, fromEBX = 0x05, 0x83 // without the bits of the operation. On x64, the first counts from the next instruction
	b := c.bytes[i:]
	operation := b[1] >> 3 & 7
	if operation != call && operation != jump {
		return
	}
	size := 1 + operandSize(b[1:])
	if size > len(b) {
		return
	}
	s := Site{End: c.start + uint64(i+size), Jump: operation == jump}
	switch form := b[1] &^ (7 << 3); {
	case form == absolute && f.Arch == cfi.X64:
		s.Callee = f.Slot(s.End + displacement(b[2:]))
	case form == absolute:
		s.Callee = f.Slot(uint64(binary.LittleEndian.Uint32(b[2:])) - f.Base)
	case form == fromEBX && f.Arch == cfi.X86 && f.GOT != 0 && s.Jump:
		s.Callee = f.Slot(f.GOT + displacement(b[2:]))
	default:
		f.add(c, s)
		return
	}
	if s.Jump {
		f.addStub(c.start+uint64(len(withoutPrefixes(c.bytes[:i]))), s.Callee)
	}
	f.add(c, s)
}

// withoutPrefixes removes from the end of b what a stub may have in front of its jump: endbr64 or endbr32, and bnd.
func withoutPrefixes(b []byte) []byte {
	b = bytes.TrimSuffix(b, []byte{0xf2})
	return bytes.TrimSuffix(bytes.TrimSuffix(b, []byte{0xf3, 0x0f, 0x1e, 0xfa}), []byte{0xf3, 0x0f, 0x1e, 0xfb})
}

// operandSize returns the size of the ModR/M byte that starts b, with its SIB byte and displacement.
func operandSize(b []byte) int {
	const register, hasSIB, noBase = 3, 4, 5
	mode, base, size := b[0]>>6, b[0]&7, 1
	if mode == register {
		return size
	}
	if base == hasSIB {
		if size++; len(b) > 1 {
			base = b[1] & 7
		}
	}
	switch {
	case mode == 1:
		return size + 1
	case mode == 2 || base == noBase:
		return size + 4
	}
	return size
}

func displacement(b []byte) uint64 { return uint64(int32(binary.LittleEndian.Uint32(b))) }

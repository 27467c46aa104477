package calls

import "encoding/binary"

// decodeARM64 finds the branches. Source: Arm Architecture Reference Manual for A-profile, C4.1, "Branches, Exception Generating
// and System instructions".
func (f *finder) decodeARM64(c code) {
	for i := 0; i+4 <= len(c.bytes); i += 4 {
		op, at := binary.LittleEndian.Uint32(c.bytes[i:]), c.start+uint64(i)
		switch {
		case op&0x7c000000 == 0x14000000: // B and BL
			f.add(&c, Site{Callee{Direct, at + 4*signed(op, 26)}, at + 4, op>>31 == 0})
		case op&0xff000000 == 0x54000000, op&0x7e000000 == 0x34000000: // B.cond, CBZ and CBNZ
			f.add(&c, Site{Callee{Direct, at + 4*signed(op>>5, 19)}, at + 4, true})
		case op&0xfedff000 == 0xd61f0000: // BR and BLR, also with a signed pointer
			f.add(&c, Site{End: at + 4, Jump: op>>21&1 == 0})
		case op&0x9f00001f == 0x90000010: // ADRP x16
			f.stubARM64(&c, i)
		}
	}
}

// stubARM64 records the stub whose ADRP is at index i, if there is one. It goes on with a load through x16, an optional ADD, and BR.
func (f *finder) stubARM64(c *code, i int) {
	const landingPad = 0xd503245f // BTI c
	word := func(n int) uint32 {
		if at := i + 4*n; at >= 0 && at+4 <= len(c.bytes) {
			return binary.LittleEndian.Uint32(c.bytes[at:])
		}
		return 0
	}
	isBranch := func(op uint32) bool { return op&0xfffffc1f == 0xd61f0000 }
	page, load, start := word(0), word(1), c.start+uint64(i)
	if load&0xffc003e0 != 0xf9400200 || !isBranch(word(2)) && !isBranch(word(3)) {
		return
	}
	slot := start&^0xfff + signed(page>>5<<2|page>>29&3, 21)<<12 + 8*uint64(load>>10&0xfff)
	if word(-1) == landingPad {
		f.addStub(start-4, f.Slot(slot))
	}
	f.addStub(start, f.Slot(slot))
}

// signed extends the sign of the lowest bits of v.
func signed(v uint32, bits int) uint64 { return uint64(int32(v<<(32-bits)) >> (32 - bits)) }

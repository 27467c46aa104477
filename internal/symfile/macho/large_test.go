package macho_test

import (
	"encoding/binary"
	"slices"
	"testing"
)

func TestSectionOffsetsBeyond4GiB(t *testing.T) {
	const address, start, sectionSize = 0x1_0000_8000, 0x2000, 3 << 30
	le := binary.LittleEndian
	want := []uint64{start, start + sectionSize, start + 2*sectionSize, start + 3*sectionSize}

	command := make([]byte, 72)
	le.PutUint32(command, 0x19) // LC_SEGMENT_64
	le.PutUint32(command[4:], uint32(72+80*len(want)))
	copy(command[8:], "__DWARF")
	for i, v := range []uint64{address, 4 * sectionSize, start, 4 * sectionSize} {
		le.PutUint64(command[24+8*i:], v)
	}
	le.PutUint32(command[64:], uint32(len(want)))
	for _, offset := range want {
		header := make([]byte, 80)
		le.PutUint64(header[32:], address+offset-start)
		le.PutUint64(header[40:], sectionSize)
		le.PutUint32(header[48:], uint32(offset))
		command = append(command, header...)
	}

	const arm64, dsym = 0x0100000c, 10
	var got []uint64
	for _, section := range parse(t, thin(le, true, arm64, 0, dsym, command)).Slices[0].Sections {
		got = append(got, section.Offset)
	}
	if !slices.Equal(got, want) {
		t.Errorf("section offsets = %#x, want %#x", got, want)
	}
}

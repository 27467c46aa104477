package elf_test

import (
	"encoding/binary"
	"slices"
	"testing"

	"symkeep/internal/symfile"
)

// TestFlutter in e2e reads the files of a real Dart SDK.

func TestDartCodeIsNoData(t *testing.T) {
	for name, want := range map[string]bool{"_kDartIsolateSnapshotInstructions": true, "_kDartSnapshotText": true, "icudt72_dat": false} {
		table, names := symbols(binary.LittleEndian, false, "object "+name)
		f := parse(t, image{sects: []sect{{name: ".text", flags: 6, data: []byte{0xc3}}, {name: ".dynsym", kind: 11, data: table, link: 3},
			{name: ".dynstr", kind: 3, data: names}}}.bytes())
		if got, err := f.Functions(); err != nil || got.Compiled != want || f.Dart() != want {
			t.Errorf("%s: Functions = %+v, %v and Dart = %t, want %t", name, got, err, f.Dart(), want)
		}
	}
}

func TestSizeOfCodeFromSegment(t *testing.T) {
	const noBits, programHeader = 8, 64
	text := func(addr, size uint64) sect {
		return sect{name: ".text", kind: noBits, flags: 6, addr: addr, size: size}
	}
	for name, tt := range map[string]struct {
		sections []sect
		want     []symfile.Range
	}{
		"one section":      {[]sect{text(0x4000, 0)}, []symfile.Range{{Start: 0x4000, End: 0x7000}}},
		"two sections":     {[]sect{text(0x4000, 0), text(0x5000, 0)}, []symfile.Range{{Start: 0x4000, End: 0x5000}, {Start: 0x5000, End: 0x7000}}},
		"an empty section": {[]sect{text(0x4000, 0x10), text(0x5000, 0)}, []symfile.Range{{Start: 0x4000, End: 0x4010}, {Start: 0x5000, End: 0x5000}}},
	} {
		file := image{sects: append(tt.sections, sect{name: ".note"}), notes: ".note"}.bytes() // its segment becomes that of the code
		le, segment := binary.LittleEndian, file[programHeader:]
		le.PutUint32(segment, 1)     // PT_LOAD
		le.PutUint32(segment[4:], 5) // readable and executable
		le.PutUint64(segment[16:], 0x4000)
		le.PutUint64(segment[32:], 0)
		le.PutUint64(segment[40:], 0x3000)
		if got := parse(t, file).Code(); !slices.Equal(got, tt.want) {
			t.Errorf("%s: Code = %x, want %x", name, got, tt.want)
		}
	}
}

package elf_test

import (
	"encoding/binary"
	"testing"
)

// TestCoreBuildIDWithMissingPages checks that a build ID in a core dump is used even if other parts of the binary were not dumped.
func TestCoreBuildIDWithMissingPages(t *testing.T) {
	const firstPage, missingPage, dataPage = 0x300, 0x1300, 0x2300 // an offset in each page of the binary
	for _, tt := range []struct {
		name           string
		programHeaders uint64
		noteSegments   [2]uint64
		buildID        int
	}{
		{"GNU ld 2.44 puts the ABI tag after the read-only data", 64, [2]uint64{firstPage, missingPage}, firstPage},
		{"the missing note is listed first", 64, [2]uint64{missingPage, firstPage}, firstPage},
		{"patchelf has moved the build ID to the data", 64, [2]uint64{missingPage, dataPage}, dataPage},
		{"the build ID is outside the note segments", 64, [2]uint64{missingPage, missingPage}, firstPage},
		{"BOLT has moved the program headers", missingPage, [2]uint64{}, firstPage},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file := binaryWithNotes(tt.programHeaders, tt.noteSegments)
			copy(file[tt.buildID:], note(binary.LittleEndian, "GNU\x00", 3, []byte("shopshop"), 4))
			core := parse(t, coreWithoutSecondPage(file))

			const want = "/bin/shop 0x10000 73686f7073686f70"
			files, err := core.Core()
			if err != nil || list(files) != want {
				t.Errorf("Core() = %q, %v, want %q", list(files), err, want)
			}
			images, err := core.CoreImages()
			if err != nil || len(images) != 1 || len(images[0].BuildIDs) != 1 || images[0].Size != 0x3000 {
				t.Errorf("CoreImages() = %+v, %v, want one image of three pages with a build ID", images, err)
			}
		})
	}
}

func TestCoreWithoutBuildIDHasItsFirstPage(t *testing.T) {
	file := binaryWithNotes(64, [2]uint64{0x300, 0x1300})
	files, err := parse(t, coreWithoutSecondPage(file)).Core()
	if err != nil || len(files) != 1 || files[0].Absent || !files[0].NotesAbsent {
		t.Errorf("Core() = %+v, %v, want one file of which only some notes are absent", files, err)
	}
}

// binaryWithNotes returns an ELF file of three pages. The arguments are file offsets.
func binaryWithNotes(programHeaders uint64, notes [2]uint64) []byte {
	headers := page(map[int][]uint64{
		0:   {0x010102_464c457f, 0, 1<<32 | 62<<16 | 3, 0, programHeaders, 0, 56<<48 | 64<<32, 4},
		64:  {5<<32 | 1, 0, 0, 0, 0x2000, 0x2000, 0x1000},
		120: {6<<32 | 1, 0x2000, 0x2000, 0, 0x1000, 0x1000, 0x1000},
		176: {4<<32 | 4, notes[0], notes[0], 0, 24, 24, 4},
		232: {4<<32 | 4, notes[1], notes[1], 0, 24, 24, 4},
	})
	return append(headers, make([]byte, 0x2000)...)
}

func coreWithoutSecondPage(file []byte) []byte {
	return machineX64.core(nil,
		piece{path: "/bin/shop", addr: 0x10000, data: file[:0x1000], size: 0x2000, code: true},
		piece{path: "/bin/shop", addr: 0x12000, off: 0x2000, data: file[0x2000:]})
}

package pe

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"

	"symkeep/internal/symfile"
)

const machineX64 = 0x8664

// ErrUnwindVersion3 is the ErrUnwind for x64 unwind information of version 3, which Rules cannot read.
var ErrUnwindVersion3 = fmt.Errorf("version 3: %w", ErrUnwind)

// maxVersionChecks bounds the memory of CheckUnwind.
const maxVersionChecks = 1 << 22

// CheckUnwind reads the table by which Windows walks the stack of x64 code: functions
// inside the image, each with unwind information in the file. Their order is not judged:
// Go's linker leaves those of the FIPS module out of it. Tables of other machines are not
// judged either. Errors wrap ErrUnwind, or are those of the reader.
// Source: Microsoft, "x64 exception handling", "struct RUNTIME_FUNCTION".
func (f *File) CheckUnwind() error {
	const rowLen = 12
	d := f.Dirs[DirException]
	if f.Machine != machineX64 || d.RVA == 0 || d.Size == 0 || f.inEmptySection(d.RVA) {
		return nil
	}
	off, ok := f.offset(d.RVA, d.Size)
	if !ok || off+int64(d.Size) > f.size {
		return badUnwind(f.DirOff(DirException), "unwind table", fmt.Sprintf("%d bytes at RVA %#x", d.Size, d.RVA), "a location inside the file")
	}
	r := bufio.NewReader(io.NewSectionReader(f.r, off, int64(d.Size)))
	var row [rowLen]byte
	var infos []uint32
	for at := off; at+rowLen <= off+int64(d.Size); at += rowLen {
		if _, err := io.ReadFull(r, row[:]); err != nil {
			return fmt.Errorf("unwind table at %#x: %w", at, noEOF(err))
		}
		begin, end, info := le.Uint32(row[:]), le.Uint32(row[4:]), le.Uint32(row[8:])
		if begin == 0 && end == 0 && info == 0 {
			continue // room that a linker left
		}
		if end < begin || end > f.SizeOfImage { // gcc leaves nothing of some functions
			return badUnwind(at, "unwind table entry", fmt.Sprintf("%#x to %#x", begin, end), fmt.Sprintf("a range below %#x", f.SizeOfImage))
		}
		if info&1 == 0 && info >= f.SizeOfImage { // an odd one refers to another function
			return badUnwind(at+8, "unwind information", fmt.Sprintf("RVA %#x", info), fmt.Sprintf("below %#x", f.SizeOfImage))
		}
		if info&1 == 0 && len(infos) < maxVersionChecks {
			infos = append(infos, info)
		}
	}
	return f.checkUnwindVersions(infos)
}

// checkUnwindVersions looks for version 3 in the UNWIND_INFO structures at the given RVAs.
func (f *File) checkUnwindVersions(infos []uint32) error {
	slices.Sort(infos) // so that each page is read once
	table := &unwindTable{f: f, pages: map[int64][]byte{}}
	for _, rva := range slices.Compact(infos) {
		head, err := table.read(rva, 1)
		switch {
		case errors.Is(err, errEntry):
		case err != nil:
			return err
		case head[0]&7 == 3:
			off, _ := f.place(rva, 1)
			return &symfile.FormatError{Off: off, What: "unwind information", Found: "version 3", Want: "1 or 2", Kind: ErrUnwindVersion3}
		}
	}
	return nil
}

func badUnwind(off int64, what, found, want string) error {
	return &symfile.FormatError{Off: off, What: what, Found: found, Want: want, Kind: ErrUnwind}
}

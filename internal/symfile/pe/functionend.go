package pe

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"slices"

	"symkeep/internal/symfile"
)

// An endFinder finds the end of a function in an image without symbols.
// Sources: Microsoft, "x64 exception handling" and "ARM64 exception handling".
type endFinder struct {
	f      *File
	rows   []tableRow // sorted
	starts []uint64   // of functions on x86, sorted
	buf    []byte
}

// A tableRow is a row of the table of functions, .pdata.
type tableRow struct {
	start  uint32
	end    uint32 // only on x64
	unwind uint32
}

func (f *File) newEndFinder() (*endFinder, error) {
	e := &endFinder{f: f, buf: make([]byte, 4<<10)}
	if f.Arch() == symfile.ArchX86 {
		return e, e.findStartsOnX86()
	}
	rowLen := map[string]int{symfile.ArchX64: 12, symfile.ArchARM64: 8}[f.Arch()]
	d := f.Dirs[DirException]
	if rowLen == 0 || d.RVA == 0 {
		return e, nil
	}
	b, err := f.table(d.RVA, int64(d.Size), f.DirOff(DirException), "unwind table")
	for ; len(b) >= rowLen; b = b[rowLen:] {
		e.rows = append(e.rows, tableRow{start: le.Uint32(b), end: le.Uint32(b[4:]), unwind: le.Uint32(b[rowLen-4:])})
	}
	slices.SortFunc(e.rows, func(a, b tableRow) int { return cmp.Compare(a.start, b.start) })
	return e, err
}

// findStartsOnX86 finds the targets of calls and the prologues that allow hot patches, because the libraries of Windows have no padding
// in front of their private functions. If other bytes look like them, a function only loses its tail.
func (e *endFinder) findStartsOnX86() error {
	const call, prologue, length, maxStarts = 0xe8, "\x8b\xff\x55\x8b\xec", 5, 1 << 20
	starts, left := map[uint64]bool{}, e.f.size // sections may overlap
	for n := range e.f.Sections {
		s := &e.f.Sections[n]
		for code := s.memory(); s.HasCode() && left > 0 && len(starts) < maxStarts; {
			b, err := e.read(s, code)
			if err != nil {
				return err
			}
			if len(b) < length {
				break
			}
			for ; len(b) >= length; b, code.Start, left = b[1:], code.Start+1, left-1 {
				if string(b[:length]) == prologue {
					starts[code.Start] = true
				} else if distance := le.Uint32(b[1:]); b[0] == call && distance != 0 && uint32(code.Start)+length+distance < e.f.SizeOfImage {
					starts[uint64(uint32(code.Start)+length+distance)] = true
				}
			}
		}
	}
	e.starts = slices.Sorted(maps.Keys(starts))
	return nil
}

// find returns the end of the function that starts at the start of room and ends within it. The table of functions has neither
// leaf functions nor those of x86. They end at the next row, start or padding.
func (e *endFinder) find(s *Section, room symfile.Range) (uint64, error) {
	i, listed := slices.BinarySearchFunc(e.rows, room.Start, func(r tableRow, addr uint64) int { return cmp.Compare(uint64(r.start), addr) })
	if !listed {
		if i < len(e.rows) {
			room.End = min(room.End, uint64(e.rows[i].start))
		}
		if next, _ := slices.BinarySearch(e.starts, room.Start+1); next < len(e.starts) {
			room.End = min(room.End, e.starts[next])
		}
		return e.padding(s, room)
	}
	listedEnd := e.endOnX64
	if e.f.Arch() == symfile.ArchARM64 {
		listedEnd = e.endOnARM64
	}
	end, err := listedEnd(e.rows[i:], room.End)
	return min(max(end, room.Start+1), room.End), err
}

// endOnX64 returns the end of the first row, and of the rows that continue its function. Compilers start such a row if a
// function saves more registers after its prolog.
func (e *endFinder) endOnX64(rows []tableRow, limit uint64) (uint64, error) {
	const chained = 4 << 3 // UNW_FLAG_CHAININFO
	end := rows[0].end
	for _, r := range rows[1:] {
		if r.start != end || uint64(end) >= limit {
			break
		}
		if r.unwind&1 == 0 { // an odd address refers to another row
			if head, err := e.word(r.unwind); err != nil || head&chained == 0 {
				return uint64(end), err
			}
		}
		end = r.end
	}
	return uint64(end), nil
}

// endOnARM64 returns the end of the first row. Its length, in instructions, is packed into the row or starts the unwind data.
func (e *endFinder) endOnARM64(rows []tableRow, _ uint64) (uint64, error) {
	r := rows[0]
	if r.unwind&3 != 0 {
		return uint64(r.start) + 4*uint64(r.unwind>>2&0x7ff), nil
	}
	head, err := e.word(r.unwind)
	return uint64(r.start) + 4*uint64(head&0x3ffff), err
}

// word returns the 32 bits at a relative address, or 0 if the file does not have them.
func (e *endFinder) word(rva uint32) (uint32, error) {
	s := e.f.sectionAt(rva)
	if s == nil {
		return 0, nil
	}
	b, err := e.read(s, symfile.RangeAt(uint64(rva), 4))
	if len(b) < 4 {
		return 0, err
	}
	return le.Uint32(b), nil
}

// padding returns the end of the first of two int3 instructions in room, with which linkers for x86 and x64 fill the gaps between
// functions. Without them, it returns the end of room. If the bytes are part of an instruction, the function only loses its tail.
func (e *endFinder) padding(s *Section, room symfile.Range) (uint64, error) {
	if arch := e.f.Arch(); arch != symfile.ArchX86 && arch != symfile.ArchX64 {
		return room.End, nil
	}
	for at := room.Start + 1; ; {
		b, err := e.read(s, symfile.Range{Start: at, End: room.End})
		if i := bytes.Index(b, []byte{0xcc, 0xcc}); i >= 0 {
			return min(at+uint64(i)+1, room.End), nil // a call that never returns is followed by one int3
		}
		if len(b) < len(e.buf) {
			return room.End, err
		}
		at += uint64(len(b) - 1)
	}
}

// read returns the first bytes of r, which starts in s. They are valid until the next call.
func (e *endFinder) read(s *Section, r symfile.Range) ([]byte, error) {
	n, err := e.f.Content(s).ReadAt(e.buf[:min(r.Size(), uint64(len(e.buf)))], int64(r.Start)-int64(s.VirtualAddress))
	if err == io.EOF {
		err = nil
	}
	return e.buf[:n], err
}

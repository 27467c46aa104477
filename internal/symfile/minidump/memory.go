package minidump

import (
	"fmt"
	"io"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/assembly"
)

const (
	streamMemory   = 5
	streamMemory64 = 9
	maxRanges      = 1 << 20
)

// Memory returns the memory of the process that r, a dump of size bytes, holds. There may be none.
// Sources: MINIDUMP_MEMORY_LIST and MINIDUMP_MEMORY64_LIST of minidumpapiset.h.
func Memory(r io.ReaderAt, size int64) (*assembly.Memory, error) {
	streams, err := readDirectory(r, size)
	if err != nil {
		return nil, err
	}
	var d Dump
	if err := d.readSystem(r, size, streams[streamSys]); ignoreDamage(err) != nil {
		return nil, err
	}
	ranges, err := readMemory64(r, size, streams[streamMemory64])
	if err != nil {
		return nil, err
	}
	rows, err := readList(r, size, streams[streamMemory], 16, maxRanges, "memory ranges")
	if err != nil {
		return nil, err
	}
	for row := range slices.Chunk(rows, 16) {
		ranges = appendRange(ranges, row)
	}
	// Not every writer repeats the stacks in the list of memory.
	if rows, err = readList(r, size, streams[streamThreads], threadLen, maxThreads, "threads"); ignoreDamage(err) != nil {
		return nil, err
	}
	for row := range slices.Chunk(rows, threadLen) {
		ranges = appendRange(ranges, row[24:])
	}
	for i := range ranges {
		ranges[i].Addr = d.address(ranges[i].Addr)
	}
	return assembly.NewMemory(r, size, ranges), nil
}

// appendRange decodes a MINIDUMP_MEMORY_DESCRIPTOR. In a full dump, those of stacks have no place in the file.
func appendRange(ranges []assembly.Range, row []byte) []assembly.Range {
	if at := placeAt(row[8:]); at.off != 0 {
		return append(ranges, assembly.Range{Addr: le.Uint64(row), Size: uint64(at.size), Off: at.off})
	}
	return ranges
}

// readMemory64 reads the list of a full dump, whose ranges lie one behind the other.
func readMemory64(r io.ReaderAt, size int64, at place) (ranges []assembly.Range, err error) {
	if at.size == 0 {
		return nil, nil
	}
	head, err := symfile.Read(r, size, at.off, 16, "memory list", ErrHeader)
	if err != nil {
		return nil, err
	}
	count := le.Uint64(head)
	if count > maxRanges {
		return nil, damaged(at.off, "number of memory ranges", fmt.Sprint(count), fmt.Sprintf("at most %d", maxRanges))
	}
	rows, err := symfile.Read(r, size, at.off+16, 16*int64(count), "memory list", ErrHeader)
	for off := le.Uint64(head[8:]); len(rows) > 0 && off < uint64(size); rows = rows[16:] {
		n := min(le.Uint64(rows[8:]), uint64(size)-off)
		ranges = append(ranges, assembly.Range{Addr: le.Uint64(rows), Size: n, Off: int64(off)})
		off += n
	}
	return ranges, err
}

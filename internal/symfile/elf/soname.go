package elf

import (
	"bytes"
	"io"

	"symkeep/internal/symid"
)

const (
	tagSoname  = 14      // DT_SONAME
	maxDynamic = 1 << 20 // bytes of the dynamic section that are read
)

// Soname returns the name by which programs load a shared library. It is empty if the file has none, or if it cannot be read.
// Source: System V ABI, "Dynamic Section".
func (f *File) Soname() string {
	names := f.Section(".dynstr")
	offset, found := f.dynamicValue(tagSoname)
	if !found || names == nil {
		return ""
	}
	buf := make([]byte, symid.MaxName+1)
	n, _ := f.Raw(names).ReadAt(buf, int64(offset))
	if name, _, ended := bytes.Cut(buf[:n], []byte{0}); ended {
		return string(name)
	}
	return ""
}

// dynamicValue returns the value of the first entry with a tag in the dynamic section.
func (f *File) dynamicValue(tag uint64) (value uint64, found bool) {
	dynamic := f.Section(".dynamic")
	if dynamic == nil {
		return 0, false
	}
	size, word := 8, f.Order.Uint64
	if f.Class == Class32 {
		size, word = 4, func(b []byte) uint64 { return uint64(f.Order.Uint32(b)) }
	}
	entries, _ := io.ReadAll(io.LimitReader(f.Raw(dynamic), maxDynamic))
	for ; len(entries) >= 2*size && word(entries) != 0; entries = entries[2*size:] {
		if word(entries) == tag {
			return word(entries[size:]), true
		}
	}
	return 0, false
}

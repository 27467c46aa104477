package elf

import (
	"bytes"
	"cmp"
	"strings"

	"symkeep/internal/symfile/assembly"
)

// A peeker follows pointers in the memory of a dumped process. Memory that it cannot read counts as zeros, so the caller checks err
// only at the end.
type peeker struct {
	f      *File
	memory *assembly.Memory
	err    error // the first error of the file
}

func (f *File) newPeeker() *peeker { return &peeker{f: f, memory: f.CoreMemory()} }

func (r *peeker) auxiliary(key uint64) uint64 {
	value, err := r.f.auxiliary(key)
	r.err = cmp.Or(r.err, err)
	return value
}

// bytes returns up to limit bytes from addr on.
func (r *peeker) bytes(addr, limit uint64) []byte {
	b := make([]byte, r.memory.Held(addr, limit))
	_, err := r.memory.ReadAt(b, int64(addr))
	r.err = cmp.Or(r.err, err)
	return b
}

// word returns word i of the structure at addr, or 0.
func (r *peeker) word(addr, i uint64) uint64 {
	size := r.f.wordSize()
	if b := r.bytes(addr+i*size, size); uint64(len(b)) == size {
		return r.f.word(b)
	}
	return 0
}

func (r *peeker) text(addr uint64) string {
	text, _, _ := bytes.Cut(r.bytes(addr, maxPath), []byte{0})
	return strings.ToValidUTF8(string(text), "\uFFFD")
}

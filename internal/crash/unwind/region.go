package unwind

import (
	"encoding/binary"
	"iter"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// A region is stack memory from a dump.
type region struct {
	start uint64
	data  []byte
}

// stacksOf returns the non-empty stacks of a thread.
func stacksOf(t *api.CrashThread) []region {
	stacks := []region{{uint64(t.StackAt), t.Stack}, {uint64(t.InterruptedAt), t.Interrupted}}
	if t.Go != nil {
		stacks = append(stacks, region{uint64(t.Go.StackAt), t.Go.Stack})
	}
	return slices.DeleteFunc(stacks, func(r region) bool { return len(r.data) == 0 })
}

// words yields the offset and the value of each aligned word.
func (r region) words(arch *cfi.Arch) iter.Seq2[uint64, uint64] {
	return func(yield func(uint64, uint64) bool) {
		for offset := -r.start % arch.Word; offset+arch.Word <= uint64(len(r.data)); offset += arch.Word {
			if !yield(offset, r.wordAt(arch, offset)) {
				return
			}
		}
	}
}

// wordAt returns the word at an offset, or 0 if it is outside the region.
func (r region) wordAt(arch *cfi.Arch, offset uint64) uint64 {
	size := uint64(len(r.data))
	switch {
	case offset >= size || size-offset < arch.Word:
		return 0
	case arch == cfi.X86:
		return uint64(binary.LittleEndian.Uint32(r.data[offset:]))
	}
	return binary.LittleEndian.Uint64(r.data[offset:])
}

func putWord(arch *cfi.Arch, b []byte, value uint64) {
	if arch == cfi.X86 {
		binary.LittleEndian.PutUint32(b, uint32(value))
	} else {
		binary.LittleEndian.PutUint64(b, value)
	}
}

// withoutEnvironment cuts the arguments and environment variables off the main stack of a Linux process. They follow the bytes that
// AT_RANDOM points to. Minidumps don't always record the auxiliary vector, so this searches the stack for it. See getauxval(3).
func (r region) withoutEnvironment(arch *cfi.Arch) region {
	const atPageSize, atRandom, maxEntries = 6, 25, 32
	pageSizes := []uint64{4 << 10, 16 << 10, 64 << 10}
	for offset, key := range r.words(arch) {
		if key != atPageSize || !slices.Contains(pageSizes, r.wordAt(arch, offset+arch.Word)) {
			continue
		}
		for i := range uint64(maxEntries) {
			entry := offset + 2*i*arch.Word
			end := r.wordAt(arch, entry+arch.Word) - r.start
			if r.wordAt(arch, entry) == atRandom && end > entry && end <= uint64(len(r.data)) {
				return region{r.start, r.data[:end]}
			}
		}
	}
	return r
}

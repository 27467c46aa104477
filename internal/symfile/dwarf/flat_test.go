package dwarf_test

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"symkeep/internal/symfile/dwarf"
)

// otherOrder is little-endian, but the walk does not recognize it, and so reads each attribute by itself.
type otherOrder struct{ binary.ByteOrder }

// TestFlatEntries expects the same facts and faults with and without the fast path, for random units with random damage.
func TestFlatEntries(t *testing.T) {
	forms := []struct{ form, size int }{{0x0b, 1}, {0x1e, 16}, {0x0e, 4}, {0x1f, 4}, {0x10, 4}, {0x11, 1}, {0x12, 2}, {0x13, 4}, {0x14, 8}, {0x25, 1}, {0x27, 3}, {0x0f, 1}, {0x19, 0}}
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		abbrev, sizes := declare(1, 0x11, 1), make([]int, 135)
		for code := 2; code < len(sizes); code++ {
			var pairs []uint64
			for range r.IntN(9) {
				f := forms[r.IntN(len(forms))]
				pairs, sizes[code] = append(pairs, 3, uint64(f.form)), sizes[code]+f.size
			}
			abbrev = append(binary.AppendUvarint(abbrev, uint64(code)), declare(0, byte(1+r.IntN(0x30)), byte(code%2), pairs...)[1:]...)
		}
		entries, depth := []byte{1}, 1
		for range 200 {
			code := 120 + r.IntN(15)
			entries = append(binary.AppendUvarint(entries, uint64(code)), make([]byte, sizes[code])...)
			for depth += code % 2; depth > 1 && r.IntN(2) == 0; depth-- {
				entries = append(entries, 0)
			}
		}
		entries = append(entries, make([]byte, depth)...)
		sound := unit4(entries...)
		for range seed % 3 {
			entries[r.IntN(len(entries))] = []byte{0, 1, 2, 3, 4, 0x80, 0xff}[r.IntN(7)]
		}
		f := file(slices.Concat(unit4(entries...), sound), abbrev).with("str_offsets", make([]byte, 8))
		got, err := dwarf.Walk(f, "")
		f.order = otherOrder{le}
		want, _ := dwarf.Walk(f, "")
		if err != nil || fmt.Sprint(got) != fmt.Sprint(want) || seed%3 == 0 && got.Entries != 402 {
			t.Fatalf("seed %d: Walk = %+v, %v, want %+v", seed, got, err, want)
		}
	}
}

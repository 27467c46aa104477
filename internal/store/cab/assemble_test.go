package cab_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"symkeep/internal/store/cab"
)

func blocksOf(raw []byte) (blocks []byte) {
	for group := range slices.Chunk(raw, cab.GroupSize) {
		blocks = cab.AppendBlocks(blocks, group)
	}
	return blocks
}

// TestAssemble expects the file of a Writer, in each container, however the blocks are divided.
func TestAssemble(t *testing.T) {
	for _, size := range []int{1, cab.BlockSize + 1, cab.GroupSize, 3*cab.GroupSize + 5} {
		raw, o := mixed(size, 1), cab.Options{RawSize: int64(size), Name: "a.pdb", Workers: 2}
		blocks := blocksOf(raw)
		for _, tt := range []struct {
			cabRaw, cabFile int64
			perWrite        int
		}{{cab.MaxCabRaw, cab.MaxCabFile, 7}, {0, cab.MaxCabFile, 1000}, {cab.MaxCabRaw, 0, 1}} {
			w, _ := cab.NewWriterLimits(new(memFile), o, tt.cabRaw, tt.cabFile)
			w.Write(raw)
			want, _ := w.Close()
			f := new(memFile)
			w, _ = cab.NewWriterLimits(f, o, tt.cabRaw, tt.cabFile)
			a := cab.AssemblerOf(w)
			for from, to, n := 0, 0, 1; to < len(blocks); n++ {
				packed, _, err := cab.FirstBlock(blocks[to:])
				if err != nil {
					t.Fatal(err)
				}
				if to += packed; n%tt.perWrite == 0 || to == len(blocks) {
					a.Write(blocks[from:to])
					from = to
				}
			}
			if got, err := a.Close(); err != nil || got != want {
				t.Fatalf("%d bytes, %+v: Close = %+v, %v, want %+v", size, tt, got, err, want)
			}
			if _, err := cab.VerifyRaw(t.Context(), f, want.PackedSize); err != nil {
				t.Errorf("%d bytes, %+v: VerifyRaw = %v", size, tt, err)
			}
		}
	}
}

// FuzzAssemble expects that an Assembler refuses blocks, or writes a file that another decoder reads.
func FuzzAssemble(f *testing.F) {
	const size = cab.BlockSize + 100
	good := blocksOf(records(size, 1))
	flipped := bytes.Clone(good)
	flipped[40] ^= 1
	for _, blocks := range [][]byte{good, flipped, good[:len(good)-1], good[1:], slices.Concat(good, good), blocksOf(records(100, 1)), nil} {
		f.Add(blocks, uint16(size-1))
	}
	f.Fuzz(func(t *testing.T, blocks []byte, last uint16) {
		file := new(memFile)
		a, _ := cab.NewAssembler(file, cab.Options{RawSize: int64(last) + 1, Name: "a"})
		a.Write(blocks)
		info, err := a.Close()
		if errors.Is(err, cab.ErrCorrupt) || errors.Is(err, cab.ErrSize) {
			return
		}
		if got, verr := cab.VerifyRaw(t.Context(), file, info.PackedSize); err != nil || verr != nil || got != info {
			t.Errorf("Close = %+v, %v, but VerifyRaw = %+v, %v", info, err, got, verr)
		}
	})
}

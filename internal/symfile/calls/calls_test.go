package calls_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"

	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

const start = 0x1000

func find(t *testing.T, arch *cfi.Arch, code []byte) (sites []calls.Site) {
	t.Helper()
	image := calls.Image{Arch: arch, Slot: func(uint64) calls.Callee { return calls.Callee{Kind: calls.Import} },
		Sections: []calls.Section{{Start: start, Content: io.NewSectionReader(bytes.NewReader(code), 0, int64(len(code)))}}}
	if err := image.Find(slices.Values([]uint64{start}), func(s calls.Site) { sites = append(sites, s) }); err != nil {
		t.Fatal(err)
	}
	return sites
}

// TestLongCode has calls of a stub at its end, so that some of them cross the bounds of the pieces that are read.
func TestLongCode(t *testing.T) {
	const count, size = 120_000, 5
	var code []byte
	for i := range count {
		code = binary.LittleEndian.AppendUint32(append(code, 0xe8), uint32((count-1-i)*size))
	}
	found := map[uint64]int{}
	for _, s := range find(t, cfi.X64, append(code, 0xff, 0x25, 0, 0, 0, 0)) {
		if s.Kind == calls.Import && !s.Jump {
			found[s.End]++
		}
	}
	for end := uint64(start + size); end <= start+count*size; end += size {
		if found[end] != 1 {
			t.Fatalf("%d calls of the import end at %#x, want 1", found[end], end)
		}
	}
}

func TestIndirectCalls(t *testing.T) {
	for _, code := range []string{"\xff\xd0", "\x41\xff\xd3", "\xff\x10", "\xff\x50\x08", "\xff\x14\x24", "\xff\x54\x24\x08", "\xff\x90\x00\x01\x00\x00",
		"\xff\x14\xc5\x00\x01\x00\x00", "\xff\x94\x24\x00\x01\x00\x00"} {
		if got, want := find(t, cfi.X64, []byte(code)), []calls.Site{{End: start + uint64(len(code))}}; !slices.Equal(got, want) {
			t.Errorf("Find(%x) = %v, want %v", code, got, want)
		}
	}
}

func FuzzFind(f *testing.F) {
	f.Add(uint8(1), []byte("\xe8\x02\x00\x00\x00\xeb\xf9\xf3\x0f\x1e\xfa\xf2\xff\x25\x00\x00\x00\x00"))
	f.Add(uint8(2), []byte("\x01\x00\x00\x94\x10\x00\x00\x90\x11\x02\x40\xf9\x20\x02\x1f\xd6"))
	f.Fuzz(func(t *testing.T, arch uint8, code []byte) {
		last := uint64(start)
		for _, s := range find(t, []*cfi.Arch{cfi.X86, cfi.X64, cfi.ARM64}[arch%3], code) {
			if s.End < last || s.End > start+uint64(len(code)) {
				t.Fatalf("site %v after one that ends at %#x, want it in order and in the code", s, last)
			}
			last = s.End
		}
	})
}

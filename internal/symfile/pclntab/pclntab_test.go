package pclntab_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"

	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/pclntab"
	"symkeep/internal/symfile/symfiletest"
)

const (
	base, code, data = 0x400000, 0x401000, 0x402000

	// Offsets in the data.
	names, units, files, values, funcs, trees, module = 0x48, 0x60, 0x68, 0x78, 0xa0, 0x110, 0x140
)

// program returns the data of a program of Go 1.20 with one function, which starts 0x20 bytes into the code. It has inlined g,
// and g has inlined h. treesWord is the field of moduledata that points to the inline trees.
func program(treesWord int) []byte {
	b := make([]byte, module+8*48)
	put := func(at int, value any) {
		if _, err := binary.Encode(b[at:], binary.LittleEndian, value); err != nil {
			panic(err)
		}
	}
	put(0, []uint64{0x0801_0000_fffffff1, 1, 2, 0, names, units, files, values, funcs})
	copy(b[names:], "main.f\x00main.g\x00main.h\x00")
	put(units, []uint32{0, 5})
	copy(b[files:], "a.go\x00b.go\x00")
	copy(b[values+1:], []byte{2, 4, 2, 8, 0})        // the files 0 and 1
	copy(b[values+6:], []byte{22, 4, 20, 4, 20, 4})  // the lines 10, 20 and 30
	copy(b[values+13:], []byte{0, 4, 2, 4, 2, 4, 0}) // no call, and the calls 0 and 1
	put(funcs, []uint32{0, 12, 16, 0, 0, 0, 0, 0, 1, 6, 3, 0, 0, 4 << 24, 0, 0, 13, 0, 0, 0, 0})
	put(trees, []uint32{0, 7, 0, 0, 0, 14, 4, 0})
	put(module, uint64(data))
	put(module+8*17, []uint64{2, 2, 0, code + 0x20, 0, code + 0x20})
	put(module+8*treesWord, uint64(data+trees))
	return b
}

func find(t *testing.T, b []byte, pointers func(set func(addr, value uint64)) error) *pclntab.Table {
	t.Helper()
	section := func(b []byte) *io.SectionReader { return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))) }
	table, err := pclntab.Find(pclntab.Program{Base: base, Order: binary.LittleEndian, Pointers: pointers, Sections: []pclntab.Section{
		{Addr: code, Content: section(make([]byte, 0x100)), Code: true},
		{Addr: data, Content: section(b)},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func read(t *testing.T, b []byte, pointers func(set func(addr, value uint64)) error) (functions []string, damaged int) {
	t.Helper()
	table := find(t, b, pointers)
	if table == nil {
		return nil, 0
	}
	var got symfiletest.Recorder
	damaged, err := table.Functions(&got)
	if err != nil {
		t.Fatal(err)
	}
	return got.Functions, damaged
}

func TestFunctions(t *testing.T) {
	const lines = "main.f@1020 1020-102c | 1020 a.go:10, 1024 b.go:20, 1028 b.go:30"
	const calls = lines + " | 0 main.g a.go:10 1024-102c, 1 main.h b.go:20 1028-102c"
	circular, unrelocated := program(40), program(40)
	circular[trees+8] = 8 // h calls g
	clear(unrelocated[module : module+8])
	withSize := program(43)
	withSize[module+8*38] = 0x50 // typedesclen of Go 1.27, which points to nothing
	for _, tt := range []struct {
		name     string
		data     []byte
		pointers func(set func(addr, value uint64)) error
		want     []string
	}{
		{"inlined calls", program(40), nil, []string{calls}},
		{"another version of moduledata", program(43), nil, []string{calls}},
		{"a size before the pointer", withSize, nil, []string{calls}},
		{"no pointer to the trees", program(30), nil, []string{lines}},
		{"circular tree", circular, nil, []string{lines}},
		{"pointer in a relocation", unrelocated, func(set func(addr, value uint64)) error { set(data+module, data); return nil }, []string{calls}},
		{"no moduledata", program(40)[:module], nil, nil},
	} {
		if got, damaged := read(t, tt.data, tt.pointers); damaged != 0 || !slices.Equal(got, tt.want) {
			t.Errorf("%s: %d damaged and %q, want %q", tt.name, damaged, got, tt.want)
		}
	}
}

// withFrame returns a program whose function has a frame of 32 bytes after its first instruction, and has the flags.
func withFrame(flags byte) []byte {
	b := program(40)
	copy(b[values+20:], []byte{2, 4, 64, 8, 0})
	b[funcs+28], b[funcs+53] = 20, flags
	return b
}

func TestRules(t *testing.T) {
	const writesSP = 2
	for _, tt := range []struct {
		arch        *cfi.Arch
		flags       byte
		entry, body string
	}{
		{cfi.X64, 0, "rsp=rsp+8 rip=[rsp]", "rbp=[rsp+24] rsp=rsp+40 rip=[rsp+32]"},
		{cfi.X86, 0, "esp=esp+4 ebp=? eip=[esp]", "esp=esp+36 ebp=? eip=[esp+32]"},
		{cfi.ARM64, 0, "pc=lr", "fp=[sp-8] sp=sp+32 pc=[sp]"},
		{cfi.X64, writesSP, cfi.ErrUnknown.Error(), cfi.ErrUnknown.Error()},
	} {
		got := symfiletest.Rules{Arch: tt.arch}
		covered, err := find(t, withFrame(tt.flags), nil).Rules(tt.arch, &got)
		if err != nil || covered.Size() != 12 || got.At(0x1020) != tt.entry || got.At(0x102b) != tt.body {
			t.Errorf("rules %q and %q for %d bytes, %v, want %q and %q for 12", got.At(0x1020), got.At(0x102b), covered.Size(), err, tt.entry, tt.body)
		}
	}
}

func FuzzFunctions(f *testing.F) {
	for _, magic := range []byte{0xf1, 0xf0, 0xfa} {
		f.Add(append([]byte{magic}, withFrame(0)[1:]...))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		read(t, b, nil)
		if table := find(t, b, nil); table != nil {
			table.Rules(cfi.X64, new(symfiletest.Rules))
		}
	})
}

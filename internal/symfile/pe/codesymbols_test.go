package pe_test

import (
	"bytes"
	"encoding/binary"
	"os"
	"slices"
	"testing"

	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/symfiletest"
)

func codeSymbolsOf(t *testing.T, image []byte) []string {
	t.Helper()
	var got symfiletest.Recorder
	if err := open(t, image).CodeSymbols(&got); err != nil {
		t.Fatal(err)
	}
	return got.Symbols
}

func TestCOFFSymbols(t *testing.T) {
	image, err := os.ReadFile("testdata/mingw.dll")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"entry 105a+0 <109c global", "sum 1000+0 <109c global", "twice 1050+0 <109c"}
	if got := codeSymbolsOf(t, image); !slices.Equal(got, want) {
		t.Errorf("CodeSymbols = %q, want %q", got, want)
	}
}

// withExports returns an image that exports code at 0x1000, 0x1040 and 0x1080, data, and a function of another image. rows is its
// table of functions. The unwind data at 0x2180 describes a function. On x64, the data at 0x2184 continues an earlier row.
func withExports(machine uint16, rows ...uint32) []byte {
	image := symfiletest.PE{Machine: machine}.Bytes()
	put := func(at int, words ...uint32) {
		for i, w := range words {
			binary.LittleEndian.PutUint32(image[at+4*i:], w)
		}
	}
	const rdata, dirs = symfiletest.PERdataOff, symfiletest.PEHeaderOff + 24 + 112
	put(dirs+8*pe.DirExport, 0x2000, 0x100)
	put(dirs+8*pe.DirException, 0x2100, uint32(4*len(rows)))
	put(rdata+20, 5, 5, 0x2028, 0x203c, 0x2050)
	put(rdata+0x28, 0x1000, 0x1040, 0x1080, 0x2180, 0x2060, 0x2060, 0x2062, 0x2067, 0x2069, 0x206b, 1<<16, 2|3<<16, 4)
	copy(image[rdata+0x60:], "a\x00_b@8\x00c\x00d\x00e\x00")
	put(rdata+0x100, rows...)
	put(rdata+0x180, 5, 0x21)
	copy(image[symfiletest.PETextOff+0x88:], "\xc3\xcc\xcc\xcc")
	return image
}

func TestExportsEndWithTheirFunctions(t *testing.T) {
	unpadded := withExports(0x14c)
	copy(unpadded[symfiletest.PETextOff+0x10:], "\x8b\xff\x55\x8b\xec\xe8\x36\x00\x00\x00") // a prologue, and a call of 0x1050
	for _, tt := range []struct {
		name  string
		image []byte
		want  []string
	}{
		{"x64", withExports(0x8664, 0x1000, 0x1008, 0x2180, 0x1008, 0x1010, 0x2184, 0x1010, 0x1030, 0x2180, 0x1050, 0x1060, 0x2180),
			[]string{"a 1000+0 <1010 global", "b 1040+0 <1050 global", "c 1080+0 <108a global"}},
		{"ARM64", withExports(0xaa64, 0x1000, 3<<2|1, 0x1040, 0x2180, 0x1090, 1<<2|1),
			[]string{"a 1000+0 <100c global", "b 1040+0 <1054 global", "c 1080+0 <1090 global"}},
		{"x86 without padding", unpadded, []string{"a 1000+0 <1010 global", "b 1040+0 <1050 global", "c 1080+0 <108a global"}},
		{"x86", withExports(0x14c), []string{"a 1000+0 <1040 global", "b 1040+0 <1080 global", "c 1080+0 <108a global"}},
	} {
		if got := codeSymbolsOf(t, tt.image); !slices.Equal(got, tt.want) {
			t.Errorf("%s: CodeSymbols = %q, want %q", tt.name, got, tt.want)
		}
	}
}

func FuzzCodeSymbols(f *testing.F) {
	image, _ := os.ReadFile("testdata/mingw.dll")
	f.Add(image)
	f.Add(withExports(0x8664, 0x1000, 0x1008, 0x2180, 0x1008, 0x1010, 0x2184))
	f.Add(withExports(0xaa64, 0x1000, 3<<2|1, 0x1040, 0x2180))
	f.Fuzz(func(t *testing.T, b []byte) {
		if file, err := pe.Open(bytes.NewReader(b), int64(len(b))); err == nil {
			if err := file.CodeSymbols(new(symfiletest.Recorder)); err != nil {
				t.Errorf("CodeSymbols = %v, want damage to be skipped", err)
			}
		}
	})
}

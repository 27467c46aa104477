package build_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"testing"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

// fixture returns a test file of a parser, such as elf/tiny.so.
func fixture(t testing.TB, name string) []byte {
	t.Helper()
	format, file := path.Split(name)
	b, err := os.ReadFile(path.Join("../../../symfile", format, "testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func section(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// buildAndOpen returns the error of build.Index. An index that was built must open.
func buildAndOpen(t *testing.T, in build.Input) (*addrmap.Index, error) {
	t.Helper()
	var out bytes.Buffer
	if err := build.Index(in, &out); err != nil {
		return nil, err
	}
	x, err := addrmap.Open(bytes.NewReader(out.Bytes()), int64(out.Len()), addrmap.NewCache(1<<20))
	if err != nil {
		t.Fatal(err)
	}
	return x, nil
}

// samples has, for each format, what llvm-nm and llvm-symbolizer or the text of the file say about the function "entry".
var samples = []struct {
	file         string
	base, offset uint64
	place        string
}{
	{"elf/tiny.so", 0, 0x2de, "tiny.c:11"},
	{"elf/tiny.zstd.debug", 0, 0x2de, "tiny.c:11"},
	{"elf/tiny.stripped", 0, 0x2de, "symbol"},
	{"macho/demo", 0x100000000, 0x4c0, "symbol"},
	{"macho/demo.dwarf", 0x100000000, 0x4c0, "app.c:12"},
	{"pe/mingw.dll", 0x6a440000, 0x105a, "tiny.c:11"},
	{"breakpad/full.sym", 0, 0x11c0, "app.c:12"},
}

func TestFormats(t *testing.T) {
	for _, tt := range samples {
		t.Run(tt.file, func(t *testing.T) {
			x, err := buildAndOpen(t, build.Input{File: section(fixture(t, tt.file))})
			if err != nil {
				t.Fatal(err)
			}
			if c, err := x.Candidates("entry", 0); len(c) != 1 || c[0].Start != tt.offset || x.Base() != tt.base {
				t.Errorf("Candidates(entry) = %v, %v with base %#x, want %#x with base %#x", c, err, x.Base(), tt.offset, tt.base)
			}
			at, err := x.Lookup(tt.offset)
			place := fmt.Sprintf("%s:%d", path.Base(at.File), at.Line)
			if at.FromSymbol {
				place = "symbol"
			}
			if at.Function != "entry" || at.Entry != tt.offset || place != tt.place || x.Info().Damaged != 0 {
				t.Errorf("Lookup(%#x) = %+v, %v with %+v, want entry at %s", tt.offset, at, err, x.Info(), tt.place)
			}
		})
	}
}

func TestUUIDSelectsSlice(t *testing.T) {
	first, second := fixture(t, "macho/demo"), fixture(t, "macho/demo.dwarf")
	f, err := macho.Parse(bytes.NewReader(first), int64(len(first)))
	if err != nil {
		t.Fatal(err)
	}
	s, other := &f.Slices[0], symid.GUID{1}
	second = bytes.Replace(second, s.UUID[:], other[:], 1)
	const step = 1 << 16
	fat := make([]byte, 3*step)
	binary.Encode(fat, binary.BigEndian, []uint32{
		0xcafebabe, 2,
		s.CPU, s.SubCPU, step, uint32(len(first)), 12,
		s.CPU, s.SubCPU, 2 * step, uint32(len(second)), 12,
	})
	copy(fat[step:], first)
	copy(fat[2*step:], second)
	for uuid, lines := range map[symid.GUID]bool{s.UUID: false, other: true} {
		if x, err := buildAndOpen(t, build.Input{File: section(fat), UUID: uuid}); err != nil || x.Info().Lines != lines {
			t.Errorf("slice %v: error = %v, want an index for which Lines is %v", uuid, err, lines)
		}
	}
	for _, in := range []build.Input{{File: section(fat)}, {File: section(first), UUID: other}} {
		if _, err := buildAndOpen(t, in); err == nil || !strings.Contains(err.Error(), s.UUID.String()) {
			t.Errorf("slice %v: error = %v, want the UUIDs of the file", in.UUID, err)
		}
	}
}

func TestOtherFormats(t *testing.T) {
	for _, b := range [][]byte{nil, []byte("some text\n"), fixture(t, "wasm/demo.wasm")} {
		if _, err := buildAndOpen(t, build.Input{File: section(b)}); !errors.Is(err, build.ErrFormat) {
			t.Errorf("Index(%.10q) error = %v, want ErrFormat", b, err)
		}
	}
}

// FuzzIndex checks that the writer makes a sound index of whatever the readers pass on.
func FuzzIndex(f *testing.F) {
	for _, s := range samples {
		f.Add(fixture(f, s.file), s.offset)
	}
	f.Add(fixture(f, "portablepdb/Shop.pdb"), uint64(7<<36))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, file []byte, from uint64) {
		_, _ = build.Unwinding(build.Input{File: section(file)}, new(symfiletest.Rules))
		x, err := buildAndOpen(t, build.Input{File: section(file), TempDir: dir})
		if err != nil {
			return
		}
		for offset := from - 200; offset != from+200; offset += 4 {
			at, lookupErr := x.Lookup(offset)
			_, ruleErr := x.Rule(offset)
			if err := errors.Join(lookupErr, ruleErr); err != nil || at.Function != "" && offset-at.Entry >= at.Size {
				t.Fatalf("Lookup(%#x) = %+v, %v", offset, at, err)
			}
		}
	})
}

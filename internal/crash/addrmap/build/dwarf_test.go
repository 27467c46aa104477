package build

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"

	"symkeep/internal/crash/addrmap"
)

func dwarfFixture(t *testing.T, name string) *io.SectionReader {
	if name == "" {
		return nil
	}
	b, err := os.ReadFile("../../../symfile/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

func TestDWARF(t *testing.T) {
	const elf = "elf/testdata/"
	for _, tt := range []struct {
		file, dwz, dwp string
		function       string
		path           string // at the entry of the function
		fromSymbol     bool
		lacksSplit     bool
	}{
		{file: elf + "tiny.zstd.debug", function: "sum", path: "/src/tiny.c"},
		{file: elf + "tiny.zlib-gnu.debug", function: "sum", path: "/src/tiny.c"},
		{file: elf + "tiny.mips", function: "sum", path: "/src/tiny.c"},
		{file: elf + "sup.so", dwz: elf + "sup.dwz", function: "entry", path: "/src/tiny.c"},
		{file: elf + "sup.so", function: "entry", path: "tiny.c", fromSymbol: true},
		{file: elf + "split5.so", dwp: elf + "split5.dwp", function: "sum", path: "/src/tiny.c"},
		{file: elf + "split5.so", function: "sum", path: "/src/tiny.c", fromSymbol: true, lacksSplit: true},
		{file: elf + "split4.so", dwp: elf + "split5.dwp", function: "sum", path: "/src/tiny.c", fromSymbol: true, lacksSplit: true},
		{file: "pe/testdata/mingw.dll", function: "sum", path: "/src/tiny.c"},
		{file: "macho/testdata/demo.dwarf", function: "main", path: ".c"},
	} {
		var out bytes.Buffer
		if err := Index(Input{File: dwarfFixture(t, tt.file), Dwz: dwarfFixture(t, tt.dwz), Dwp: dwarfFixture(t, tt.dwp)}, &out); err != nil {
			t.Fatalf("%+v: %v", tt, err)
		}
		x, err := addrmap.Open(bytes.NewReader(out.Bytes()), int64(out.Len()), addrmap.NewCache(1<<20))
		if err != nil {
			t.Fatal(err)
		}
		if got := x.Info().LacksSplit; got != tt.lacksSplit {
			t.Errorf("%+v: LacksSplit = %t", tt, got)
		}
		candidates, err := x.Candidates(tt.function, 0)
		if len(candidates) != 1 {
			t.Fatalf("%+v: Candidates() = %v, %v, want one", tt, candidates, err)
		}
		entry := candidates[0].Start
		at, err := x.Lookup(entry)
		if err != nil || at.Function != tt.function || !strings.HasSuffix(at.File, tt.path) || at.Line == 0 || at.FromSymbol != tt.fromSymbol {
			t.Errorf("%+v: Lookup(%#x) = %+v, %v", tt, entry, at, err)
		}
	}
}

func TestRefusedDWARF(t *testing.T) {
	const elf = "elf/testdata/"
	for want, in := range map[string]Input{
		"relocatable":               {File: dwarfFixture(t, elf+"tiny.ko")},
		"dwz file: found build IDs": {File: dwarfFixture(t, elf+"alt.so"), Dwz: dwarfFixture(t, elf+"sup.dwz")},
		"dwp file: magic":           {File: dwarfFixture(t, elf+"split5.so"), Dwp: dwarfFixture(t, elf+"tiny.c")},
	} {
		if err := Index(in, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Index() error = %v, want one with %q", err, want)
		}
	}
}

func TestUnreadable(t *testing.T) {
	isUnreadable := unreadable(addrmap.NewWriter(Readable))
	for name, want := range map[string]bool{"_Z1Xv": false, "X": false, "_Z1fIXsr": true} {
		if got := isUnreadable([]byte(name)); got != want {
			t.Errorf("unreadable(%q) = %v, want %v", name, got, want)
		}
	}
}

package functions_test

import (
	"bytes"
	std "debug/dwarf"
	stdelf "debug/elf"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/dwarf/functions"
)

const (
	tagTypeUnit = 0x41
	atDWOID     = 0x2131
)

var version4 = format{4, 8, 4, usual.order}

// unitsOf returns the unit of each source file.
func unitsOf(t testing.TB, f dwarf.File, common *functions.Common) map[string]string {
	t.Helper()
	units := map[string]string{}
	err := functions.SourceFiles(f, common, func(s functions.SourceFile) error {
		units[s.Path] = s.Unit
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return units
}

// table adds a line table. names is the end of its header.
func (f *file) table(names string, program ...byte) attr {
	header := join([]byte{1, 1, 1, 0xfb, 14, 1}, []byte(names))
	table := f.number(2, uint64(f.version))
	if f.version >= 5 {
		table = append(table, 8, 0)
	}
	table = join(table, f.number(f.offSize, uint64(len(header))), header, program)
	return f.offset(atStmtList, f.add("line", f.length(len(table)), table))
}

// mainUnit adds the unit /src/m.c.
func (f *file) mainUnit(lines attr) {
	f.addUnit(entry(tagUnit, f.name("m.c"), inline(atCompDir, "/src"), lines))
}

func TestSourceFiles(t *testing.T) {
	eachFormat(t, func(t *testing.T, f *file) {
		lines := f.lines()
		f.addUnit(entry(tagTypeUnit, lines))
		f.addUnit(entry(tagPartial, lines))
		f.mainUnit(lines)
		f.addUnit(entry(tagUnit, f.name(`C:\s\n.c`), inline(atCompDir, `C:\b`)))
		want := map[string]string{"/src/main.c": "/src/m.c", "/src/inc/lib.h": "/src/m.c", "/src/m.c": "/src/m.c", `C:\s\n.c`: `C:\s\n.c`}
		if got := unitsOf(t, f, nil); !maps.Equal(got, want) {
			t.Errorf("SourceFiles = %q, want %q", got, want)
		}
	})
}

func TestSourceFilesOfOddTables(t *testing.T) {
	for name, tt := range map[string]struct {
		format
		names string
		want  []string // besides the unit
	}{
		"roots and dots": {version4, "/abs\x00sub\x00\x00a.h\x00\x01\x00\x00b.h\x00\x02\x00\x00/c.h\x00\x00\x00\x00../d.c\x00\x00\x00\x00\x00",
			[]string{"/abs/a.h", "/c.h", "/src/../d.c", "/src/sub/b.h"}},
		"cut off":                     {version4, "inc\x00\x00a.c\x00", nil},
		"empty name":                  {usual, "\x01\x01\x08\x01/w\x00" + "\x01\x01\x08\x02\x00a.c\x00", []string{"/w/a.c"}},
		"endless names without bytes": {usual, "\x01\x01\x19" + string(uleb(math.MaxUint64, 0)), nil},
	} {
		f := newFile(tt.format)
		f.mainUnit(f.table(tt.names))
		got, want := slices.Sorted(maps.Keys(unitsOf(t, f, nil))), slices.Sorted(slices.Values(append(tt.want, "/src/m.c")))
		if !slices.Equal(got, want) {
			t.Errorf("%s: SourceFiles = %q, want %q", name, got, want)
		}
	}
}

func TestSourceSums(t *testing.T) {
	f, sum, enough := newFile(usual), "0123456789abcdef", errors.New("enough")
	f.mainUnit(f.table("\x01\x01\x08\x01/w\x00" + "\x02\x01\x08\x05\x1e\x02" + "a.c\x00" + strings.Repeat("\x00", 16) + "b.c\x00" + sum))
	var got []string
	err := functions.SourceFiles(f, nil, func(s functions.SourceFile) error {
		got = append(got, s.Sum)
		if len(got) == 2 {
			return enough
		}
		return nil
	})
	if want := []string{"", sum}; !slices.Equal(got, want) || !errors.Is(err, enough) {
		t.Errorf("sums = %q, %v, want %q and the error of the visit", got, err, want)
	}
}

// TestUnitsWithoutFile has units that do not name the file that was compiled.
func TestUnitsWithoutFile(t *testing.T) {
	skeleton := entry(tagUnit, number(atDWOID, 7))
	for _, tt := range []struct {
		name string
		root die
		want map[string]string // unit by file
	}{
		{"skeleton", skeleton, map[string]string{"/a.h": "/m.cc", "/m.cc": "/m.cc", "/vector": "/m.cc"}},
		{"headers only", skeleton, map[string]string{"/a.h": "/a.h"}},
		{"Go", entry(tagUnit, number(atLanguage, langGo), inline(atName, "gopkg.in/yaml.v3")), map[string]string{"/a.go": "/a.go", "/b.go": "/b.go"}},
		{"part of dwz", entry(tagPartial), map[string]string{"/a.h": ""}},
	} {
		f, names := newFile(version4), "\x00" // no folders
		for _, name := range slices.Sorted(maps.Keys(tt.want)) {
			names += name + "\x00\x00\x00\x00"
		}
		f.addUnit(entry(tt.root.tag, append(tt.root.attrs, f.table(names+"\x00"))...))
		if got := unitsOf(t, f, nil); !maps.Equal(got, tt.want) {
			t.Errorf("%s: units = %q, want %q", tt.name, got, tt.want)
		}
	}
}

// TestUnitsWithLines has one unit without a line table, and a visitor that has seen enough.
func TestUnitsWithLines(t *testing.T) {
	f := newFile(usual)
	f.addUnit(entry(tagUnit, f.name("x")))
	for _, name := range []string{"a.c", "", "/b.c"} {
		f.addUnit(entry(tagUnit, f.name(name), inline(atCompDir, "/src"), f.lines()))
	}
	for most, want := range map[int][]string{9: {"/src/a.c", "", "/b.c"}, 1: {"/src/a.c"}} {
		var got []string
		functions.UnitsWithLines(f, func(name string, _ uint64) bool { got = append(got, name); return len(got) < most })
		if !slices.Equal(got, want) {
			t.Errorf("UnitsWithLines = %q, want %q", got, want)
		}
	}
}

// withoutTemp makes the creation of temporary files fail.
func withoutTemp(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	t.Setenv("TMPDIR", missing)
	t.Setenv("TMP", missing)
}

// TestSourceFilesOfManyUnits has more units than the reader caches, in sections that it reads as streams.
func TestSourceFilesOfManyUnits(t *testing.T) {
	const units = 10000
	f := newFile(version4)
	for i := range units {
		f.addUnit(entry(tagUnit, inline(atName, fmt.Sprintf("%0100d.c", i)), f.table(fmt.Sprintf("\x00%0100d.h\x00\x00\x00\x00\x00", i))))
	}
	withoutTemp(t)
	if got := len(unitsOf(t, f, nil)); got != 2*units {
		t.Errorf("SourceFiles names %d files, want %d", got, 2*units)
	}
}

// unmerged has the units of two files in two sections, like a kernel module.
type unmerged struct {
	*file
	second *file
}

func (u unmerged) DebugSections(name string) []dwarf.Section {
	if name == "info" {
		return append(u.file.DebugSections(name), u.second.DebugSections(name)...)
	}
	return u.file.DebugSections(name)
}

func TestSourceFilesOfSeveralSections(t *testing.T) {
	f := unmerged{newFile(usual), newFile(usual)}
	f.addUnit(entry(tagUnit, inline(atName, "/a.c")))
	f.second.addUnit(entry(tagUnit, inline(atName, "/b.c")))
	if got, want := unitsOf(t, f, nil), map[string]string{"/a.c": "/a.c", "/b.c": "/b.c"}; !maps.Equal(got, want) {
		t.Errorf("SourceFiles = %q, want %q", got, want)
	}
}

// TestSourceFilesWithLargeTexts has a compressed section of texts that is too large for the memory.
func TestSourceFilesWithLargeTexts(t *testing.T) {
	f := newFile(version4)
	early := f.name("/early.c")
	f.add("str", make([]byte, 65<<20))
	f.addUnit(entry(tagUnit, f.name("/late.c")))
	f.addUnit(entry(tagUnit, early))
	if got, want := unitsOf(t, f, nil), map[string]string{"/early.c": "/early.c", "/late.c": "/late.c"}; !maps.Equal(got, want) {
		t.Errorf("SourceFiles = %q, want %q", got, want)
	}
	withoutTemp(t)
	if err := functions.SourceFiles(f, nil, func(functions.SourceFile) error { return nil }); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("SourceFiles without a temporary directory = %v, want that error", err)
	}
}

// The Go library reads the same files another way.
func TestSourceFilesAgainstLibrary(t *testing.T) {
	fixtures, err := filepath.Glob("../../elf/testdata/*")
	if err != nil {
		t.Fatal(err)
	}
	compared := 0
	for _, path := range fixtures {
		want := libraryPaths(t, path)
		if len(want) == 0 {
			continue
		}
		compared++
		got := slices.Collect(maps.Keys(unitsOf(t, fixture(t, filepath.Base(path)), nil)))
		for i := range got {
			got[i] = filepath.Clean(got[i])
		}
		slices.Sort(got)
		if got = slices.Compact(got); !slices.Equal(got, want) {
			t.Errorf("%s: SourceFiles = %q, want %q", path, got, want)
		}
	}
	if compared == 0 {
		t.Fatal("no fixture has names of files")
	}
}

// libraryPaths lists the names of units and line tables, cleaned and sorted; none for
// what the library cannot read.
func libraryPaths(t *testing.T, path string) []string {
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := stdelf.NewFile(bytes.NewReader(b))
	if err != nil {
		return nil
	}
	d, err := f.DWARF()
	if err != nil {
		return nil
	}
	var all []string
	for r := d.Reader(); ; r.SkipChildren() {
		e, err := r.Next()
		if err != nil || e == nil {
			break
		}
		name, _ := e.Val(std.AttrName).(string)
		if dir, ok := e.Val(std.AttrCompDir).(string); ok && name != "" && !filepath.IsAbs(name) {
			name = dir + "/" + name
		}
		if name != "" {
			all = append(all, filepath.Clean(name))
		}
		lines, err := d.LineReader(e)
		if err != nil || lines == nil {
			continue
		}
		for _, f := range lines.Files() {
			if f != nil {
				all = append(all, filepath.Clean(f.Name))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

package functions_test

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symfile/symfiletest"
)

// module has code from 0x1010 to 0x2000, which are the offsets from 0x10.
func module(f *file) functions.Module {
	return functions.Module{File: f, Base: 0x1000, Code: []symfile.Range{{Start: 0x1010, End: 0x2000}}}
}

func expect(t *testing.T, m functions.Module, wantDamaged int, want ...string) {
	t.Helper()
	var got symfiletest.Recorder
	gaps, err := functions.Read(m, &got)
	if err != nil || gaps != (functions.Gaps{Damaged: wantDamaged}) || !slices.Equal(got.Functions, want) {
		t.Errorf("Read() = %+v, %v with\n%s\nwant %d damaged, nil with\n%s", gaps, err, strings.Join(got.Functions, "\n"), wantDamaged, strings.Join(want, "\n"))
	}
}

func eachFormat(t *testing.T, test func(*testing.T, *file)) {
	for _, f := range formats {
		t.Run(fmt.Sprint(f), func(t *testing.T) { test(t, newFile(f)) })
	}
}

// addOptimized adds a function with a cold part in front of its entry, inlined calls, and a nested function.
func addOptimized(f *file) {
	f.unit(langC, f.lines(
		[]row{{0x1100, 1, 9}, {0x1100, 1, 10}, {0x1108, 2, 3}, {0x110c, 2, 3}, {0x1110, 1, 0}, {0x1120, 1, 30}, {0x1130}},
		[]row{{0x1020, 1, 20}, {0x1028}}),
		entry(tagFunction, f.ranges(0x1000, 0x100, 0x120, 0x20, 0x30), f.name("outer")).with(
			entry(tagVariable, attr{name: atLocation, form: 0x0a, value: []byte{2, 0x91, 0}}),
			entry(tagBlock).with(
				entry(tagCall, f.ref(atOrigin, "middle"), f.callFile(1), number(atCallLine, 11), f.ranges(0x1100, 0xc, 0x10, 4, 4, 8, 0xc)).with(
					f.code(tagCall, 0x110c, 0x1110, f.ref(atOrigin, "inner"), f.callFile(2), number(atCallLine, 4)))),
			f.code(tagFunction, 0x1120, 0x1130, inline(atName, "nested")).with(
				f.code(tagCall, 0x1120, 0x1124, f.ref(atOrigin, "inner"))),
			f.code(tagCall, 0x1020, 0x1024, f.ref(atOrigin, "inner"), f.callFile(1), number(atCallLine, 19))),
		entry(tagFunction, f.name("middle")).as("middle"))
	f.addUnit(entry(tagPartial).with(entry(tagFunction, f.name("inner")).as("inner")))
}

func TestLinesAndCalls(t *testing.T) {
	eachFormat(t, func(t *testing.T, f *file) {
		addOptimized(f)
		expect(t, module(f), 0,
			"outer@100 20-30 100-120 | 20 /src/main.c:20, 28 ?:0, 100 /src/main.c:10, 108 /src/inc/lib.h:3, 110 /src/main.c:0 | "+
				"0 middle /src/main.c:11 108-110, 1 inner /src/inc/lib.h:4 10c-110, 0 inner /src/main.c:19 20-24",
			"nested@120 120-130 | 120 /src/main.c:30 | 0 inner ?:0 120-124")
	})
}

// With -gmodules, clang writes a skeleton for each imported module. Stacks need nothing from it.
func TestSkeletonWithoutCode(t *testing.T) {
	eachFormat(t, func(t *testing.T, f *file) {
		f.addUnit(entry(tagUnit, number(atDWOID, 7)))
		expect(t, module(f), 0)
	})
}

func TestDroppedCode(t *testing.T) {
	eachFormat(t, func(t *testing.T, f *file) {
		var sequences [][]row
		var entries []die
		for _, start := range []uint64{0, 1, 1<<64 - 2, 1<<64 - 1, 0x3000} { // all but the last are long enough to reach the code
			sequences = append(sequences, []row{{start, 1, 1}, {start + 0x1100, 1, 2}, {start + 0x1200}})
			entries = append(entries, f.code(tagFunction, start, start+0x1200, f.name("dropped")))
		}
		entries = append(entries, entry(tagFunction, f.name("dropped"), f.ranges(1<<64-1, 0x1100, 0x1200)),
			f.code(tagFunction, 0x1100, 0x1110, f.name("kept")))
		f.unit(langC, f.lines(append(sequences, []row{{0x1100, 1, 7}, {0x1110}})...), entries...)
		expect(t, module(f), 0, "kept@100 100-110 | 100 /src/main.c:7")

		firmware := functions.Module{File: f, Code: []symfile.Range{{End: 0x2000}}}
		expect(t, firmware, 0, "kept@1100 1100-1110 | 1100 /src/main.c:7")
	})
}

func TestDroppedSectionWithSeveralFunctions(t *testing.T) {
	f := newFile(usual)
	f.unit(langC, f.lines([]row{{0, 1, 1}, {0x1020, 1, 2}, {0x1104, 1, 3}, {0x1180, 1, 4}, {0x1200}}, []row{{0x1100, 1, 7}, {0x1110}}),
		f.code(tagFunction, 0x1020, 0x1030, f.name("gold")),
		f.code(tagFunction, 0x1104, 0x1108, f.name("inside kept")),
		entry(tagFunction, f.name("relative"), f.ranges(0, 0x1180, 0x1200)),
		f.code(tagFunction, 0x1100, 0x1110, f.name("kept")),
		f.code(tagFunction, 0x1200, 0x1210, f.name("bare")))
	expect(t, module(f), 0, "kept@100 100-110 | 100 /src/main.c:7", "bare@200 200-210 | 200 ?:0")
}

func TestLinesWithoutFunctions(t *testing.T) {
	f := newFile(usual)
	f.unit(langC, f.lines([]row{{0x1010, 1, 1}, {0x1020, 1, 2}, {0x1038, 1, 3}, {0x1040}}), f.code(tagFunction, 0x1020, 0x1030, f.name("f")))
	expect(t, module(f), 0, "f@20 20-30 | 20 /src/main.c:2", "?@10 10-20 | 10 /src/main.c:1", "?@30 30-40 | 30 /src/main.c:2, 38 /src/main.c:3")
}

func TestPaddingHasNoLines(t *testing.T) {
	f := newFile(usual)
	f.addUnit(entry(tagUnit, f.ranges(0x1000, 0x10, 0x1c, 0x20, 0x2c), f.lines([]row{{0x1010, 1, 1}, {0x1030}})))
	expect(t, module(f), 0, "?@10 10-1c | 10 /src/main.c:1", "?@20 20-2c | 20 /src/main.c:1")
}

func TestFoldedFunctions(t *testing.T) {
	f := newFile(usual)
	f.unit(langC, f.lines([]row{{0x1010, 1, 1}, {0x1020}}, []row{{0x1010, 1, 5}, {0x1020}}),
		f.code(tagFunction, 0x1010, 0x1020, f.name("a")), f.code(tagFunction, 0x1010, 0x1020, f.name("b")))
	expect(t, module(f), 0, "a@10 10-20 | 10 /src/main.c:1", "b@10 10-20 | 10 /src/main.c:1")
}

func TestFoldedFunctionsGetTheirOwnLines(t *testing.T) {
	f := newFile(usual)
	f.unit(langC, f.lines(
		[]row{{0x1010, 1, 20}, {0x1020}},
		[]row{{0x1010, 1, 11}, {0x1010, 2, 50}, {0x1020}}, // it starts with an inlined call
		[]row{{0x1010, 1, 31}, {0x1020}},
		[]row{{0x1020, 1, 40}, {0x1030}}),
		f.code(tagFunction, 0x1020, 0x1030, f.name("alone"), number(atDeclLine, 5)),
		f.code(tagFunction, 0x1010, 0x1020, f.ref(atSpecification, "c"), number(atDeclLine, 30)),
		f.code(tagFunction, 0x1010, 0x1020, f.ref(atOrigin, "b")),
		f.code(tagFunction, 0x1010, 0x1020, f.name("a"), number(atDeclLine, 20)),
		entry(tagFunction, f.name("b"), number(atDeclLine, 10)).as("b"),
		entry(tagFunction, f.name("c"), number(atDeclLine, 1)).as("c"))
	expect(t, module(f), 0, "alone@20 20-30 | 20 /src/main.c:40",
		"c@10 10-20 | 10 /src/main.c:31", "b@10 10-20 | 10 /src/inc/lib.h:50", "a@10 10-20 | 10 /src/main.c:20")
}

// TestPaths expects the same path for the lines of a file and in the list of source files.
func TestPaths(t *testing.T) {
	for _, tt := range []struct {
		version              int
		unit, first, include string // the folder of the unit; in the line table, folder 0 of DWARF 5 and folder 1
		want                 string
	}{
		{4, "", "", "inc", "inc/lib.h"},
		{4, "/", "", "inc", "/inc/lib.h"},
		{4, ".", "", "inc", "./inc/lib.h"},
		{4, `C:\src`, "", "inc", `C:\src\inc\lib.h`},
		{4, `C:/src\x`, "", "inc", `C:/src\x/inc/lib.h`},
		{4, `rel\x`, "", "inc", `rel\x/inc/lib.h`},
		{4, "/src", "", "/in", "/in/lib.h"},
		{4, "/src", "", `D:\`, `D:\lib.h`},
		{5, "/src", "/src", "inc", "/src/inc/lib.h"},
		{5, "/src", "/src", "/in", "/in/lib.h"},
		{5, "/other", "/src", "inc", "/src/inc/lib.h"},
		{5, "", "/src", "inc", "/src/inc/lib.h"},
		{5, "/src", "./ab", "inc", "/src/inc/lib.h"},
		{5, "./ab", "./ab", "inc", "./ab/inc/lib.h"},
		{5, "", "./ab", "inc", "./ab/inc/lib.h"},
	} {
		f := newFile(format{tt.version, 8, 4, usual.order})
		f.addUnit(entry(tagUnit, inline(atCompDir, tt.unit), f.lines([]row{{0x1010, 2, 1}, {0x1020}})))
		f.sections["line"] = []byte(strings.NewReplacer("/src", tt.first, "inc", tt.include).Replace(string(f.sections["line"])))
		expect(t, module(f), 0, "?@10 10-20 | 10 "+tt.want+":1")
		got := unitsOf(t, f, nil)
		if _, ok := got[tt.want]; !ok || len(got) != 2 {
			t.Errorf("%+v: SourceFiles = %q, want this file and main.c", tt, got)
		}
	}
}

// shortNames is a Recorder that marks short names with a star.
type shortNames struct {
	symfiletest.Recorder
	names []string
}

func (s *shortNames) Function(f *debuginfo.Function) error {
	s.Recorder.Function(f)
	name, _, _ := strings.Cut(s.Functions[len(s.Functions)-1], "@")
	if f.Short {
		name += "*"
	}
	s.names = append(s.names, name)
	return nil
}

func TestNames(t *testing.T) {
	for language, want := range map[uint64][]string{
		langCPP: {"ns::(anonymous namespace)::C::method*", "ns::(anonymous namespace)::C::method::{unnamed type}::operator()*", "_Z6linked",
			"-[C message]*", "?", "global*"},
		langRust: {"ns::(anonymous namespace)::C::method*", "ns::(anonymous namespace)::C::method::{unnamed type}::operator()*", "_Z6linked",
			"-[C message]*", "?", "global*"},
		langSwift: {"ns.(anonymous namespace).C.method", "ns.(anonymous namespace).C.method.{unnamed type}.operator()", "ns.linked",
			"-[C message]", "?", "global"},
		langGo: {"method", "operator()", "_Z6linked", "-[C message]", "?", "global"},
	} {
		f := newFile(usual)
		function := func(attrs ...attr) die { return f.code(tagFunction, 0x1010, 0x1020, attrs...) }
		f.unit(language, f.lines(),
			entry(tagFunction, f.ref(atSpecification, "method")).as("abstract"),
			function(f.ref(atOrigin, "abstract"), inline(atLinkage, "_Z6method.part.0")).with(entry(tagBlock).with(entry(tagClass).with(function(f.name("operator()"))))),
			function(f.name("linked"), f.ref(atSpecification, "linked")),
			entry(tagClass, f.name("C")).with(function(f.name("-[C message]"))),
			function(f.ref(atOrigin, "cycle")).as("cycle"),
			function(f.name("global")))
		f.addUnit(entry(tagPartial).with(entry(tagModule, f.name("ns")).with(
			entry(tagClass, f.name("Empty")).with(entry(tagVariable)),
			entry(tagNamespace).with(entry(tagClass, f.name("C")).with(entry(tagFunction, f.name("method")).as("method"))),
			entry(tagFunction, inline(atLinkage, "_Z6linked")).as("linked"))))
		var got shortNames
		if _, err := functions.Read(module(f), &got); err != nil || !slices.Equal(got.names, want) {
			t.Errorf("language %#x: names = %q, %v, want %q", language, got.names, err, want)
		}
	}
}

func TestUnreadableLinkageName(t *testing.T) {
	f := newFile(usual)
	function := func(attrs ...attr) die { return f.code(tagFunction, 0x1010, 0x1020, attrs...) }
	f.unit(langCPP, f.lines(), entry(tagNamespace, f.name("ns")).with(
		function(f.name("good"), inline(atLinkage, "_Zgood")), function(f.name("bad"), inline(atLinkage, "_Zbad")), function(inline(atLinkage, "_Zbad"))))
	m := module(f)
	m.Unreadable = func(linkage []byte) bool { return string(linkage) == "_Zbad" }
	var got shortNames
	if functions.Read(m, &got); !slices.Equal(got.names, []string{"_Zgood", "ns::bad", "_Zbad"}) {
		t.Errorf("names = %q, want the name from the source only for ns::bad", got.names)
	}
}

func TestCommonFile(t *testing.T) {
	for _, forms := range [][2]uint64{{0x1f20, 0x1f21}, {0x1c, 0x1d}} { // of GNU, and of DWARF 5
		common, f := newFile(usual), newFile(usual)
		common.addUnit(entry(tagPartial).with(entry(tagNamespace, common.name("ns")).with(entry(tagFunction, common.name("moved")).as("moved"))))
		f.unit(langCPP, f.lines(), f.code(tagFunction, 0x1010, 0x1020, attr{name: atName, form: forms[1], value: common.name("f").value}).with(
			f.code(tagCall, 0x1010, 0x1018, attr{name: atOrigin, form: forms[0], value: f.number(4, uint64(common.labels["moved"]))})))
		m := module(f)
		expect(t, m, 0, "?@10 10-20 | 10 ?:0 | 0 ? ?:0 10-18")
		m.Common = common
		expect(t, m, 0, "f@10 10-20 | 10 ?:0 | 0 ns::moved ?:0 10-18")
	}
}

func TestDamagedUnit(t *testing.T) {
	const first, last = "a@10 10-20 | 10 ?:0", "c@30 30-40 | 30 ?:0"
	for name, tt := range map[string]struct {
		damage func(f *file, unit, lines int)
		want   []string
	}{
		"version":      {func(f *file, unit, _ int) { f.sections["info"][unit+4] = 9 }, []string{first, last}},
		"abbreviation": {func(f *file, _, _ int) { f.sections["info"][f.labels["b"]] = 99 }, []string{first, "?@20 20-30 | 20 /src/main.c:1", last}},
		"line table":   {func(f *file, _, lines int) { f.sections["line"][lines+4] = 9 }, []string{first, "b@20 20-30 | 20 ?:0", last}},
		"length":       {func(f *file, unit, _ int) { f.sections["info"][unit+3] = 9 }, []string{first}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFile(usual)
			f.unit(langC, f.lines(), f.code(tagFunction, 0x1010, 0x1020, f.name("a")))
			unit, lines := len(f.sections["info"]), len(f.sections["line"])
			f.unit(langC, f.lines([]row{{0x1020, 1, 1}, {0x1030}}), f.code(tagFunction, 0x1020, 0x1030, f.name("b")).as("b"))
			f.add("info", make([]byte, 8)) // padding
			f.unit(langC, f.lines(), f.code(tagFunction, 0x1030, 0x1040, f.name("c")))
			tt.damage(f, unit, lines)
			expect(t, module(f), 1, tt.want...)
		})
	}
}

func TestLimits(t *testing.T) {
	f := newFile(usual)
	call := f.code(tagCall, 0x1010, 0x1020)
	for range debuginfo.MaxDepth + 10 {
		call = f.code(tagCall, 0x1010, 0x1020).with(call)
	}
	f.unit(langC, f.lines(), f.code(tagFunction, 0x1010, 0x1020, f.name(strings.Repeat("n", 2*debuginfo.MaxText))).with(call))
	var got symfiletest.Recorder
	functions.Read(module(f), &got)
	if name, calls := strings.Count(got.Functions[0], "n"), strings.Count(got.Functions[0], "? ?:0"); name != debuginfo.MaxText || calls != debuginfo.MaxDepth {
		t.Errorf("a name of %d bytes and %d calls, want %d and %d", name, calls, debuginfo.MaxText, debuginfo.MaxDepth)
	}
}

func TestRepetitiveFile(t *testing.T) {
	f := newFile(usual)
	table := f.table("\x00\x00\x00\x00", make([]byte, 1<<18)...)
	for range 200 {
		f.unit(langC, table)
	}
	if _, err := functions.Read(module(f), new(symfiletest.Recorder)); err == nil || !strings.Contains(err.Error(), "same data") {
		t.Errorf("Read() error = %v, want one about repeated data", err)
	}
}

// largeFile has sections of several pages, and references between distant units.
func largeFile() *file {
	const units = 30
	random, f := rand.New(rand.NewPCG(1, 2)), newFile(usual)
	for i := range uint64(units) {
		padding := strings.Repeat("x", random.IntN(3000))
		start := 0x1010 + 16*i
		f.unit(langCPP, f.lines([]row{{start, 1, i}, {start + 16}}),
			entry(tagNamespace, inline(atName, padding)).with(entry(tagFunction, f.name(fmt.Sprint(padding, i))).as(fmt.Sprint(i))),
			f.code(tagFunction, start, start+16, f.ref(atOrigin, fmt.Sprint(random.IntN(units)))))
	}
	return f
}

func TestSectionsLargerThanTheCache(t *testing.T) {
	m := module(largeFile())
	m.TempDir = t.TempDir()
	var inMemory, paged symfiletest.Recorder
	functions.Read(m, &inMemory)
	gaps, err := functions.ReadWithPages(m, &paged, 1)
	if gaps.Damaged != 0 || err != nil || len(paged.Functions) == 0 || !slices.Equal(paged.Functions, inMemory.Functions) {
		t.Errorf("with one page: %d damaged units, error %v, and %d functions, want the same %d as in memory", gaps.Damaged, err, len(paged.Functions), len(inMemory.Functions))
	}
	if left, _ := os.ReadDir(m.TempDir); len(left) > 0 {
		t.Errorf("temporary files are left: %v", left)
	}
	m.TempDir = filepath.Join(m.TempDir, "missing")
	if _, err := functions.ReadWithPages(m, &paged, 1); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without a temporary directory: error = %v, want %v", err, os.ErrNotExist)
	}
}

type failingSink struct {
	symfiletest.Recorder
	calls int
}

func (s *failingSink) Function(*debuginfo.Function) error {
	s.calls++
	return os.ErrClosed
}

func TestErrorOfSink(t *testing.T) {
	f := newFile(usual)
	addOptimized(f)
	var sink failingSink
	if _, err := functions.Read(module(f), &sink); !errors.Is(err, os.ErrClosed) || sink.calls != 1 {
		t.Errorf("Read() error = %v after %d calls, want %v after 1", err, sink.calls, os.ErrClosed)
	}
}

// A badChecksum is a file whose .debug_info ends with an error.
type badChecksum struct{ *file }

func (f badChecksum) DebugSections(name string) []dwarf.Section {
	all := f.file.DebugSections(name)
	if name == "info" {
		all[0].Open = func() (io.ReadCloser, error) {
			return io.NopCloser(io.MultiReader(bytes.NewReader(f.sections[name]), iotest.ErrReader(zlib.ErrChecksum))), nil
		}
	}
	return all
}

func TestForwardReadsNeedNoTemporaryFile(t *testing.T) {
	f := newFile(usual)
	for i := range uint64(40) {
		start := 0x1010 + 16*i
		f.unit(langC, f.lines([]row{{start, 1, i}, {start + 16}}), f.code(tagFunction, start, start+16, inline(atName, strings.Repeat("x", 3000+int(i)))))
	}
	m := module(f)
	m.TempDir = filepath.Join(t.TempDir(), "missing")
	var inMemory, streamed symfiletest.Recorder
	functions.Read(m, &inMemory)
	gaps, err := functions.ReadWithPages(m, &streamed, 2)
	if gaps.Damaged != 0 || err != nil || len(streamed.Functions) != 40 || !slices.Equal(streamed.Functions, inMemory.Functions) {
		t.Errorf("with two pages: %d damaged units, error %v, and %d functions, want the same 40 as in memory", gaps.Damaged, err, len(streamed.Functions))
	}
	m.File = badChecksum{f}
	if _, err := functions.ReadWithPages(m, &streamed, 2); !errors.Is(err, zlib.ErrChecksum) {
		t.Errorf("with a wrong checksum: error = %v, want %v", err, zlib.ErrChecksum)
	}
}

package addrmap_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/debuginfo"
)

// newWriter returns a writer for which _Zname and _Zname2 are mangled forms of name().
func newWriter() *addrmap.Writer {
	return addrmap.NewWriter(func(name string) string {
		if plain, ok := strings.CutPrefix(name, "_Z"); ok {
			return strings.TrimSuffix(plain, "2") + "()"
		}
		return name
	})
}

func finish(t testing.TB, w *addrmap.Writer) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := w.Finish(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func open(t testing.TB, b []byte, cache *addrmap.Cache) *addrmap.Index {
	t.Helper()
	x, err := addrmap.Open(bytes.NewReader(b), int64(len(b)), cache)
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func function(w *addrmap.Writer, name string, start, size uint64) *debuginfo.Function {
	return &debuginfo.Function{Name: w.Name([]byte(name)), Entry: start, Ranges: []symfile.Range{symfile.RangeAt(start, size)}}
}

// example returns the index of the example in FORMAT.md, with a symbol and a rule.
func example(t testing.TB) []byte {
	w := newWriter()
	w.Base, w.Damaged = 0x400000, 2
	f := function(w, "main", 0x1000, 0x20)
	file := w.Path([]byte("a.c"))
	f.Lines = []debuginfo.Line{{Addr: 0x1000, File: file, Line: 10}, {Addr: 0x1004, File: file, Line: 3}, {Addr: 0x100c, File: file, Line: 12}}
	f.Calls = []debuginfo.Call{{Name: w.Name([]byte("add")), File: file, Line: 11, Ranges: []symfile.Range{{Start: 0x1004, End: 0x100c}}}}
	w.Function(f)
	w.Symbol(debuginfo.Symbol{Name: f.Name, Addr: 0x1000, Limit: 0x2000, Global: true})
	w.Rule(f.Ranges[0], cfi.Rule("rule"))
	return finish(t, w)
}

func TestExample(t *testing.T) {
	b := example(t)
	const documented = "01 11 20 00 00 00 01 00 01 02 14 20 02 07 03 02 06 42 02"
	if !strings.Contains(fmt.Sprintf("% x", b), documented) { // zstd stores so small a page as it is
		t.Errorf("index = % x, want it to contain %s", b, documented)
	}
	x := open(t, b, addrmap.NewCache(0))
	want := addrmap.Location{Function: "main", Entry: 0x1000, Size: 0x20, File: "a.c", Line: 11}
	want.Inlines = []addrmap.Inline{{Function: "add", File: "a.c", Line: 3}}
	if got, err := x.Lookup(0x1008); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Lookup(0x1008) = %+v, %v, want %+v", got, err, want)
	}
	info := x.Info()
	if want := (addrmap.Info{Functions: true, Lines: true, Rules: true, RuleBytes: info.RuleBytes, Damaged: 2}); info != want || x.Base() != 0x400000 {
		t.Errorf("Info(), Base() = %+v, %#x, want %+v, 0x400000", info, x.Base(), want)
	}
}

func TestNames(t *testing.T) {
	for _, tt := range []struct {
		about              string
		functions, symbols string // at one address. ~ marks a short name, ! a global symbol, ?! a weak export, @ the line of a function
		want               string // the name, then the folded names
	}{
		{"folded functions", "a b a c", "", "a b c"},
		{"an inline function in two units", "a@1 a@1", "a!", "a"},
		{"folded functions with the same name", "a@1 a@2", "", "a a"},
		{"folded overloads in a PDB", "a@1 a", "", "a a"},
		{"folded static functions, with debug information for only one", "a@1", "a a", "a a"},
		{"variants of a constructor", "_Za _Za2", "_Za _Za2", "a()"},
		{"folded, with debug information for only one", "b", "a b c", "b a c"},
		{"one symbol with another spelling", "main", "_main@4", "main"},
		{"aliases of an assembler", "__clone clone __GI___clone", "", "__clone"},
		{"a clone", "run", "run! run.localalias", "run"},
		{"aliases of the C library", "__GI_raise", "raise! gsignal __GI_raise", "__GI_raise"},
		{"aliases of stdio", "_IO_getc", "_IO_getc! fgetc! getc!", "_IO_getc"},
		{"aliases without debug information", "", "__libc_malloc! malloc!", "malloc"},
		{"aliases of a stripped library", "", "gsignal?! raise!", "raise"},
		{"only weak aliases", "", "stat64?! stat?!", "stat"},
		{"folded exports", "", "a! b! c?!", "a b c"},
		{"folded weak exports of C++", "", "_Za?! _Zb?!", "a() b()"},
		{"C++ folded with the C library", "", "__nop _Za", "a() __nop"},
		{"short name", "~run", "_Zjob::run.isra.0", "job::run()"},
		{"short name in C", "~run", "run.part.0", "run"},
		{"folded short names", "~job::stop ~job::run<int>", "_Zrun _Zstop", "stop() run()"},
		{"global symbol first", "", "local global!", "global local"},
		{"symbol of a cold part", "", "run.cold", "run.cold"},
		{"symbol in two tables", "", "run run!", "run"},
	} {
		w := newWriter()
		for name := range strings.FieldsSeq(tt.functions) {
			name, line, hasLine := strings.Cut(name, "@")
			f := function(w, strings.TrimPrefix(name, "~"), 16, 16)
			if hasLine {
				f.Lines = []debuginfo.Line{{Addr: 16, Line: uint32(line[0] - '0')}}
			}
			f.Short = name[0] == '~'
			w.Function(f)
		}
		for name := range strings.FieldsSeq(tt.symbols) {
			name, global := strings.CutSuffix(name, "!")
			name, weak := strings.CutSuffix(name, "?")
			w.Symbol(debuginfo.Symbol{Name: w.Name([]byte(name)), Addr: 16, Size: 16, Global: global, WeakExport: weak})
		}
		at, err := open(t, finish(t, w), addrmap.NewCache(0)).Lookup(20)
		if got := strings.Join(append([]string{at.Function}, at.Folded...), " "); got != tt.want || err != nil {
			t.Errorf("%s: names = %q, %v, want %q", tt.about, got, err, tt.want)
		}
	}
}

func TestLongerFunctionOwnsItsRest(t *testing.T) {
	w := newWriter()
	w.Function(function(w, "short", 0, 8))
	w.Function(function(w, "long", 0, 16))
	x := open(t, finish(t, w), addrmap.NewCache(0))
	for offset, want := range map[uint64]string{7: "short", 8: "long", 16: "", 1<<64 - 1: ""} {
		if at, err := x.Lookup(offset); at.Function != want || err != nil {
			t.Errorf("Lookup(%d) = %+v, %v, want %q", offset, at, err, want)
		}
	}
}

func TestLimits(t *testing.T) {
	w := newWriter()
	f := function(w, strings.Repeat("n", 1<<17), 0, 16)
	for depth := range 2 * debuginfo.MaxDepth {
		f.Calls = append(f.Calls, debuginfo.Call{Name: f.Name, Depth: depth, Ranges: f.Ranges})
	}
	w.Function(f)
	for i := range 100 {
		w.Function(function(w, fmt.Sprint(i), 0, 16))
	}
	w.Rule(f.Ranges[0], make(cfi.Rule, 1<<17))
	x := open(t, finish(t, w), addrmap.NewCache(1<<20))
	if at, err := x.Lookup(1); len(at.Function) != debuginfo.MaxText || len(at.Inlines) != debuginfo.MaxDepth || len(at.Folded) != 64 {
		t.Errorf("Lookup(1) has a name of %d bytes, %d calls and %d folded names, %v", len(at.Function), len(at.Inlines), len(at.Folded), err)
	}
	if rule, err := x.Rule(1); rule != nil || err != nil {
		t.Errorf("Rule(1) has %d bytes, %v, want none", len(rule), err)
	}
}

func TestCandidates(t *testing.T) {
	w := addrmap.NewWriter(func(name string) string { return strings.TrimPrefix(name, "?") })
	symbol := func(name string, addr uint64) {
		w.Symbol(debuginfo.Symbol{Name: w.Name([]byte(name)), Addr: addr, Size: 10, Global: name != "local"})
	}
	w.Function(function(w, "A<B<int> >::send", 100, 10))
	symbol("?mangled", 100)
	w.Function(function(w, "overload", 200, 10))
	w.Function(function(w, "overload", 210, 40))
	split := function(w, "split", 300, 10)
	split.Ranges = append(split.Ranges, symfile.Range{Start: 900, End: 910})
	w.Function(split)
	w.Function(function(w, "kept", 400, 10))
	symbol("?kept", 400)
	symbol("?folded", 400)
	symbol("?public", 500)
	w.Function(function(w, "local", 600, 10))
	symbol("local", 600)
	for i := range uint64(2 * addrmap.MaxCandidates) {
		symbol("many", 1000+10*i)
	}
	x := open(t, finish(t, w), addrmap.NewCache(1<<20))
	for _, tt := range []struct {
		name     string
		distance uint64
		want     string // start, holds and nearest
	}{
		{"A<B<int>>::send", 9, "[{100 true true}]"},
		{"?mangled", 10, "[{100 false true}]"},
		{"overload", 9, "[{200 true true} {210 true true}]"},
		{"overload", 10, "[{200 false false} {210 true true}]"},
		{"split", 605, "[{300 true false}]"},
		{"split", 105, "[{300 false false}]"},
		{"folded", 1, "[{400 true true}]"},
		{"public", 1, "[{500 true true}]"},
		{"public", 1<<64 - 1, "[{500 false false}]"},
		{"local", 0, "[]"},
		{"", 0, "[]"},
	} {
		if got, err := x.Candidates(tt.name, tt.distance); fmt.Sprint(got) != tt.want || err != nil {
			t.Errorf("Candidates(%q, %d) = %v, %v, want %s", tt.name, tt.distance, got, err, tt.want)
		}
	}
	if got, err := x.Candidates("many", 0); len(got) != addrmap.MaxCandidates {
		t.Errorf("Candidates(many) has %d functions, %v, want %d", len(got), err, addrmap.MaxCandidates)
	}
}

// readAll opens an index, and reads from each of its tables.
func readAll(r io.ReaderAt, size int) error {
	x, err := addrmap.Open(r, int64(size), addrmap.NewCache(0))
	if err != nil {
		return err
	}
	_, lookupErr := x.Lookup(0x1008)
	_, ruleErr := x.Rule(0x1008)
	_, nameErr := x.Candidates("main", 0)
	return errors.Join(lookupErr, ruleErr, nameErr)
}

func TestEveryDamageIsDetected(t *testing.T) {
	good := example(t)
	for i := range good {
		flipped := slices.Clone(good)
		flipped[i] ^= 1 << (i % 8)
		for about, err := range map[string]error{
			"flipped bit":       readAll(bytes.NewReader(flipped), len(good)),
			"end":               readAll(bytes.NewReader(good[:i]), i),
			"end after opening": readAll(bytes.NewReader(good[:i]), len(good)),
		} {
			if !errors.Is(err, addrmap.ErrDamaged) {
				t.Errorf("%s at byte %d: error = %v, want ErrDamaged", about, i, err)
			}
		}
	}
}

type brokenDisk struct{}

var errDisk = errors.New("broken disk")

func (brokenDisk) ReadAt([]byte, int64) (int, error) { return 0, errDisk }
func (brokenDisk) Write([]byte) (int, error)         { return 0, errDisk }

func TestErrorsOfTheDisk(t *testing.T) {
	if err := readAll(brokenDisk{}, 100); !errors.Is(err, errDisk) || errors.Is(err, addrmap.ErrDamaged) {
		t.Errorf("Open error = %v, want only %v", err, errDisk)
	}
	if err := newWriter().Finish(brokenDisk{}); !errors.Is(err, errDisk) {
		t.Errorf("Finish error = %v, want %v", err, errDisk)
	}
}

func TestIndexesShareBoundedCache(t *testing.T) {
	const functions, limit = 64, 150 << 10
	name := func(i uint64) string { return fmt.Sprintf("%4000d", i) }
	w := newWriter()
	for i := range uint64(functions) {
		w.Function(function(w, name(i), i, 1))
	}
	b, cache := finish(t, w), addrmap.NewCache(limit)
	indexes := []*addrmap.Index{open(t, b, cache), open(t, b, cache)}
	var readers sync.WaitGroup
	for reader := range uint64(4) {
		readers.Go(func() {
			for i := range uint64(functions) {
				offset := (i + reader) * 5 % functions
				if at, err := indexes[reader%2].Lookup(offset); at.Function != name(offset) || err != nil {
					t.Errorf("Lookup(%d) = %q, %v", offset, strings.TrimSpace(at.Function), err)
				}
				if used := cache.Bytes(); used == 0 || used > limit {
					t.Errorf("the cache has %d bytes, want 1 to %d", used, limit)
				}
			}
		})
	}
	readers.Wait()
	for _, x := range indexes {
		x.Close()
	}
	if used := cache.Bytes(); used != 0 {
		t.Errorf("the cache has %d bytes after Close, want 0", used)
	}
}

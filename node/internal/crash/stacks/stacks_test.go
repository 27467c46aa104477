package stacks_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/sys/admission"
	"symkeep/node/internal/crash/stacks"
)

// A module has one function for each 0x100 bytes, and one line for each byte. It has no unwind rules.
type module struct {
	keys     []api.ModuleKey
	function string // empty if the cluster has no names
	noImage  bool
	noLines  bool
	problem  string
	source   string
	err      error // of opening it

	opens, closes int
}

func (m *module) Found() bool           { return m.function != "" }
func (m *module) HasLines() bool        { return m.Found() && !m.noLines }
func (m *module) HasRules() bool        { return m.Found() && !m.noImage }
func (m *module) Problem() string       { return m.problem }
func (m *module) Keys() []api.ModuleKey { return m.keys }
func (m *module) Base() uint64          { return 0x400000 }
func (m *module) Close()                { m.closes++ }

func (m *module) Rule(context.Context, uint64) (cfi.Rule, error) { return nil, nil }
func (m *module) Source(context.Context, string) ([]byte, error) { return []byte(m.source), nil }

func (m *module) Lookup(_ context.Context, offset uint64) (l addrmap.Location, _ error) {
	if m.Found() {
		l = addrmap.Location{Function: m.function, Entry: offset &^ 0xff, File: "a.c", Line: uint32(offset & 0xff)}
	}
	return l, nil
}

func (m *module) Candidates(_ context.Context, name string, distance uint64) (all []addrmap.Candidate, _ error) {
	sizes := map[string][]uint64{m.function: {0x100}, "overload": {0x10, 0x20}, "call": {0x10}, "_call": {0x20}, "many": make([]uint64, addrmap.MaxCandidates)}
	for i, size := range sizes[name] {
		all = append(all, addrmap.Candidate{Start: uint64(len(name)-2+i) << 8, Holds: distance < size})
	}
	return all, nil
}

// A cluster has modules by their names, and the files in its catalog.
type cluster struct {
	modules map[string]*module
	files   files
	behind  string
	limiter *admission.Limiter // may be nil
}

func (c cluster) stacks(t *testing.T, crash api.Crash) (api.Stacks, error) {
	var mu sync.Mutex
	s := stacks.Service{Catalog: c.files, Behind: func(context.Context) string { return c.behind }}
	s.Open = func(ctx context.Context, keys []api.ModuleKey) (stacks.Module, error) {
		if strings.HasPrefix(keys[0].Q, "endless.") || ctx.Err() != nil {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		mu.Lock()
		defer mu.Unlock()
		m := c.moduleOf(keys[0].Q)
		if m.err == nil {
			m.keys, m.opens = keys, m.opens+1
		}
		return m, m.err
	}
	s.Find = func(_ context.Context, queries []api.FindQuery) (answers []api.FindResponse, _ error) {
		for _, q := range queries {
			a, m := api.FindResponse{Answer: api.AnswerNeverSeen}, c.moduleOf(q.Q)
			if m.Found() && (!m.noImage || strings.HasSuffix(q.Q, ".pdb")) {
				a.Answer = api.AnswerServed
			}
			answers = append(answers, a)
		}
		return answers, nil
	}
	ctx, ticket := cmp.Or(c.limiter, admission.New(catalog.ErrUnavailable)).Begin(t.Context())
	defer ticket.Release()
	if err := ticket.Compute(true); err != nil {
		return api.Stacks{}, err
	}
	out, err := s.Stacks(ctx, &crash)
	for name, m := range c.modules {
		if m.opens != m.closes {
			t.Errorf("%s was opened %d times, and closed %d times", name, m.opens, m.closes)
		}
	}
	return out, err
}

func (c cluster) moduleOf(query string) *module {
	name, _, _ := strings.Cut(query, ".")
	if m := c.modules[name]; m != nil {
		return m
	}
	return &module{}
}

// crashWith returns a crash with modules of 1 MiB each, the first one at 1 MiB.
func crashWith(names ...string) api.Crash {
	c := api.Crash{System: api.SystemInfo{OS: "Linux", CPU: "amd64"}}
	for i, name := range names {
		c.Modules = append(c.Modules, api.CrashModule{Name: name, Base: api.Hex(i+1) << 20, Size: 1 << 20, Keys: []api.ModuleKey{
			{Role: api.KeyImage, Q: name + ".dll/5AB380779000/" + name + ".dll"},
			{Role: api.KeyDebug, Q: name + ".pdb/3249D99D0C4049318610F4E4FB0B69361/" + name + ".pdb"},
		}})
	}
	return c
}

// gaps returns what people read about the modules that lack files.
func gaps(s api.Stacks) (texts []string) {
	for _, g := range render.NewCrash(s).Gaps {
		texts = append(texts, fmt.Sprintf("%s: %s: %s%s", g.Name, g.Effect(), g.Reason(), strings.Join(append([]string{""}, g.Builds...), "; ")))
	}
	return texts
}

func TestPendingIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		crash := crashWith("app", "endless")
		crash.Threads = []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 0x120}, {Module: 1}}}}
		s, err := cluster{modules: map[string]*module{"app": {function: "main"}}}.stacks(t, crash)
		if err != nil || !s.Pending || !strings.HasPrefix(s.Behind, "endless: ") || s.Threads[0].Frames[0].Function != "main" {
			t.Errorf("Stacks = %+v, %v, want main, and a pending module", s, err)
		}
	})
}

// TestWaitingCrashes expects that modules which wait for an upstream block neither other crashes nor the other modules of their crash.
func TestWaitingCrashes(t *testing.T) {
	listed := crashWith(append(slices.Repeat([]string{"endless"}, 100), "app")...)
	listed.Threads = make([]api.CrashThread, 1)
	for i := range slices.Backward(listed.Modules) {
		listed.Threads[0].Frames = append(listed.Threads[0].Frames, api.CrashFrame{Module: i, Offset: 0x120})
	}
	dump := crashWith("endless", "app") // only the walk leads to the first module
	dump.Threads = []api.CrashThread{{Registers: map[string]api.Hex{"rip": 0x200120, "rsp": 0x8000}, StackAt: 0x8000,
		Stack: slices.Repeat([]byte{0x20, 1, 0x10, 0, 0, 0, 0, 0}, 8)}}
	synctest.Test(t, func(t *testing.T) {
		limiter := admission.New(catalog.ErrUnavailable)
		var all sync.WaitGroup
		for _, crash := range slices.Repeat([]api.Crash{listed, dump}, admission.LargeSlots+1) {
			all.Go(func() {
				s, err := cluster{modules: map[string]*module{"app": {function: "main"}}, limiter: limiter}.stacks(t, crash)
				if err != nil || s.Threads[0].Frames[0].Function != "main" || !s.Modules[0].Pending || !strings.HasPrefix(gaps(s)[0], "endless: symbols pending") {
					t.Errorf("Stacks with %d modules: %v, gaps %q, want main, and a pending module", len(crash.Modules), err, gaps(s))
				}
			})
		}
		all.Wait()
	})
}

func TestListedFrames(t *testing.T) {
	for _, tt := range []struct {
		frame api.CrashFrame
		want  string
	}{
		{api.CrashFrame{Offset: 0x120}, "main a.c:32 app+0x120"},
		{api.CrashFrame{Offset: 0x120, Return: true, Function: "printed"}, "main a.c:31 app+0x120"},
		{api.CrashFrame{Offset: 0x400120, Linked: true}, "main a.c:32 app+0x120"},
		{api.CrashFrame{Offset: 0x1a, Symbol: "main", Return: true}, "main a.c:25 app+0x21a"},
		{api.CrashFrame{Offset: 0x1a, Symbol: "other"}, "other  app!other+0x1a"},
		{api.CrashFrame{Module: 1, Offset: 0x10, Function: "printed"}, "printed  lib+0x10"},
		{api.CrashFrame{Module: -1, Offset: 0x7000}, "0x7000  0x7000"},
	} {
		crash := crashWith("app", "lib")
		crash.Threads = []api.CrashThread{{Frames: []api.CrashFrame{tt.frame}}}
		s, err := cluster{modules: map[string]*module{"app": {function: "main"}}}.stacks(t, crash)
		if err != nil {
			t.Fatal(err)
		}
		if c := render.NewCrash(s).Threads[0].Calls[0]; c.Name()+" "+c.Location()+" "+c.Address != tt.want {
			t.Errorf("frame %+v = %+v, want %s", tt.frame, c, tt.want)
		}
	}
}

func TestSystemCodeWithoutIDIsNoGap(t *testing.T) {
	s, err := cluster{}.stacks(t, api.Crash{Modules: []api.CrashModule{{Name: "base.odex", System: true}},
		Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 16}}}}})
	if err != nil || len(gaps(s)) > 0 {
		t.Errorf("gaps = %q, %v, want none", gaps(s), err)
	}
}

func TestProblemOfModuleWithLines(t *testing.T) {
	crash := crashWith("app")
	crash.Threads = []api.CrashThread{{Frames: []api.CrashFrame{{}}}}
	s, err := cluster{modules: map[string]*module{"app": {function: "main", problem: "no dwz file"}}}.stacks(t, crash)
	if got, want := gaps(s), []string{"app: incomplete symbols: no dwz file"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("gaps = %q, %v, want %q", got, err, want)
	}
}

func TestFramesThatCountFromFunctions(t *testing.T) {
	const windows, onlyPDB, linux, x86 = 0, 1, 2, 3
	for _, tt := range []struct {
		frame api.CrashFrame
		want  string
	}{
		{api.CrashFrame{Module: windows, Symbol: "overload", Offset: 0x10}, "app+0x710 []"},
		{api.CrashFrame{Module: windows, Symbol: "overload", Offset: 0x20, Return: true}, "app+0x720 []"},
		{api.CrashFrame{Module: windows, Symbol: "overload", Offset: 0x10, Return: true}, "app!overload+0x10 [no line: 2 functions match"},
		{api.CrashFrame{Module: windows, Symbol: "call", Offset: 0x8}, "app!call+0x8 [no line: 2 functions match"},
		{api.CrashFrame{Module: windows, Symbol: "call", Offset: 0x18}, "app+0x318 []"},
		{api.CrashFrame{Module: windows, Symbol: "many"}, "app!many+0x0 [no line: too many"},
		{api.CrashFrame{Module: windows, Symbol: "_main"}, "app!_main+0x0 [no line: this build has no function"},
		{api.CrashFrame{Module: x86, Symbol: "_main"}, "old+0x200 []"},
		{api.CrashFrame{Module: windows, Symbol: "main", Offset: 0x1000}, "app!main+0x1000 [no line: the offset is outside the function: the stack"},
		{api.CrashFrame{Module: onlyPDB, Symbol: "main", Offset: 0x1000}, "split!main+0x1000 [no line: the offset is outside the function: if it is relative"},
		{api.CrashFrame{Module: linux, Symbol: "main", Offset: 0x1000}, "elf+0x1200 []"},
		{api.CrashFrame{Module: linux, Symbol: "call", Offset: 0x8}, "elf+0x208 []"},
	} {
		crash := crashWith("app", "split", "elf", "old")
		crash.Modules[linux].Keys, crash.Modules[x86].Keys = crash.Modules[linux].Keys[:1], nil
		crash.System, crash.Version = api.SystemInfo{}, "1"
		crash.Threads = []api.CrashThread{{Frames: []api.CrashFrame{tt.frame}}}
		s, err := cluster{files: files{file("1", "old.pdb", catalog.KindPDB, "x86", 1)}, modules: map[string]*module{
			"app": {function: "main"}, "split": {function: "main", noImage: true}, "elf": {function: "main"}, "old": {function: "main"},
		}}.stacks(t, crash)
		if err != nil {
			t.Fatal(err)
		}
		if c := render.NewCrash(s).Threads[0].Calls[0]; !strings.HasPrefix(fmt.Sprint(c.Address, " ", c.Marks()), tt.want) {
			t.Errorf("frame %+v = %s %s, want %s", tt.frame, c.Address, c.Marks(), tt.want)
		}
	}
}

// A program with a symbol table is also served as its own debug file, so no key is missing.
func TestModuleWithoutLines(t *testing.T) {
	crash := crashWith("app", "system")
	crash.Modules[1].Vendor = true
	crash.Threads = []api.CrashThread{{Frames: []api.CrashFrame{{}, {Module: 1}}}}
	s, err := cluster{modules: map[string]*module{"app": {function: "main", noLines: true}, "system": {function: "run", noLines: true}}}.stacks(t, crash)
	want := []string{"app: incomplete symbols: only function names are available: push its full debug info"}
	if got := gaps(s); err != nil || !slices.Equal(got, want) {
		t.Errorf("gaps = %q, %v, want %q", got, err, want)
	}
}

// chain returns a thread whose frame pointers lead through the addresses.
func chain(pc api.Hex, callers ...uint64) api.CrashThread {
	const sp = 0x7000_0000
	t := api.CrashThread{Registers: map[string]api.Hex{"rip": pc, "rsp": sp, "rbp": sp}, StackAt: sp}
	for _, address := range callers {
		t.Stack = binary.LittleEndian.AppendUint64(t.Stack, sp+uint64(len(t.Stack))+16)
		t.Stack = binary.LittleEndian.AppendUint64(t.Stack, address)
	}
	t.Stack = append(t.Stack, make([]byte, 16)...)
	return t
}

func TestDump(t *testing.T) {
	c := cluster{modules: map[string]*module{
		"app": {function: "main"}, "split": {function: "work", noImage: true}, "unused": {function: "idle"},
		"broken": {problem: "it cannot be indexed"}, "far": {err: errmsg.Errorf(catalog.ErrUnavailable, "no leader")},
	}}
	crash := crashWith("app", "split", "lib", "broken", "far", "unused")
	crash.Threads, crash.Info.Thread = []api.CrashThread{{}, chain(0x100110, 0x200120, 0x300130, 0x400140, 0x500150)}, new(1)
	s, err := c.stacks(t, crash)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range s.Crashing.Frames {
		got = append(got, fmt.Sprintf("%s %s %s:%d", f.Trust, f.Offset, f.Function, f.Line))
	}
	got = append(append(got, gaps(s)...), s.Behind, s.Modules[0].CodeID, s.Modules[0].DebugID)
	want := []string{
		"context 0x100110 main:16", "frame_pointer 0x200120 work:31", "frame_pointer 0x300130 :0", "frame_pointer 0x400140 :0", "frame_pointer 0x500150 :0",
		"split: callers may be wrong: the binary was not pushed", "lib: no symbols: no symbols uploaded", "broken: no symbols: it cannot be indexed", "far: no symbols: no leader",
		"far: no leader", "5ab380779000", "3249D99D0C4049318610F4E4FB0B69361",
	}
	if !slices.Equal(got, want) {
		t.Errorf("stacks:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if c.modules["unused"].opens != 0 || c.modules["app"].opens != 1 {
		t.Errorf("modules %+v, want one open of those in the stack", c.modules)
	}
	crash.System.CPU = "mips"
	if _, err := c.stacks(t, crash); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("registers of another processor: %v, want ErrInvalid", err)
	}
}

// TestLimits cuts stacks and the answer, but the crashing thread last.
func TestLimits(t *testing.T) {
	crash := crashWith("app")
	crash.Threads, crash.Info.Thread = slices.Repeat([]api.CrashThread{{Frames: make([]api.CrashFrame, api.MaxThreadFrames+1)}}, 2), new(1)
	for name, want := range map[string]int{"main": api.MaxThreadFrames, strings.Repeat("<", 2600): 100} {
		s, err := cluster{modules: map[string]*module{"app": {function: name}}}.stacks(t, crash)
		if err != nil || s.Crashing.FrameCount != api.MaxThreadFrames || !s.Crashing.Truncated || s.Threads[0].FrameCount > want {
			t.Errorf("names of %d bytes: %d and %d frames, %v, want all of the crashing thread, and at most %d others", len(name), s.Threads[1].FrameCount, s.Threads[0].FrameCount, err, want)
		}
	}
}

// TestIncompleteStack says why frames may be missing if a walk ends before the outermost frame.
func TestIncompleteStack(t *testing.T) {
	crash := crashWith("app")
	crash.Threads = slices.Repeat([]api.CrashThread{chain(0x100110, 0x100120)}, 3)
	crash.Threads[1].Cut, crash.Threads[2].Stack = true, nil
	crash.Threads = append(crash.Threads, api.CrashThread{})
	s, err := cluster{}.stacks(t, crash)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"no usable unwind info was found for the last frame, which is in app", "the dump contains only part", "the dump contains only part", "the dump does not contain this thread's registers"} {
		if got := s.Threads[i]; !got.Truncated || got.Certain || !strings.HasPrefix(got.Incomplete, want) {
			t.Errorf("thread %d is incomplete because %q, want %q", i, got.Incomplete, want)
		}
	}
}

// TestEndOfText removes the notice of a text if the symbols show the start of the thread.
func TestEndOfText(t *testing.T) {
	for function, want := range map[string]bool{"main": true, "_start": true, "main_loop": false} {
		crash := crashWith("app")
		crash.Threads = []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 0x110}}, Incomplete: api.EndsEarly}}
		s, err := cluster{modules: map[string]*module{"app": {function: function}}}.stacks(t, crash)
		if err != nil || s.Threads[0].Truncated == want {
			t.Errorf("a stack that ends in %s: %+v, %v, want whole = %v", function, s.Threads, err, want)
		}
	}
}

func TestExcerpts(t *testing.T) {
	long := strings.Repeat("x", 499)
	for _, tt := range []struct {
		source string
		line   api.Hex
		want   string
	}{
		{"a\nb\nc\nd\ne\n", 3, `2 ["b" "c" "d"]`},
		{"a\r\n\r\nc", 3, `2 ["" "c"]`},
		{"a\rb\rc\r", 1, `1 ["a" "b"]`},
		{"gr\xfc\xdf\ngrüß", 1, `1 ["grüß" "grüß"]`},
		{long + "ü", 1, `1 ["` + long + `…"]`},
		{"a\nb\n", 3, ""},
	} {
		crash := crashWith("app")
		crash.Context, crash.Threads = 1, []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 99}, {Offset: tt.line}}}}
		s, err := cluster{modules: map[string]*module{"app": {function: "main", source: tt.source}}}.stacks(t, crash)
		got := ""
		if e := s.Threads[0].Frames[1].Source; e != nil {
			got = fmt.Sprintf("%d %q", e.First, e.Lines)
		}
		if err != nil || got != tt.want {
			t.Errorf("line %d of %q = %s, %v, want %s", tt.line, tt.source, got, err, tt.want)
		}
	}
}

// TestLimitsOfExcerpts expects that later frames get no source if there are too many excerpts, or if they are too large, and that
// a note says so. A module without sources causes no note.
func TestLimitsOfExcerpts(t *testing.T) {
	crash := crashWith("app")
	crash.Context, crash.Threads = 10, slices.Repeat([]api.CrashThread{{Frames: slices.Repeat([]api.CrashFrame{{Offset: 1}}, 667)}}, 3)
	for source, want := range map[string]int{"": 0, "a": 2000, strings.Repeat(strings.Repeat("a", 497)+"\n", 10): 4 << 20 / 5000} {
		s, err := cluster{modules: map[string]*module{"app": {function: "main", source: source}}}.stacks(t, crash)
		got := 0
		for _, thread := range s.Threads {
			got += len(slices.DeleteFunc(thread.Frames, func(f api.Frame) bool { return f.Source == nil }))
		}
		if err != nil || got != want {
			t.Errorf("source of %d bytes: %d excerpts, %v, want %d", len(source), got, err, want)
		}
		if hasNote := strings.Contains(strings.Join(s.Notes, "\n"), "2,000 frames"); hasNote != (want > 0) {
			t.Errorf("source of %d bytes: notes = %q, want one about the limit: %v", len(source), s.Notes, want > 0)
		}
	}
}

func FuzzStacks(f *testing.F) {
	crash := crashWith("app", "lib")
	crash.Modules[1].Keys, crash.Context, crash.Version, crash.Info.Thread = nil, 2, "1", new(0)
	crash.Threads = []api.CrashThread{chain(0x100110, 0x200120), {Frames: []api.CrashFrame{{Symbol: "main"}, {Module: 1, Linked: true, Return: true}}}}
	seed, _ := json.Marshal(crash)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, body []byte) {
		var crash api.Crash
		if json.Unmarshal(body, &crash) != nil {
			return
		}
		s, err := cluster{modules: map[string]*module{"app": {function: "main", source: "a\nb"}}}.stacks(t, crash)
		if err != nil && !errors.Is(err, catalog.ErrInvalid) {
			t.Fatal(err)
		}
		render.NewCrash(s)
	})
}

func TestIncompleteSymbolsEndCertainty(t *testing.T) {
	for _, problem := range []string{"", "no dwp file"} {
		crash := crashWith("app", "lib")
		crash.Info.Thread, crash.Threads = new(0), []api.CrashThread{{Frames: []api.CrashFrame{{}}}, {Frames: []api.CrashFrame{{Module: 1}}}}
		s, err := cluster{modules: map[string]*module{"app": {function: "main", problem: problem}}}.stacks(t, crash)
		if want := problem == ""; err != nil || s.Certain != want || s.Crashing.Certain != want || !s.Threads[1].Certain {
			t.Errorf("problem %q: Stacks = %+v, %v", problem, s, err)
		}
	}
}

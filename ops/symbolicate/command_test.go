package symbolicate

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"symkeep/internal/api"
	"symkeep/ops"
)

// run runs the command against a server that gives the answers in turn.
func run(t *testing.T, answers ...api.Stacks) (status int, output string) {
	t.Helper()
	var asked atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(answers[int(asked.Add(1)-1)%len(answers)])
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "crash.txt")
	if err := os.WriteFile(file, []byte("app.dll+0x10\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	c := Command(ops.Env{Stdout: &out, Stderr: &out})
	c.SilenceErrors, c.SilenceUsage = true, true
	c.SetArgs([]string{file, "--server", server.URL})
	return ops.ExitCode(c.ExecuteContext(t.Context())), out.String()
}

func TestDoubts(t *testing.T) {
	_, got := run(t, api.Stacks{
		Notes: []string{"the log lacks a base"},
		Threads: []api.Stack{{Truncated: true, Incomplete: "the stack is smashed", Frames: []api.Frame{
			{Place: api.Place{Function: "a"}, Other: &api.Place{Function: "other", File: "a.c", Line: 3}},
			{Frame: 1, Text: "garbled \x1b[2J"},
			{Frame: 2, Place: api.Place{Function: "b"}, Guess: "no rule led here"},
		}}},
		Modules: []api.StackModule{{Filename: "jni1.so", Why: &api.ModuleReport{Problem: api.NoFileOfName, UnknownName: true}}},
	})
	for _, want := range []string{"#0   a [guess: may also be other at a.c:3]\n", "#1   garbled ", " [not understood]\n", "#2   b [guess: no rule led here]\n",
		"frames may be missing: the stack is smashed\n", "note: the log lacks a base\n", "pushed jni1.so under another name"} {
		if !strings.Contains(got, want) || strings.Contains(got, "\x1b") {
			t.Errorf("output lacks %q, or has an escape:\n%s", want, got)
		}
	}
}

func TestText(t *testing.T) {
	neverSeen := []api.RoleAnswer{{Role: api.KeyDebug, FindResponse: api.FindResponse{Answer: api.AnswerNeverSeen}}}
	_, got := run(t, api.Stacks{
		Info: api.CrashInfo{Type: "SIGSEGV", Address: new(api.Hex(8)), Thread: new(1)},
		Threads: []api.Stack{{ID: 7, Name: "a\n\x1b[2J\u202e"}, {Truncated: true, Frames: []api.Frame{
			{Module: "app", ModuleOffset: new(api.Hex(0x12)), Place: api.Place{Function: "main", File: "a.c", Line: 9},
				Inlines: []api.Place{{Function: "crash", File: "a.h", Line: 2}}, Folded: []string{"twin"}},
			{Frame: 1, Trust: api.TrustScan, Module: "libc.so", ModuleOffset: new(api.Hex(0x34))},
			{Frame: 2, Offset: 0x7000},
			{Frame: 3, Module: "lib", FunctionOffset: new(api.Hex(0x1a)), Place: api.Place{Function: "run"}},
			{Frame: 4, Place: api.Place{Function: "lib.dll!start() Line 5"}},
		}}},
		Modules: []api.StackModule{
			{Filename: "libc.so", Why: &api.ModuleReport{Vendor: true, Keys: neverSeen}},
			{Filename: "a.so", Why: &api.ModuleReport{Keys: neverSeen}},
			{Filename: "b.so", Why: &api.ModuleReport{Problem: "no id"}, Builds: []api.ModuleBuild{{Product: "app", Version: "1", Package: "01J"}}},
		},
	})
	want := `null pointer [guess]
in lib.dll!start
guess: the signal code is unknown, so the low address could also come from a wild pointer
crash: SIGSEGV at 0x8

thread 1, crashed
  #0   crash at a.h:2 [inlined]
  #0   main at a.c:9 (app+0x12) [folded: may also be twin]
  #1   libc.so+0x34 [scanned: may be wrong]
  #2   0x7000
  #3   lib!run+0x1a
  #4   lib.dll!start() Line 5
       outer frames may be missing

thread 0 "a ?[2J?" (id 7)
       the file contains no stack for this thread

MODULE   EFFECT      WHY
a.so     no symbols  no symbols uploaded
b.so     no symbols  no id
libc.so  no symbols  system library: no symbols uploaded
builds of b.so (select one with --product and --version):
  app 1, package 01J
next: a.so: push the files from the build that you are debugging
`
	if got != want {
		t.Errorf("output:\n%s\nwant:\n%s", got, want)
	}
}

func TestPendingIndex(t *testing.T) {
	pending := api.Stacks{Pending: true, Behind: "app: not ready"}
	status, got := run(t, pending, pending, api.Stacks{Modules: []api.StackModule{{LoadedSymbols: true}}})
	if want := strings.Repeat("waiting for the node: app: not ready\n", 2); status != ops.ExitOK || got != want {
		t.Errorf("exit status %d with %q, want 0 with %q", status, got, want)
	}
	if status, _ := run(t, pending); status != ops.ExitUnavailable {
		t.Errorf("exit status for an index that never gets ready = %d, want %d", status, ops.ExitUnavailable)
	}
}

func TestExitStatus(t *testing.T) {
	loaded, own := api.StackModule{LoadedSymbols: true}, api.StackModule{MissingSymbols: true, Why: &api.ModuleReport{}}
	vendor := api.StackModule{MissingSymbols: true, Why: &api.ModuleReport{Vendor: true}}
	for i, tt := range []struct {
		stacks api.Stacks
		want   int
	}{
		{api.Stacks{Modules: []api.StackModule{loaded, vendor, {}}}, ops.ExitOK},
		{api.Stacks{Modules: []api.StackModule{vendor}}, ops.ExitFailure},
		{api.Stacks{Modules: []api.StackModule{loaded, own}}, ops.ExitFailure},
		{api.Stacks{Modules: []api.StackModule{loaded, own}, Behind: "no leader"}, ops.ExitUnavailable},
	} {
		if got, out := run(t, tt.stacks); got != tt.want || !strings.Contains(out, tt.stacks.Behind) {
			t.Errorf("case %d: status %d with %q, want %d", i, got, out, tt.want)
		}
	}
}

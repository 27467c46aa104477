package symbolicate

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/texts"
)

func TestTrace(t *testing.T) {
	const trace = "System.Exception: two\n\tlines\x07\n" +
		"   at A.F() in A.dll:token 0x6000001+0x1\n" +
		"   at System.G() in System.Linq.dll:token 0x6000002+0x2\n" +
		"   at A.H() in A.dll:token 0x6000003+0x3\n" +
		"   at A.I() in A.dll:token 0x6000004+0x4"
	crash, err := texts.CrashFromText("trace", []byte(trace), texts.ExactOffsets)
	if err != nil {
		t.Fatal(err)
	}
	const want = "System.Exception: two\n\tlines?\n" +
		"   at A.F() in /src/a.cs:line 12\n" +
		"   at System.G() in System.Linq.dll:token 0x6000002+0x2\n" +
		"   at A.H() in A.dll:token 0x6000003+0x3 [no line: unknown]\n" +
		"   at A.I() in A.dll:token 0x6000004+0x4 [no line: the response reached its frame limit]\n"
	stacks := api.Stacks{
		Threads: []api.Stack{{Frames: []api.Frame{{Place: api.Place{File: "/src/a.cs", Line: 12}}, {}, {Problem: "unknown"}}}},
		Modules: []api.StackModule{
			{Filename: "A.dll", LoadedSymbols: true},
			{Filename: "System.Linq.dll", MissingSymbols: true, Why: &api.ModuleReport{Vendor: true, Problem: "no id"}},
		},
	}
	var out strings.Builder
	if err := writeTrace(&out, crash.Trace, &stacks); err != nil || out.String() != want {
		t.Errorf("got\n%s%v, want\n%s", &out, err, want)
	}
	out.Reset()
	stacks.Modules[0] = api.StackModule{Filename: "A.dll", MissingSymbols: true, Why: &api.ModuleReport{Problem: "no id"}}
	if err := writeTrace(&out, crash.Trace, &stacks); err != nil || !strings.Contains(out.String(), "\nA.dll ") || strings.Contains(out.String(), "\nSystem.Linq") {
		t.Errorf("got\n%s%v, want only A.dll below the trace", &out, err)
	}
}

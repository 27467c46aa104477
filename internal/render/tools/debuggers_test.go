package tools

import (
	"slices"
	"strings"
	"testing"
)

func TestDebuggerOf(t *testing.T) {
	for program, want := range map[string]Debugger{
		"gdb": GDB, "/opt/bin/arm-none-eabi-gdb": GDB, "gdb-multiarch": GDB, "GDB.EXE": GDB, "lldb-19": LLDB, "rust-lldb": LLDB, "dlv": Delve,
		"windbgx.exe": WinDbg, "gdbserver": "", "lldb-server": "", "cgdb": "",
	} {
		if got := DebuggerOf(program); got != want {
			t.Errorf("DebuggerOf(%q) = %q, want %q", program, got, want)
		}
	}
}

func TestDelveKeepsBothScripts(t *testing.T) {
	in := Input{Kind: Core, Path: "/core", Stem: "/stem", Go: GoProgram{Path: "/svc"}, Folder: Folder{Sources: "/src"}}
	got := in.Launch(Delve, []string{"--init", "own", "--log"})
	script := got.Files[delveScript]
	if !slices.Equal(got.Args, []string{"core", "/svc", "/core", "--init", "/stem.dlv", "--log"}) ||
		!strings.Contains(script, `substitute-path "" "/src"`) || !strings.HasSuffix(script, "source own\n") {
		t.Errorf("Launch = %+v", got)
	}
}

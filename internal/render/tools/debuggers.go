package tools

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/sys/lazyre"
)

// A Debugger is a family of programs that take the same arguments.
type Debugger string

// The debuggers that `symkeep debug` can start for a dump.
const (
	GDB    Debugger = "gdb"
	LLDB   Debugger = "lldb"
	Delve  Debugger = "dlv"
	WinDbg Debugger = "cdb"
)

// debuggerName matches names such as gdb-multiarch, arm-none-eabi-gdb, rust-lldb and lldb-19.
var debuggerName = lazyre.New(`^(?:.+-)?(gdb|lldb)(?:-multiarch|-?[\d.]+)?$`)

// DebuggerOf returns the family of a program, given its name or path, or "" if it is none of them.
func DebuggerOf(program string) Debugger {
	name := strings.TrimSuffix(strings.ToLower(filepath.Base(program)), ".exe")
	if m := debuggerName().FindStringSubmatch(name); m != nil {
		return Debugger(m[1])
	}
	switch name {
	case "dlv", "delve":
		return Delve
	case "cdb", "windbg", "windbgx":
		return WinDbg
	}
	return ""
}

// FindProgram returns the path of a debugger for dumps of an architecture. For a plain name such as gdb or lldb, it also considers the
// names and directories under which that debugger is usually installed.
func FindProgram(program, arch string) (path string, err error) {
	candidates := []string{program}
	switch strings.ToLower(program) {
	case "gdb":
		candidates = []string{gdbName(arch), "gdb-multiarch"}
	case "lldb":
		candidates = []string{lldbName()}
	case "delve":
		candidates = []string{"dlv"}
	case "cdb":
		candidates = []string{"cdb", inWindowsKits("cdb")}
	case "windbg":
		candidates = []string{"windbg", "windbgx", inWindowsKits("windbg")}
	}
	for _, candidate := range slices.Backward(candidates) { // the first candidate decides on the result, and on the error
		found, notFound := exec.LookPath(candidate)
		if notFound == nil || path == "" {
			path, err = found, notFound
		}
	}
	return path, err
}

// inWindowsKits returns where the Debugging Tools for Windows install a program. They don't add it to the PATH.
func inWindowsKits(name string) string {
	programs := os.Getenv("ProgramFiles(x86)")
	if programs == "" {
		return name
	}
	return filepath.Join(programs, "Windows Kits", "10", "Debuggers", strings.Replace(runtime.GOARCH, "amd64", "x64", 1), name)
}

// Debuggers returns the names of the programs that can open a dump, the most suitable first.
func (in Input) Debuggers() []string {
	switch {
	case in.Kind == Minidump && in.Files&Windows != 0:
		return []string{"cdb", "windbg", "lldb"}
	case in.Kind == Minidump:
		return []string{"lldb"}
	case delveCommand(in) != nil:
		return []string{"dlv", "gdb", "lldb"}
	}
	return []string{"gdb", "lldb"}
}

// A Launch has what a debugger needs to open a dump.
type Launch struct {
	Args  []string          // without the name of the program
	Env   []string          // NAME=VALUE
	Files map[string]string // as in Command
}

// Launch returns how one of in.Debuggers opens the dump, with further arguments from the user.
func (in Input) Launch(d Debugger, more []string) Launch {
	var t tool
	switch d {
	case GDB:
		t = tool{command: gdbCommand, blocks: gdbBlocks, script: "gdb"}
	case LLDB:
		t = tool{command: lldbCommand, blocks: lldbBlocks, script: "lldb"}
	case WinDbg:
		t = tool{command: windbgCommand}
	case Delve:
		t = delve
		in.delveInit, more = cutDelveInit(more)
	}
	s := t.command(in)[0]
	return Launch{Args: slices.Concat(s.args[1:], more), Env: s.env, Files: t.files(in)}
}

// EnableDebuginfod returns the arguments that make gdb download files without asking. They go before all others.
func EnableDebuginfod() []string { return []string{"-iex", "set debuginfod enabled on"} }

// RelayBlocks returns the settings that point a running debugger at a relay. symbolServer is the relay's element of a symbol path.
func RelayBlocks(url, symbolServer string) []Block {
	return []Block{
		{"gdb", []string{"set debuginfod enabled on", "set debuginfod urls " + url}},
		{"lldb on Linux, which gets sources only from `symkeep debug DUMP` or `symkeep fetch`", []string{"settings set plugin.symbol-locator.debuginfod.server-urls " + url}},
		{"WinDbg and cdb", []string{".sympath+ " + symbolServer}},
		{"Visual Studio, VS Code and Rider, as a symbol location", []string{url}},
	}
}

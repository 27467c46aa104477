package tools

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Files is a bit set of symbol file formats.
type Files int

// Symbol file formats.
const (
	Windows Files = 1 << iota // PE images and PDBs
	DWARF                     // ELF files, and the debug files of MinGW
	MachO
	Breakpad
)

// Kinds is a bit set of the input types that `symkeep fetch` accepts.
type Kinds int

// Input types.
const (
	Core Kinds = 1 << iota
	Minidump
	Program
	Perf
	Pprof
	BuildIDs // a list of build IDs, with no file for a tool to open
)

// A Folder describes the files that fetch has stored for one input or for all. Paths are absolute.
type Folder struct {
	Root    string
	Files   Files
	Linux   bool     // a dump has ELF modules
	CXX     bool     // one of them is libstdc++
	Names   string   // directory with the binaries of a dump or profile under their original names; may be empty
	Debug   string   // directory with their debug files under the same names, for Perf
	Perf    string   // directory laid out like perf's build ID cache, for Perf and BuildIDs
	Sources string   // directory of source files that mirrors the build machine's root; may be empty
	DSYMs   []string // lldb searches for them only on macOS

	BuildDirs []string // directories below Sources from which paths such as ../src/main.c lead to the right file
}

// An Input is a file that a tool opens.
type Input struct {
	Folder
	Kind    Kinds
	Path    string // satisfies IsPrintable
	Program string // the executable that produced a core dump; may be empty
	Arch    string // of a core dump or program; empty if it is unknown
	Stem    string // a path to which commands add an extension for their own files

	Loaded LoadedProgram // if Program is the dynamic loader
	Go     GoProgram     // if Go has built it

	delveInit string // the user's own script
}

// A GoProgram is the executable with which Delve opens a core dump.
type GoProgram struct {
	Path       string // may be empty
	IsStripped bool   // its debug info is in a separate file
}

// A LoadedProgram was started as an argument of the dynamic loader, so debuggers don't find it in a core dump.
type LoadedProgram struct {
	Path   string // may be empty
	Offset uint64 // by which the loader has moved its addresses
}

// A Block contains settings that the user enters into a tool.
type Block struct {
	Title string
	Lines []string
}

// Blocks returns the settings of the tools for which the folder has files.
func (f Folder) Blocks() (blocks []Block) {
	for _, t := range table {
		if t.blocks != nil && t.reads&f.Files != 0 {
			blocks = append(blocks, t.blocks(f)...)
		}
	}
	return blocks
}

// BlocksWithoutCommands returns the settings of the tools for which there is never a command.
func (f Folder) BlocksWithoutCommands() (blocks []Block) {
	for _, t := range table {
		if t.blocks != nil && t.command == nil && t.reads&f.Files != 0 {
			blocks = append(blocks, t.blocks(f)...)
		}
	}
	return blocks
}

// A Command opens an input in a tool.
type Command struct {
	Tool, Line string
	Files      map[string]string // the caller must write each text to Stem followed by its key
}

// Commands returns a command for each tool that can open the input and read its symbols.
func (in Input) Commands(sh Shell) (commands []Command) {
	for _, t := range append(slices.Clip(table), delve) {
		if t.reads&in.Files == 0 || t.opens&in.Kind == 0 {
			continue
		}
		steps := t.command(in)
		if steps == nil {
			continue
		}
		commands = append(commands, Command{Tool: cmp.Or(t.script, steps[0].args[0]), Line: sh.line(steps), Files: t.files(in)})
	}
	return commands
}

// files returns the files that the tool's command reads, as in Command.Files.
func (t tool) files(in Input) map[string]string {
	switch {
	case t.otherFiles != nil:
		return t.otherFiles(in)
	case t.script != "":
		return map[string]string{"." + t.script: strings.Join(t.blocks(in.Folder)[0].Lines, "\n") + "\n"}
	}
	return nil
}

func windbgBlocks(f Folder) []Block {
	lines := []string{".sympath srv*" + f.Root, ".exepath srv*" + f.Root}
	if f.Sources != "" {
		lines = append(lines, ".srcpath "+f.Sources)
	}
	return []Block{{"WinDbg and cdb", append(lines, ".reload")}}
}

func windbgCommand(in Input) []step {
	args := []string{"windbg", "-y", "srv*" + in.Root, "-i", "srv*" + in.Root}
	if in.Sources != "" {
		args = append(args, "-srcpath", in.Sources)
	}
	if in.Kind == Minidump { // show the crash instead of the code that has written the dump
		args = append(args, "-lines", "-c", ".ecxr")
	}
	return singleStep(append(args, "-z", in.Path)...)
}

func visualStudioBlocks(f Folder) []Block {
	return []Block{{"Visual Studio, as an environment variable", []string{"_NT_SYMBOL_PATH=srv*" + f.Root}}}
}

func gdbBlocks(f Folder) []Block {
	if runtime.GOOS == "linux" {
		f.Root += ":/usr/lib/debug" // the default
	}
	lines := []string{gdbNoScripts, "set debug-file-directory " + f.Root}
	if f.Names != "" { // without a sysroot, gdb prefers the libraries of this machine, even if they are other builds
		lines = append(lines, "set sysroot "+f.Names, "set solib-search-path "+f.Names)
	}
	if f.Sources != "" { // for absolute and for relative paths
		lines = append(lines, "set substitute-path / "+quotedPath(f.Sources), "directory "+quotedPath(f.Sources))
		for _, dir := range f.BuildDirs {
			lines = append(lines, "directory "+quotedPath(f.Sources+"/"+dir))
		}
	}
	if f.CXX { // last, because a gdb without Python stops here
		lines = append(lines, gdbPrinters()...)
	}
	return []Block{{"gdb, before it opens a file", lines}}
}

func gdbCommand(in Input) []step {
	args := append([]string{gdbName(in.Arch), "-ix", in.Stem + ".gdb"}, in.target()...)
	if p := in.Loaded; p.Path != "" {
		args = append(args, "-ex", fmt.Sprintf("with confirm off -- add-symbol-file %s -o %#x", quotedPath(p.Path), p.Offset))
	}
	return singleStep(args...)
}

// nativeArchs lists the architectures that the gdb package of Debian and Ubuntu supports, by GOARCH.
var nativeArchs = map[string][]string{"amd64": {"x64", "x86", "x32"}, "arm64": {"arm64", "arm"}}

// gdbName returns the name of a gdb on this machine that can read an architecture. Debian's plain gdb opens the core dump of another one,
// but shows no frames.
func gdbName(arch string) string {
	const multiarch = "gdb-multiarch"
	if arch == "" || slices.Contains(nativeArchs[runtime.GOARCH], arch) {
		return "gdb"
	}
	_, notInstalled := exec.LookPath(multiarch)
	_, notDebian := os.Stat("/etc/debian_version")
	if notInstalled != nil && notDebian != nil {
		return "gdb"
	}
	return multiarch
}

// target returns the arguments by which gdb and lldb open an input. lldb 21 may hang if it has to find the program itself.
func (in Input) target() []string {
	switch {
	case in.Kind == Program:
		return []string{in.Path}
	case in.Program == "":
		return []string{"-c", in.Path}
	}
	return []string{in.Program, "-c", in.Path}
}

func lldbBlocks(f Folder) []Block {
	if f.Files == Windows && f.Names == "" { // lldb finds a PDB only beside its image
		return nil
	}
	lines := []string{lldbNoScripts, "settings set target.debug-file-search-paths " + quotedPath(f.Root)}
	if f.Names != "" {
		lines = append(lines, "settings set target.exec-search-paths "+quotedPath(f.Names))
	}
	if f.Linux { // the default host platform loads this machine's libraries, even if they are other builds
		lines = append(lines, "platform select remote-linux --sysroot "+quotedPath(f.Names))
	}
	if f.Sources != "" {
		lines = append(lines, "settings set target.source-map / "+quotedPath(f.Sources)+" . "+quotedPath(f.Sources))
	}
	blocks := []Block{{"lldb, before it opens a file", lines}}
	if len(f.DSYMs) > 0 {
		blocks = append(blocks, Block{"lldb, after it has opened the file", f.dsymCommands()})
	}
	return blocks
}

// dsymCommands returns the lldb commands that load the folder's dSYM files.
func (f Folder) dsymCommands() (lines []string) {
	for _, file := range f.DSYMs {
		lines = append(lines, "target symbols add "+quotedPath(file))
	}
	return lines
}

func lldbCommand(in Input) []step {
	if lldbBlocks(in.Folder) == nil {
		return nil
	}
	args := []string{lldbName(), "-S", in.Stem + ".lldb"}
	if strings.Contains(in.Stem, "'") { // lldb puts the argument of -S between these quotes
		args[1] = "-O"
		args[2] = "command source " + quotedPath(args[2])
	}
	args = append(args, in.target()...)
	if p := in.Loaded; p.Path != "" {
		args = append(args, "-o", "target modules add "+quotedPath(p.Path))
		args = append(args, "-o", fmt.Sprintf("target modules load --file %s --slide %#x", quotedPath(p.Path), p.Offset))
	}
	for _, line := range in.dsymCommands() {
		args = append(args, "-o", line)
	}
	return singleStep(args...)
}

// lldbName returns the name of lldb on this machine. Debian's and LLVM's packages append the version to it.
func lldbName() string {
	if _, err := exec.LookPath("lldb"); err != nil {
		if found, _ := filepath.Glob("/usr/bin/lldb-[1-9][0-9]"); len(found) > 0 {
			return filepath.Base(slices.Max(found))
		}
	}
	return "lldb"
}

func perfCommand(in Input) []step {
	return singleStep("perf", "--buildid-dir", in.Perf, "report", "-i", cmp.Or(in.Path, "perf.data"))
}

func pprofCommand(in Input) []step {
	s := step{args: []string{"pprof", "-top", in.Path}}
	images := in.Names
	if strings.ContainsAny(images, " *?[") { // pprof uses the path as a pattern, and passes it to llvm-symbolizer without quotes
		s.dir = images
		images = "."
	}
	s.env = []string{"PPROF_BINARY_PATH=" + images, "LLVM_SYMBOLIZER_OPTS=--debug-file-directory=" + quotedPath(in.Root)}
	return []step{s}
}

// samplyCommand has two steps, because samply takes the first file with the name of a module. It needs the image to unwind stacks,
// and the debug file for names.
func samplyCommand(in Input) []step {
	profile := in.Stem + ".json.gz"
	return []step{
		{args: []string{"samply", "import", "--save-only", "-o", profile, "--symbol-dir", in.Names, in.Path}},
		{args: []string{"samply", "load", "--symbol-dir", in.Debug, profile}},
	}
}

func stackwalkCommand(in Input) []step { return singleStep("minidump_stackwalk", in.Path, in.Root) }

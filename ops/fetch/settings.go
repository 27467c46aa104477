package fetch

import (
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/render"
	"symkeep/internal/symid"
)

// namesPlaceholder stands for the folder by-name/HASH in the settings, if the dumps have several.
const namesPlaceholder = "MODULES"

// writeSettings writes the commands with which debuggers use the folder. It omits debuggers for which there is no file.
func writeSettings(w io.Writer, in *input, dir *folder) error {
	var files []stored
	for _, m := range in.modules {
		files = append(files, m.Files...)
	}
	has := func(kinds ...symid.Kind) bool {
		return slices.ContainsFunc(files, func(s stored) bool { return slices.Contains(kinds, s.key.Kind) })
	}
	var text strings.Builder
	section := func(title string, lines ...string) {
		fmt.Fprintf(&text, "%s\n  %s\n\n", title, strings.Join(lines, "\n  "))
	}
	names, rows := namesFolders(in, dir)
	if has(symid.KindPE, symid.KindPDB) {
		section("WinDbg and cdb:", ".sympath srv*"+dir.root, ".exepath srv*"+dir.root, ".reload")
		section("Visual Studio, in the environment:", "_NT_SYMBOL_PATH=srv*"+dir.root)
	}
	if has(symid.KindBuildID, symid.KindStore) {
		section("gdb, before it opens a file:", gdbSettings(dir.root, names)...)
	}
	if has(symid.KindBuildID, symid.KindStore, symid.KindMachO) || names != "" && has(symid.KindPE) {
		section("lldb, before it opens a file:", lldbSettings(dir.root, names)...)
	}
	if lines := dSYMSettings(dir, files); len(lines) > 0 {
		section("lldb, after it has opened the file:", lines...)
	}
	if has(symid.KindBreakpad) {
		section("Breakpad:", `minidump_stackwalk DUMP "`+dir.root+`"`)
	}
	if _, err := io.WriteString(w, text.String()); err != nil || len(files) == 0 || names != namesPlaceholder {
		return err
	}
	defer fmt.Fprintln(w)
	return render.Table(w, rows)
}

// namesFolders returns the folder in which the modules of the dumps have their names, and a table with the folder of each dump. The
// folder is empty without dumps.
func namesFolders(in *input, dir *folder) (names string, rows [][]string) {
	rows = [][]string{{"DUMP", namesPlaceholder}}
	for _, d := range in.dumps {
		own := dir.path(d.byName())
		rows = append(rows, []string{d.path, own})
		if names != "" && names != own {
			own = namesPlaceholder
		}
		names = own
	}
	return names, rows
}

func gdbSettings(root, names string) []string {
	if runtime.GOOS == "linux" {
		root += ":/usr/lib/debug" // the default
	}
	lines := []string{"set debug-file-directory " + root}
	if names != "" { // without a sysroot, gdb prefers the libraries of this machine, even if they are other builds
		lines = append(lines, "set sysroot "+names, "set solib-search-path "+names)
	}
	return lines
}

func lldbSettings(root, names string) []string {
	lines := []string{"settings set target.debug-file-search-paths " + lldbPath(root)}
	if names != "" {
		lines = append(lines, "settings set target.exec-search-paths "+lldbPath(names))
	}
	return lines
}

// dSYMSettings returns a command for each dSYM, because lldb searches for them only on macOS.
func dSYMSettings(dir *folder, files []stored) (lines []string) {
	for _, s := range files {
		if s.key.Kind == symid.KindMachO && s.Role == roleDebug {
			lines = append(lines, "target symbols add "+lldbPath(dir.path(s.Path)))
		}
	}
	return lines
}

func lldbPath(path string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`").Replace(filepath.ToSlash(path)) + `"`
}

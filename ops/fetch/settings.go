package fetch

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/tools"
	"symkeep/internal/symid"
)

// namesPlaceholder stands for the folder by-name/HASH in the settings, if the subjects have several.
const namesPlaceholder = "MODULES"

// writeCommands writes the commands that open each subject. If some subjects have none, the settings with which debuggers use the
// folder come first.
func writeCommands(w io.Writer, in *input, dir *folder) error {
	commands, err := dir.commands(in.subjects)
	if err != nil {
		return err
	}
	if len(commands) == 0 || slices.ContainsFunc(in.subjects, func(s *subject) bool { return s.kind == 0 }) {
		err = writeSettings(w, in, dir)
	} else {
		writeBlocks(w, dir.describe(&subject{modules: in.modules}).BlocksWithoutCommands())
	}
	writeBlocks(w, commands)
	return err
}

func writeSettings(w io.Writer, in *input, dir *folder) error {
	all, rows := dir.describe(&subject{modules: in.modules}), [][]string{{"DUMP", namesPlaceholder}}
	all.Sources = ""
	for _, s := range in.subjects {
		own := dir.describe(s)
		all.Linux, all.CXX = all.Linux || own.Linux, all.CXX || own.CXX
		if len(own.BuildDirs) > len(all.BuildDirs) {
			all.BuildDirs = own.BuildDirs
		}
		all.Names, all.Sources = common(all.Names, own.Names, namesPlaceholder), common(all.Sources, own.Sources, namesPlaceholder+"/"+sourceExt)
		if own.Names+own.Sources != "" {
			rows = append(rows, []string{s.name, dir.path(s.byName())})
		}
	}
	writeBlocks(w, all.Blocks())
	if all.Files != 0 && (all.Names == namesPlaceholder || strings.HasPrefix(all.Sources, namesPlaceholder)) {
		if err := render.Table(w, rows); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	return nil
}

// common returns the one path that is not empty, or the placeholder if there are two.
func common(a, b, placeholder string) string {
	if a != "" && b != "" && a != b {
		return placeholder
	}
	return cmp.Or(a, b)
}

func writeBlocks(w io.Writer, blocks []tools.Block) {
	for _, b := range blocks {
		fmt.Fprintf(w, "%s:\n  %s\n\n", b.Title, strings.Join(b.Lines, "\n  "))
	}
}

// commands returns a block for each tool, with a line for each subject that it opens. It stores the scripts that the commands read.
func (f *folder) commands(subjects []*subject) (blocks []tools.Block, _ error) {
	shell, where := tools.Sh, ""
	if runtime.GOOS == "windows" {
		shell, where = tools.PowerShell, ", in PowerShell"
	}
	for _, s := range subjects {
		if s.path == "" && s.kind != tools.BuildIDs {
			continue
		}
		for _, c := range f.toolInput(s, s.scriptStem()).Commands(shell) {
			if err := f.writeScripts(s.scriptStem(), c.Files); err != nil {
				return nil, err
			}
			title := "Command for " + c.Tool + where
			switch i := slices.IndexFunc(blocks, func(b tools.Block) bool { return b.Title == title }); {
			case i < 0:
				blocks = append(blocks, tools.Block{Title: title, Lines: []string{c.Line}})
			case !slices.Contains(blocks[i].Lines, c.Line):
				blocks[i].Lines = append(blocks[i].Lines, c.Line)
			}
		}
	}
	return blocks, nil
}

// scriptStem returns the path to which commands add an extension for their own files.
func (s *subject) scriptStem() string { return path.Join(scriptDir, path.Base(s.byName())) }

func (f *folder) toolInput(s *subject, stem string) tools.Input {
	in := tools.Input{Folder: f.describe(s), Kind: s.kind, Path: s.path, Arch: s.arch, Stem: f.path(stem), Go: f.goProgram(s)}
	in.Program, in.Loaded = f.programs(s)
	return in
}

// writeScripts stores the files that a command reads, and creates the directory for those that it writes.
func (f *folder) writeScripts(stem string, files map[string]string) error {
	if err := os.MkdirAll(f.path(scriptDir), 0o777); err != nil {
		return err
	}
	for extension, text := range files {
		if err := f.write(stem+extension, text); err != nil {
			return err
		}
	}
	return nil
}

// describe tells what the folder has for a subject. That includes the sources of earlier runs.
func (f *folder) describe(s *subject) tools.Folder {
	own := f.path(s.byName())
	d := tools.Folder{Root: f.root, Perf: f.path(perfDir)}
	if s.process {
		d.Names, d.Debug = own, filepath.Join(own, debugExt)
	}
	if _, err := os.Stat(filepath.Join(own, sourceExt)); err == nil {
		d.Sources = filepath.Join(own, sourceExt)
		d.BuildDirs = buildDirs(d.Sources)
	}
	for _, m := range s.modules {
		d.Linux = d.Linux || s.process && hasKind(m.image, symid.KindBuildID)
		d.CXX = d.CXX || s.process && strings.HasPrefix(m.Name, "libstdc++.so")
		if m.program != nil && m.program.dwarf && d.Sources != "" { // it needs nothing else
			d.Files |= tools.DWARF
		}
		for _, file := range m.Files {
			if d.Files |= file.kind; file.kind == tools.MachO && file.Role == roleDebug {
				d.DSYMs = append(d.DSYMs, f.path(file.Path))
			}
		}
	}
	return d
}

// filesOf returns which tools read a file that has a key.
func filesOf(f *file, k symid.Key) tools.Files {
	switch {
	case f.Kind == catalog.KindMachO:
		return tools.MachO
	case f.Kind == catalog.KindBreakpad:
		return tools.Breakpad
	case f.Kind == catalog.KindELF, k.Kind == symid.KindBuildID:
		return tools.DWARF
	case k.Kind == symid.KindPE, k.Kind == symid.KindPDB:
		return tools.Windows
	}
	return 0
}

// imagePath returns the path of a module's binary. It avoids a name that tools could take for more than text.
func (f *folder) imagePath(s *subject, m *module) string {
	if isLinkName(m.Name) && tools.IsPrintable(m.Name) && !s.duplicateNames()[m.Name] {
		return f.path(path.Join(s.byName(), m.Name))
	}
	return f.path(m.pathOf(roleImage))
}

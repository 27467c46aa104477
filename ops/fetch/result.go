package fetch

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/tools"
	"symkeep/internal/symid"
	"symkeep/ops"
)

// A result is what a run prints at its end.
type result struct {
	in       *input
	folder   *folder
	progress *progress
	sources  bool  // the run has asked for them
	down     error // why no server has answered, or nil
}

// A summary is the last line of --json. Modules that are marked as System do not count.
type summary struct {
	Folder     string `json:"folder"`
	Modules    int    `json:"modules"`
	Complete   int    `json:"complete"`
	Downloaded int64  `json:"downloaded"` // files
	Bytes      int64  `json:"bytes"`      // of these files
}

// print writes the result, and returns an error with the exit status if a module is incomplete.
func (r result) print(p ops.Printer) error {
	s := summary{Folder: r.folder.root, Downloaded: r.progress.files.Load(), Bytes: r.progress.stored.Load()}
	var lacking []*module
	for _, m := range r.in.modules {
		isExcused := m.foreign && len(m.Missing) > 0 && r.down == nil // without a server, only its path suggests that
		if m.System = m.System || isExcused; m.System {
			continue
		}
		if s.Modules++; len(m.Missing) > 0 {
			lacking = append(lacking, m)
		}
	}
	s.Complete = s.Modules - len(lacking)
	for _, text := range r.warnings() {
		render.Wrap(p.Env.Stderr, "warning: ", render.CleanLine(text))
	}
	var err error
	if p.JSON {
		err = r.writeJSON(p.Env.Stdout, s)
	} else {
		err = r.writeText(p.Env.Stdout, s, lacking)
	}
	switch {
	case err != nil || len(lacking)+len(r.in.unread) == 0 && !r.lacksAllSources():
		return err
	case r.down != nil:
		return r.down
	case slices.ContainsFunc(lacking, (*module).mayRetry):
		return &ops.ExitError{Code: ops.ExitUnavailable}
	}
	return &ops.ExitError{Code: ops.ExitFailure}
}

func (r result) lacksAllSources() bool {
	return r.sources && !slices.ContainsFunc(r.in.modules, func(m *module) bool { return len(m.sources) > 0 })
}

// warnings returns what the run has left out, apart from the files that modules lack.
func (r result) warnings() (all []string) {
	for _, err := range r.in.unread {
		all = append(all, "not read: "+errmsg.Line(err))
	}
	var noCommand []string
	for _, s := range r.in.subjects {
		if s.kind&^tools.BuildIDs != 0 && s.path == "" {
			noCommand = append(noCommand, s.name)
		}
	}
	add := func(names []string, format string) { all = appendNames(all, names, format) }
	add(r.in.skipped, "skipped the logs and debug files %s: pass them explicitly to fetch their symbols")
	add(r.in.tooLong, "did not search %s, because texts in a directory may have at most 8 MiB: pass them explicitly")
	add(noCommand, "too many inputs, so no debugger command is shown for %s: fetch a file on its own to see its command")
	all = append(all, r.in.debuggerWarnings(r.folder)...)
	if r.lacksAllSources() {
		all = append(all, "no source files were downloaded: the build must be pushed with --sources, and your token needs access to source files")
	}
	return all
}

// debuggerWarnings returns why a debugger may show something wrong with the files in a folder.
func (in *input) debuggerWarnings(dir *folder) (all []string) {
	var own, system []string
	for _, s := range in.subjects {
		for _, m := range s.modules {
			switch {
			case s.kind != tools.Core || hasKind(m.image, symid.KindPE) || m.pathOf(roleImage) != "":
			case m.foreign:
				system = append(system, m.Name)
			default:
				own = append(own, m.Name)
			}
		}
	}
	all = appendNames(all, own, "the binary for %s is missing, so stack traces may be incomplete or wrong")
	all = appendNames(all, system, "the binary for %s is missing, so stack traces may be incomplete or wrong: "+
		"pass the crashed machine's files or its container image with --sysroot")
	all = appendNames(all, in.conflicts, "modules may use different versions of %s, so these sources are left out of the source tree: look for them in "+buildIDDir)
	if !tools.IsPrintable(dir.root) || strings.ContainsRune(dir.root, filepath.ListSeparator) {
		all = append(all, "tools may split or misread the path "+dir.root+": choose a path without colons, semicolons or quotes")
	}
	return all
}

// appendNames appends a text that lists the first names, unless there are none.
func appendNames(texts, names []string, format string) []string {
	if len(names) == 0 {
		return texts
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return append(texts, fmt.Sprintf(format, render.FirstNames(names)))
}

// writeSystemGaps writes one line about the system libraries that lack debug symbols, if there are any.
func writeSystemGaps(w io.Writer, head string, modules []*module) {
	var names []string
	for _, m := range modules {
		if m.foreign && m.debugFile == nil && len(m.Missing) > 0 {
			names = append(names, m.Name)
		}
	}
	for _, text := range appendNames(nil, names, "no symbols for the system's %s") {
		render.Wrap(w, head, text)
	}
}

// writeSources counts the source files, and names the modules without any.
func (r result) writeSources(w io.Writer) {
	var sum sourceCount
	var without []string
	for _, m := range r.in.modules {
		if m.Sources != nil {
			if sum.Named, sum.Stored = sum.Named+m.Sources.Named, sum.Stored+m.Sources.Stored; m.Sources.Stored == 0 {
				without = append(without, m.Name)
			}
		}
	}
	text := fmt.Sprintf("sources: %s of the %s referenced by the debug info", render.Number(sum.Stored), render.Count(sum.Named, "file"))
	if len(without) > 0 {
		text += "; none for " + render.CleanLine(render.FirstNames(without))
	}
	fmt.Fprintln(w, text)
}

func (r result) writeJSON(w io.Writer, s summary) error {
	for _, m := range r.in.modules {
		if err := render.WriteJSON(w, m); err != nil {
			return err
		}
	}
	return render.WriteJSON(w, struct {
		Summary summary `json:"summary"`
	}{s})
}

// writeText writes the long parts first, because a terminal shows the end of a long text.
func (r result) writeText(w io.Writer, s summary, lacking []*module) error {
	if r.down != nil {
		lacking = nil // one error explains them all
	}
	if len(lacking) > 0 {
		rows := [][]string{{"MODULE", "MISSING", "REASON"}}
		for _, m := range lacking {
			rows = append(rows, lackRows(m)...)
		}
		if err := render.Table(w, rows); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	err := writeCommands(w, r.in, r.folder)
	if r.down == nil {
		writeSystemGaps(w, "", r.in.modules)
	}
	if r.sources {
		r.writeSources(w)
	}
	text := fmt.Sprintf("%s of %s complete; downloaded %s, %s", render.Number(s.Complete), render.Count(s.Modules, "module"),
		render.Count(s.Downloaded, "file"), render.Size(s.Bytes))
	switch {
	case slices.ContainsFunc(lacking, (*module).mayRetry):
		text += "\nnext: run the command again to retry the failed downloads"
	case len(lacking) > 0:
		text += "\nnext: run `symkeep find FILE` to see why the symbols are missing"
	}
	_, last := fmt.Fprintln(w, text)
	return cmp.Or(err, last)
}

var roleTexts = map[role]string{roleImage: "image", roleDebug: "debug information", roleDWZ: "dwz file", roleDWP: ".dwp file", roleBreakpad: "Breakpad file",
	roleSource: "source files"}

// lackRows returns a row for each reason why a module lacks files.
func lackRows(m *module) (rows [][]string) {
	for i, l := range m.Missing {
		if i > 0 && l.Reason == m.Missing[i-1].Reason {
			rows[len(rows)-1][1] += ", " + roleTexts[l.Role]
			continue
		}
		rows = append(rows, []string{m.Name, roleTexts[l.Role], l.Reason})
	}
	return rows
}

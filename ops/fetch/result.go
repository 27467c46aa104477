package fetch

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"symkeep/internal/render"
	"symkeep/ops"
)

// A result is what a run prints at its end.
type result struct {
	in       *input
	folder   *folder
	progress *progress
	down     error // why no server has answered, or nil
}

// A summary is the last line of --json. Modules of macOS and iOS do not count, because only Apple has their symbols.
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
		if m.System {
			continue
		}
		if s.Modules++; len(m.Missing) > 0 {
			lacking = append(lacking, m)
		}
	}
	s.Complete = s.Modules - len(lacking)
	var err error
	if p.JSON {
		err = r.writeJSON(p.Env.Stdout, s)
	} else {
		err = r.writeText(p.Env.Stdout, s, lacking)
	}
	switch {
	case err != nil || len(lacking) == 0:
		return err
	case r.down != nil:
		return r.down
	case slices.ContainsFunc(lacking, (*module).mayRetry):
		return &ops.ExitError{Code: ops.ExitUnavailable}
	}
	return &ops.ExitError{Code: ops.ExitFailure}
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
	err := writeSettings(w, r.in, r.folder)
	text := fmt.Sprintf("%s of %s complete; downloaded %s, %s", render.Number(s.Complete), render.Count(s.Modules, "module"),
		render.Count(s.Downloaded, "file"), render.Size(s.Bytes))
	switch {
	case slices.ContainsFunc(lacking, (*module).mayRetry):
		text += "\nnext: run the command again to retry the failed downloads"
	case len(lacking) > 0:
		text += "\nnext: `symkeep find FILE` says why the server lacks the symbols of a dump or program"
	}
	_, last := fmt.Fprintln(w, text)
	return cmp.Or(err, last)
}

var roleTexts = map[role]string{roleImage: "image", roleDebug: "debug information", roleDWZ: "dwz file", roleDWP: ".dwp file", roleBreakpad: "Breakpad file"}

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

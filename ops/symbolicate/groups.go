package symbolicate

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// writeGroups writes each group, and then a table of all. The table comes last, because a terminal shows the end of a long text.
func writeGroups(w io.Writer, all api.CrashGroups, everyFile bool, l layout) (err error) {
	rows := [][]string{{"GROUP", "CRASHES", "SIGNATURE", "VERSIONS"}}
	for i, g := range render.NewCrashGroups(all.Groups) {
		if g.Doubt != "" {
			g.Title += " [guess]"
		}
		inTable := g.Title
		if g.SeveralBugs != "" { // the details have their own line for that
			inTable += " [may be several bugs]"
		}
		if i > 0 {
			writeLine(w, "")
		}
		writeLine(w, fmt.Sprintf("group %d: %s: %s", i+1, render.Count(g.Count, "crash"), g.Title))
		err = cmp.Or(err, writeGroup(w, g, everyFile, l))
		rows = append(rows, []string{strconv.Itoa(i + 1), render.Number(g.Count), inTable, render.Counts(g.Versions)})
	}
	if len(all.Groups) > 0 {
		rest := render.NewCrash(api.Stacks{Modules: all.Lacking, Notes: all.Notes, Advisories: all.Advisories})
		err = cmp.Or(err, writeCrash(w, rest, l), render.WriteNext(w, rest.UpstreamsToAdd()))
		writeLine(w, "")
		err = cmp.Or(err, render.Table(w, rows, "VERSIONS"))
		writeLine(w, "")
	}
	return cmp.Or(err, writeUnread(w, all, everyFile))
}

func writeGroup(w io.Writer, g render.CrashGroup, everyFile bool, l layout) (err error) {
	var files []string
	rows := [][]string{{"FILE", "VERSION", "CRASH", "SYSTEM", "TIME"}}
	for _, c := range g.Crashes {
		cause := render.CrashCause(c)
		if c.Guess != "" {
			cause = strings.TrimSpace(cause + " [guess]")
		}
		files = append(files, c.File)
		rows = append(rows, []string{c.File, render.OrDash(render.CrashedBuild(c.Build)), render.OrDash(cause),
			render.OrDash(render.CrashSystem(c.System)), render.OrDash(render.CrashTime(c.Info))})
		if c.File == g.Example.File {
			g.Thread.Title = strings.TrimSuffix("stack of "+c.File+": "+render.CrashedBuild(c.Build), ": ")
		}
	}
	if everyFile {
		files = nil
	}
	if g.SeveralBugs != "" {
		g.SeveralBugs = "may be several bugs, because " + g.SeveralBugs
	}
	for _, fact := range [][2]string{
		{"versions", render.Counts(g.Versions)}, {"crash", render.Counts(g.Causes)}, {"cause", g.Cause}, {"note", g.Signature.Note}, {"guess", g.Doubt},
		{"notice", g.SeveralBugs}, {"files", render.FirstNames(files)},
	} {
		if fact[1] != "" {
			err = cmp.Or(err, render.Wrap(w, fmt.Sprintf("  %-10s", fact[0]+":"), fact[1]))
		}
	}
	for _, fact := range g.Facts {
		label := fact.Label + ":"
		for _, value := range fact.Values {
			err, label = cmp.Or(err, render.Wrap(w, fmt.Sprintf("  %-10s", label), value)), ""
		}
	}
	g.Thread.Title = "  " + g.Thread.Title
	writeThread(w, g.Thread, l)
	if !everyFile {
		return err
	}
	writeLine(w, "")
	return cmp.Or(err, render.Table(w, rows, "SYSTEM", "CRASH"))
}

// writeUnread names the files that are in no group, and sums up.
func writeUnread(w io.Writer, all api.CrashGroups, everyFile bool) error {
	var skipped []string
	for _, f := range all.Skipped {
		if skipped = append(skipped, f.File); everyFile {
			writeLine(w, "skipped: "+f.File+": "+f.Problem)
		}
	}
	if len(skipped) > 0 && !everyFile {
		writeLine(w, "skipped: "+render.FirstNames(skipped))
	}
	for _, f := range all.Failed {
		writeLine(w, "not read: "+f.File+": "+f.Problem)
	}
	summary := render.GroupsSummary(all)
	if n := len(all.Failed); n > 0 {
		summary += "; " + render.Count(n, "file") + " not read"
	}
	if n := len(skipped); n > 0 {
		summary += "; " + render.Count(n, "other file") + " skipped"
	}
	return render.Wrap(w, "", summary)
}

package agent

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/validate"
)

const (
	reportRoom = 20 // lines about findings: a push of any size prints fewer than 30 lines in all
	maxIgnored = 5  // ignored files that are named
)

// WriteReport prints a result for people: a summary of the files, the findings by code with the errors
// last, and the verdict. WriteFullReport prints every file and every finding.
func WriteReport(w io.Writer, r api.Result) error {
	all := findingsOf(r)
	found, complete := all.Lines(reportRoom, render.ErrorsLast)
	lines := filesLines(r)
	if errors, causes := all.Count(catalog.Error), all.Causes(); causes < errors {
		lines = append(lines, "note     "+render.Count(errors, "error")+" result from "+render.Count(causes, "cause"))
	}
	if !complete {
		lines = append(lines, "note     --verbose lists every file and finding")
	}
	return writeLines(w, append(append(lines, found...), verdictLine(r)))
}

// WriteErrors prints the errors of a result and the verdict.
func WriteErrors(w io.Writer, r api.Result) error {
	lines, _ := findingsOf(r).Errors().Lines(reportRoom, render.ErrorsLast)
	return writeLines(w, append(lines, verdictLine(r)))
}

// WriteVerdict prints only the last line of a report.
func WriteVerdict(w io.Writer, r api.Result) error { return writeLines(w, []string{verdictLine(r)}) }

func writeLines(w io.Writer, lines []string) error {
	_, err := io.WriteString(w, render.Fold(Clean(strings.Join(lines, "\n")+"\n"), render.Columns(w)))
	return err
}

// findingsOf collects the findings about what was pushed.
func findingsOf(r api.Result) *render.Findings {
	all := &render.Findings{}
	all.AddCauses(render.Causes(r))
	return all
}

// filesLines count the files by kind, and name the policy.
func filesLines(r api.Result) []string {
	type count struct {
		kind  catalog.FileKind
		files int
		bytes int64
	}
	var kinds []count
	var ignored []string
	var total, sources count
	for _, f := range r.Files {
		if f.Status == api.FileIgnored {
			ignored = append(ignored, f.Path)
			continue
		}
		if f.Kind == catalog.KindSource {
			sources.files, sources.bytes = sources.files+1, sources.bytes+f.Size
			continue
		}
		i := slices.IndexFunc(kinds, func(c count) bool { return c.kind == f.Kind })
		if i < 0 {
			i = len(kinds)
			kinds = append(kinds, count{kind: f.Kind})
		}
		kinds[i].files, kinds[i].bytes = kinds[i].files+1, kinds[i].bytes+f.Size
		total.files, total.bytes = total.files+1, total.bytes+f.Size
	}
	slices.SortStableFunc(kinds, func(a, b count) int { return cmp.Compare(b.files, a.files) })
	var texts []string
	for _, k := range kinds {
		texts = append(texts, fmt.Sprintf("%s %s, %s", render.Number(k.files), k.kind, Size(k.bytes)))
	}
	text := strings.Join(texts, "; ")
	if len(kinds) != 1 {
		text = strings.TrimSuffix(render.Number(total.files)+", "+Size(total.bytes)+": "+text, ": ")
	}
	lines := []string{"files    " + text}
	if told := r.Sources; told != nil {
		lines = append(lines, "sources  "+render.CleanLine(sourcesText(told.Files, told.Bytes, withoutUnchecked(told), told.Reasons)))
	} else if sources.files > 0 {
		lines = append(lines, "sources  "+sourcesText(sources.files, sources.bytes, "", ""))
	}
	if len(ignored) > 0 {
		lines = append(lines, ignoredLine(ignored))
	}
	if p := catalog.PolicyOf(r.Judged); !p.IsZero() {
		lines = append(lines, "policy   "+p.String())
	}
	return lines
}

// withoutUnchecked returns the note about sources without the part about missing checksums, which users cannot change.
func withoutUnchecked(s *api.ResultSources) string {
	if s.Unchecked == 0 {
		return s.Note
	}
	return s.IndexNote
}

func ignoredLine(paths []string) string {
	more := ""
	if len(paths) > maxIgnored {
		more = ", ..."
	}
	text := fmt.Sprintf("%s that debuggers do not use: %s%s", render.Count(len(paths), "file"), strings.Join(paths[:min(len(paths), maxIgnored)], ", "), more)
	return "ignored  " + render.CleanLine(text)
}

// verdictLine is the last line of a report. Scripts read the package from it.
func verdictLine(r api.Result) string {
	all, status := findingsOf(r), map[api.FileStatus]int{}
	notServed := 0
	for _, f := range r.Files {
		status[f.Status]++
		if f.Status != api.FileIgnored && len(f.Keys) == 0 && validate.NotServed(f.Findings) {
			notServed++
		}
	}
	line := "verdict: " + string(r.Verdict)
	switch {
	case r.State == catalog.StateStuck:
		line = "no verdict: the package is stuck: run `symkeep package show` to see why, then `symkeep package retry`"
	case r.Verdict == "":
		line = "no verdict yet: " + string(r.State)
	}
	if r.Package != "" {
		line += ", package " + string(r.Package)
	}
	line += fmt.Sprintf(": %s, %s in %s", render.Count(all.Count(catalog.Error), "error"), render.Count(all.Count(catalog.Warning), "warning"),
		render.Count(len(r.Files)-status[api.FileIgnored], "file"))
	if notServed > 0 {
		line += fmt.Sprintf(", %s of them not served", render.Number(notServed))
	}
	if status[api.FileUploaded]+status[api.FileDeduplicated] > 0 {
		line += fmt.Sprintf("; %s uploaded, %s stored already", render.Number(status[api.FileUploaded]), render.Number(status[api.FileDeduplicated]))
	}
	if r.State == catalog.StateTrashed {
		line += "; the package is deleted"
	}
	return line
}

package agent

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/validate/causes"
)

// WriteFullReport prints a result with every file, then every finding, errors
// last, and the verdict.
func WriteFullReport(w io.Writer, r api.Result) error {
	s := &strings.Builder{}
	var ignored []string
	for _, f := range r.Files {
		switch {
		case f.Status == api.FileIgnored:
			ignored = append(ignored, CleanLine(f.Path))
		case len(f.Findings) == 0:
			fmt.Fprintf(s, "%-8s %s\n", "ok", CleanLine(describe(w, f)))
		default:
			fmt.Fprintf(s, "%-8s %s\n", "file", CleanLine(describe(w, f)))
		}
	}
	if told := r.Sources; told != nil {
		fmt.Fprintf(s, "%-8s %s\n", "sources", CleanLine(sourcesText(told.Files, told.Bytes, told.Note, told.Reasons)))
	}
	if len(ignored) > 0 {
		fmt.Fprintf(s, "%-8s %s that debuggers do not use: %s\n", "ignored", render.Count(len(ignored), "file"), strings.Join(ignored, ", "))
	}
	if p := catalog.PolicyOf(r.Judged); !p.IsZero() {
		fmt.Fprintf(s, "%-8s %s\n", "policy", p)
	}
	all := render.Causes(r)
	for _, severity := range []catalog.Severity{catalog.Info, catalog.Warning, catalog.Error} {
		for _, c := range all {
			if c.Worst() == severity {
				writeCause(s, c)
			}
		}
	}
	fmt.Fprintln(s, verdictLine(r))
	_, err := io.WriteString(w, render.Fold(Clean(s.String()), render.Columns(w)))
	return err
}

// writeCause lists a finding, and then its consequences without their advice, which would mislead.
func writeCause(s *strings.Builder, c causes.Cause) {
	write := func(f causes.Finding, text string) {
		fmt.Fprintf(s, "%-8s %s: %s\n         %s\n", f.Severity, cmp.Or(CleanLine(f.Path), "package"), f.Label(), strings.ReplaceAll(text, "\n", "\n         "))
	}
	write(c.Finding, c.BriefParts(symid.BaseName(c.Path)).Message())
	for _, f := range c.Consequences {
		write(f, "caused by the finding for "+CleanLine(c.Path)+" above")
	}
}

func describe(w io.Writer, f api.ResultFile) string {
	words := []string{f.Path, string(f.Kind)}
	if f.Arch != "" {
		words = append(words, f.Arch)
	}
	words = append(words, Size(f.Size))
	if len(f.Quality) > 0 {
		words = append(words, render.Qualities(w, f.Quality))
	}
	if share := render.LineShare(f.Coverage); share != "" {
		words = append(words, "(line info for "+share+" of the code)")
	}
	if f.Status == api.FileDeduplicated {
		words = append(words, "(already stored)")
	}
	if len(f.Keys) > 0 {
		words = append(words, f.Keys[0])
	}
	return strings.Join(words, "  ")
}

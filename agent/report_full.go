package agent

import (
	"fmt"
	"io"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// WriteFullReport prints a result with every file, then every finding with its whole message, errors
// last, and the verdict.
func WriteFullReport(w io.Writer, r api.Result) error {
	s := &strings.Builder{}
	var ignored []string
	for _, f := range r.Files {
		switch {
		case f.Status == api.FileIgnored:
			ignored = append(ignored, CleanLine(f.Path))
		case len(f.Findings) == 0:
			fmt.Fprintf(s, "%-8s %s\n", "ok", CleanLine(describe(f)))
		default:
			fmt.Fprintf(s, "%-8s %s\n", "file", CleanLine(describe(f)))
		}
	}
	if told := r.Sources; told != nil {
		fmt.Fprintf(s, "%-8s %s\n", "sources", CleanLine(sourcesText(told.Files, told.Bytes, told.Note, told.Reasons)))
	}
	if len(ignored) > 0 {
		fmt.Fprintf(s, "%-8s %s of no use to a debugger: %s\n", "ignored", render.Count(len(ignored), "file"), strings.Join(ignored, ", "))
	}
	if p := catalog.PolicyOf(r.Judged); !p.IsZero() {
		fmt.Fprintf(s, "%-8s %s\n", "policy", p)
	}
	for _, severity := range []catalog.Severity{catalog.Info, catalog.Warning, catalog.Error} {
		writeFindings(s, severity, "package", r.Findings)
		for _, f := range r.Files {
			if f.Status != api.FileIgnored {
				writeFindings(s, severity, CleanLine(f.Path), f.Findings)
			}
		}
	}
	fmt.Fprintln(s, verdictLine(r))
	_, err := io.WriteString(w, Clean(s.String()))
	return err
}

// writeFindings lists the findings of one severity about a file.
func writeFindings(s *strings.Builder, severity catalog.Severity, path string, findings []catalog.Finding) {
	for _, f := range findings {
		if f.Severity == severity {
			fmt.Fprintf(s, "%-8s %s: %s\n         %s\n", f.Severity, path, f.Label(), strings.ReplaceAll(f.Message, "\n", "\n         "))
		}
	}
}

func describe(f api.ResultFile) string {
	words := []string{f.Path, string(f.Kind)}
	if f.Arch != "" {
		words = append(words, f.Arch)
	}
	words = append(words, Size(f.Size))
	if len(f.Quality) > 0 {
		words = append(words, catalog.QualityText(f.Quality))
	}
	if !f.Coverage.IsZero() {
		words = append(words, "(lines for "+f.Coverage.Percent()+" of the code)")
	}
	if f.Status == api.FileDeduplicated {
		words = append(words, "(stored already)")
	}
	if len(f.Keys) > 0 {
		words = append(words, f.Keys[0])
	}
	return strings.Join(words, "  ")
}

package symbolicate

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// writeTrace writes a stack trace of .NET as the runtime prints it with PDBs. Below it are only the things that a user can repair,
// so the assemblies of the framework are not listed.
func writeTrace(w io.Writer, trace *api.Trace, stacks *api.Stacks) error {
	var text strings.Builder
	done := 0
	for _, t := range trace.Tokens {
		text.WriteString(trace.Text[done:t.From])
		text.WriteString(placeOf(t, trace.Text[t.From:t.To], stacks.Threads))
		done = t.To
	}
	text.WriteString(trace.Text[done:])
	if _, err := fmt.Fprintln(w, render.Clean(strings.TrimSuffix(text.String(), "\n"))); err != nil {
		return err
	}
	crash := render.NewCrash(*stacks)
	gaps := crash.Gaps
	if own := slices.DeleteFunc(slices.Clone(gaps), func(g render.Gap) bool { return g.Vendor }); len(own) > 0 || isComplete(stacks.Modules) {
		gaps = own
	}
	// The text keeps its own form, so it shows neither threads nor a signature.
	notes := slices.DeleteFunc(crash.Notes, func(note api.Advisory) bool { return note.Line() == api.NoteSeveralCrashes })
	return writeCrash(w, render.Crash{Notes: notes, Gaps: gaps}, layout{})
}

// placeOf returns the text that replaces a token.
func placeOf(t api.TraceToken, token string, threads []api.Stack) string {
	if t.Thread >= len(threads) || t.Frame >= len(threads[t.Thread].Frames) {
		return token + " [no line: the response reached its frame limit]"
	}
	f := threads[t.Thread].Frames[t.Frame]
	place := token
	if f.File != "" {
		place = fmt.Sprintf("%s:line %d", f.File, f.Line)
	}
	if marks := (render.Call{Guess: f.Guess, Problem: f.Problem}).Marks(); len(marks) > 0 {
		place += " [" + strings.Join(marks, "; ") + "]"
	}
	return place
}

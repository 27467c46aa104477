package symbolicate

import (
	"bytes"
	"cmp"
	"io"
	"unicode/utf8"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// screenRows is the height of a small terminal, without the row of the prompt.
const screenRows = 23

// writeSingle prints one crash as text. If the headline would scroll off a terminal, it is repeated at the end.
func (o *options) writeSingle(trace *api.Trace, stacks *api.Stacks) error {
	var text bytes.Buffer
	w := render.Like(o.env.Stdout, &text, 0)
	c := render.NewCrash(*stacks)
	reportErr := o.writeReport(w, c, trace, stacks)

	columns := render.Columns(w)
	scrolls := columns > 0 && countRows(text.Bytes(), columns) > screenRows
	hasHeadline := c.Headline.What != "" || c.Headline.Where != ""
	if scrolls && hasHeadline {
		writeLine(w, "")
		writeLines(w, c.Headline.Title(), c.Headline.Where)
	}
	_, writeErr := text.WriteTo(o.env.Stdout)

	var adviceErr error
	if !o.wantsDetails() && trace == nil {
		adviceErr = render.WriteNext(o.env.Stderr, c.UpstreamsToAdd())
	}
	return cmp.Or(reportErr, writeErr, adviceErr)
}

// wantsDetails reports whether to print the commit, operating system and advice. Piped output omits them unless --verbose or
// --context is set.
func (o *options) wantsDetails() bool {
	return render.Columns(o.env.Stdout) > 0 || o.verbose || o.context > 0
}

// writeReport writes the headline, build details and stack traces of a crash. trace is the original .NET trace, or nil.
func (o *options) writeReport(w io.Writer, c render.Crash, trace *api.Trace, stacks *api.Stacks) error {
	h := c.Headline
	details := o.wantsDetails()
	l := o.layout()
	// Piped output has no headline for a list of offsets, or for a .NET trace, which must match the runtime's own format.
	isReport := h.What != "" || stacks.System.OS != ""
	if details || (isReport && trace == nil) {
		writeLines(w, h.Title(), h.Where)
		if h.Doubt != "" {
			writeLine(w, "guess: "+h.Doubt)
		}
		build := render.CrashedBuild(stacks.Build)
		versionIsUncertain := h.Version != "" && stacks.Build.Note != ""
		if build != h.Version && (details || versionIsUncertain) {
			writeLines(w, build)
		}
	}
	if details {
		writeLines(w, c.Machine)
	}
	if trace != nil && o.context == 0 {
		return writeTrace(w, trace, stacks)
	}
	reasonIsRedundant := c.Reason == "" || c.Reason == h.What
	if l.short && reasonIsRedundant { // piped output keeps the line for scripts
		c.Reason = ""
		writeLine(w, "")
	}
	if err := writeCrash(w, c, l); err != nil {
		return err
	}
	if !details {
		return nil
	}
	return render.WriteNext(w, c.UpstreamsToAdd())
}

// writeLines writes each non-empty text on its own line.
func writeLines(w io.Writer, texts ...string) {
	for _, text := range texts {
		if text != "" {
			writeLine(w, text)
		}
	}
}

// countRows returns the number of rows that a text fills on a terminal.
func countRows(text []byte, columns int) (rows int) {
	for line := range bytes.Lines(text) {
		rows += 1 + max(0, utf8.RuneCount(line)-2)/columns
	}
	return rows
}

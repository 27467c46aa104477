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

// writeSingle writes one crash for people. A terminal shows the end of a long answer, so that end repeats the headline.
func (o *options) writeSingle(trace *api.Trace, stacks *api.Stacks) error {
	var text bytes.Buffer
	w, c := render.Like(o.env.Stdout, &text, 0), render.NewCrash(*stacks)
	failed := o.writeAnswer(w, c, trace, stacks)
	if columns := render.Columns(w); columns > 0 && c.Headline.What+c.Headline.Where != "" && countRows(text.Bytes(), columns) > screenRows {
		writeLine(w, "")
		writeLines(w, c.Headline.Title(), c.Headline.Where)
	}
	_, err := text.WriteTo(o.env.Stdout)
	if !o.wantsDetails() && trace == nil {
		err = cmp.Or(err, render.WriteNext(o.env.Stderr, c.UpstreamsToAdd()))
	}
	return cmp.Or(failed, err)
}

// wantsDetails is false for a plain pipe. It gets no commit, system and advice.
func (o *options) wantsDetails() bool {
	return render.Columns(o.env.Stdout) > 0 || o.verbose || o.context > 0
}

func (o *options) writeAnswer(w io.Writer, c render.Crash, trace *api.Trace, stacks *api.Stacks) error {
	h, details, l := c.Headline, o.wantsDetails(), o.layout()
	// In a pipe, a list of offsets gets only its rows, and a trace of .NET equals the output of the runtime.
	isReport := h.What != "" || stacks.System.OS != ""
	if details || isReport && trace == nil {
		writeLines(w, h.Title(), h.Where)
		if h.Doubt != "" {
			writeLine(w, "guess: "+h.Doubt)
		}
		if build := render.CrashedBuild(stacks.Build); build != h.Version && (details || h.Version != "" && stacks.Build.Note != "") {
			writeLines(w, build)
		}
	}
	if details {
		writeLines(w, c.Machine)
	}
	if trace != nil && o.context == 0 {
		return writeTrace(w, trace, stacks)
	}
	if l.short && (c.Reason == "" || c.Reason == h.What) { // scripts find it in a pipe
		c.Reason = ""
		writeLine(w, "")
	}
	if err := writeCrash(w, c, l); err != nil || !details {
		return err
	}
	return render.WriteNext(w, c.UpstreamsToAdd())
}

// writeLines writes the texts that are not empty.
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

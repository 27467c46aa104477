package main

import (
	"io"
	"os"

	"golang.org/x/term"

	"symkeep/internal/report"
)

// hasColour reports whether w is a terminal that shows colours and whose user wants them, see
// https://no-color.org.
func hasColour(w io.Writer, lookup func(string) (string, bool)) bool {
	f, ok := w.(*os.File)
	if no, _ := lookup("NO_COLOR"); !ok || no != "" || !term.IsTerminal(int(f.Fd())) {
		return false
	}
	kind, _ := lookup("TERM")
	return kind != "dumb" && enableEscapes(f)
}

// terminal returns standard input if it is a terminal, and the person also sees stderr. Otherwise it returns nil.
func terminal(stderr io.Writer) io.Reader {
	if f, ok := stderr.(*os.File); ok && term.IsTerminal(int(f.Fd())) && term.IsTerminal(int(os.Stdin.Fd())) {
		return os.Stdin
	}
	return nil
}

// paint returns w, or where it has colour a writer that gives some to severities and verdicts.
func paint(w io.Writer, lookup func(string) (string, bool)) io.Writer {
	if hasColour(w, lookup) {
		return report.NewPainter(w)
	}
	return w
}

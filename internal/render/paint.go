package render

import (
	"bytes"
	"io"
	"strings"
)

// colours has the escape codes for words at the beginning of a line.
var colours = []struct{ word, code string }{
	{"error ", "1;31"}, {"warning ", "33"}, {"verdict: good", "1;32"}, {"verdict: failed", "1;31"}, {"no verdict", "1;33"},
	{"healthy:", "1;32"}, {"not healthy:", "1;31"},
}

// stateColours has the escape codes for the states of packages, nodes, modules and notifications.
var stateColours = map[string]string{"good": "32", "alive": "32", "served": "32", "failed": "1;31", "dead": "1;31", "stuck": "33", "suspect": "33"}

func paintState(state string) string {
	if code, ok := stateColours[state]; ok {
		return "\x1b[" + code + "m" + state + "\x1b[0m"
	}
	return state
}

// Alarm returns text in the colour of errors.
func Alarm(text string) string { return "\x1b[1;31m" + text + "\x1b[0m" }

// Paint colours the severity or verdict at the beginning of each line.
func Paint(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		for _, c := range colours {
			if rest, ok := strings.CutPrefix(line, c.word); ok {
				line = "\x1b[" + c.code + "m" + c.word + "\x1b[0m" + rest
				break
			}
		}
		b.WriteString(line)
	}
	return b.String()
}

// A Painter is a writer for terminals that colours the text with Paint.
type Painter struct {
	w      io.Writer
	inside bool // the last write ended within a line
}

// NewPainter returns a Painter that writes to w.
func NewPainter(w io.Writer) *Painter { return &Painter{w: w} }

// Write implements io.Writer.
func (p *Painter) Write(b []byte) (int, error) {
	first := 0 // bytes that continue the previous line
	if p.inside {
		if first = bytes.IndexByte(b, '\n') + 1; first == 0 {
			return p.w.Write(b)
		}
	}
	if len(b) > 0 {
		p.inside = b[len(b)-1] != '\n'
	}
	if _, err := io.WriteString(p.w, string(b[:first])+Paint(string(b[first:]))); err != nil {
		return 0, err
	}
	return len(b), nil
}

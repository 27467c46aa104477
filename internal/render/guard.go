package render

import (
	"bytes"
	"io"
	"strings"
	"sync"

	"symkeep/internal/sys/defuse"
)

// A Guard is a writer that applies defuse.Text to everything that a command prints, because names in crashes and requests come from strangers.
// It passes on whole lines only. It is safe for concurrent use.
type Guard struct {
	To      io.Writer
	Colour  bool // To is a terminal that shows severities, states and verdicts in colour
	MSBuild bool // MSBuild reads the text, and must find no errors or warnings in it

	mu   sync.Mutex // also keeps the lines in order
	rest []byte     // the beginning of the next line
}

// Write implements io.Writer.
func (g *Guard) Write(p []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	end := bytes.LastIndexByte(p, '\n') + 1
	if end > 0 {
		if err := g.send(p[:end]); err != nil {
			return 0, err
		}
	}
	g.rest = append(g.rest, p[end:]...)
	return len(p), nil
}

// Flush writes a last line that has no line end.
func (g *Guard) Flush() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.rest) == 0 {
		return nil
	}
	return g.send(nil)
}

// send writes g.rest and then p. The caller holds g.mu.
func (g *Guard) send(p []byte) error {
	var b strings.Builder
	for line := range strings.Lines(string(g.rest) + string(p)) {
		b.WriteString(g.change(line))
	}
	g.rest = nil
	_, err := io.WriteString(g.To, b.String())
	return err
}

func (g *Guard) change(line string) string {
	switch {
	case g.MSBuild:
		return defuse.ForMSBuild(defuse.Text(line))
	case !g.Colour:
		return defuse.Text(line)
	}
	plain := unpaintStates(line)
	if safe := defuse.Text(plain); safe != plain {
		line = safe
	}
	return paintLine(line)
}

// Unguarded returns the writer behind a Guard, for prompts, progress bars and annotations. The caller must apply defuse.Text to foreign text.
func Unguarded(w io.Writer) io.Writer {
	switch w := w.(type) {
	case Terminal:
		return Unguarded(w.Writer)
	case *Guard:
		return Unguarded(w.To)
	}
	return w
}

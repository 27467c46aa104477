package diagnostic

import (
	"bytes"
	"io"
	"strings"

	"symkeep/cmd/symkeep/internal/ci"
)

// Readers are the programs that read the output of a command.
type Readers struct {
	Format Format
	Log    ci.Log
}

// Write prints each diagnostic once for each reader.
func (r Readers) Write(w io.Writer, list []Diagnostic) error {
	if r.Format == None {
		return nil
	}
	var b strings.Builder
	for _, d := range list {
		switch r.Format {
		case MSBuild:
			b.WriteString(r.Log.Defuse(msbuildLine(d)) + "\n")
		case GCC:
			b.WriteString(r.Log.Defuse(gccLine(d)) + "\n")
		}
		if line := r.Log.Command(ci.Annotation{Severity: string(d.Severity), File: d.File, Code: d.Code, Text: d.textWithPath()}); line != "" {
			b.WriteString(r.hideFromTool(line) + "\n")
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// Guard returns a writer for text that the readers must not take for errors or commands. It passes on whole lines only,
// and is not safe for concurrent use. If no reader needs a guard, Guard returns w.
func (r Readers) Guard(w io.Writer) io.Writer {
	if r.Log == 0 && r.Format != MSBuild {
		return w
	}
	return &lineWriter{w: w, change: func(line string) string { return r.Log.Defuse(r.hideFromTool(line)) }}
}

// GuardJSON is Guard for lines of JSON.
func (r Readers) GuardJSON(w io.Writer) io.Writer {
	if r.Log == 0 {
		return w
	}
	return &lineWriter{w: w, change: r.Log.DefuseJSON}
}

func (r Readers) hideFromTool(line string) string {
	if r.Format == MSBuild {
		return hideFromMSBuild(line)
	}
	return line
}

// A lineWriter changes each line before it writes it.
type lineWriter struct {
	w      io.Writer
	change func(line string) string
	rest   []byte // the beginning of the next line
}

// Write implements io.Writer.
func (l *lineWriter) Write(p []byte) (int, error) {
	end := bytes.LastIndexByte(p, '\n') + 1
	if end > 0 {
		var out []byte
		for line := range bytes.Lines(append(l.rest, p[:end]...)) {
			out = append(out, l.change(string(line))...)
		}
		l.rest = nil
		if _, err := l.w.Write(out); err != nil {
			return 0, err
		}
	}
	l.rest = append(l.rest, p[end:]...)
	return len(p), nil
}

package agent

import (
	"io"
	"sync"
	"time"

	"symkeep/internal/render"
)

// jsonEvery bounds how often progress makes a JSON line.
const jsonEvery = time.Second

// JSONLines writes every event as one JSON object per line. Progress is thinned
// out; what is left of it is for display.
type JSONLines struct {
	now func() time.Time

	mu   sync.Mutex
	w    io.Writer
	last map[EventKind]time.Time // of each phase
	seen Event                   // the last one about validation
}

// NewJSONLines returns a Reporter for programs. It owns w while it is in use.
func NewJSONLines(w io.Writer, now func() time.Time) *JSONLines {
	return &JSONLines{w: w, now: now, last: map[EventKind]time.Time{}}
}

// Report implements Reporter.
func (j *JSONLines) Report(e Event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	unchanged := e.State == j.seen.State && e.Checked == j.seen.Checked && e.Message == j.seen.Message
	if e.Event == EventValidating && unchanged && j.seen.Event != "" {
		return
	}
	if isProgress(e) {
		now := j.now()
		if now.Sub(j.last[phaseOf(e)]) < jsonEvery {
			return
		}
		j.last[phaseOf(e)] = now
	}
	if e.Event == EventValidating {
		j.seen = e
	}
	WriteJSON(j.w, e)
}

// WriteJSON writes v as one line of JSON. It escapes control characters, which a terminal would
// obey, also beyond the ASCII ones that JSON forbids.
func WriteJSON(w io.Writer, v any) error { return render.WriteJSON(w, v) }

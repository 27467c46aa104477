package agent

import (
	"fmt"
	"time"

	"symkeep/internal/render"
)

// progress is how far the present phase of a push or check is.
type progress struct {
	phase       EventKind // empty between phases
	begun       time.Time
	done, total int64  // bytes, or files where they are validated
	files, of   int    // stored and to be stored, while they are uploaded
	queued      string // position in the validation queue, if the package waits there
}

// isProgress reports whether e only moves a bar.
func isProgress(e Event) bool {
	return e.Event == EventScanning || e.Event == EventPacking || e.Event == EventUploading || e.Event == EventValidating
}

// phaseOf returns the phase that progress belongs to: some files are packed while
// others are sent.
func phaseOf(e Event) EventKind {
	if e.Event == EventPacking {
		return EventUploading
	}
	return e.Event
}

// follow takes in what e says, and reports whether a phase begins with it.
func (p *progress) follow(e Event, now time.Time) (begins bool) {
	switch e.Event {
	case EventLacking:
		p.files, p.of = 0, e.Blobs
	case EventUploaded:
		p.files++
	case EventScanned, EventCommitted, EventVerdict:
		p.phase = ""
	}
	if !isProgress(e) {
		return false
	}
	if p.queued != "" && e.Message == "" { // the time in the queue says nothing about the speed
		p.begun, p.done = now, 0
	}
	p.queued = e.Message
	if begins = p.phase != phaseOf(e); begins {
		p.phase, p.begun, p.done = phaseOf(e), now, 0
	}
	if e.Event == EventValidating {
		e.Done, e.Total = int64(e.Checked), int64(e.Files)
	}
	p.done, p.total = max(p.done, e.Done), e.Total
	return begins
}

// text says how far it is, how long it will take, and how fast it is.
func (p *progress) text(now time.Time) string {
	took := now.Sub(p.begun)
	text := fmt.Sprintf("%s of %s", Size(p.done), Size(p.total))
	if p.phase == EventValidating {
		text = fmt.Sprintf("%s of %s", render.Number(p.done), render.Count(p.total, "file"))
	}
	switch {
	case p.queued != "":
		return p.queued
	case took <= time.Second:
		return text
	case p.done == 0:
		return fmt.Sprintf("%s, %s elapsed", text, took.Round(time.Second))
	}
	rate := float64(p.done) / took.Seconds()
	text += fmt.Sprintf(", %s left", time.Duration(float64(p.total-p.done)/rate*float64(time.Second)).Round(time.Second))
	if p.phase != EventValidating {
		text += ", " + Size(int64(rate)) + "/s"
	}
	if p.phase == EventUploading && p.of > 1 {
		text += fmt.Sprintf(", %s of %s", render.Number(p.files), render.Count(p.of, "file"))
	}
	return text
}

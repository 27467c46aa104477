package agent

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/render"
	"symkeep/internal/sys/defuse"
)

const (
	redrawEvery = 100 * time.Millisecond
	barWidth    = 24
	maxBars     = 8 // files shown at once
)

// Bars draws progress bars on a terminal: one for the whole and one per file at
// work. Lines about state changes scroll above them. It redraws at most ten times
// a second and starts no goroutine.
type Bars struct {
	// Verbose adds a line per file and step. Set it before the first event.
	Verbose bool

	width func() int // columns
	now   func() time.Time

	mu     sync.Mutex
	w      io.Writer
	n      narrator
	at     progress
	drawn  time.Time
	lines  int // on screen now
	files  []bar
	closed bool
}

// A bar is one file at work.
type bar struct {
	path       string
	done, size int64
	packed     int64 // bytes of the file that are packed for sending
}

// credit returns the progress that packing adds to done. Packing may take longer than sending, so a byte that is packed
// but not yet sent counts half.
func (f bar) credit() int64 { return max(f.packed-f.done, 0) / 2 }

// NewBars returns a Reporter for a terminal of width() columns. Close it before
// anything else writes to w.
func NewBars(w io.Writer, width func() int, now func() time.Time) *Bars {
	return &Bars{w: w, width: width, now: now}
}

// Report implements Reporter.
func (b *Bars) Report(e Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	b.n.verbose = b.Verbose
	if begins := b.at.follow(e, b.now()); begins || b.at.phase == "" {
		b.files, b.drawn = nil, time.Time{}
	}
	if isProgress(e) {
		b.move(e)
		b.redraw()
		return
	}
	if e.Event == EventUploaded {
		b.remove(e.Path)
	}
	if text := b.n.line(e); text != "" {
		b.draw(render.Fold(text, b.width()) + "\n")
	}
}

// Tick draws the bars anew: time passes also while nothing moves.
func (b *Bars) Tick() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed && b.at.phase != "" {
		b.redraw()
	}
}

func (b *Bars) redraw() {
	if now := b.now(); now.Sub(b.drawn) >= redrawEvery {
		b.drawn = now
		b.draw("")
	}
}

// Close removes the bars.
func (b *Bars) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	b.at.phase, b.files, b.closed = "", nil, true
	b.draw("")
}

// move moves the bar of one file, and adds the packed bytes to the total.
func (b *Bars) move(e Event) {
	if e.Path == "" {
		return
	}
	if e.Event == EventScanning && e.FileDone >= e.FileSize {
		b.remove(e.Path)
		return
	}
	i := slices.IndexFunc(b.files, func(f bar) bool { return f.path == e.Path })
	if i < 0 {
		i, b.files = len(b.files), append(b.files, bar{path: e.Path, size: e.FileSize})
	}
	if e.Event == EventPacking {
		b.files[i].packed = e.FileDone
	} else {
		b.files[i].done = e.FileDone
	}
	done := e.Done
	for _, f := range b.files {
		done += f.credit()
	}
	b.at.done = max(b.at.done, min(done, e.Total))
}

func (b *Bars) remove(path string) {
	for i := range b.files {
		if b.files[i].path == path {
			b.files = append(b.files[:i], b.files[i+1:]...)
			return
		}
	}
}

// draw replaces what is on screen by above, which stays, and the current bars.
func (b *Bars) draw(above string) {
	var s strings.Builder
	if b.lines > 0 {
		fmt.Fprintf(&s, "\x1b[%dA\r\x1b[J", b.lines)
	}
	s.WriteString(defuse.Text(above))
	b.lines = 0
	if b.at.phase != "" {
		b.put(&s, string(b.at.phase)+" "+barText(b.at.done, b.at.total)+" "+b.at.text(b.now()))
		for _, f := range b.files[:min(len(b.files), maxBars)] {
			b.put(&s, "  "+barText(f.done+f.credit(), f.size)+" "+CleanLine(f.path))
		}
	}
	io.WriteString(b.w, s.String())
}

func (b *Bars) put(s *strings.Builder, line string) {
	line = defuse.Text(line)
	if r, w := []rune(line), max(b.width()-1, 20); len(r) > w {
		line = string(r[:w])
	}
	s.WriteString(line + "\n")
	b.lines++
}

func barText(done, total int64) string {
	full := 0
	percent := 100
	if total > 0 {
		full, percent = int(done*barWidth/total), int(done*100/total)
	}
	full = min(max(full, 0), barWidth)
	return fmt.Sprintf("[%s%s] %3d%%", strings.Repeat("#", full), strings.Repeat(".", barWidth-full), percent)
}

package agent

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// maxPairLines bounds the lines about pairs, which a large build has thousands of.
const maxPairLines = 20

// maxSkipped bounds the lines about files that were skipped, or sent unpacked.
const maxSkipped = 5

// A narrator turns events into lines for people.
type narrator struct {
	verbose bool // a line per file
	pairs   int
	skipped map[EventKind]int
	retry   map[[2]string]bool // server and kind of reason -> it was told
}

// line returns text without its end, or nothing if there is nothing to say. It is one line, but for errors
// that were found.
func (n *narrator) line(e Event) string {
	if !n.verbose && (n.aboutFile(e) || n.isRoutine(e)) {
		return ""
	}
	if e.Event == EventFound && len(e.Failures) > 0 {
		return cmp.Or(CleanLine(e.Note), foundText(e.Failures)) + "\ncontinuing the push so that the server records the failed package; use --fail-fast to stop here instead"
	}
	if e.Event == EventScanned && !n.verbose {
		return "skipped " + render.Count(n.skipped[EventSkipped]-maxSkipped, "more file")
	}
	return CleanLine(n.text(e))
}

// isRoutine reports whether e is a step of every push, whose result is in the report.
func (n *narrator) isRoutine(e Event) bool {
	switch e.Event {
	case EventScanned:
		return n.skipped[EventSkipped] <= maxSkipped
	case EventSources, EventOpened, EventLacking, EventCommitted:
		return true
	}
	return false
}

// aboutFile reports whether e is about one of many files, of which the next summary tells.
func (n *narrator) aboutFile(e Event) bool {
	switch e.Event {
	case EventPaired, EventHalfMissing, EventUploaded, EventUnpacked: // findings say which half is missing
		return true
	case EventSkipped, EventSentRaw:
		if n.skipped == nil {
			n.skipped = map[EventKind]int{}
		}
		n.skipped[e.Event]++
		return n.skipped[e.Event] > maxSkipped
	}
	return false
}

// foundRoom is how many lines tell about errors before the upload. The report tells more.
const foundRoom = 5

func foundText(failures []api.Failure) string {
	var all render.Findings
	for _, f := range failures {
		all.Add(f.Path, catalog.Finding{Code: f.Code, Severity: catalog.Error, Message: f.Message})
	}
	lines, _ := all.Lines(foundRoom, render.ErrorsFirst)
	return strings.Join(lines, "\n")
}

func (n *narrator) text(e Event) string {
	switch e.Event {
	case EventSkipped:
		return fmt.Sprintf("skipped %s: %s", e.Path, e.Message)
	case EventLeftOut:
		return fmt.Sprintf("left out %s: %s", e.Path, e.Message)
	case EventUnpacked:
		return fmt.Sprintf("extracted %s: %s, %s; %d ignored", e.Path, render.Count(e.Files, "file"), Size(e.Bytes), e.Ignored)
	case EventImage:
		return fmt.Sprintf("%s contains %s", e.Path, e.Message)
	case EventScanned:
		line := fmt.Sprintf("scanned %s, %s; %s ignored", render.Count(e.Files, "file"), Size(e.Bytes), render.Number(e.Ignored))
		if e.Excluded > 0 {
			line += fmt.Sprintf(", %s excluded", render.Number(e.Excluded))
		}
		return line
	case EventUnmatched:
		return fmt.Sprintf("note: --exclude %s does not match anything in the specified directories", e.Path)
	case EventPaired, EventHalfMissing:
		return n.pairLine(e)
	case EventSources:
		return "sources: " + sourcesText(e.Files, e.Bytes, e.Note, e.Message)
	case EventFound:
		return "nothing was sent: " + e.Message
	case EventOpened:
		return fmt.Sprintf("opened package %s at %s", e.Package, e.Server)
	case EventNewProduct:
		return "note: " + e.Message
	case EventLacking:
		if e.Blobs == 0 {
			return "nothing to upload: the cluster already has all files"
		}
		return fmt.Sprintf("uploading %s of %s, %s", render.Number(e.Blobs), render.Count(e.Files, "file"), Size(e.Bytes))
	case EventSentRaw:
		return fmt.Sprintf("sending %s uncompressed: %s", e.Path, e.Message)
	case EventUploaded:
		return fmt.Sprintf("uploaded %s, %s", e.Path, Size(e.FileSize))
	case EventRetry:
		kind := [2]string{e.Server, reasonKind(e.Message)}
		if !n.retry[kind] {
			if n.retry == nil {
				n.retry = map[[2]string]bool{}
			}
			n.retry[kind] = true
			return "retrying: " + e.Message
		}
	case EventCommitted:
		return fmt.Sprintf("committed package %s", e.Package)
	case EventVerdict:
		if e.State == catalog.StateStuck {
			return "stuck: " + e.Message
		}
		if len(e.Nodes) > 0 {
			return "the verdict was not confirmed by " + strings.Join(e.Nodes, ", ") + "; nodes that are behind do not report files as missing until they have caught up"
		}
	}
	return ""
}

// sourcesText says how many source files go with a package, and what is to be known of them.
func sourcesText(files int, bytes int64, note, left string) string {
	text := render.Count(files, "file") + ", " + Size(bytes)
	if note != "" {
		text += "; " + note
	}
	if left != "" {
		text += "; omitted: " + left
	}
	return text
}

// reasonKind returns a reason without the words that differ each time: counts, digests, ports.
func reasonKind(reason string) string {
	words := slices.DeleteFunc(strings.Fields(reason), func(w string) bool { return strings.ContainsAny(w, "0123456789") })
	return strings.Join(words, " ")
}

func (n *narrator) pairLine(e Event) string {
	n.pairs++
	switch {
	case n.pairs > maxPairLines+1:
		return ""
	case n.pairs > maxPairLines:
		return "further pairs are not listed"
	case e.Event == EventPaired:
		return fmt.Sprintf("pair: %s + %s", e.Path, e.Other)
	}
	return fmt.Sprintf("note: %s refers to %s: %s", e.Path, e.Other, e.Message)
}

// lineEvery is how often progress makes a line in a log.
const lineEvery = 10 * time.Second

// Lines writes one line for each unusual event, and a summary of the progress every ten seconds.
type Lines struct {
	// Verbose adds a line per file and step. Set it before the first event.
	Verbose bool

	now func() time.Time

	mu   sync.Mutex
	w    io.Writer
	n    narrator
	at   progress
	last time.Time // of a line
}

// NewLines returns a Reporter for logs. It owns w while it is in use.
func NewLines(w io.Writer, now func() time.Time) *Lines {
	return &Lines{w: w, now: now, last: now()}
}

// Report implements Reporter.
func (l *Lines) Report(e Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.n.verbose = l.Verbose
	l.at.follow(e, l.now())
	if text := l.n.line(e); text != "" {
		l.write(text)
	}
	l.tick()
}

// Tick writes the summary if it is due. Without it only events do, and there are none while a server is
// silent.
func (l *Lines) Tick() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tick()
}

func (l *Lines) tick() {
	if now := l.now(); l.at.phase != "" && now.Sub(l.last) >= lineEvery {
		l.write(string(l.at.phase) + ": " + l.at.text(now))
	}
}

func (l *Lines) write(text string) {
	fmt.Fprintln(l.w, text)
	l.last = l.now()
}

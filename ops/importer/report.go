package importer

import (
	"fmt"
	"strings"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/report"
)

// An event is one line of --json.
type event struct {
	Event       string            `json:"event"` // imported, left-out, note, problem
	Transaction string            `json:"transaction,omitempty"`
	Package     catalog.PackageID `json:"package,omitempty"`
	Product     string            `json:"product,omitempty"`
	Version     string            `json:"version,omitempty"`
	Files       int               `json:"files,omitempty"`
	Bytes       int64             `json:"bytes,omitempty"`
	Path        string            `json:"path,omitempty"` // of the file; without one the event is about all files
	Message     string            `json:"message,omitempty"`
}

// totals is the last line of --json.
type totals struct {
	Event    string `json:"event"` // done
	Packages int    `json:"packages"`
	Files    int    `json:"files"`
	Bytes    int64  `json:"bytes"`
	Present  int    `json:"present"`  // transactions that were in the cluster
	LeftOut  int    `json:"left_out"` // files
	Problems int    `json:"problems"` // records and folders of the store that cannot be read
}

func (im *importer) tell(e event, text string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.tellLocked(e, text)
}

// tellLocked prints an event. An output that nobody reads does not end the import.
func (im *importer) tellLocked(e event, text string) {
	if im.json {
		_ = agent.WriteJSON(im.env.Stdout, e)
		return
	}
	fmt.Fprintln(im.env.Stdout, agent.CleanLine(text))
}

func (im *importer) imported(b *batch, r api.Result) {
	e := event{Event: "imported", Transaction: b.transaction, Package: r.Package, Product: b.product, Version: b.version}
	for _, f := range r.Files {
		if f.Status != api.FileIgnored {
			e.Files++
			e.Bytes += f.Size
		}
	}
	im.mu.Lock()
	defer im.mu.Unlock()
	im.total.Packages++
	im.total.Files += e.Files
	im.total.Bytes += e.Bytes
	im.tellLocked(e, fmt.Sprintf("imported %s as package %s: %s %s, %s, %s", b, r.Package, b.product, b.version, report.Count(e.Files, "file"), agent.Size(e.Bytes)))
}

// leaveOut tells why a file, or the whole batch if path is empty, is not imported.
func (im *importer) leaveOut(b *batch, path, why string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	n, what := 1, path
	if path == "" {
		n, what = len(b.items), "all files"
	}
	im.total.LeftOut += n
	im.tellLocked(event{Event: "left-out", Transaction: b.transaction, Path: path, Message: why}, fmt.Sprintf("left out %s of %s: %s", what, b, why))
}

// note tells about a file that is imported.
func (im *importer) note(b *batch, path, text string) {
	im.tell(event{Event: "note", Transaction: b.transaction, Path: path, Message: text}, fmt.Sprintf("note on %s of %s: %s", path, b, text))
}

// problem tells about a part of the store that cannot be read.
func (im *importer) problem(err error) {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.total.Problems++
	im.tellLocked(event{Event: "problem", Message: err.Error()}, "problem: "+err.Error())
}

// present counts a transaction that the cluster has.
func (im *importer) present() {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.total.Present++
}

// summary prints the totals.
func (im *importer) summary() error {
	im.mu.Lock()
	defer im.mu.Unlock()
	t := im.total
	if im.json {
		t.Event = "done"
		return agent.WriteJSON(im.env.Stdout, t)
	}
	parts := []string{fmt.Sprintf("%s with %s, %s", report.Count(t.Packages, "package"), report.Count(t.Files, "file"), agent.Size(t.Bytes))}
	if t.Present > 0 {
		parts = append(parts, report.Count(t.Present, "transaction")+" imported before")
	}
	if t.LeftOut > 0 {
		parts = append(parts, report.Count(t.LeftOut, "file")+" left out")
	}
	if t.Problems > 0 {
		parts = append(parts, report.Count(t.Problems, "part")+" of the store cannot be read")
	}
	_, err := fmt.Fprintln(im.env.Stdout, "done: "+strings.Join(parts, "; "))
	return err
}

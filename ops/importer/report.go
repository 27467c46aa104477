package importer

import (
	"fmt"
	"io"
	"sync"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/exported"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// An event is one line of --json.
type event struct {
	Event       string            `json:"event"`           // imported, left-out, note, problem, restored
	Store       string            `json:"store,omitempty"` // if it is below the imported directory
	Transaction string            `json:"transaction,omitempty"`
	Package     catalog.PackageID `json:"package,omitempty"`
	Product     string            `json:"product,omitempty"`
	Version     string            `json:"version,omitempty"`
	Files       int               `json:"files,omitempty"`
	Bytes       int64             `json:"bytes,omitempty"`
	Path        string            `json:"path,omitempty"` // of the file; without one the event is about all files
	Message     string            `json:"message,omitempty"`
}

// event returns an event about a batch.
func (b *batch) event(kind string) event {
	e := event{Event: kind, Transaction: b.transaction}
	if b.store != topStore {
		e.Store = b.store
	}
	return e
}

func (e event) about(path, message string) event {
	e.Path, e.Message = path, message
	return e
}

// An output prints events and counts them. It is safe for concurrent use.
type output struct {
	w    io.Writer
	json bool

	mu      sync.Mutex
	total   totals
	found   findings
	told    map[uint64]bool // hashes of events, which retries and later passes do not repeat
	later   bool            // the first pass is over, which has counted the skipped files
	stuckIn catalog.PackageID
}

func newOutput(w io.Writer) *output {
	return &output{w: w, found: newFindings(), told: map[uint64]bool{}}
}

// tell prints an event, unless it was printed before, and calls count to update the totals. An output that nobody reads
// does not end the import.
func (o *output) tell(e event, text string, count func(*totals)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	key := hash(fmt.Sprintln(e))
	if e.Path == "" {
		key = hash(text)
	}
	if o.told[key] {
		return
	}
	o.told[key] = true
	count(&o.total)
	if o.json {
		_ = render.WriteJSON(o.w, e)
		return
	}
	fmt.Fprintln(o.w, render.CleanLine(text))
}

func (o *output) imported(b *batch, r api.Result) {
	e := b.event("imported")
	e.Package, e.Product, e.Version = r.Package, b.product, b.version
	for _, f := range r.Files {
		if f.Status != api.FileIgnored {
			e.Files++
			e.Bytes += f.Size
		}
	}
	text := fmt.Sprintf("imported %s as package %s: %s %s, %s, %s", b, r.Package, b.product, b.version, render.Count(e.Files, "file"), render.Size(e.Bytes))
	o.tell(e, text, func(t *totals) {
		t.Packages++
		t.Files += e.Files
		t.Bytes += e.Bytes
	})
}

// restored reports that a lost file was uploaded again.
func (o *output) restored(b *batch, path string, id catalog.PackageID) {
	o.tell(event{Event: "restored", Transaction: b.transaction, Package: id, Path: path},
		fmt.Sprintf("restored the lost file %s in package %s", path, id), func(t *totals) { t.Restored++ })
}

// leaveOut tells why a file is not imported.
func (o *output) leaveOut(b *batch, path, why string) {
	o.tell(b.event("left-out").about(path, why),
		fmt.Sprintf("left out %s of %s: %s", path, b, why), func(t *totals) { t.LeftOut++ })
}

// leaveOutPoolFile tells why a deb or an rpm is not imported.
func (o *output) leaveOutPoolFile(path string, why error) {
	text := errmsg.Line(why)
	o.tell(event{Event: "left-out", Path: path, Message: text}, fmt.Sprintf("left out %s: %s", path, text), func(t *totals) { t.LeftOut++ })
}

// leaveOutAll tells why the remaining files of a batch are not imported.
func (o *output) leaveOutAll(b *batch, files int, why string) {
	o.tell(b.event("left-out").about("", why),
		fmt.Sprintf("left out all files of %s: %s", b, why), func(t *totals) { t.LeftOut += files })
}

// stuck tells that a file is not served, because no node could validate its package.
func (o *output) stuck(b *batch, path string, id catalog.PackageID) {
	o.leaveOut(b, path, fmt.Sprintf("package %s is stuck", id))
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stuckIn = id
}

// note tells about a file that is imported, or about the batch if path is empty.
func (o *output) note(b *batch, path, text string) {
	about := b.String()
	if path != "" {
		about = path + " of " + about
	}
	o.tell(b.event("note").about(path, text), fmt.Sprintf("note on %s: %s", about, text), func(*totals) {})
}

// remark tells about a whole store.
func (o *output) remark(text string) {
	o.tell(event{Event: "note", Message: text}, "note: "+text, func(*totals) {})
}

// foundStore tells about a store below the root.
func (o *output) foundStore(folder string) { o.remark("found the store " + folder) }

// guessedCodePage tells that imported text may be garbled.
func (o *output) guessedCodePage(dir string) {
	o.remark("read the text in " + dir + " as Windows-1252; if a product looks garbled, import it again with --code-page and --regroup")
}

// record changes the findings for the summary.
func (o *output) record(change func(*findings)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change(&o.found)
}

// absent records how many files of a transaction the store no longer has.
func (o *output) absent(b *batch, files int) {
	if files == 0 {
		return
	}
	o.record(func(f *findings) {
		f.absent[b.seriesInStore()] = files
		f.newestAbsent = max(f.newestAbsent, b.labels[catalog.LabelTransactionDate])
	})
}

// absentList records a transaction whose list of files is gone.
func (o *output) absentList(b *batch) {
	o.record(func(f *findings) {
		f.absentLists[b.seriesInStore()] = true
		f.newestAbsent = max(f.newestAbsent, b.labels[catalog.LabelTransactionDate])
	})
}

func (o *output) skippedFolder(local string) { o.record(func(f *findings) { f.skipped[local] = true }) }

func (o *output) skippedSource(local string) {
	o.record(func(f *findings) { f.sources[hash(local)] = true })
}

// ungrouped records a file that stays in a package with a wrong product and version.
func (o *output) ungrouped(b *batch, file *file) {
	o.record(func(f *findings) { f.ungrouped[hash(b.store+"\n"+file.path)] = true })
}

// finishedBuild records the result for one build in a pool.
func (o *output) finishedBuild(b *batch) {
	o.record(func(f *findings) {
		switch {
		case len(b.pushed) > 0:
			f.pool = true
			f.undated = f.undated || b.labels[catalog.LabelTransactionDate] == ""
		case b.ledger.hasAccepted() && !o.later:
			f.builds++
			o.total.Present++
		}
	})
}

// problem tells about a part of the store that cannot be read.
func (o *output) problem(err error) {
	text := errmsg.Line(err)
	o.tell(event{Event: "problem", Message: text}, "problem: "+text, func(t *totals) { t.Problems++ })
}

// sawExport makes the summary list what exported packages do not contain.
func (o *output) sawExport() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.total.LeftBehind = exported.LeftBehind()
}

// present counts a transaction that needed no new package.
func (o *output) present() { o.countSkipped(&o.total.Present) }

// deleted counts a file that somebody has deleted in the cluster.
func (o *output) deleted() { o.countSkipped(&o.total.Deleted) }

func (o *output) countSkipped(counter *int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.later {
		*counter++
	}
}

// packages returns how many packages were imported.
func (o *output) packages() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.total.Packages
}

// endFirstPass stops counting skipped files, because later passes skip the same ones.
func (o *output) endFirstPass() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.later = true
}

// beginLastPass forgets what was left out, because somebody may have repaired it since.
func (o *output) beginLastPass() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.total.LeftOut, o.total.Problems, o.stuckIn = 0, 0, ""
	clear(o.told)
	clear(o.found.absent)
	clear(o.found.absentLists)
	o.found.newestAbsent = ""
}

// outcome returns nil if every file that the store still has is served or was deleted in the cluster.
func (o *output) outcome() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.stuckIn != "":
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("see `symkeep package show %s`", o.stuckIn), "package %s is stuck", o.stuckIn)
	case o.total.LeftOut+o.total.Problems > 0:
		return &ops.ExitError{Code: ops.ExitVerdict} // each of them was printed
	}
	return nil
}

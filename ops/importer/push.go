package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/files/extract"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/validate"
)

// A batch is files of one series.
type batch struct {
	store       string // as pass.folder; empty for a pool
	transaction string // id; empty if the files belong to none
	exported    bool   // the files were a package, whose id is transaction, and are pushed as they are
	unpacked    bool   // the files need no staging
	product     string
	version     string
	comment     string
	labels      map[string]string
	tags        catalog.CommitTags // of an exported package
	files       []*file

	garbledSeries string // see pass.garbledSeries

	ledger *ledger             // has the packages of the series
	pushed []catalog.PackageID // good packages
}

func (b *batch) series() string { return seriesOf(b.product, b.version, b.labels) }

// seriesInStore tells the batches of two stores apart. A build that publishes to both may write the same line to each.
func (b *batch) seriesInStore() string { return b.store + "\n" + b.series() }

func (b *batch) isPool() bool { return b.store == "" }

// String names a batch in messages.
func (b *batch) String() string {
	inStore := ""
	if b.store != topStore {
		inStore = " in " + b.store
	}
	switch {
	case b.exported:
		return "package " + b.transaction
	case b.isPool():
		return buildOf(b.labels)
	case b.transaction != "":
		return "transaction " + b.transaction + inStore
	}
	return "files " + b.comment + inStore
}

// Limits of the attempts to push one batch.
const (
	maxFailures = 4 // packages that fail; each has fewer files
	maxSetbacks = 8 // conflicts in a row that no package of another importer explains, and changes of a file
)

// deliver pushes the files of a batch that the cluster needs, usually as one package. Only errors that concern all
// batches are returned.
func (im *importer) deliver(ctx context.Context, b *batch) error {
	if err := im.awaitSeries(ctx, b, catalog.StateCommitted); err != nil {
		return err
	}
	dir := extract.New("", nil)
	defer dir.Close()
	skips := func(f *file) bool { return im.skips(b, f) }
	files, err := im.stage(ctx, dir, b, slices.DeleteFunc(slices.Clone(b.files), skips))
	if err != nil {
		return err
	}
	for failures, setbacks := 0, 0; ; {
		if files = slices.DeleteFunc(files, skips); len(files) == 0 {
			return nil
		}
		now, later := b.distinct(files)
		head := b.ledger.head(b.series())
		r, now, err := im.push(ctx, dir, b, now, head)
		switch {
		case errors.Is(err, agent.ErrNothing):
			files = later
			continue
		case err != nil:
			if setbacks, err = im.recoverFrom(ctx, b, r, err, setbacks); err != nil {
				return fmt.Errorf("%s: %w", b, err)
			}
			files = append(now, later...)
			continue
		case r.Verdict == catalog.Good:
			b.pushed = append(b.pushed, r.Package)
			im.out.imported(b, r)
			if now = nil; len(later) == 0 && b.ledger != im.loose {
				return nil // nobody reads this ledger any more
			}
		case r.Verdict == catalog.Failed:
			failures++
			im.discard(ctx, r.Package)
			now = im.withoutFailures(b, now, r.Failures, failures)
		}
		if err := im.await(ctx, b, r.Package); err != nil {
			return err
		}
		files = append(now, later...)
	}
}

// distinct splits files into those that fit into one package, and further files with the same paths. A store with mixed
// tiers may have a path twice.
func (b *batch) distinct(files []*file) (first, repeated []*file) {
	if b.exported {
		return files, nil
	}
	seen := map[uint64]bool{}
	seen[hashPath(indexName)] = slices.ContainsFunc(files, func(f *file) bool { return f.foreign })
	for _, f := range files {
		if key := hashPath(f.path); seen[key] {
			repeated = append(repeated, f)
		} else {
			first, seen[key] = append(first, f), true
		}
	}
	return first, repeated
}

// push pushes files as the package that follows head in the series. It also returns the files that it did not leave out.
func (im *importer) push(ctx context.Context, dir *extract.Dir, b *batch, files []*file, head *record) (api.Result, []*file, error) {
	cfg := agent.DefaultConfig()
	cfg.SkipIgnored = true
	cfg.Product, cfg.Version, cfg.Labels, cfg.Comment = b.product, b.version, b.labels, clean(b.comment, catalog.MaxComment)
	cfg.Tags = b.tags
	cfg.LeaveOut, cfg.Policy = true, tolerant()
	var err error
	if cfg.Files, err = im.given(dir, b, files); err != nil {
		return api.Result{}, nil, err
	}
	clients, err := im.servers.Clients()
	if err != nil {
		return api.Result{}, nil, err
	}
	var servers []agent.Server
	for _, c := range clients {
		defer c.Close()
		servers = append(servers, keyedServer{c, keyAfter(b.series(), head)})
	}
	left := &leftOut{out: im.out, b: b, paths: map[string]bool{}}
	r, err := agent.Push(ctx, cfg, servers, left)
	return r, slices.DeleteFunc(files, func(f *file) bool { return left.paths[f.path] }), err
}

// recoverFrom updates the ledger after a push that another importer or a changing file has spoilt, so that the next push
// can succeed. It returns other errors as they are, and counts the setbacks in a row.
func (im *importer) recoverFrom(ctx context.Context, b *batch, r api.Result, cause error, setbacks int) (int, error) {
	changed := errors.Is(cause, agent.ErrChanged)
	deleted := r.State == catalog.StateCommitted && !errors.Is(cause, catalog.ErrUnavailable) && !agent.IsRefused(cause) // before its verdict came
	if ctx.Err() != nil || !changed && !deleted && !errors.Is(cause, catalog.ErrConflict) {
		return 0, cause
	}
	head := b.ledger.head(b.series())
	if err := im.refresh(ctx, b); err != nil {
		return 0, err
	}
	if own := b.ledger.packages[r.Package]; changed && own != nil {
		own.abandoned = true
	}
	if err := im.awaitSeries(ctx, b, catalog.StateOpen, catalog.StateCommitted); err != nil {
		return 0, err
	}
	if !changed && b.ledger.head(b.series()) != head {
		return 0, nil
	}
	if setbacks+1 == maxSetbacks || !sleep.For(ctx, time.Second) { // the node that answered may be behind
		return 0, cause
	}
	return setbacks + 1, nil
}

// withoutFailures returns the files to push again after the nth package of a batch has failed.
func (im *importer) withoutFailures(b *batch, files []*file, failures []api.Failure, n int) []*file {
	why, whyAll := map[string]string{}, "the package failed"
	for _, f := range slices.Backward(failures) { // the first error of a file wins
		why[f.Path] = f.Code + ": " + f.Message
	}
	count := len(files)
	files = slices.DeleteFunc(files, func(f *file) bool {
		if why[f.path] != "" {
			im.out.leaveOut(b, f.path, why[f.path])
		}
		return why[f.path] != ""
	})
	switch {
	case len(files) == count:
		for _, f := range failures {
			whyAll += "; " + f.Code + ": " + f.Message
		}
	case n < maxFailures || len(files) == 0:
		return files
	default:
		whyAll += fmt.Sprintf(" %d times", n)
	}
	im.out.leaveOutAll(b, len(files), whyAll)
	return nil
}

// discard deletes a failed package, which would be of no use to anybody.
func (im *importer) discard(ctx context.Context, id catalog.PackageID) {
	_ = im.servers.Do(ctx, func(ctx context.Context, c *api.Client) error {
		return c.Delete(ctx, id, api.DeleteRequest{By: im.env.User, Reason: "import: pushed again without the files that failed"})
	}) // if that is not allowed, the package stays in the list as failed
}

// tolerant allows every error that may be allowed: the old store served these files, too.
func tolerant() catalog.Policy {
	var p catalog.Policy
	for _, c := range validate.Checks() {
		if c.Severity == catalog.Error && c.Fixed == "" {
			p.Allow = append(p.Allow, c.Code)
		}
	}
	slices.Sort(p.Allow)
	return p
}

// leftOut prints and records the files that a push leaves out.
type leftOut struct {
	out *output
	b   *batch

	mu    sync.Mutex
	paths map[string]bool
}

// Report implements agent.Reporter.
func (l *leftOut) Report(e agent.Event) {
	if e.Event != agent.EventLeftOut {
		return
	}
	l.out.leaveOut(l.b, e.Path, e.Message)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.paths[e.Path] = true
}

// line returns text that a package accepts as its product, version or label.
func line(text string) string {
	return cmp.Or(strings.TrimSpace(clean(strings.ReplaceAll(text, "\n", " "), catalog.MaxText)), "unknown")
}

// clean removes control characters, and what is longer than limit bytes.
func clean(text string, limit int) string {
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		if r < 0x20 && r != '\n' && r != '\t' || r == 0x7f {
			return -1
		}
		return r
	}, strings.ToValidUTF8(text, "?")))
	for len(text) > limit {
		_, size := utf8.DecodeLastRuneInString(text)
		text = text[:len(text)-size]
	}
	return text
}

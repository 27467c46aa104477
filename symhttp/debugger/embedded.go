package debugger

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/embedded"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/symfile"
	"symkeep/internal/upstream"
	"symkeep/symhttp/gate"
)

// A pushed file that embeds source code is closed together with the sources. Validation records which files do. Older packages and
// upstreams' files have no such record, so a node searches them when a request that may not read sources first asks for one, and stores
// the result.

// Verdicts has what validation has recorded. *raftfsm.FSM implements it.
type Verdicts interface {
	// SourceSearch returns the zero value if it has no result for the file.
	SourceSearch(file catalog.Candidate) (catalog.SourceSearch, error)
}

// A ResultCache stores small results about blobs on the disk.
type ResultCache interface {
	// Get returns nil if there is no intact entry.
	Get(blob catalog.Digest, variant string) []byte
	Put(blob catalog.Digest, variant string, entry []byte) error
}

// searchVariant names the results of this version of the search in the ResultCache.
var searchVariant = fmt.Sprint("embedded source ", embedded.Version)

const (
	maxScans = 2 // at a time, which leaves room for the other searches of the store

	scanTimeout = 10 * time.Minute
	scanWait    = 25 * time.Second // of a debugger's request; SymSrv gives up after 30 s
	explainWait = 3 * time.Second  // of all queries of a call to find
)

// EmbedsSource reports whether a pushed file embeds source code. If ctx ends first, the search continues for later calls. The error
// wraps catalog.ErrUnavailable.
func (d *Handler) EmbedsSource(ctx context.Context, file catalog.Candidate) (bool, error) {
	if embeds, ok := d.knownToEmbed(file); ok {
		return embeds, nil
	}
	return d.embedsSourceIn(ctx, d.store, file.Digest)
}

// knownToEmbed returns the result that is in memory or in the catalog. ok is false if the file has to be searched.
func (d *Handler) knownToEmbed(file catalog.Candidate) (embeds, ok bool) {
	if embeds, ok = d.embeddings.get(file.Digest); ok || d.cfg.Verdicts == nil || file.Package == "" {
		return embeds, ok
	}
	recorded, err := d.cfg.Verdicts.SourceSearch(file)
	if err != nil || recorded.Version != embedded.Version {
		return false, false
	}
	d.embeddings.put(file.Digest, recorded.Found)
	return recorded.Found, true
}

func (d *Handler) embedsSourceIn(ctx context.Context, store *deliver.Store, blob catalog.Digest) (bool, error) {
	embeds, err := d.embeddings.await(ctx, blob, func() (bool, error) { return d.recallOrScan(store, blob) })
	if err != nil {
		return false, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: cannot tell yet whether it embeds source code: %w", blob, err)
	}
	return embeds, nil
}

// recallOrScan returns the stored result for a blob, or else searches it and stores the result.
func (d *Handler) recallOrScan(store *deliver.Store, blob catalog.Digest) (bool, error) {
	if d.cfg.Results == nil {
		return d.scan(store, blob)
	}
	if embeds, err := strconv.ParseBool(string(d.cfg.Results.Get(blob, searchVariant))); err == nil {
		return embeds, nil
	}
	embeds, err := d.scan(store, blob)
	if err != nil {
		return false, err
	}
	if err := d.cfg.Results.Put(blob, searchVariant, strconv.AppendBool(nil, embeds)); err != nil {
		d.server.Log().Debug("cannot cache result of search for source code", "err", err)
	}
	return embeds, nil
}

// scan searches a blob.
func (d *Handler) scan(store *deliver.Store, blob catalog.Digest) (embeds bool, err error) {
	ctx, cancel := context.WithTimeout(d.base, scanTimeout)
	defer cancel()
	var possible bool // the first search is short, so that an unreachable blob occupies no slot
	err = store.Search(blob, time.Now().Add(d.reachTimeout), func(r io.ReaderAt, size int64) error {
		format, _ := symfile.Sniff(r, size) // Search returns the errors of r
		possible = embedded.IsPossible(format)
		return nil
	})
	if err == nil && possible {
		embeds, err = d.scanContent(ctx, store, blob)
	}
	return embeds, err
}

func (d *Handler) scanContent(ctx context.Context, store *deliver.Store, blob catalog.Digest) (embeds bool, err error) {
	select {
	case d.scanSlots <- struct{}{}:
		defer func() { <-d.scanSlots }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	until, _ := ctx.Deadline()
	err = store.Search(blob, until, func(r io.ReaderAt, size int64) (err error) {
		embeds, err = d.cfg.EmbedsSource(ctx, r, size)
		return err
	})
	return embeds, err
}

// withholds reports whether a request must not get a pushed file, because of the source code in it.
func (d *Handler) withholds(rc *fasthttp.RequestCtx, file catalog.Candidate) (bool, error) {
	if allowed, err := d.gate.MayReadSourcesIn(d.base, rc, file.Package); allowed || err != nil {
		return false, err
	}
	return d.withholdsFile(rc, d.store, file)
}

// withholdsForeign is withholds for a file from an upstream. The source code on public servers is no secret.
func (d *Handler) withholdsForeign(rc *fasthttp.RequestCtx, f *upstream.File) (bool, error) {
	if !d.cfg.Upstreams.ClosesSources(f) {
		return false, nil
	}
	return d.withholdsFile(rc, d.foreign, catalog.Candidate{Digest: f.Digest})
}

func (d *Handler) withholdsFile(rc *fasthttp.RequestCtx, store *deliver.Store, file catalog.Candidate) (bool, error) {
	if gate.MayReadSources(rc) {
		return false, nil
	}
	if embeds, ok := d.knownToEmbed(file); ok { // without the cost of a timer
		return embeds, nil
	}
	ctx, cancel := context.WithTimeout(d.base, scanWait)
	defer cancel()
	return d.embedsSourceIn(ctx, store, file.Digest)
}

// NoteEmbedded marks the answers whose files some debuggers cannot download, because they embed source code.
func (d *Handler) NoteEmbedded(ctx context.Context, answers []api.FindResponse) {
	if !access.ScopeOf(ctx).NoSources && !d.gate.ClosesOnlySources() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, explainWait)
	defer cancel()
	for i := range answers {
		for _, f := range answers[i].Found {
			mayEmbed := slices.Contains(f.Quality, catalog.QualitySources) || slices.Contains(f.Quality, catalog.QualityLines) // for macros
			if !f.Served || !mayEmbed || ctx.Err() != nil {
				continue
			}
			if embeds, _ := d.EmbedsSource(ctx, f.Candidate); embeds { // an error only costs the note
				answers[i].EmbedsSource = true
			}
		}
	}
}

package sentry

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/fault"
	"symkeep/symhttp"
	"symkeep/symhttp/compat"
	"symkeep/symhttp/gate"
)

// versionHeader has the version of the package. Users set it with --header.
const versionHeader = "X-Symkeep-Version"

// assemble answers with the missing chunks of an upload. If there are none, it makes the package and waits for the verdict. It must
// not answer earlier, because a client without --wait does not ask again and exits with 0.
func (h handler) assemble(rq *symhttp.Request) (answer, error) {
	a, err := h.begin(rq)
	if err != nil {
		return nil, err
	}
	if a.open && a.id != "" && a.maySplit {
		if _, err := h.storeOnce(rq.Context(), a, a.listName(), a.body); err != nil {
			return nil, err
		}
	}
	// The nodes also learn the chunks of a committed package, so that they remove those that have arrived late.
	chunks, err := h.chunks.FindChunks(rq.Context(), a.id, slices.Concat(a.files, a.companions()).chunks())
	if err != nil {
		return nil, err
	}
	if a.open {
		out, err := h.commit(rq, a, chunks)
		if (out != nil || err != nil) && !h.committed(rq, a) {
			return out, err
		}
	}
	v, err := compat.AwaitVerdict(rq, h.node, a.id)
	if err != nil {
		return nil, err
	}
	return a.verdict(v), nil
}

// An assembly is one request to assemble.
type assembly struct {
	files   list
	about   upload.Description
	id      catalog.PackageID    // empty if the package is not opened yet
	open    bool                 // the package is not committed
	skipped map[upload.SHA1]bool // files that this request has left out

	body     []byte // files, as the client sent them
	maySplit bool   // the client splits a run into several lists
	related  []relatedList
}

// begin reads a request, and finds or opens its package.
func (h handler) begin(rq *symhttp.Request) (*assembly, error) {
	product, err := productOf(rq)
	if err != nil {
		return nil, err
	}
	body, err := rq.ReadBody(maxList)
	if err != nil {
		return nil, err
	}
	files, err := parseList(body)
	if err != nil {
		return nil, err
	}
	a := &assembly{files: files, about: upload.Description{Client: "sentry-cli", Product: product}, skipped: map[upload.SHA1]bool{}}
	a.body, a.maySplit = body, !isBeforeVersion4(string(rq.UserAgent()))
	return a, h.findPackage(rq, a)
}

// productOf returns the project in the path, if the token is valid for this product.
func productOf(rq *symhttp.Request) (string, error) {
	product, err := url.PathUnescape(rq.Args[1])
	if err != nil {
		return "", symhttp.Refuse(http.StatusBadRequest, "project %q: %v", symhttp.Clip(rq.Args[1]), err)
	}
	return product, gate.AuthorizeProduct(rq.Context(), product)
}

// findPackage finds the package that has the same product, version and files, or opens one. A failed package counts too, because
// the client repeats its request after an error, and has to get the findings then.
//
// Without a version, the same files make a new package on each day, so that retention keeps them with the build of that day.
func (h handler) findPackage(rq *symhttp.Request, a *assembly) error {
	ctx, cancel := rq.Call()
	defer cancel()
	version := string(rq.Request.Header.Peek(versionHeader))
	if version == "" {
		now := fault.Now().UTC()
		version = now.Format(time.DateOnly)
		yesterday := now.AddDate(0, 0, -1).Format(time.DateOnly)
		if p, err := h.node.FindUpload(ctx, a.about.Product, a.files.key(a.about.Product, yesterday)); err == nil && undecided(p) {
			version = yesterday // the upload began before midnight
		}
	}
	a.about.Version, a.about.Key = version, a.files.key(a.about.Product, version)
	p, err := h.node.FindUpload(ctx, a.about.Product, a.about.Key)
	switch {
	case err == nil && (undecided(p) || p.State.Decided()):
		a.id, a.open = p.ID, p.State == catalog.StateOpen
	case err != nil && !errors.Is(err, catalog.ErrNotFound):
		return err
	default:
		a.open = true
	}
	if !a.open {
		return nil
	}
	if a.related, err = h.relatedLists(rq.Context(), a); err != nil || a.id != "" {
		return err
	}
	if a.files.mayBeUseless() && len(a.companions()) == 0 {
		return nil // commit opens the package when it has seen the content, so that a useless upload leaves none
	}
	a.about.HasBinaries = true
	opened, err := h.node.OpenUpload(ctx, a.about)
	if err != nil {
		return err
	}
	a.id, a.open = opened.Package, opened.State == catalog.StateOpen
	rq.AuditPackage(a.id, a.about.Product, version)
	return nil
}

func undecided(p catalog.Package) bool {
	return p.State == catalog.StateOpen || p.State == catalog.StateCommitted
}

// commit commits the package if all chunks have arrived. Otherwise it returns the answer that asks for the missing ones. If all
// files are skipped, it returns the final answer.
func (h handler) commit(rq *symhttp.Request, a *assembly, chunks upload.Chunks) (answer, error) {
	if slices.ContainsFunc(a.files.chunks(), func(sum upload.SHA1) bool { return !chunks.Has(sum) }) {
		return a.missing(chunks), nil
	}
	ctx := rq.Context()
	if waits, err := h.awaitsCompanions(ctx, a, chunks); err != nil {
		return nil, err
	} else if waits {
		return a.again(chunks), nil
	}
	if err := h.keepForRelated(ctx, a); err != nil {
		return nil, err
	}
	id, err := h.node.Submit(ctx, func(d upload.Draft) (upload.Description, error) { return a.about, h.fill(ctx, a, d, chunks) })
	if errors.Is(err, upload.ErrNoFiles) {
		return a.accepted(), nil
	}
	if errors.Is(err, catalog.ErrConflict) { // the lease has just ended, so the next request opens another package
		err = errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
	}
	if id != "" && id != a.id { // findPackage has opened none, or that package has expired or failed
		a.id = id
		rq.AuditPackage(id, a.about.Product, a.about.Version)
		_, _ = h.chunks.FindChunks(ctx, id, a.files.chunks()) // so that the nodes remove them now; otherwise they expire
	}
	return nil, err
}

// committed reports whether another request with the same files has committed the package in the meantime. Its chunks are gone then.
func (h handler) committed(rq *symhttp.Request, a *assembly) bool {
	ctx, cancel := rq.Call()
	defer cancel()
	p, err := h.node.FindUpload(ctx, a.about.Product, a.about.Key)
	return err == nil && p.ID == a.id && p.CommittedIndex > 0
}

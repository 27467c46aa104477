package apiv1

import (
	"context"
	"net/http"
	"strconv"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/openapi"
)

// A FileSender sends files as it does to debuggers. *debugger.Handler implements it.
type FileSender interface {
	// SendFile answers the request, unless it returns an error.
	SendFile(rc *fasthttp.RequestCtx, file catalog.Candidate) error
	SourceFinder
}

// A SourceFinder knows which pushed files embed source code. *debugger.Handler implements it.
type SourceFinder interface {
	EmbedsSource(ctx context.Context, file catalog.Candidate) (bool, error)
}

// Downloads returns the route from which people download the files of a package. A key cannot do this, because it leads to the best
// of all files with its id.
func Downloads(node PackageTable, sender FileSender) symhttp.Group {
	h := downloads{node, sender}
	number := openapi.InPath[int]("no", "number of a file in the package")
	return group(symhttp.Get("/api/v1/packages/*/files/*", reader, download(h.file, packageParam, number), "download one file from a good package; pushers can also download the intact files of a pinned package that failed").Filtered())
}

type downloads struct {
	node   PackageTable
	sender FileSender
}

func (h downloads) file(rq *symhttp.Request) error {
	id, err := catalog.ParsePackageID(rq.Args[0])
	if err != nil {
		return err
	}
	no, err := strconv.Atoi(rq.Args[1])
	if err != nil || no < 0 || no >= catalog.MaxFiles {
		return symhttp.Refuse(http.StatusBadRequest, "invalid file number %q: files in a package are numbered from 0", symhttp.Clip(rq.Args[1]))
	}
	ctx, cancel := rq.Call()
	defer cancel()
	p, err := h.node.PackageStatus(ctx, id, 0)
	if err != nil {
		return err
	}
	// Only pushers get the files of a failed package, because it may have failed for containing private symbols.
	salvages := p.IsSalvageable() && gate.AuthorizeProduct(ctx, p.Product) == nil
	if err := requireGood(p.Package); err != nil && !salvages {
		return err
	}
	page, err := h.node.ListFiles(ctx, id, no-1, 1)
	if err != nil {
		return err
	}
	if len(page.Files) == 0 {
		return errmsg.Errorf(catalog.ErrNotFound, "package %s has no file %d", id, no)
	}
	f := page.Files[0]
	if salvages && validate.IsCorrupt(f.Findings) {
		return errmsg.Errorf(catalog.ErrConflict, "file %d of package %s is corrupt: only intact files can be downloaded", no, id)
	}
	withheld, err := isWithheld(ctx, h.sender, p.Package, f)
	if err != nil {
		return err
	}
	if withheld {
		return errmsg.Errorf(api.ErrRefused, "file %d of package %s may contain source code, so it requires a token with source access", no, id)
	}
	return h.sender.SendFile(rq.RequestCtx, catalog.Candidate{Package: id, File: f.No, Name: symid.BaseName(f.Path), Digest: f.SHA256, State: p.State})
}

// goodPackage returns a package, or an error if its files must not be downloaded.
func goodPackage(ctx context.Context, node PackageTable, id catalog.PackageID) (catalog.Package, error) {
	p, err := node.PackageStatus(ctx, id, 0)
	if err != nil {
		return p.Package, err
	}
	return p.Package, requireGood(p.Package)
}

func requireGood(p catalog.Package) error {
	if p.State != catalog.StateGood {
		return errmsg.Errorf(catalog.ErrConflict, "package %s is %s: only good packages can be downloaded", p.ID, p.State)
	}
	return nil
}

// isWithheld reports whether the request in ctx must not get a file of a package, because it may not read source code.
func isWithheld(ctx context.Context, finder SourceFinder, p catalog.Package, f catalog.File) (bool, error) {
	if !access.ScopeOf(ctx).HidesSourcesOf(p.Product) {
		return false, nil
	}
	if mayBeSource(f) {
		return true, nil
	}
	return finder.EmbedsSource(ctx, catalog.Candidate{Package: p.ID, File: f.No, Digest: f.SHA256})
}

func mayBeSource(f catalog.File) bool {
	onlyNamedSym := f.Kind == catalog.KindBreakpad && len(f.IDs) == 0 // any text file gets this kind if its name ends in .sym
	return f.Source != "" || f.Kind.MayBeSource() || onlyNamedSym
}

package ingest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
)

// commitRounds limits the attempts to commit a draft, if copies of its blobs disappear in the meantime.
const commitRounds = 3

// Submit lets fill add files to a draft, and commits them as one package. It does not wait for the verdict. If the description has
// the key of a package that is committed or good, Submit returns this package and stores nothing. The caller has to check that the
// token in ctx is valid for the product. If there is an error after the package was opened, Submit also returns its id.
func (g *Ingester) Submit(ctx context.Context, fill func(upload.Draft) (upload.Description, error)) (catalog.PackageID, error) {
	if err := g.refuses(); err != nil {
		return "", err
	}
	d := g.newDraft()
	defer d.close()
	about, err := fill(d)
	err = cmp.Or(d.noTurn, err) // a parser may have blamed the file for a failed read
	if err == nil && len(d.files) == 0 {
		err = upload.ErrNoFiles
	}
	if isRefusal(err) && about.Key != "" { // the protocol may have opened the package earlier
		if p, _ := g.FindUpload(ctx, about.Product, about.Key); p.State == catalog.StateOpen && p.Incoming {
			g.unmarkIncoming(ctx, p.ID)
		}
	}
	if err != nil {
		return "", err
	}
	if err := d.awaitTurn(ctx); err != nil {
		return "", err
	}
	about.HasBinaries = true
	p, err := g.OpenUpload(ctx, about)
	if err != nil || p.State != catalog.StateOpen {
		return p.Package, err
	}
	err = g.whileRenewing(ctx, p.Package, func(ctx context.Context) error { return g.commitFiles(ctx, p.Package, d.files) })
	if isRefusal(err) {
		g.unmarkIncoming(ctx, p.Package)
	}
	if errors.Is(err, catalog.ErrConflict) {
		if row, rerr := g.fsm.Package(p.Package); rerr == nil && row.CommittedIndex > 0 {
			err = nil // another request with the same key was faster
		}
	}
	return p.Package, err
}

// OpenUpload opens the package of a description, unless its key already has a package that is open, committed or good. Submit calls
// it. A protocol may call it earlier, with a key, if an upload begins before its files arrive.
func (g *Ingester) OpenUpload(ctx context.Context, about upload.Description) (api.OpenResponse, error) {
	r := api.OpenRequest{
		IdempotencyKey: rand.Text(), Product: about.Product, Version: cmp.Or(about.Version, fault.Now().UTC().Format(time.DateOnly)),
		Labels: map[string]string{catalog.LabelClient: about.Client},
	}
	if about.Key != "" {
		p, freeKey, err := g.lastWithKey(ctx, about.Product, about.Key)
		if err != nil {
			return api.OpenResponse{}, err
		}
		if slices.Contains([]catalog.State{catalog.StateOpen, catalog.StateCommitted, catalog.StateGood}, p.State) {
			return api.OpenResponse{Package: p.ID, State: p.State}, nil
		}
		r.IdempotencyKey = freeKey
	}
	return g.open(ctx, opening{r, about.HasBinaries})
}

// FindUpload returns the newest package of a product that has the key of an upload.Description, in any state. The catalog forgets
// a key 7 days after the verdict. The error wraps catalog.ErrNotFound if there is no such package.
func (g *Ingester) FindUpload(ctx context.Context, product, key string) (catalog.Package, error) {
	p, _, err := g.lastWithKey(ctx, product, key)
	if err == nil && p.ID == "" {
		err = errmsg.Errorf(catalog.ErrNotFound, "there is no such upload for product %.80q", product)
	}
	return p, err
}

// lastWithKey returns the result of FindUpload or the zero value, and the idempotency key for the next package. An idempotency key
// belongs to one package, so each further package appends the id of its predecessor to the key of the upload.
func (g *Ingester) lastWithKey(ctx context.Context, product, key string) (last catalog.Package, freeKey string, err error) {
	if err := g.cluster.ConfirmApplied(ctx); err != nil {
		return last, "", err
	}
	for freeKey = "upload/" + key; ; {
		p, err := g.fsm.PackageWithKey(freeKey)
		if errors.Is(err, catalog.ErrNotFound) {
			return last, freeKey, nil
		}
		if err != nil {
			return last, "", err
		}
		if p.Product == product {
			last = p
		}
		freeKey = "upload/" + key + "/" + string(p.ID)
	}
}

// commitFiles stores files, adds them to an open package, and commits it.
func (g *Ingester) commitFiles(ctx context.Context, id catalog.PackageID, files []extract.File) error {
	if _, err := g.storeMembers(ctx, id, files); err != nil {
		return err
	}
	total, err := g.addMembers(ctx, id, files)
	if err != nil {
		return err
	}
	for range commitRounds {
		r, err := g.CommitPackage(ctx, id, api.CommitRequest{Files: total})
		if err != nil || len(r.Lacking) == 0 {
			return err
		}
		for _, f := range files {
			if !slices.Contains(r.Lacking, f.SHA256) {
				continue
			}
			if err := g.storeMember(ctx, id, f); err != nil {
				return err
			}
		}
	}
	return errmsg.New(catalog.ErrUnavailable, remedy.Say("upload them again"), "package %s: its files are not stored on enough nodes", id)
}

package importer

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/files/exported"
	"symkeep/internal/files/symstore"
	"symkeep/ops"
)

// Bounds of a package of files that belong to no transaction.
const (
	partFiles = 2000
	partBytes = 4 << 30 // as they are on the disk
)

// A pass reads the store once, and imports the files that the cluster does not have.
type pass struct {
	*importer
	store  *symstore.Store
	memory *memory // of earlier passes; nil without --follow

	// imported returns the packages of transactions, by their series, and updates the ledger of loose files. It asks
	// the cluster once, and only if a file needs the answer.
	imported func() (map[string][]record, error)

	read   map[string]string // hashes of the transactions that this pass has read, by series; empty if one is unreadable
	listed map[uint64]uint64 // for the hash of a file's path, the hash of the series of the last transaction that lists it

	exportedFiles map[uint64]bool // by the hash of the local path in lower case
	unreadable    string          // folder of the last exported package whose contents are unreadable
}

// pass imports the transactions, and then the files that belong to none.
func (im *importer) pass(ctx context.Context, m *memory) error {
	store, err := symstore.Open(im.root)
	if err != nil {
		return &ops.ExitError{Code: ops.ExitUsage, Err: err}
	}
	p := &pass{importer: im, store: store, memory: m, read: map[string]string{}, listed: map[uint64]uint64{}, exportedFiles: map[uint64]bool{}}
	p.imported = sync.OnceValues(func() (map[string][]record, error) { return im.listImported(ctx) })
	if m.isFirst() { // report a wrong URL even if the store is empty
		if _, err := p.imported(); err != nil {
			return err
		}
	}
	if err := p.transactions(ctx); err != nil || m.onlyNewTransactions() {
		return err
	}
	return p.tree(ctx)
}

// listImported returns the packages of transactions by their series, and adds the other imported packages to im.loose.
func (im *importer) listImported(ctx context.Context) (map[string][]record, error) {
	bySeries := map[string][]record{}
	for p, err := range im.servers.EachPackage(ctx, labeled(catalog.LabelTransactionHash, "*")) {
		if err != nil {
			return nil, err
		}
		r := recordOf(p)
		bySeries[r.series] = append(bySeries[r.series], r)
	}
	for p, err := range im.servers.EachPackage(ctx, labeled(catalog.LabelFolder, "*")) {
		if err != nil {
			return nil, err
		}
		if r := recordOf(p); r.isDeleted() || im.isOwn(&r) || im.loose.packages[r.id] != nil {
			if err := im.loose.add(ctx, r); err != nil {
				return nil, err
			}
		}
	}
	return bySeries, nil
}

func labeled(label, pattern string) api.PackagesQuery {
	return api.PackagesQuery{Labels: map[string]string{label: pattern}, Limit: 500} // the largest page that a server returns
}

// isOwn reports whether a package has loose files of this store. The store may have another path on another machine.
func (im *importer) isOwn(r *record) bool {
	return r.folder == line(im.root) || r.series == looseSeries(im.product)
}

// transactions imports the transactions that this pass has not read yet.
func (p *pass) transactions(ctx context.Context) error {
	all, err := p.store.Transactions(p.out.problem)
	if err != nil {
		return fmt.Errorf("%s: %w", p.root, err)
	}
	all = slices.DeleteFunc(all, func(t symstore.Transaction) bool { return !p.list(t) })
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(p.parallel)
	for _, t := range all {
		if gctx.Err() != nil {
			break
		}
		g.Go(func() error { return p.transaction(gctx, t) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// list records which files a transaction has, and reports whether the pass has to import it.
func (p *pass) list(t symstore.Transaction) bool {
	series := transactionBatch(t).series()
	if _, read := p.read[series]; read || p.memory.skips(series) {
		return false
	}
	p.read[series] = p.entries(t, func(e symstore.Entry) { p.listed[hashPath(keyOf(e))] = hash(series) })
	return p.read[series] != ""
}

// entries calls visit for each file of a transaction, and returns the hash of the transaction, or "" if it is unreadable.
func (p *pass) entries(t symstore.Transaction, visit func(symstore.Entry)) string {
	sum, err := p.store.Files(t, func(e symstore.Entry) error {
		visit(e)
		return nil
	}, p.out.problem)
	if err != nil {
		p.out.problem(fmt.Errorf("transaction %s: %w", t.ID, err))
	}
	return sum
}

func keyOf(e symstore.Entry) string { return e.Name + "/" + e.ID + "/" + e.Name }

// transactionBatch returns the batch of a transaction, without files and without the label of its hash.
func transactionBatch(t symstore.Transaction) *batch {
	b := &batch{
		transaction: t.ID, product: line(t.Product), version: line(t.Version), comment: t.Comment,
		labels: map[string]string{catalog.LabelTransaction: line(t.ID), catalog.LabelTransactionDate: line(t.Time)},
	}
	if strings.TrimSpace(t.Version) == "" {
		b.version = line(t.Time) // packages need one
	}
	return b
}

// transaction imports the files of a transaction that its packages in the cluster do not have.
func (p *pass) transaction(ctx context.Context, t symstore.Transaction) error {
	b := transactionBatch(t)
	series := b.series()
	var found []*file
	seen := map[uint64]bool{} // two source files may have one key
	sum := p.entries(t, func(e symstore.Entry) {
		if key := hashPath(keyOf(e)); !seen[key] {
			seen[key] = true
			place, err := p.store.Find(e.Name, e.ID)
			f := p.inspect(symstore.Item{Path: keyOf(e), Keyed: true, Place: place}, err)
			f.superseded = p.listed[key] != hash(series)
			found = append(found, f)
		}
	})
	if sum == "" {
		return nil
	}
	b.labels[catalog.LabelTransactionHash] = sum
	found, stable := p.memory.changed(series, found)
	if !stable || len(found) == 0 {
		return nil
	}
	b.files = found
	return p.deliverTransaction(ctx, b)
}

// deliverTransaction pushes the files of a batch that the packages of its series do not have.
func (p *pass) deliverTransaction(ctx context.Context, b *batch) error {
	series := b.series()
	imported, err := p.imported()
	if err != nil {
		return err
	}
	b.ledger = newLedger(&p.servers)
	for _, r := range imported[series] {
		if err := b.ledger.add(ctx, r); err != nil {
			return err
		}
	}
	if err := p.deliver(ctx, b); err != nil {
		return err
	}
	if len(b.pushed) == 0 && b.ledger.hasAccepted() {
		p.out.present()
	}
	p.memory.finish(series, b.files)
	return nil
}

// tree imports the files that belong to no transaction, in packages of bounded size. It pushes one package at a time,
// because the packages of a series follow each other.
func (p *pass) tree(ctx context.Context) error {
	var part []*file
	var size int64
	whole := p.looseBatch(nil)
	series := looseSeries(p.product)
	prepare := sync.OnceValue(func() error { return p.addOrphans(ctx) })
	err := p.store.Walk(func(item symstore.Item) error {
		if ctx.Err() != nil || p.isListed(item.Path) || p.isExported(item.Place.Path) {
			return context.Cause(ctx)
		}
		if path.Base(item.Path) == exported.ContentsName {
			return p.importExportedPackage(ctx, item.Place.Path)
		}
		found, stable := p.memory.changed(series, []*file{p.inspect(item, nil)})
		if !stable || len(found) == 0 {
			return nil
		}
		if err := prepare(); err != nil {
			return err
		}
		if f := found[0]; p.skips(whole, f) {
			p.memory.finish(series, found)
		} else {
			part, size = append(part, f), size+f.size
		}
		if len(part) < partFiles && size < partBytes {
			return nil
		}
		full := part
		part, size = nil, 0
		return p.part(ctx, full)
	}, p.out.problem)
	if err != nil || len(part) == 0 {
		return err
	}
	return p.part(ctx, part)
}

func (p *pass) isListed(file string) bool {
	_, listed := p.listed[hashPath(file)]
	return listed
}

// addOrphans adds deleted packages of transactions to the ledger of loose files, if the store no longer has these
// transactions as they were imported. Their files may still be there.
func (p *pass) addOrphans(ctx context.Context) error {
	imported, err := p.imported()
	if err != nil {
		return err
	}
	for series, records := range imported {
		for _, r := range records {
			if r.isDeleted() && r.hash != p.read[series] {
				if err := p.loose.add(ctx, r); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// part imports some files that belonged to no transaction when the walk found them.
func (p *pass) part(ctx context.Context, files []*file) error {
	if err := p.transactions(ctx); err != nil { // builds may have added some since the pass began
		return err
	}
	files = slices.DeleteFunc(files, func(f *file) bool { return p.isListed(f.path) })
	if len(files) == 0 {
		return nil
	}
	b := p.looseBatch(files)
	if err := p.deliver(ctx, b); err != nil {
		return err
	}
	p.memory.finish(b.series(), files)
	return nil
}

// looseBatch returns the batch of files that belong to no transaction.
func (im *importer) looseBatch(files []*file) *batch {
	b := &batch{product: im.product, version: im.version, labels: map[string]string{catalog.LabelFolder: line(im.root)}, ledger: im.loose, files: files}
	if len(files) > 0 {
		b.comment = rangeOf(files)
	}
	return b
}

package importer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/files/symstore"
	"symkeep/internal/symid"
)

// A pass reads one store once, and imports the files that the cluster does not have.
type pass struct {
	*share
	store  *symstore.Store
	folder string // of the store: its slash-separated path from the root, or topStore

	read   map[string]string // hashes of the transactions that this pass has read, by series; empty if one is unreadable
	listed map[uint64]uint64 // for the hash of a file's path, the hash of the series of the last transaction that lists it

	exportedFiles map[uint64]bool // by the hash of the local path in lower case
	unreadable    string          // folder of the last exported package whose contents are unreadable
}

// pass imports the transactions, and then the files that belong to none.
func (s *share) pass(ctx context.Context, folder string, store *symstore.Store) error {
	p := &pass{share: s, store: store, folder: folder, read: map[string]string{}, listed: map[uint64]uint64{}, exportedFiles: map[uint64]bool{}}
	if err := p.transactions(ctx); err != nil || s.memory.onlyNewTransactions() {
		return err
	}
	return p.tree(ctx)
}

// transactions imports the transactions that this pass has not read yet. It reads all their lists first, so that it imports nothing
// from a store in another code page.
func (p *pass) transactions(ctx context.Context) error {
	all, err := p.store.Transactions(p.out.problem)
	if err != nil {
		return unreadableStore{err}
	}
	var unread []symstore.Transaction
	for _, t := range all {
		isNew, err := p.list(t)
		if err != nil {
			return err
		}
		if isNew {
			unread = append(unread, t)
		}
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(p.parallel)
	for _, t := range unread {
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
func (p *pass) list(t symstore.Transaction) (bool, error) {
	b := p.transactionBatch(t)
	series := b.series()
	if _, read := p.read[series]; read || p.memory.skips(b.seriesInStore()) {
		return false, nil
	}
	var err error
	p.read[series], err = p.entries(t, func(e symstore.Entry) {
		p.listed[hashPath(keyOf(e))] = hash(series)
		for _, stem := range catalog.Stems(symid.Lower(e.Name)) {
			p.published[stem] = true
		}
	})
	return p.read[series] != "", err
}

// entries calls visit for each file of a transaction, and returns the hash of the transaction, or "" if it is unreadable. The only
// error that it returns instead of reporting it is symstore.ErrCodePage.
func (p *pass) entries(t symstore.Transaction, visit func(symstore.Entry)) (string, error) {
	sum, err := p.store.Files(t, func(e symstore.Entry) error {
		visit(e)
		return nil
	}, p.out.problem)
	switch {
	case errors.Is(err, symstore.ErrCodePage):
		return "", err
	case errors.Is(err, fs.ErrNotExist):
		p.out.absentList(p.transactionBatch(t))
	case err != nil:
		p.out.problem(fmt.Errorf("transaction %s: %w", t.ID, err))
	}
	return sum, nil
}

func keyOf(e symstore.Entry) string { return e.Name + "/" + e.ID + "/" + e.Name }

// transactionBatch returns the batch of a transaction, without files and without the label of its hash.
func (p *pass) transactionBatch(t symstore.Transaction) *batch {
	b := &batch{
		store: p.folder, transaction: t.ID, product: line(t.Product), version: line(t.Version), comment: t.Comment,
		labels: map[string]string{catalog.LabelTransaction: line(t.ID), catalog.LabelTransactionDate: line(t.Time)},
	}
	if strings.TrimSpace(t.Version) == "" {
		b.version = line(t.Time) // packages need one
	}
	if p.folder != topStore {
		b.labels[catalog.LabelStore] = line(p.folder)
	}
	return b
}

// transaction imports the files of a transaction that its packages in the cluster do not have.
func (p *pass) transaction(ctx context.Context, t symstore.Transaction) error {
	b := p.transactionBatch(t)
	series := b.series()
	var found []*file
	seen := map[uint64]bool{} // two source files may have one key
	sum, err := p.entries(t, func(e symstore.Entry) {
		if key := hashPath(keyOf(e)); !seen[key] {
			seen[key] = true
			place, err := p.store.Find(e.Name, e.ID)
			f := p.inspect(symstore.Item{Path: keyOf(e), Keyed: true, Place: place}, err)
			f.superseded = p.listed[key] != hash(series)
			found = append(found, f)
		}
	})
	if sum == "" {
		return err
	}
	b.labels[catalog.LabelTransactionHash] = sum
	found, stable := p.memory.changed(b.seriesInStore(), found)
	if !stable || len(found) == 0 {
		return nil
	}
	b.files = found
	b.garbledSeries = p.garbledSeries(t)
	if err := p.deliverTransaction(ctx, b); err != nil {
		return err
	}
	if t.Guessed && len(b.pushed) > 0 {
		p.out.guessedCodePage(p.dirOf(p.folder))
	}
	return nil
}

// garbledSeries returns the series that a transaction has got from an import without --code-page.
func (p *pass) garbledSeries(t symstore.Transaction) string {
	t.Product, t.Version = p.codePage.AsWestern(t.Product), p.codePage.AsWestern(t.Version)
	return p.transactionBatch(t).series()
}

// deliverTransaction pushes the files of a batch that the packages of its series do not have.
func (p *pass) deliverTransaction(ctx context.Context, b *batch) error {
	series := b.series()
	imported, err := p.imported()
	if err != nil {
		return err
	}
	b.ledger = newLedger(&p.servers)
	records := imported.transactions[series]
	if b.garbledSeries != series {
		records = slices.Concat(records, imported.transactions[b.garbledSeries])
	}
	for _, r := range records {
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
	p.memory.finish(b.seriesInStore(), b.files)
	return nil
}

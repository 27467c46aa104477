package importer

import (
	"context"
	"path"
	"slices"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/files/exported"
	"symkeep/internal/files/pool"
	"symkeep/internal/files/symstore"
)

// Bounds of a package of files that belong to no transaction.
const (
	partFiles = 2000
	partBytes = 4 << 30 // as they are on the disk
)

// tree imports the files that belong to no transaction, and the stores below this one. It collects debs and rpms for the share.
func (p *pass) tree(ctx context.Context) error {
	loose := looseFiles{pass: p, prepare: sync.OnceValue(func() error { return p.addOrphans(ctx) }), whole: p.looseBatch(nil)}
	err := p.store.Walk(symstore.Visitor{
		File:    func(item symstore.Item) error { return p.treeItem(ctx, item, &loose) },
		Store:   func(folder string) error { return p.innerStore(ctx, path.Join(p.folder, folder)) },
		Skipped: p.out.skippedFolder,
		Bad:     p.out.problem,
	})
	if err != nil {
		return err
	}
	return loose.flush(ctx)
}

// treeItem handles one file of the walk.
func (p *pass) treeItem(ctx context.Context, item symstore.Item, loose *looseFiles) error {
	if ctx.Err() != nil || p.isListed(item.Path) || p.isExported(item.Place.Path) {
		return context.Cause(ctx)
	}
	if path.Base(item.Path) == exported.ContentsName {
		return p.importExportedPackage(ctx, item.Place.Path)
	}
	switch kind := pool.KindOf(item.Place.Path); {
	case item.Keyed || kind == pool.Other:
		return loose.add(ctx, item)
	case kind == pool.Source:
		p.out.skippedSource(item.Place.Path)
	case kind == pool.Binary:
		item.Path = path.Join(p.folder, item.Path)
		if found, stable := p.memory.changed(poolMemory, []*file{p.inspect(item, nil)}); stable {
			p.poolFiles = append(p.poolFiles, found...)
		}
	}
	return nil
}

// looseFiles collects the files that belong to no transaction into packages of bounded size. It pushes one package at a time,
// because the packages of a series follow each other.
type looseFiles struct {
	*pass
	prepare func() error // completes the ledger, before the first file needs it
	whole   *batch       // without files
	files   []*file      // of the next package
	size    int64
}

func (l *looseFiles) add(ctx context.Context, item symstore.Item) error {
	series := l.whole.seriesInStore()
	found, stable := l.memory.changed(series, []*file{l.inspect(item, nil)})
	if !stable || len(found) == 0 {
		return nil
	}
	if err := l.prepare(); err != nil {
		return err
	}
	if f := found[0]; l.skips(l.whole, f) {
		l.memory.finish(series, found)
	} else {
		l.files, l.size = append(l.files, f), l.size+f.size
	}
	if len(l.files) < partFiles && l.size < partBytes {
		return nil
	}
	return l.flush(ctx)
}

func (l *looseFiles) flush(ctx context.Context) error {
	files := l.files
	if len(files) == 0 {
		return nil
	}
	l.files, l.size = nil, 0
	return l.part(ctx, files)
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
	for series, records := range imported.transactions {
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
	p.memory.finish(b.seriesInStore(), files)
	return nil
}

// looseBatch returns the batch of files that belong to no transaction.
func (p *pass) looseBatch(files []*file) *batch {
	labels := map[string]string{catalog.LabelFolder: line(p.dirOf(p.folder)), catalog.LabelStore: line(p.folder)}
	b := &batch{store: p.folder, product: p.product, version: p.version, labels: labels, ledger: p.loose, files: files}
	if len(files) > 0 {
		b.comment = rangeOf(files)
	}
	return b
}

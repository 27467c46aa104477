package importer

import (
	"context"
	"fmt"
	"hash/maphash"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/symstore"
	"symkeep/ops"
)

// Labels of imported packages, beside catalog.LabelTransaction.
const (
	labelDate   = "symstore-date" // of the transaction, on the clock of the machine that added it
	labelHash   = "symstore-hash" // of the transaction: the next run skips it
	labelFolder = "imported-from" // of files that belong to no transaction: the folder
)

// Bounds of a package of files that belong to no transaction.
const (
	partFiles = 2000
	partBytes = 4 << 30 // as they are on the disk
)

// An importer is one run of the command.
type importer struct {
	env      ops.Env
	servers  ops.Servers
	root     string
	mounts   []symstore.Mount
	product  string
	version  string
	parallel int
	json     bool

	following bool            // the first pass is over
	state     string          // of the list of transactions, at the last look
	last      string          // state at the last pass
	done      map[string]bool // hashes of transactions in the cluster; nil until it was asked, and after errors
	read      map[string]bool // ids and times of transactions that need no second look
	seed      maphash.Seed
	listed    map[uint64]bool // hashes of keys that transactions list
	pushed    map[uint64]bool // hashes of paths in packages of this folder; nil until the cluster was asked
	seen      map[uint64]bool // hashes of paths, sizes and times of files that belong to no transaction and need no second look

	mu    sync.Mutex // guards the output and total
	total totals
}

// A batch is the files of one package.
type batch struct {
	transaction string // id; empty if the files belong to none
	product     string
	version     string
	comment     string
	labels      map[string]string
	items       []symstore.Item
	entries     []symstore.Entry // of a transaction, instead of items
}

// pass imports what is in the store and not in the cluster.
func (im *importer) pass(ctx context.Context) (err error) {
	defer func() {
		if err != nil {
			im.done = nil // some of what was read was not imported
		}
	}()
	store, err := symstore.Open(im.root)
	if err != nil {
		return &ops.ExitError{Code: ops.ExitUsage, Err: err}
	}
	if im.done == nil {
		im.read, im.seed, im.listed, im.pushed, im.seen = map[string]bool{}, maphash.MakeSeed(), map[uint64]bool{}, nil, map[uint64]bool{}
		if err := im.learn(ctx); err != nil {
			return err
		}
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(im.parallel)
	send := func(b *batch) error {
		g.Go(func() error { return im.push(gctx, store, b) })
		return gctx.Err()
	}
	if store.HasTransactions() {
		err = im.transactions(store, send)
	}
	if err == nil && !(im.following && store.HasTransactions()) {
		err = im.tree(gctx, store, send)
	}
	if pushErr := g.Wait(); pushErr != nil {
		return pushErr
	}
	return err
}

// transactions sends a batch for each transaction that the cluster does not have.
func (im *importer) transactions(store *symstore.Store, send func(*batch) error) error {
	all, err := store.Transactions(im.problem)
	if err != nil {
		return fmt.Errorf("%s: %w", im.root, err)
	}
	for _, t := range all {
		if im.read[t.ID+t.Time] {
			continue
		}
		b := &batch{transaction: t.ID, product: t.Product, version: t.Version, comment: t.Comment}
		hash, err := store.Files(t, func(e symstore.Entry) error {
			im.listed[im.hash(e.Name+"/"+e.ID)] = true
			b.entries = append(b.entries, e)
			return nil
		}, im.problem)
		if err != nil {
			im.problem(fmt.Errorf("transaction %s: %w", t.ID, err))
			continue
		}
		im.read[t.ID+t.Time] = true
		if im.done[hash] {
			im.present()
			continue
		}
		b.labels = map[string]string{catalog.LabelTransaction: t.ID, labelDate: t.Time, labelHash: hash}
		if strings.TrimSpace(b.version) == "" {
			b.version = t.Time // packages need one
		}
		if err := send(b); err != nil {
			return err
		}
	}
	return nil
}

// tree sends the files that belong to no transaction, in packages of bounded size.
func (im *importer) tree(ctx context.Context, store *symstore.Store, send func(*batch) error) error {
	var part []symstore.Item
	var size int64
	flush := func() error {
		if len(part) == 0 {
			return nil
		}
		b := &batch{
			product: im.product, version: im.version, items: part, labels: map[string]string{labelFolder: im.root},
			comment: part[0].Path,
		}
		if len(part) > 1 {
			b.comment += " to " + part[len(part)-1].Path
		}
		if b.product == "" {
			b.product = filepath.Base(im.root)
		}
		part, size = nil, 0
		return send(b)
	}
	err := store.Walk(func(item symstore.Item) error {
		if item.Keyed && im.listed[im.hash(path.Dir(item.Path))] {
			return nil
		}
		if im.pushed == nil {
			if err := im.learnPaths(ctx); err != nil {
				return err
			}
		}
		state := item.Path + "\n" + item.Place.Pointer
		var bytes int64
		if fi, err := os.Stat(item.Place.Path); err == nil {
			bytes = fi.Size()
			state += fmt.Sprint(fi.Size(), fi.ModTime().UnixNano())
		}
		if im.pushed[im.hash(item.Path)] || im.seen[im.hash(state)] {
			return nil
		}
		im.seen[im.hash(state)] = true
		part, size = append(part, item), size+bytes
		if len(part) < partFiles && size < partBytes {
			return nil
		}
		return flush()
	}, im.problem)
	if err != nil {
		return err
	}
	return flush()
}

// hash is short, because there are millions of paths.
func (im *importer) hash(path string) uint64 { return maphash.String(im.seed, symid.Lower(path)) }

// learn asks the cluster which transactions it has.
func (im *importer) learn(ctx context.Context) error {
	done := map[string]bool{}
	err := im.packages(ctx, labelHash, "*", func(p catalog.Package) error {
		done[p.Labels[labelHash]] = true
		return nil
	})
	if err == nil {
		im.done = done
	}
	return err
}

// learnPaths asks the cluster which files of this folder it has that belong to no transaction.
func (im *importer) learnPaths(ctx context.Context) error {
	pushed := map[uint64]bool{}
	err := im.packages(ctx, labelFolder, im.root, func(p catalog.Package) error {
		for after := -1; ; {
			var page api.FilesPage
			err := im.servers.Do(ctx, func(ctx context.Context, c *api.Client) (err error) {
				page, err = c.Files(ctx, p.ID, after)
				return err
			})
			if err != nil {
				return err
			}
			for _, f := range page.Files {
				pushed[im.hash(f.Path)] = true
			}
			if page.Next <= after || len(page.Files) == 0 {
				return nil
			}
			after = page.Next
		}
	})
	if err == nil {
		im.pushed = pushed
	}
	return err
}

// packages calls visit for the packages with a label that were accepted, also if they were deleted since.
func (im *importer) packages(ctx context.Context, label, value string, visit func(catalog.Package) error) error {
	for p, err := range im.servers.EachPackage(ctx, api.PackagesQuery{Labels: map[string]string{label: value}, Limit: 500}) { // the largest page that a server returns
		if err != nil {
			return err
		}
		switch p.State {
		case catalog.StateOpen, catalog.StateExpired, catalog.StateFailed:
			continue
		}
		if p.Previous == catalog.StateFailed {
			continue
		}
		if err := visit(p); err != nil {
			return err
		}
	}
	return nil
}

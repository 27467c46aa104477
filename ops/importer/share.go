package importer

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/symstore"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
)

// topStore is the path of the store that is the root itself.
const topStore = "."

// A share is one scan of the root, which may contain any number of stores and a pool. It makes one pass for each store.
type share struct {
	*importer
	memory *memory // of earlier scans; nil without --follow

	// imported lists the packages of earlier runs, and updates the ledger of loose files. It asks the cluster once, and only if a file
	// needs the answer.
	imported func() (earlier, error)

	visited   map[string]bool // stores, by their path without links
	poolFiles []*file
	published map[string]bool // the stems of the names that transactions list
}

// earlier has the packages of earlier runs, except those of loose files.
type earlier struct {
	transactions map[string][]record // by series
	builds       map[string][]record // by buildOf
}

// scan imports what is in the root now.
func (im *importer) scan(ctx context.Context, m *memory) error {
	s := &share{importer: im, memory: m, visited: map[string]bool{}, published: map[string]bool{}}
	s.imported = sync.OnceValues(func() (earlier, error) { return im.listImported(ctx) })
	store, err := symstore.Open(im.root, im.codePage)
	if err != nil {
		return &ops.ExitError{Code: ops.ExitUsage, Err: err}
	}
	if m.isFirst() { // report a wrong URL even if the store is empty
		if _, err := s.imported(); err != nil {
			return err
		}
	}
	s.visit(topStore)
	if err = s.pass(ctx, topStore, store); errors.Is(err, symstore.ErrCodePage) {
		return &ops.ExitError{Code: ops.ExitUsage, Err: withCodePageAdvice(err)}
	}
	if err != nil {
		return err
	}
	if m.onlyNewTransactions() {
		return s.knownStores(ctx)
	}
	im.published = s.published
	return s.importPool(ctx)
}

// knownStores imports the inner stores that earlier scans have found.
func (s *share) knownStores(ctx context.Context) error {
	for _, folder := range s.memory.stores {
		if err := s.innerStore(ctx, folder); err != nil {
			return err
		}
	}
	return nil
}

// innerStore imports a store below the root, given its slash-separated path from there. A store that cannot be read doesn't stop the
// others.
func (s *share) innerStore(ctx context.Context, folder string) error {
	if !s.visit(folder) {
		return nil
	}
	s.memory.addStore(folder)
	store, err := symstore.Open(s.dirOf(folder), s.codePage)
	if err != nil {
		s.out.problem(err)
		return nil
	}
	s.out.foundStore(folder)
	err = s.pass(ctx, folder, store)
	if errors.Is(err, symstore.ErrCodePage) {
		err = unreadableStore{withCodePageAdvice(err)}
	}
	if errors.As(err, new(unreadableStore)) {
		s.out.problem(err)
		return nil
	}
	return err
}

// An unreadableStore is an error that concerns only one store.
type unreadableStore struct{ error }

// Unwrap returns the cause.
func (e unreadableStore) Unwrap() error { return e.error }

// visit reports whether the scan has not seen a store yet. Links may lead to it several times.
func (s *share) visit(folder string) bool {
	dir := s.dirOf(folder)
	if real, err := localpath.Real(dir); err == nil {
		dir = real
	}
	isNew := !s.visited[dir]
	s.visited[dir] = true
	return isNew
}

func withCodePageAdvice(err error) error {
	return errmsg.New(nil, remedy.Say("pass the ANSI code page of the machine that ran symstore.exe, such as --code-page 1251 for Cyrillic, 932 for Japanese, 936 for Chinese or 1252 for Western text"),
		"%w", err)
}

// dirOf returns the directory of a store on this machine.
func (im *importer) dirOf(folder string) string {
	return filepath.Join(im.root, filepath.FromSlash(folder))
}

// isBelowRoot reports whether the label with a package's directory names the root or a directory in it.
func (im *importer) isBelowRoot(folder string) bool {
	root := line(im.root)
	return folder == root || strings.HasPrefix(folder, strings.TrimSuffix(root, string(filepath.Separator))+string(filepath.Separator))
}

// listImported returns the packages of transactions and pools, and adds the other imported packages to im.loose.
func (im *importer) listImported(ctx context.Context) (earlier, error) {
	found := earlier{transactions: map[string][]record{}, builds: map[string][]record{}}
	for p, err := range im.servers.EachPackage(ctx, labeled(catalog.LabelTransactionHash, "*")) {
		if err != nil {
			return found, err
		}
		r := recordOf(p)
		found.transactions[r.series] = append(found.transactions[r.series], r)
	}
	for p, err := range im.servers.EachPackage(ctx, labeled(catalog.LabelFolder, "*")) {
		if err != nil {
			return found, err
		}
		r := recordOf(p)
		if build := buildOf(p.Labels); build != "" {
			found.builds[build] = append(found.builds[build], r)
		} else if r.isDeleted() || im.isOfShare(&r) || im.loose.packages[r.id] != nil {
			if err := im.loose.add(ctx, r); err != nil {
				return found, err
			}
		}
	}
	return found, nil
}

func labeled(label, pattern string) api.PackagesQuery {
	return api.PackagesQuery{Labels: map[string]string{label: pattern}, Limit: 500} // the largest page that a server returns
}

// isOfShare reports whether a package has loose files of any store in the root.
func (im *importer) isOfShare(r *record) bool {
	return r.folder != "" && (im.isBelowRoot(r.folder) || r.product == im.product)
}

// isOwn reports whether a package has loose files of one store. The root may have another path on another machine.
func (im *importer) isOwn(store string, r *record) bool {
	return r.folder == line(im.dirOf(store)) || r.series == looseSeries(im.product, store)
}

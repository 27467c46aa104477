package view

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"reflect"
	"runtime"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

const (
	listedRows  = 5000 // that one page of Packages reads, which takes some milliseconds
	listedBurst = 250  // rows until the next pause, in which requests of debuggers can run
	eachPage    = 500  // packages that EachPackage reads at once
)

// A PackageFilter narrows a listing; empty fields match everything. In texts, * stands for any text.
type PackageFilter struct {
	Product     string
	Version     string
	State       catalog.State
	Labels      map[string]string
	By          string    // name or id of the token, user, user@host or address of the push; case is ignored
	Since       time.Time // opened then or later
	Until       time.Time // opened before
	BuiltBefore time.Time // catalog.Package.Built is before
	LargerThan  int64     // bytes of all files; 0 means any size

	DeletedSince time.Time // deleted or purged then or later

	UsedSince   time.Time // a use is recorded for then or later
	UnusedSince time.Time // opened before, and certainly not used since

	// NoRefused omits the packages that were discarded before they had a file, which is what a refused upload leaves. State must be empty.
	NoRefused bool

	ExactProduct bool // a * in Product is part of the name

	Contains *FileMatch // may be nil
	Pinned   bool       // by its own pin or with its release

	// Search has words that all must match, in any case and without *. A word matches if it is part of the product, version,
	// branch or tag, or the beginning of the id or of another label, such as the commit.
	Search string
}

// Packages lists packages without findings, newest first. The page begins with the first package whose id is
// below before, or with the newest package if before is empty. The next page begins at next, which is empty
// at the end. A page may be short, or even empty, before the last page, because it reads a limited number of
// rows.
func (views Views) Packages(filter PackageFilter, before catalog.PackageID, limit int) (page []catalog.Package, next catalog.PackageID, err error) {
	page = []catalog.Package{}
	if filter.State != "" && views.head().States[filter.State] == 0 {
		return page, "", nil
	}
	m := newMatcher(filter)
	m.clock = views.head().Clock
	if !filter.Until.IsZero() && idTime(filter.Until) == "" {
		return page, "", nil // no package is from before 1970
	}
	if end := idTime(filter.Until); end != "" && (before == "" || end < before) {
		before = end
	}
	since := idTime(filter.Since)
	err = views.read(func(tx *bolt.Tx) error {
		scanned := 0
		for id, row := range views.in(tx).packageRows(m, before) {
			if id < since {
				break
			}
			if len(page) >= limit || scanned >= listedRows {
				return nil
			}
			if scanned++; scanned%listedBurst == 0 {
				runtime.Gosched()
			}
			next = id
			if r := m.match(row); r != nil {
				page = append(page, r.Package)
			}
		}
		next = ""
		return nil
	})
	if err == nil && filter.Pinned {
		page, err = views.onlyPinned(page)
	}
	return page, next, err
}

func (views Views) onlyPinned(all []catalog.Package) ([]catalog.Package, error) {
	pins, pinned := views.Pins(views.head().Settings), all[:0]
	for _, p := range all {
		pin, err := pins.Of(p)
		if err != nil {
			return nil, err
		}
		if pin != "" {
			pinned = append(pinned, p)
		}
	}
	return pinned, nil
}

// CountPackages returns how many packages match a filter, if it can tell without reading their rows.
func (views Views) CountPackages(filter PackageFilter) (count int, known bool, err error) {
	others := filter
	others.State, others.Contains, others.NoRefused = "", nil, false
	switch {
	case !others.isEmpty():
		return 0, false, nil
	case filter.Contains != nil:
		count, err = views.CountContaining(filter.Contains, filter.State)
		return count, true, err
	case len(views.scope.Products) > 0:
		return 0, false, nil
	}
	for state, n := range views.head().States {
		if filter.State == "" || state == filter.State {
			count += n
		}
	}
	if !filter.NoRefused || filter.State != "" {
		return count, true, nil
	}
	refused, err := views.countRefused()
	return count - refused, true, err
}

func isRefused(p catalog.Package) bool { return p.Discarded && p.Files == 0 }

// countRefused reads the expired packages, whose rows are kept only for some days.
func (views Views) countRefused() (count int, err error) {
	var next catalog.PackageID
	for {
		var page []catalog.Package
		page, next, err = views.Packages(PackageFilter{State: catalog.StateExpired}, next, listedRows)
		for _, p := range page {
			if isRefused(p) {
				count++
			}
		}
		if err != nil || next == "" {
			return count, err
		}
	}
}

func (f PackageFilter) isEmpty() bool {
	if len(f.Labels) == 0 {
		f.Labels = nil
	}
	return reflect.ValueOf(f).IsZero()
}

// packageRows yields the rows of the packages whose ID is below before, newest first. It may omit some that don't match.
func (tx scopedTx) packageRows(m *matcher, before catalog.PackageID) iter.Seq2[catalog.PackageID, []byte] {
	packages := tx.Bucket(schema.BucketPackages)
	return func(yield func(catalog.PackageID, []byte) bool) {
		if m.filter.Contains != nil {
			for id := range tx.withSeeker().containing(m.filter, before) {
				if !yield(id, packages.Get([]byte(id))) {
					return
				}
			}
			return
		}
		c := tx.packagesFor(m)
		for k, row := c.below(c.prefix, before); k != nil && bytes.HasPrefix(k, c.prefix); k, row = c.Prev() {
			id := k[len(c.prefix):]
			if c.prefix != nil {
				row = packages.Get(id)
			}
			if !yield(catalog.PackageID(id), row) {
				return
			}
		}
	}
}

// packagesFor returns a cursor over the shortest list that contains all matching packages. Its keys consist of its prefix and a
// package ID. If the prefix is nil, the values are the package rows.
func (tx scopedTx) packagesFor(m *matcher) *cursor {
	product, version := m.filter.Product, m.filter.Version
	if product == "" || !m.product.IsExact() {
		return tx.index(schema.BucketPackages, nil)
	}
	oneVersion := version != "" && m.version.IsExact()
	if oneVersion && !tx.scope.Products.Excludes(product) {
		if index := tx.lookupIndex(); index != nil {
			bucket, prefix := index.VersionRows(product, catalog.VersionKey(product, version))
			return scopedTx{Tx: tx.Tx}.index(bucket, prefix)
		}
	}
	return tx.index(schema.BucketProducts, schema.ProductKey(product, ""))
}

// EachPackage returns all packages that match a filter, in the order of Packages. It reads them in several
// short transactions, so the catalog may change during the loop. If reading fails, the last element is the
// error.
func (views Views) EachPackage(ctx context.Context, filter PackageFilter, before catalog.PackageID) iter.Seq2[catalog.Package, error] {
	return func(yield func(catalog.Package, error) bool) {
		for more := true; more; more = before != "" {
			page, next, err := views.Packages(filter, before, eachPage)
			if err = errors.Join(err, ctx.Err()); err != nil {
				yield(catalog.Package{}, err)
				return
			}
			for _, p := range page {
				if !yield(p, nil) {
					return
				}
			}
			before = next
		}
	}
}

// idTime returns the lowest id of a package that was opened at t, or an empty id if t is not set.
func idTime(t time.Time) catalog.PackageID {
	if t.UnixMilli() <= 0 {
		return ""
	}
	return catalog.NewPackageID(t)[:10] // the rest is random
}

// seekBelow returns the last row before prefix+before, or before the end of prefix if before is empty. The
// row may lack the prefix.
func seekBelow(c *table.Cursor, prefix []byte, before catalog.PackageID) (k, v []byte) {
	end := append(bytes.Clone(prefix), before...)
	if before == "" {
		end = append(end, 0xff)
	}
	return c.SeekBefore(end)
}

package view

import (
	"cmp"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// Apply uses this file, so other results need a new feature level. FORMAT.md has the rules, under "Shared ids".

// An Admission computes what the catalog has to record about shared ids when a package becomes good. It changes no row.
type Admission struct {
	Successions map[symid.IndexKey][]string // of the keys that are shared

	tx       *bolt.Tx
	p        *schema.PackageRow
	early    bool                // the verdict is from before feature level 14
	programs []catalog.Candidate // of owners that p excludes, if p has a copy
	checked  map[symid.IndexKey]bool
}

// NewAdmission begins the admission of a package, which is being validated, in the trash, or good.
func NewAdmission(tx *bolt.Tx, h *schema.Head, p *schema.PackageRow) *Admission {
	return &Admission{Successions: map[symid.IndexKey][]string{}, tx: tx, p: p, early: p.VerdictIndex < h.OwnersSince, checked: map[symid.IndexKey]bool{}}
}

// A Standing is the relation of a new file to a file of another product with the same id.
type Standing int

// Standings.
const (
	Unopposed Standing = iota // the ranks decide
	Guest                     // readers of the other product do not get the file
	Yields                    // both are equally good, and readers of both products get the other file
	Precedes                  // both are equally good, and readers of both products get the new file
)

// Add admits one key of a file, and returns its standing with the other file. If the order of the products is not recorded yet,
// the product first owns the id, unless it has no file with it. Add the keys of source files last.
func (a *Admission) Add(k catalog.RankedKey, f *schema.FileRow, first string) (Standing, catalog.Candidate) {
	if k.Key.Kind == symid.KindSource {
		return a.addSource(k.Key, f.Digest)
	}
	ch := newChoice(scopedTx{Tx: a.tx}, k.Key.Index())
	file := catalog.Candidate{Package: a.p.ID, File: f.Report.No, Name: symid.BaseName(f.Path), Digest: f.Digest, Rank: k.Rank,
		VerdictIndex: a.p.VerdictIndex, State: catalog.StateGood}
	if ch.succession == nil && a.unchanged(ch.key, file) {
		return Unopposed, catalog.Candidate{}
	}
	module := moduleOf(ch.key, file.Name)
	owner := a.succeed(ch.key, module, first)
	succession := a.Successions[ch.key]
	if succession == nil {
		return Unopposed, catalog.Candidate{}
	}
	if !slices.Equal(succession, ch.succession) {
		for key, name := range keysWith(a.tx, module) {
			if !a.checked[key] {
				a.succeed(key, moduleOf(key, name), first)
			}
		}
	}
	served := ch.files(nearRanks)
	excluded := owner.Package != "" && a.p.LimitedTo.Excludes(schema.ProductOf(a.tx, owner.Package))
	switch {
	case len(served) > 0 && served[0].Digest == file.Digest: // a copy supplies nothing
		known := slices.ContainsFunc(a.programs, func(c catalog.Candidate) bool { return c.Package == served[0].Package })
		if excluded && !known && (k.Key.Kind == symid.KindBuildID || k.Key.Kind == symid.KindMachO) {
			a.programs = append(a.programs, served[0])
		}
	case excluded:
		return Guest, owner
	case len(served) > 0:
		ch.succession = succession
		return a.compare(ch, file, served[0]), served[0]
	}
	return Unopposed, catalog.Candidate{}
}

// unchanged reports whether the product has the file already.
func (a *Admission) unchanged(key symid.IndexKey, file catalog.Candidate) bool {
	for product := range holders(a.tx, [][]byte{append(schema.RankPrefix(key, file.Rank), file.Digest[:]...)}) {
		return product == a.p.Product // if an older package is from another product, the id is shared
	}
	return false
}

// compare returns the standing of a file that is no guest with the file that is served so far.
func (a *Admission) compare(ch *choice, file, served catalog.Candidate) Standing {
	ours, theirs := ch.describe(file), ch.describe(served)
	ours.limit, ours.guest = a.p.LimitedTo, false
	switch {
	case ours.product == theirs.product || ours.quality != theirs.quality:
		return Unopposed
	case ch.prefers(ours, theirs) && ours.Rank <= theirs.Rank+nearRanks:
		return Precedes
	case ch.prefers(theirs, ours) && theirs.Rank <= ours.Rank+nearRanks:
		return Yields
	}
	return Unopposed
}

// addSource finds a source file that differs from the file that the owner of one of the programs has.
func (a *Admission) addSource(key symid.Key, d catalog.Digest) (Standing, catalog.Candidate) {
	for _, program := range a.programs {
		for product, c := range holders(a.tx, [][]byte{schema.KeyPrefix(schema.StoredKey(program.Package, key))}) {
			if c.Digest != d && a.p.LimitedTo.Excludes(product) {
				return Guest, c
			}
		}
	}
	return Unopposed, catalog.Candidate{}
}

// succeed computes the succession of a key. It returns a file of the owner, unless that is the product of the package.
func (a *Admission) succeed(key symid.IndexKey, module [][]byte, first string) (owner catalog.Candidate) {
	a.checked[key] = true
	products := schema.Succession(a.tx, key)
	files := a.earliestFiles(module, products)
	for sibling := range keysWith(a.tx, module) {
		if products == nil {
			products = schema.Succession(a.tx, sibling)
		}
	}
	recorded := products != nil
	if !recorded && a.wasGoodBeside(files) {
		files[a.p.Product] = catalog.Candidate{VerdictIndex: a.p.VerdictIndex}
	}
	lacks := func(product string) bool { _, has := files[product]; return !has }
	if !recorded && !lacks(first) {
		products = []string{first}
	}
	if a.p.State != catalog.StateTrashed || !slices.Contains(products, a.p.Product) { // undeleting restores the former order
		products = slices.DeleteFunc(products, lacks)
	}
	for _, product := range append(a.bySeniority(files), a.p.Product) {
		if !slices.Contains(products, product) {
			products = append(products, product)
		}
	}
	if recorded || len(products) > 1 {
		a.Successions[key] = products
	}
	for _, product := range products[:slices.Index(products, a.p.Product)] {
		if !lacks(product) {
			return files[product]
		}
	}
	return catalog.Candidate{}
}

// earliestFiles returns the file with the earliest verdict for each product that has a module. If the order of the products is
// known, it stops when it has any file of each.
func (a *Admission) earliestFiles(module [][]byte, known []string) map[string]catalog.Candidate {
	files, missing := map[string]catalog.Candidate{}, len(known)
	for product, c := range holders(a.tx, module) {
		earlier, seen := files[product]
		if !seen || c.VerdictIndex < earlier.VerdictIndex {
			files[product] = c
		}
		if !seen && slices.Contains(known, product) {
			if missing--; missing == 0 {
				break
			}
		}
	}
	return files
}

// wasGoodBeside reports whether the package is in the trash, and was good together with all files before successions were recorded.
func (a *Admission) wasGoodBeside(files map[string]catalog.Candidate) bool {
	if !a.early || a.p.State != catalog.StateTrashed {
		return false
	}
	for product, c := range files {
		if product == a.p.Product && c.VerdictIndex < a.p.VerdictIndex || product != a.p.Product && visiblePackage(a.tx, c.Package).Terminal >= a.p.TrashedAt {
			return false
		}
	}
	return true
}

// bySeniority returns the products, beginning with the product that has had its file longest.
func (a *Admission) bySeniority(files map[string]catalog.Candidate) []string {
	index := map[string]uint64{}
	for product, c := range files {
		if index[product] = c.VerdictIndex; c.Package != "" && len(files) > 1 {
			index[product] = since(a.tx, c)
		}
	}
	return slices.SortedFunc(maps.Keys(files), func(x, y string) int { return cmp.Or(cmp.Compare(index[x], index[y]), cmp.Compare(x, y)) })
}

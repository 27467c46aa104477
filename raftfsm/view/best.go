package view

import (
	"math"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// This file decides which file a reader gets if products share an id: the best one of the products that it may read. But if it
// reads the owner of the id, it gets no guest file, which is a file from a token that must not change the owner.
//
// Apply uses this file, so other results need a new feature level. FORMAT.md has the rules, under "Shared ids".

// nearRanks is the largest difference between the ranks of two forms of the same debug information, such as inside a program and
// split from it.
const nearRanks = 5

// allRanks is the depth of a search for all files of a key.
const allRanks = math.MaxInt

// A choice selects among the files of one key for one reader.
type choice struct {
	tx         scopedTx
	key        symid.IndexKey
	succession []string                     // nil if no other product has the id
	gone       func(catalog.PackageID) bool // packages that count as deleted, or nil

	owner      string // see ownerOf
	ownerKnown bool
}

func newChoice(tx scopedTx, key symid.IndexKey) *choice {
	return &choice{tx: tx, key: key, succession: schema.Succession(tx.Tx, key)}
}

// files returns the files that the reader may get, down to depth ranks below the highest. It gets the first one.
func (ch *choice) files(depth int) []catalog.Candidate {
	files := ch.rows(depth)
	slices.SortFunc(files, better)
	rival := func(c catalog.Candidate) bool {
		return c.Digest != files[0].Digest && c.Rank+nearRanks >= files[0].Rank
	}
	if ch.succession == nil || !slices.ContainsFunc(files, rival) {
		return files
	}
	best, at := ch.describe(files[0]), 0
	for i := 1; i < len(files) && files[i].Rank+nearRanks >= files[0].Rank; i++ {
		if c := ch.describe(files[i]); ch.prefers(c, best) {
			best, at = c, i
		}
	}
	return slices.Insert(slices.Delete(files, at, at+1), 0, best.Candidate)
}

func (ch *choice) isGone(id catalog.PackageID) bool { return ch.gone != nil && ch.gone(id) }

// withholds reports whether the reader must not get a file of a product that it may read.
func (ch *choice) withholds(c catalog.Candidate) bool {
	if ch.succession == nil || !ch.isGuest(c) {
		return false
	}
	limit := schema.LimitOf(ch.tx.Tx, c.Package)
	protected := func(product string) bool {
		return product != "" && limit.Excludes(product) && !ch.tx.scope.Products.Excludes(product)
	}
	return slices.ContainsFunc(ch.succession, protected) && protected(ch.ownerOf(c.Name)) // the second test is expensive
}

func (ch *choice) isGuest(c catalog.Candidate) bool {
	return schema.IsGuest(ch.tx.Tx, schema.CandidateKey{Rank: c.Rank, Digest: c.Digest, Pkg: c.Package, No: c.File}.Encode(ch.key))
}

// ownerOf returns the first product of the succession that still has a good file with the id, or else an empty text. name is the
// name of a file with the key.
func (ch *choice) ownerOf(name string) string {
	if ch.ownerKnown {
		return ch.owner
	}
	ch.ownerKnown = true
	first := len(ch.succession)
	for product, c := range holders(ch.tx.Tx, moduleOf(ch.key, name)) {
		if i := slices.Index(ch.succession[:first], product); i >= 0 && !ch.isGone(c.Package) {
			first, ch.owner = i, product
		}
		if first == 0 {
			break
		}
	}
	return ch.owner
}

// A contender is a file with the facts that decide between products.
type contender struct {
	catalog.Candidate
	product string
	limit   catalog.Limit
	quality qualities
	guest   bool
}

func (ch *choice) describe(c catalog.Candidate) contender {
	kind, _, list := schema.PeekReport(ch.tx.Bucket(schema.BucketFiles).Get(schema.FileKey(c.Package, c.File)))
	quality := parseQualities(list)
	if k := catalog.FileKind(kind); k != catalog.KindPDB && k != catalog.KindPortablePDB { // its sources have their own keys
		quality &^= hasSources
	}
	return contender{c, schema.ProductOf(ch.tx.Tx, c.Package), schema.LimitOf(ch.tx.Tx, c.Package), quality, ch.isGuest(c)}
}

// separated reports whether validation has not compared two files, so that their ranks may not tell which is better.
func (c contender) separated(other contender) bool {
	return c.guest || other.guest || c.limit.Excludes(other.product) || other.limit.Excludes(c.product)
}

// prefers reports whether readers get c, although best comes first in the order of better.
func (ch *choice) prefers(c, best contender) bool {
	switch {
	case !c.separated(best) || c.Rank+nearRanks < best.Rank:
		return false
	case c.quality != best.quality && c.Digest != best.Digest:
		return c.quality&best.quality == best.quality
	case c.limit.Excludes(best.product) != best.limit.Excludes(c.product): // a token for both products has precedence
		return best.limit.Excludes(c.product)
	case c.product == best.product:
		return best.guest && !c.guest
	}
	return slices.Index(ch.succession, c.product) < slices.Index(ch.succession, best.product)
}

// sources removes the source files of a program that the reader must not get, or that yield to the file of a token for both products.
// Otherwise a copy of the program would be enough to add sources to it. name is the name of the program.
func (ch *choice) sources(files []catalog.Candidate, name string) []catalog.Candidate {
	limitOf := func(c catalog.Candidate) catalog.Limit { return schema.LimitOf(ch.tx.Tx, c.Package) }
	if owner := ch.ownerOf(name); owner != "" && !ch.tx.scope.Products.Excludes(owner) {
		files = slices.DeleteFunc(files, func(c catalog.Candidate) bool { return limitOf(c).Excludes(owner) })
	}
	slices.SortFunc(files, better)
	best := 0
	for i, c := range files {
		if c.Digest != files[best].Digest && ch.prefers(ch.describe(c), ch.describe(files[best])) {
			best = i
		}
	}
	return files[best:]
}

// amongAliases returns the file to serve for a request that can mean several keys. found is the best file of one of them.
func amongAliases(tx scopedTx, request []symid.Key, key symid.Key, found catalog.Candidate) catalog.Candidate {
	for _, other := range request {
		index := other.Index()
		if index == key.Index() {
			continue
		}
		ch := newChoice(tx, index)
		if ch.succession == nil || !slices.ContainsFunc(key.Aliases(), func(k symid.Key) bool { return k.Index() == index }) {
			continue
		}
		files := ch.files(nearRanks)
		if len(files) == 0 || key.Kind == symid.KindStore && !other.Means(files[0].Name) {
			continue
		}
		if ch.prefers(ch.describe(files[0]), newChoice(tx, key.Index()).describe(found)) {
			key, found = other, files[0]
		}
	}
	return found
}

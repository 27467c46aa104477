package postings

import (
	"bytes"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// To keep pushes cheap, a group gets a posting list only when it outgrows one block, and the list may omit the rows of the group's
// last block. So an unchanged file updates its lists once per block, and readers add the remaining rows themselves.

// A Group is a range of rows that are sorted by package: the references to one blob, the rows of one name, or the candidates with the
// same key, rank and digest.
type Group struct {
	Bucket []byte
	Prefix []byte // the package ID follows it in each key
}

// GroupOf returns the group of a row, or false if such rows are not grouped.
func GroupOf(bucket, key []byte) (Group, bool) {
	prefix := table.HistoryPrefix(bucket, key)
	return Group{bucket, prefix}, prefix != nil
}

// Package returns the package of a row in the group.
func (g Group) Package(key []byte) catalog.PackageID { return catalog.PackageID(g.packageID(key)) }

func (g Group) packageID(key []byte) []byte { return key[len(g.Prefix):][:schema.PackageLen] }

// Start returns the common prefix of a package's rows in the group.
func (g Group) Start(id catalog.PackageID) []byte { return slices.Concat(g.Prefix, []byte(id)) }

// End returns a key that follows all rows of the group.
func (g Group) End() []byte { return slices.Concat(g.Prefix, []byte{0xff}) }

func (g Group) list(kind byte) []byte { return append([]byte{kind}, hash(g.Bucket, g.Prefix)...) }

func (g Group) variantList(variant []byte) []byte {
	return append(g.list(kindVariant), hash(variant)...)
}

// hasVariants reports whether queries distinguish the group's rows by more than their package. They do so for the keys under a name,
// and for the names of a binary whose key contains no name (see symid.Key.Means).
func (g Group) hasVariants() bool {
	if bytes.Equal(g.Bucket, schema.BucketCandidates) {
		kind := symid.Kind(g.Prefix[2])
		return kind == symid.KindBuildID || kind == symid.KindMachO
	}
	return bytes.Equal(g.Bucket, schema.BucketNames)
}

func (g Group) variant(key, value []byte) []byte {
	if bytes.Equal(g.Bucket, schema.BucketCandidates) {
		return value[8:]
	}
	return key[len(g.Prefix)+schema.PackageLen:]
}

// IsLong reports whether a group has a posting list. Other groups have at most two blocks' worth of rows.
func (r *Reader) IsLong(g Group) bool { return r.exists(g.list(kindGroup)) }

// loadGroup adds one of a group's lists to s, along with the packages of all rows that its lists may omit.
func (r *Reader) loadGroup(s set, g Group, kind byte) {
	c := table.Open(r.tx, g.Bucket)
	defer c.Close()
	var k []byte
	if r.IsLong(g) {
		r.load(s, g.list(kind))
		k, _ = c.SeekLastBlock(g.Prefix)
	} else {
		k, _ = c.SeekWithin(g.Prefix, g.Prefix)
	}
	for ; bytes.HasPrefix(k, g.Prefix); k, _ = c.NextWithin(g.Prefix) {
		s.add(r.position(g.packageID(k)))
	}
}

// SeriesOf returns the packages that have a row in a group.
func (r *Reader) SeriesOf(g Group) []Series {
	packages := set{}
	r.loadGroup(packages, g, kindGroup)
	return r.splitGuests(packages, g.list(kindGuests))
}

// SeriesOfAny returns the packages that have a row in any of some groups or wide tiers. It ignores whether the rows are restricted.
func (r *Reader) SeriesOfAny(groups []Group, tiers []Tier) []Series {
	packages := set{}
	for _, g := range groups {
		r.loadGroup(packages, g, kindGroup)
	}
	for _, t := range tiers {
		r.load(packages, t.list(kindTier))
	}
	return r.split(packages)
}

// oldestVariants is like SeriesOf, but may omit a package if each of its rows repeats a row of an older package of its class.
func (r *Reader) oldestVariants(g Group) []Series {
	return r.variants(g, func(s Series) int { return s.start })
}

// NewestVariants is like SeriesOf for the packages before an ID, but may omit one if each of its rows repeats a row of a newer one
// of its class. The result may also contain later packages.
func (r *Reader) NewestVariants(g Group, before catalog.PackageID) []Series {
	return r.variants(g, func(s Series) int {
		return s.Until(func(m Member) bool { return m.ID < before }).end - 1
	})
}

// variants represents each series of each variant by the package number that choose returns, unless that is none.
func (r *Reader) variants(g Group, choose func(Series) int) []Series {
	if !g.hasVariants() {
		return r.SeriesOf(g)
	}
	chosen := set{}
	r.loadGroup(chosen, g, kindOther)
	for suffix, value := range r.scan(g.list(kindVariant)) {
		packages := set{}
		packages.addChunk(suffix[hashLen:], value)
		for _, series := range r.split(packages) {
			if number := choose(series); number != none {
				chosen.add(position{series.Product, number})
			}
		}
	}
	return r.split(chosen)
}

type row struct{ key, value []byte }

// addToGroup indexes a new row that did not simply join the last block.
func (w *Writer) addToGroup(g Group, added row, placement table.Placement) {
	if !w.r.IsLong(g) {
		w.indexGroup(g)
		return
	}
	if placement.SplitFrom == nil {
		w.indexRows(g, []row{added})
		return
	}
	c := table.Open(w.r.tx, g.Bucket)
	defer c.Close()
	var rows []row
	for k, v := c.Seek(placement.SplitFrom); bytes.HasPrefix(k, g.Prefix); k, v = c.NextWithin(g.Prefix) {
		rows = append(rows, row{k, v})
	}
	w.indexRows(g, rows)
}

// indexGroup creates the lists of a group if it is long, and returns the number of its rows.
func (w *Writer) indexGroup(g Group) (count int) {
	c := table.Open(w.r.tx, g.Bucket)
	defer c.Close()
	var rows []row
	for k, v := c.SeekWithin(g.Prefix, g.Prefix); bytes.HasPrefix(k, g.Prefix); k, v = c.NextWithin(g.Prefix) {
		count++
		rows = append(rows, row{k, v})
		if len(rows) == chunkSize {
			w.indexRows(g, rows)
			rows = rows[:0]
		}
	}
	if count > table.BlockRows {
		w.indexRows(g, rows)
	}
	return count
}

func (w *Writer) indexRows(g Group, rows []row) {
	packages := make([]position, len(rows))
	for i, r := range rows {
		packages[i] = w.r.position(g.packageID(r.key))
	}
	w.addTo(g.list(kindGroup), packages...)
	if !g.hasVariants() {
		return
	}
	byVariant := map[string][]position{}
	for i, r := range rows {
		variant := string(g.variant(r.key, r.value))
		byVariant[variant] = append(byVariant[variant], packages[i])
	}
	// A file that changes in every build gains nothing from a list per variant. One can only tell that from many packages.
	manyPackages := len(slices.Compact(packages)) >= table.BlockRows/4
	var others []position
	for variant, packages := range byVariant {
		list := g.variantList([]byte(variant))
		if manyPackages && len(packages) == 1 && !w.r.exists(list) {
			others = append(others, packages...)
		} else {
			w.addTo(list, packages...)
		}
	}
	w.addTo(g.list(kindOther), others...)
}

// removeFromGroup updates the lists for a row that is about to be deleted.
func (w *Writer) removeFromGroup(g Group, key []byte) {
	at := w.r.position(g.packageID(key))
	list := g.list(kindGroup)
	if !w.r.contains(list, at) {
		return
	}
	isLast := w.isOnlyRow(g.Bucket, g.Start(g.Package(key)), key)
	if isLast {
		w.removeFrom(list, at)
	}
	if !g.hasVariants() {
		return
	}
	if value := table.Get(w.r.tx, g.Bucket, key); value != nil {
		w.removeFrom(g.variantList(g.variant(key, value)), at)
	}
	if isLast {
		w.removeFrom(g.list(kindOther), at)
	} else {
		w.addTo(g.list(kindOther), at) // another row may have the same variant
	}
}

// isOnlyRow reports whether no row except key starts with prefix.
func (w *Writer) isOnlyRow(bucket, prefix, key []byte) bool {
	c := table.Open(w.r.tx, bucket)
	defer c.Close()
	k, _ := c.SeekWithin(prefix, prefix)
	if bytes.Equal(k, key) {
		k, _ = c.NextWithin(prefix)
	}
	return !bytes.HasPrefix(k, prefix)
}

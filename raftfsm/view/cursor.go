package view

import (
	"bytes"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// skipsBeforeJump is how many unwanted rows in a row a cursor reads before it consults the lookup index.
const skipsBeforeJump = 8

// A cursor skips hidden rows, so they count for no limit and end no page. It stops at the first row without its prefix, which the
// caller must not use and which may be nil. Otherwise a miss could read the whole bucket.
//
// An unchanged file has a row for each build. The cursor jumps over long runs of such rows if they are hidden, or if the caller
// rejects them with Skip.
type cursor struct {
	tx     scopedTx
	bucket []byte
	rows   *table.Cursor
	prefix []byte
	hidden func(k []byte) bool // nil if no row is hidden

	// wanted may return false for a class if the caller would reject all its rows. It is only a hint, and may be nil.
	wanted func(postings.Class) bool
	// needed is roughly how many rows the caller will accept, if that is more than one.
	needed int

	skipped int               // rows since the caller last accepted one
	group   []byte            // prefix of the group of the last jump
	series  []postings.Series // of that group
	ahead   []postings.Series // the parts of them that the cursor has not passed; nil after a seek

	tier    postings.Tier    // of the last jump between digests
	digests []catalog.Digest // those with wanted rows in that tier
	sparse  bool             // digests is valid; otherwise a scan is faster
}

func (c *cursor) Seek(key []byte) (k, v []byte) {
	c.skipped, c.ahead = 0, nil
	return c.forward(c.rows.SeekWithin(c.prefix, key))
}

func (c *cursor) First() (k, v []byte) {
	c.skipped, c.ahead = 0, nil
	return c.forward(c.rows.First())
}

// below is seekBelow.
func (c *cursor) below(prefix []byte, before catalog.PackageID) (k, v []byte) {
	c.skipped, c.ahead = 0, nil
	return c.backward(seekBelow(c.rows, prefix, before))
}

// Next moves forward. Seek before you change the direction.
func (c *cursor) Next() (k, v []byte) {
	c.skipped = 0
	return c.forward(c.rows.NextWithin(c.prefix))
}

func (c *cursor) Prev() (k, v []byte) {
	c.skipped = 0
	return c.backward(c.rows.Prev())
}

// Skip is Next for a caller that rejects the current row. It may also pass over later rows whose class is not wanted.
func (c *cursor) Skip(current []byte) (k, v []byte) { return c.forward(c.jumpForward(current)) }

// SkipBack is Skip in the other direction.
func (c *cursor) SkipBack(current []byte) (k, v []byte) { return c.backward(c.jumpBackward(current)) }

func (c *cursor) forward(k, v []byte) (_, _ []byte) {
	for c.skips(k) {
		k, v = c.jumpForward(k)
	}
	return k, v
}

func (c *cursor) backward(k, v []byte) (_, _ []byte) {
	for c.skips(k) {
		k, v = c.jumpBackward(k)
	}
	return k, v
}

func (c *cursor) skips(k []byte) bool {
	return c.hidden != nil && k != nil && bytes.HasPrefix(k, c.prefix) && c.hidden(k)
}

func (c *cursor) jumpForward(current []byte) (k, v []byte) {
	g, due := c.countSkip(current)
	if !due {
		return c.rows.Next()
	}
	if target := c.nextDigest(g, current); target != nil {
		return c.rows.Seek(target)
	}
	if !c.loadSeries(g) {
		return c.rows.Next()
	}
	switch target := oldestFrom(c.ahead, g.Package(current), c.wants); target {
	case g.Package(current):
		return c.rows.Next()
	case "":
		return c.rows.Seek(g.End())
	default:
		return c.rows.Seek(g.Start(target))
	}
}

// previousPackage moves a cursor over the packages bucket to the previous package in the scope.
func (c *cursor) previousPackage(current catalog.PackageID) (k, v []byte) {
	var newest []byte
	byProduct := table.Open(c.tx.Tx, schema.BucketProducts)
	for _, product := range c.tx.scope.Products {
		prefix := schema.ProductKey(product, "")
		k, _ := seekBelow(byProduct, prefix, current)
		if id, found := bytes.CutPrefix(k, prefix); found && bytes.Compare(id, newest) > 0 {
			newest = id
		}
	}
	if newest == nil {
		return nil, nil
	}
	return c.rows.Seek(newest)
}

func (c *cursor) jumpBackward(current []byte) (k, v []byte) {
	switch string(c.bucket) {
	case string(schema.BucketPackages):
		return c.previousPackage(catalog.PackageID(current))
	case string(schema.BucketProducts): // the whole product is hidden
		return c.rows.SeekBefore(current[:len(current)-schema.PackageLen])
	}
	g, due := c.countSkip(current)
	if !due || !c.loadSeries(g) {
		return c.rows.Prev()
	}
	switch target := newestUntil(c.ahead, g.Package(current), c.wants); target {
	case g.Package(current):
		return c.rows.Prev()
	case "":
		return c.rows.SeekBefore(g.Prefix)
	default:
		return seekBelow(c.rows, g.Start(target), "")
	}
}

// countSkip counts a skipped row. If it is time for a jump, it returns the row's group.
func (c *cursor) countSkip(current []byte) (g postings.Group, due bool) {
	c.skipped++
	hasDigests := c.sparse && bytes.HasPrefix(current, c.tier) // then a jump costs no more than a step
	if c.skipped < skipsBeforeJump && !hasDigests {
		return postings.Group{}, false
	}
	c.skipped = 0
	return postings.GroupOf(c.bucket, current)
}

// nextDigest returns where to continue if a key has many digests, and the current one has no wanted rows. Otherwise it returns nil.
func (c *cursor) nextDigest(g postings.Group, current []byte) []byte {
	if !bytes.Equal(c.bucket, schema.BucketCandidates) || len(c.prefix) >= len(g.Prefix) {
		return nil
	}
	if tier := postings.TierOf(current); !bytes.Equal(tier, c.tier) {
		c.tier, c.sparse = tier, false
		if index := c.tx.lookupIndex(); index.IsWide(tier) {
			wanted := slices.DeleteFunc(index.SeriesIn(tier), func(s postings.Series) bool { return !c.wants(s.Class) })
			c.digests, c.sparse = index.RareDigests(tier, wanted, max(1, c.needed))
		}
	}
	next, wanted := slices.BinarySearchFunc(c.digests, digestOf(g), func(a, b catalog.Digest) int { return bytes.Compare(a[:], b[:]) })
	switch {
	case !c.sparse || wanted:
		return nil
	case next == len(c.digests):
		return c.tier.End()
	}
	return c.tier.Group(c.digests[next]).Prefix
}

// loadSeries sets c.ahead, or returns false if the index does not cover a group.
func (c *cursor) loadSeries(g postings.Group) bool {
	if !bytes.Equal(g.Prefix, c.group) {
		index := c.tx.indexOf(g)
		if index == nil {
			return false
		}
		c.group, c.series, c.ahead = g.Prefix, nil, nil
		switch scope := c.tx.scope; {
		case !c.tx.closesGroup(g):
			c.series = index.SeriesOf(g)
		case !scope.HidesAllSources():
			c.series = slices.DeleteFunc(slices.Clone(index.SeriesOf(g)), func(s postings.Series) bool { return scope.HidesSourcesOf(s.Class.Product) })
		}
	}
	if c.ahead == nil {
		c.ahead = slices.Clone(c.series)
	}
	return true
}

func (c *cursor) wants(class postings.Class) bool {
	return c.tx.allows(class) && (c.wanted == nil || c.wanted(class))
}

// oldestFrom returns the first package of a wanted class at or after an ID, or "". It drops the earlier ones from their series.
func oldestFrom(series []postings.Series, id catalog.PackageID, wants func(postings.Class) bool) (oldest catalog.PackageID) {
	for i := range series {
		if !wants(series[i].Class) {
			continue
		}
		series[i] = series[i].From(func(m postings.Member) bool { return m.ID >= id })
		if series[i].IsEmpty() {
			continue
		}
		if first := series[i].First().ID; oldest == "" || first < oldest {
			oldest = first
		}
	}
	return oldest
}

// newestUntil is oldestFrom in the other direction.
func newestUntil(series []postings.Series, id catalog.PackageID, wants func(postings.Class) bool) (newest catalog.PackageID) {
	for i := range series {
		if !wants(series[i].Class) {
			continue
		}
		series[i] = series[i].Until(func(m postings.Member) bool { return m.ID <= id })
		if !series[i].IsEmpty() {
			newest = max(newest, series[i].Last().ID)
		}
	}
	return newest
}

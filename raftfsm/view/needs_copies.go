package view

import (
	"bytes"
	"iter"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// Most doomed files are unchanged libraries that thousands of builds contain. This file finds one copy that stays, so that a trace
// need not read the others.

// A copyGroup identifies doomed files that the same copy can replace.
type copyGroup struct {
	key            symid.IndexKey
	rank           int
	digest         catalog.Digest
	product, limit string
	quality        qualities
	restricted     bool
}

// hasKeptCopy reports whether a remaining package serves an equally good file for a key of p to the same readers. A false result
// only means that all files of the key have to be compared.
func (t *tracer) hasKeptCopy(tx *bolt.Tx, p *tracedPackage, quality qualities, key symid.IndexKey, row schema.CandidateKey) bool {
	rowKey := row.Encode(key)
	group := copyGroup{key, row.Rank, row.Digest, p.product, p.limit, quality, schema.IsGuest(tx, rowKey)}
	if kept := t.copies[group]; kept != nil && t.replacesSources(tx, kept, p, quality) {
		return true
	}
	prefix := schema.RankPrefix(key, row.Rank)
	if schema.Succession(tx, key) != nil { // between products, the rank alone does not decide
		prefix = append(prefix, row.Digest[:]...)
	}
	for k, v := range rowsAround(tx, prefix, rowKey) {
		q := t.packageOf(tx, candidatePackage(k))
		if q.doomed || q.hidden || q.product != p.product {
			continue
		}
		otherScope := q.limit != p.limit && q.limit != ""
		moreRestricted := !group.restricted && schema.IsGuest(tx, k)
		mayYield := q.pullRequest && !p.pullRequest
		if otherScope || moreRestricted || mayYield {
			continue
		}
		kept, ok := t.offerOf(tx, k, v)
		if ok && kept.quality&quality == quality && t.replacesSources(tx, q, p, quality) {
			t.copies[group] = q
			return true
		}
	}
	return false
}

// rowsAround returns the candidate rows with a prefix, except for own. It alternates between the last rows and those just before own,
// so it soon reaches a remaining build whether the oldest or the newest ones are deleted.
func rowsAround(tx *bolt.Tx, prefix, own []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		later, earlier := table.Open(tx, schema.BucketCandidates), table.Open(tx, schema.BucketCandidates)
		defer later.Close()
		defer earlier.Close()
		laterKey, laterValue := seekBelow(later, slices.Concat(prefix, bytes.Repeat([]byte{0xff}, schema.CandidateTail)), "")
		earlier.Seek(own)
		earlierKey, earlierValue := earlier.Prev()
		for bytes.Compare(laterKey, own) > 0 || bytes.HasPrefix(earlierKey, prefix) {
			if bytes.Compare(laterKey, own) > 0 {
				if !yield(laterKey, laterValue) {
					return
				}
				laterKey, laterValue = later.Prev()
			}
			if bytes.HasPrefix(earlierKey, prefix) {
				if !yield(earlierKey, earlierValue) {
					return
				}
				earlierKey, earlierValue = earlier.Prev()
			}
		}
	}
}

// replacesSources reports whether q's copy of a file has the sources that p's copy has.
func (t *tracer) replacesSources(tx *bolt.Tx, q, p *tracedPackage, quality qualities) bool {
	if quality&hasSources == 0 {
		return true
	}
	// Older versions let retention keep a package if the other sources came from a scoped token, and an upgrade must not delete it.
	if q.limit != "" && t.mode == TraceCandidates && t.views.PredatesPins(p.verdict) {
		return false
	}
	return t.hasSourcesOf(tx, q, p)
}

// hasSourcesOf reports whether q has all source files of its programs, or at least the paths that p has.
func (t *tracer) hasSourcesOf(tx *bolt.Tx, q, p *tracedPackage) bool {
	pair := [2]*tracedPackage{q, p}
	if _, known := t.covers[pair]; !known {
		t.loadSources(tx, p)
		t.loadSources(tx, q)
		t.covers[pair] = p.sources == nil || q.hasAllSources() || containsAllPaths(q.sources, p.sources)
	}
	return t.covers[pair]
}

// containsAllPaths reports whether set, which may be nil, contains every path in subset.
func containsAllPaths(set, subset *sourceSet) bool {
	if set == nil {
		return false
	}
	paths := map[catalog.SourceHash]bool{}
	set.addTo(paths)
	foundNew := subset.addTo(paths)
	return !foundNew
}

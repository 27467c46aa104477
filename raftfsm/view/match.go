package view

import (
	"bytes"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// A matcher compares package rows with a filter. Decoding a row takes twenty times as long as a search in its
// bytes, so a row is decoded only if it contains all texts that a matching row must have.
type matcher struct {
	filter           PackageFilter
	product, version catalog.Pattern
	clock            catalog.ClusterTime
	by               catalog.Pattern // folded
	has              [][]byte        // texts that every matching row contains
	origin           [][]byte        // texts that the origin in every matching row contains, folded
	folded           []byte          // buffer for the folded origin of a row
	words            []string        // of filter.Search, in lower case
	encodedWords     [][]byte        // texts that every matching row contains, in lower case
}

func newMatcher(f PackageFilter) *matcher {
	m := &matcher{filter: f, product: catalog.NewPattern(f.Product), version: catalog.NewPattern(f.Version), by: catalog.NewPattern(symid.Fold(f.By))}
	if f.ExactProduct {
		m.product = catalog.Pattern{f.Product}
	}
	if f.State != "" {
		m.require("state", catalog.NewPattern(string(f.State)))
	}
	if !f.UsedSince.IsZero() {
		m.has = append(m.has, []byte(`used":`))
	}
	if f.Product != "" {
		m.require("product", m.product)
	}
	if f.Version != "" {
		m.require("version", m.version)
	}
	for k, v := range f.Labels {
		m.require(k, catalog.NewPattern(v))
	}
	for word := range strings.FieldsSeq(strings.ToLower(f.Search)) {
		m.words, m.encodedWords = append(m.words, word), append(m.encodedWords, encoded(word))
	}
	if f.By != "" {
		for _, part := range m.by {
			for piece := range strings.SplitSeq(part, "@") { // user and host are fields of their own
				m.origin = append(m.origin, encoded(piece))
			}
		}
	}
	return m
}

// encoded returns a text as it appears in a row, without quotation marks.
func encoded(s string) []byte {
	b := schema.MustJSON(s)
	return b[1 : len(b)-1]
}

// require adds the texts that a row contains if a field of it matches a pattern.
func (m *matcher) require(field string, p catalog.Pattern) {
	begin := append(schema.MustJSON(field), `:"`...)[1:] // without the first quotation mark, because a search for this frequent byte is slow
	begin = append(begin, encoded(p[0])...)
	if p.IsExact() {
		begin = append(begin, '"')
	}
	m.has = append(m.has, begin)
	for _, part := range p[1:] {
		if part != "" {
			m.has = append(m.has, encoded(part))
		}
	}
}

// originField precedes the origin in a row. No text in the row contains it, because quotation marks in texts
// have a backslash.
var originField = []byte(`origin":{`)

// match decodes a row if it matches; otherwise it returns nil.
func (m *matcher) match(row []byte) *schema.PackageRow {
	if !containsAll(row, m.has) || len(m.origin) > 0 && !m.mayBePushedBy(row) || len(m.words) > 0 && !mayHaveWords(row, m.encodedWords) {
		return nil
	}
	r := schema.DecodePackage(row)
	f := m.filter
	if !(catalog.Filter{Product: f.Product, Version: f.Version, Labels: f.Labels}).Matches(r.Package) {
		return nil
	}
	if f.ExactProduct && f.Product != "" && r.Product != f.Product {
		return nil
	}
	if f.State != "" && r.State != f.State || f.LargerThan > 0 && r.Bytes <= f.LargerThan || f.By != "" && !m.pushedBy(r.Origin) {
		return nil
	}
	if !f.BuiltBefore.IsZero() && !r.Built().Before(f.BuiltBefore) {
		return nil
	}
	if !f.DeletedSince.IsZero() && m.deletedAt(r).Before(f.DeletedSince) {
		return nil
	}
	if f.NoRefused && isRefused(r.Package) {
		return nil
	}
	if !m.matchesUse(r) {
		return nil
	}
	for _, word := range m.words {
		if !hasWord(r.Package, word) {
			return nil
		}
	}
	return r
}

// deletedAt returns when a package was deleted, or the zero time. Rows from below feature level 17 only have the cluster time.
func (m *matcher) deletedAt(r *schema.PackageRow) time.Time {
	if r.TrashedAt == 0 || !r.DeletedAt.IsZero() {
		return r.DeletedAt
	}
	return wallTime(r.TrashedAt, m.clock)
}

func (m *matcher) matchesUse(r *schema.PackageRow) bool {
	used := wallTime(r.Used, m.clock)
	if since := m.filter.UsedSince; !since.IsZero() && used.Before(since) {
		return false
	}
	since := m.filter.UnusedSince
	return since.IsZero() || r.OpenedAt.Before(since) && used.Add(catalog.UseInterval).Before(since)
}

// wallTime estimates the time of an event from the cluster time, which stands still while there is no leader. The result is zero
// if at is.
func wallTime(at, now catalog.ClusterTime) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return time.Now().Add(-time.Duration(now-at) * time.Millisecond)
}

// LastUse returns about when a debugger last downloaded a file of a package, or the zero time.
func (views Views) LastUse(p catalog.Package) time.Time {
	return wallTime(p.Used, views.head().Clock).UTC().Truncate(time.Minute)
}

func containsAll(b []byte, parts [][]byte) bool {
	for _, part := range parts {
		if !bytes.Contains(b, part) {
			return false
		}
	}
	return true
}

func (m *matcher) mayBePushedBy(row []byte) bool {
	_, origin, found := bytes.Cut(row, originField)
	if !found {
		return false
	}
	m.folded = append(m.folded[:0], origin...)
	for i, c := range m.folded {
		if 'A' <= c && c <= 'Z' {
			m.folded[i] = c + 'a' - 'A'
		}
	}
	return containsAll(m.folded, m.origin)
}

func (m *matcher) pushedBy(o *catalog.Origin) bool {
	if o == nil {
		return false
	}
	for _, name := range []string{o.Label, o.Token, o.User, o.User + "@" + o.Host, o.Addr} {
		if name != "" && m.by.Match(symid.Fold(name)) {
			return true
		}
	}
	return false
}

package view

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"

	bolt "go.etcd.io/bbolt"
)

// A sourceSet has the hashes of the paths of a package's source files. Packages with the same paths share one set.
type sourceSet struct{ paths []catalog.SourceHash }

// sourceSets collects the source files of one package after the other.
type sourceSets struct {
	bySum map[catalog.SourceHash]*sourceSet

	pkg   *tracedPackage
	paths []catalog.SourceHash
	sum   catalog.SourceHash
}

func newSourceSets() *sourceSets {
	return &sourceSets{bySum: map[catalog.SourceHash]*sourceSet{}}
}

func (s *sourceSets) add(p *tracedPackage, path string) {
	if p != s.pkg {
		s.endPackage()
	}
	hash := catalog.HashSource(path)
	s.pkg, s.paths, s.sum = p, append(s.paths, hash), s.sum+hash
}

func (s *sourceSets) endPackage() {
	if s.pkg == nil {
		return
	}
	if s.bySum[s.sum] == nil {
		s.bySum[s.sum] = &sourceSet{slices.Clone(s.paths)}
	}
	s.pkg.sources = s.bySum[s.sum]
	s.pkg, s.paths, s.sum = nil, s.paths[:0], 0
}

// sourceProviders returns groups of doomed offers whose packages have source files that the other packages with the key lack. One
// offer of each group has to stay.
//
// If the packages that stay lack some sources of this file, only those count as needed. Where the catalog does not say which they are,
// every path that those packages do not have counts.
func sourceProviders(offers []offer) (groups [][]offer) {
	var doomed, staying []offer
	mixed := hasMixedScopes(offers)
	for _, o := range offers {
		switch {
		case o.quality&hasSources == 0:
		case o.pkg.doomed:
			doomed = append(doomed, o)
		case o.sourcesMayBeSkipped(mixed):
		case o.hasAllSources():
			return nil
		default:
			staying = append(staying, o)
		}
	}
	if len(doomed) == 0 {
		return nil
	}
	have := map[catalog.SourceHash]bool{}
	for _, group := range bySources(staying) {
		group[0].pkg.sources.addTo(have)
	}
	var wanted map[uint32]bool // nil means all paths
	for _, o := range staying {
		wanted = o.missingSourcesOr(wanted)
	}
	if complete := slices.DeleteFunc(slices.Clone(doomed), func(o offer) bool { return !o.hasAllSources() }); len(complete) > 0 {
		if complete[0].pkg.sources.addWanted(have, wanted) {
			groups = append(groups, complete)
		}
		return groups
	}
	for _, group := range bySources(doomed) {
		if group[0].pkg.sources.addWanted(have, wanted) {
			groups = append(groups, group)
			wanted = group[0].missingSourcesOr(wanted)
		}
	}
	return groups
}

// hasAllSources reports whether the offer's package has all source files that this file refers to.
func (o offer) hasAllSources() bool {
	_, lacksSome := o.pkg.missingSources[int(o.no)]
	return o.pkg.hasAllSources() || (o.pkg.sources != nil && o.pkg.missingSources != nil && !lacksSome)
}

// missingSourcesOr returns the source files of this file that its package lacks, or unknown if the catalog does not list them.
func (o offer) missingSourcesOr(unknown map[uint32]bool) map[uint32]bool {
	if missing := o.pkg.missingSources[int(o.no)]; len(missing) > 0 && o.pkg.sources != nil {
		return missing
	}
	return unknown
}

func hasMixedScopes(offers []offer) bool {
	return slices.ContainsFunc(offers, func(o offer) bool { return o.pkg.limit != offers[0].pkg.limit })
}

// sourcesMayBeSkipped reports whether lookups may ignore the offer's source files, because another product owns the binary.
func (o offer) sourcesMayBeSkipped(mixedScopes bool) bool {
	return mixedScopes && o.pkg.limit != "" && !o.ownsSources
}

// loadSourcesFor loads the source files that sourceProviders needs for the offers. It stops at the first remaining package that has
// all its sources, because that one replaces the others.
func (t *tracer) loadSourcesFor(tx *bolt.Tx, offers []offer) {
	if !slices.ContainsFunc(offers, func(o offer) bool { return o.pkg.doomed && o.quality&hasSources != 0 }) {
		return
	}
	t.loadSources(tx, offers[0].pkg)
	mixed := hasMixedScopes(offers)
	for _, o := range offers {
		stays := !o.pkg.doomed
		if o.quality&hasSources == 0 || (stays && o.sourcesMayBeSkipped(mixed)) {
			continue
		}
		t.loadSources(tx, o.pkg)
		if stays && o.hasAllSources() {
			return
		}
	}
}

func (p *tracedPackage) hasAllSources() bool { return p.sources != nil && !p.lacksSources }

// bySources groups the offers whose packages have the same source files, the largest set first. It omits packages without sources.
func bySources(offers []offer) (groups [][]offer) {
	at := map[*sourceSet]int{}
	for _, o := range offers {
		if o.pkg.sources == nil {
			continue
		}
		if _, seen := at[o.pkg.sources]; !seen {
			at[o.pkg.sources], groups = len(groups), append(groups, nil)
		}
		groups[at[o.pkg.sources]] = append(groups[at[o.pkg.sources]], o)
	}
	slices.SortStableFunc(groups, func(a, b []offer) int { return cmp.Compare(len(b[0].pkg.sources.paths), len(a[0].pkg.sources.paths)) })
	return groups
}

// addTo adds the paths to a set, and reports whether one of them was new.
func (s *sourceSet) addTo(have map[catalog.SourceHash]bool) bool {
	before := len(have)
	for _, path := range s.paths {
		have[path] = true
	}
	return len(have) > before
}

// addWanted is addTo, but reports only whether a wanted path was new. If none is, it adds nothing, because the package will not stay.
func (s *sourceSet) addWanted(have map[catalog.SourceHash]bool, wanted map[uint32]bool) bool {
	isWanted := func(path catalog.SourceHash) bool { return !have[path] && (wanted == nil || wanted[path.Short()]) }
	return slices.ContainsFunc(s.paths, isWanted) && s.addTo(have)
}

// loadSources sets p.sources and p.lacksSources the first time it is called for a package.
func (t *tracer) loadSources(tx *bolt.Tx, p *tracedPackage) {
	if t.sourcesRead[p] {
		return
	}
	t.sourcesRead[p] = true
	c := table.Open(tx, schema.BucketFiles)
	for k, v := c.Seek([]byte(p.id)); bytes.HasPrefix(k, []byte(p.id)); k, v = c.Next() {
		if kind, _ := schema.PeekPlatform(v); string(kind) == string(catalog.KindSource) {
			t.sources.add(p, sourceOf(v))
		}
	}
	t.sources.endPackage()
	prefix, c := binary.BigEndian.AppendUint64([]byte(p.id), p.token), table.Open(tx, schema.BucketFindings)
	for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix) && !p.lacksSources; k, v = c.Next() {
		if p.lacksSources = bytes.HasPrefix(v, noSourceRow); p.lacksSources {
			p.missingSources = schema.DecodeFinding(v).MissingSources.Decode()
		}
	}
}

// sourceOf returns File.Source of a file row. It decodes the row only if the path has JSON escapes.
func sourceOf(row []byte) string {
	if path := schema.PeekSource(row); !bytes.Contains(path, []byte(`\`)) {
		return string(path)
	}
	return schema.DecodeFile(row).Source
}

package releases

import (
	"cmp"
	"context"
	"math"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/numbering"
)

// An ancestry decides which versions a scoped acceptance applies to. It caches its results for one request.
type ancestry struct {
	product     string
	withLineage func(func(*lineage)) error
	accepting   map[string]numbering.Rank  // versions with scoped acceptances
	ancestors   map[string][]string        // for each version, the sorted accepting versions among itself and its ancestors
	unpushed    map[string]catalog.Package // for versions that may have no package yet
	err         error                      // the first catalog error
}

// newAncestry returns an ancestry for the versions in which scoped acceptances were made. Ancestors are computed on demand.
func (s *Service) newAncestry(ctx context.Context, product string, all []catalog.Acceptance) *ancestry {
	x := &ancestry{product: product, accepting: map[string]numbering.Rank{}, ancestors: map[string][]string{}, unpushed: map[string]catalog.Package{}}
	x.withLineage = func(f func(*lineage)) error { return s.withLineage(ctx, product, f) }
	for _, a := range all {
		name := catalog.VersionKey(product, a.Version)
		if _, known := x.accepting[name]; a.Scoped() && !known {
			x.accepting[name] = numbering.ParseDescribed(name)
		}
	}
	return x
}

// assumePushed gives the version of p the ancestors that it will have after p is pushed, if it has no package yet.
func (x *ancestry) assumePushed(p catalog.Package) {
	x.unpushed[catalog.VersionKey(x.product, p.Version)] = p
}

// applies reports whether an acceptance applies to a gap of a version, provided that both are about the same file.
func (x *ancestry) applies(a *catalog.Acceptance, g gap, version string) bool {
	in := catalog.VersionKey(x.product, a.Version)
	version = catalog.VersionKey(x.product, version)
	switch {
	case !x.descends(version, in):
		return false
	case a.After == "": // the accepted gap was not a regression, so it doesn't cover one
		return g.after == ""
	case g.after == "" && g.kind == api.GapNotPushed: // a program that was removed must not be shipped
		return false
	case x.wasFixedSince(a, g):
		return false
	}
	before := numbering.ParseDescribed(catalog.VersionKey(x.product, a.After))
	return !isNextFullRelease(numbering.ParseDescribed(version), x.accepting[in], before)
}

// wasFixedSince reports whether the accepting version or a descendant had no gap, so that g is a new loss.
func (x *ancestry) wasFixedSince(a *catalog.Acceptance, g gap) bool {
	if g.after == "" || g.after == a.After {
		return false
	}
	return x.descends(catalog.VersionKey(x.product, g.after), catalog.VersionKey(x.product, a.Version))
}

// isNextFullRelease reports whether partial is a prerelease or hotfix, and v is a later release that must again include the files
// that partial left out. before is the last version that included them.
func isNextFullRelease(v, partial, before numbering.Rank) bool {
	if partial.IsPrerelease() {
		return !v.IsPrerelease() || v.Channel != partial.Channel
	}
	if before.IsPrerelease() {
		return false
	}
	shared := 0 // leading numbers
	for shared < len(partial.Numbers) && partial.Number(shared) == before.Number(shared) {
		shared++
	}
	isHotfix := shared >= 2 || shared == len(partial.Numbers)
	return isHotfix && v.CompareFirst(partial, shared) != 0
}

// describeReach says which versions new scoped acceptances apply to, and how to accept their files everywhere.
func describeReach(q api.AcceptRequest, list []catalog.Acceptance) remedy.Remedy {
	accepting := numbering.ParseDescribed(catalog.VersionKey(q.Product, q.Version))
	var patterns []string
	isPartial := false
	for _, a := range list {
		patterns = append(patterns, a.Pattern)
		nextSeries := numbering.Rank{Scheme: numbering.Dotted, Stage: numbering.Final, Numbers: []int{accepting.Number(0) + 1}}
		isPartial = isPartial || (a.After != "" && isNextFullRelease(nextSeries, accepting, numbering.ParseDescribed(catalog.VersionKey(q.Product, a.After))))
	}
	reach := "This applies to " + q.Version + " and the versions that follow it, but not to "
	switch {
	case accepting.Scheme != numbering.Dotted:
		reach += "versions that are numbered differently, such as tags and nightlies."
	case isPartial:
		reach += "the next full release."
	default:
		reach += "older release branches."
	}
	slices.Sort(patterns)
	if patterns = slices.Compact(patterns); len(patterns) > render.MaxAcceptedFiles {
		return remedy.Say("%s", reach)
	}
	return remedy.Say("%s %s", reach, remedy.AcceptEverywhere.With(render.AcceptArguments(q.Product, patterns...)))
}

// descends reports whether a version is the accepting one or one of its descendants.
func (x *ancestry) descends(name, accepting string) bool {
	if name == accepting {
		return true
	}
	if _, known := x.ancestors[name]; !known {
		err := x.withLineage(func(l *lineage) { x.visit(l, name) })
		x.err = cmp.Or(x.err, err)
	}
	_, found := slices.BinarySearch(x.ancestors[name], accepting)
	return found
}

// visit returns the versions with scoped acceptances among the named version and its ancestors, sorted. It walks the ancestors
// recursively and caches the results.
func (x *ancestry) visit(l *lineage, name string) []string {
	found, known := x.ancestors[name]
	if known {
		return found
	}
	x.ancestors[name] = nil // versions without fixed baselines may form a cycle across naming schemes
	v := l.find(name)
	if p, ok := x.unpushed[name]; ok && v == nil {
		first := pushOf(p, &version{Rank: numbering.Parse(name)})
		first.opened = math.MaxUint64
		v = pendingVersion(name, *first)
	}
	if v == nil || x.isBelowAll(v) {
		return nil
	}
	for _, parent := range l.parents(v) {
		found = union(found, x.visit(l, parent))
	}
	if _, ok := x.accepting[name]; ok {
		found = union(found, []string{name})
	}
	x.ancestors[name] = found
	return found
}

// isBelowAll reports whether v is lower than every accepting version, so that the search can stop.
func (x *ancestry) isBelowAll(v *version) bool {
	for _, r := range x.accepting {
		if v.Scheme != r.Scheme || v.Compare(r) >= 0 {
			return false
		}
	}
	return true
}

// union merges sorted lists. It returns b itself if a is empty, so that a long chain of versions shares one list.
func union(a, b []string) []string {
	if len(a) == 0 {
		return b
	}
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

package releases

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/numbering"
)

// This file selects the versions whose gaps attention.go looks at, and caches their checks.

const (
	maxLines       = 20 // of development that are watched in one product
	maxOverlapping = 3  // builds in progress that are checked in one line

	cheapWork     = 100         // as in selection.work; such checks are not cached
	checkedAge    = time.Minute // other products, upstreams, settings and lost files change a result too
	settledAge    = time.Hour   // the same for an old release that was complete
	cachedResults = 5000
)

// A watch is a pinned release, or the newest version in a line of development.
type watch struct {
	row     api.ReleaseSummary
	concern concern
	builds  []watchedBuild // the newest first

	leftOutOf *version // if set, the watch is only about the builds of main that this release leaves out
}

type watchedBuild struct {
	selection *selection
	started   time.Time
	resultKey
	stamp, ownStamp changeStamp // of the product and of the version
}

// A line is a series of builds in which each one supersedes the previous one.
type line struct {
	branch, component, channel, flavor string
	scheme                             numbering.Scheme
}

// recentPushes returns the pushes of the last days before the newest build of main. A fault doesn't expire because nobody builds.
func (p *product) recentPushes() []*push {
	end := time.Now()
	for _, e := range slices.Backward(p.pushes) {
		if e.isOnMain() {
			end = slices.MinFunc([]time.Time{end, e.id.Time()}, time.Time.Compare)
			break
		}
	}
	return after(p.pushes, catalog.NewPackageID(end.Add(-failureAge)))
}

// pinnedReleases returns the releases that can need action. Imports contain old builds, which nobody can correct.
func (p *product) pinnedReleases() iter.Seq[*version] {
	return func(yield func(*version) bool) {
		for _, v := range p.versions {
			isWatched := v.release.IsPinned() && !v.pushes[0].isImported() && slices.ContainsFunc(v.pushes, func(e *push) bool { return !e.isProposed() })
			if isWatched && !yield(v) {
				return
			}
		}
	}
}

// mainLines returns the recent versions of each line on main that have a good package, the highest first.
func (p *product) mainLines() (lines [][]*version) {
	position, seen := map[line]int{}, map[*version]bool{}
	for _, e := range slices.Backward(p.recentPushes()) {
		v := e.version
		if !e.isGood() || !e.isOnMain() || e.isImported() || seen[v] {
			continue
		}
		seen[v] = true
		key := line{e.branch, v.Component, v.Channel, v.Flavor, v.Scheme}
		if _, known := position[key]; !known && len(lines) < maxLines {
			position[key], lines = len(lines), append(lines, nil)
		}
		if at, known := position[key]; known {
			lines[at] = append(lines[at], v)
		}
	}
	for _, versions := range lines {
		slices.SortFunc(versions, func(a, b *version) int { return compareVersions(b, a) })
	}
	return lines
}

// started returns when the jobs of a version began to push. A tag starts new jobs.
func started(pushes []*push) time.Time {
	for _, e := range slices.Backward(pushes) {
		if e.tag != "" {
			return e.id.Time()
		}
	}
	return pushes[0].id.Time()
}

// watchedVersions returns the pinned releases of a product, the newest version in each line on main, and its latest version. If only is
// not empty, it returns only watches of that version.
func (s *Service) watchedVersions(ctx context.Context, product, only string) (all []watch, err error) {
	settings, err := s.fsm.ProductRow(product)
	if err != nil {
		return nil, err
	}
	err = s.withLineage(ctx, product, func(l *lineage) {
		p, watched := l.product, map[*version]bool{}
		add := func(about concern, versions ...*version) {
			watched[versions[0]] = true
			if only == "" || only == versions[0].name {
				all = append(all, s.newWatch(l, about, versions))
			}
		}
		for v := range p.pinnedReleases() {
			add(concernsRelease, v)
		}
		if settings.IgnoresMainGaps {
			return
		}
		for _, versions := range p.mainLines() {
			if v := versions[0]; !v.release.IsPinned() || v.hasLaterBuildOfMain() {
				add(concernsMain, overlapping(versions)...)
			}
		}
		if v := p.latest(); !watched[v] && v.isGood() && !v.pushes[0].isImported() && !v.isPullRequest() {
			add(concernsNobody, v)
		}
	})
	return all, err
}

func (v *version) hasLaterBuildOfMain() bool {
	later := after(v.all, v.pushes[len(v.pushes)-1].id)[1:]
	return slices.ContainsFunc(later, func(e *push) bool { return e.isGood() && e.isOnMain() })
}

// overlapping returns the newest versions of a line whose jobs may still push, and the first one whose jobs have ended.
func overlapping(versions []*version) (found []*version) {
	for _, v := range versions {
		hasEnded := time.Since(started(v.pushes)) > jobPatience
		if hasEnded || len(found) < maxOverlapping {
			found = append(found, v)
		}
		if hasEnded || v.release.IsPinned() {
			break
		}
	}
	return found
}

func (s *Service) newWatch(l *lineage, about concern, versions []*version) watch {
	w := watch{row: s.summary(listRow{l.product, versions[0]}), concern: about}
	for i, v := range versions {
		b := watchedBuild{selection: l.selection(v), resultKey: resultKey{product: l.product.name, version: v.name, concern: about}}
		b.stamp = changeStamp{s.index.builds, s.index.dependencies, l.product.changes}
		b.ownStamp = changeStamp{builds: s.index.builds, packages: v.changes}
		checked := &b.selection.version
		if about == concernsRelease && slices.ContainsFunc(v.pushes, (*push).isProposed) {
			checked.pushes = slices.DeleteFunc(slices.Clone(v.pushes), (*push).isProposed)
		}
		if about == concernsMain && (i == 0 || !v.release.IsPinned()) {
			isSideBuild := func(e *push) bool { return v.concernOf(e) == concernsNobody }
			checked.setPushes(slices.DeleteFunc(slices.Clone(v.all), isSideBuild))
		}
		if about == concernsMain && i == 0 && v.release.IsPinned() {
			w.leftOutOf = new(*v)
			newest := checked.pushes[len(checked.pushes)-1]
			w.row.Branch, w.row.PushedAt = newest.branch, newest.id.Time().UTC()
		}
		b.started, b.pushes = started(checked.pushes), len(checked.pushes)
		w.builds = append(w.builds, b)
	}
	return w
}

// A resultKey identifies a cached check.
type resultKey struct {
	product, version, scope string
	concern                 concern
	pushes                  int
}

// A changeStamp has the counters of the index. They differ after a change.
type changeStamp struct{ builds, dependencies, packages int }

type cachedResult struct {
	api.Release
	stamp, ownStamp changeStamp
	accepted        uint64 // as in schema.ProductRow
	at              time.Time
}

func (r cachedResult) isCurrent(b watchedBuild, accepted uint64) bool {
	if r.accepted != accepted {
		return false
	}
	if len(r.Gaps) == 0 && time.Since(b.started) > failureAge {
		return r.ownStamp == b.ownStamp && time.Since(r.at) < settledAge
	}
	return r.stamp == b.stamp && time.Since(r.at) < checkedAge
}

// A watchChecker checks the watched builds of one product.
type watchChecker struct {
	*Service
	product string
	known   records // read on first use
}

func (c *watchChecker) check(ctx context.Context, b watchedBuild) (api.Release, error) {
	stored, err := c.fsm.ProductRow(c.product)
	if err != nil {
		return api.Release{}, err
	}
	b.scope = fmt.Sprintf("%q %q", access.ScopeOf(ctx).Products, access.ScopeOf(withLookupScope(ctx, c.product)).Products)
	c.cacheMu.Lock()
	cached, found := c.results.Get(b.resultKey)
	c.cacheMu.Unlock()
	if found && cached.isCurrent(b, stored.Accepted) {
		return cached.Release, nil
	}
	if c.known.gapHistory == nil {
		if c.known, err = c.recordsOf(ctx, c.product); err != nil {
			return api.Release{}, err
		}
	}
	began := time.Now()
	r, err := c.Service.check(ctx, b.selection, api.ReleaseRequest{Product: c.product, Version: b.selection.spelling(), NoFetch: true}, c.known)
	if err == nil && b.selection.work() > cheapWork {
		r.Notes = nil
		c.cacheMu.Lock()
		defer c.cacheMu.Unlock()
		c.results.Put(b.resultKey, cachedResult{r, b.stamp, b.ownStamp, stored.Accepted, began}, int64(1+len(r.Gaps)))
		c.results.Trim(cachedResults)
	}
	return r, err
}

// LargeReleases returns a warning for each pinned release with more than catalog.LargeRelease packages.
func (s *Service) LargeReleases(ctx context.Context) (warnings []string, err error) {
	err = s.withProducts(ctx, func(products map[string]*product) error {
		for _, p := range products {
			for _, v := range p.versions {
				kept := slices.DeleteFunc(slices.Clone(v.kept), func(e *push) bool { return e.state == catalog.StateExpired })
				if len(kept) > catalog.LargeRelease {
					warnings = append(warnings, render.LargeRelease(p.name, v.spelling(), len(kept)))
				}
			}
		}
		return nil
	})
	slices.Sort(warnings)
	return warnings, err
}

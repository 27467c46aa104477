package releases

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// A failure is a package that did not become good. It is fixed when later good packages have each of its programs, except for
// runtimes and waived ones.
type failure struct {
	*content
	all     []*program // its programs, except for runtimes
	missing []*program
	helped  bool // a later package has some of the programs
	fixed   bool // later packages have all of them

	hasOtherBuild bool // as in program, for one that is missing
}

func newFailure(c *content) *failure {
	all := slices.DeleteFunc(c.programs(), (*program).isRuntime)
	readable, archs := map[string][]platform{}, map[string]map[string]bool{}
	for _, g := range all {
		if g.arch == "" {
			continue
		}
		readable[g.main.stem] = append(readable[g.main.stem], g.platform)
		if archs[g.system] == nil {
			archs[g.system] = map[string]bool{}
		}
		archs[g.system][g.arch] = true
	}
	f := &failure{content: c, all: all}
	for _, g := range all {
		if g.arch == "" && slices.ContainsFunc(readable[g.main.stem], g.mayBe) {
			continue // the damaged debug file of a listed program
		}
		if g.arch == "" && g.system != dotNET && len(archs[g.system]) == 1 {
			g.arch = slices.Collect(maps.Keys(archs[g.system]))[0]
		}
		f.missing = append(f.missing, g)
	}
	return f
}

// fixWith removes the programs that a later good package has, and reports whether the package has helped.
func (f *failure) fixWith(later *content) bool {
	return f.fixWithJob(later, later.Version == f.Version && f.isKnownOtherJob(later))
}

func (f *failure) isKnownOtherJob(later *content) bool {
	return f.otherJob(later) || f.State == catalog.StateFailed && f.sameRun(later)
}

// fixWithJob is fixWith for a caller that knows whether later may come from another job.
func (f *failure) fixWithJob(later *content, otherJob bool) bool {
	if f.fixed || !f.sameVariant(later) && !f.followsRaise {
		return false
	}
	otherJob = otherJob || !f.sameVariant(later)
	if len(f.missing) == 0 { // no file says what the job builds
		f.fixed = !otherJob && maps.Equal(f.variant, later.variant) && (f.State != catalog.StateExpired || later.Files >= f.Files)
		return f.fixed
	}
	name := func(g *program) string { return g.main.stem }
	if later.Version != f.Version {
		name = (*program).family
	}
	has, archives := map[string][]*program{}, map[string]bool{}
	for _, g := range later.programs() {
		for _, p := range g.parts {
			key := name(&program{main: p})
			has[key] = append(has[key], g)
			archive, _ := catalog.SplitArchive(p.path)
			archives[strings.ReplaceAll(archive, later.Version, f.Version)] = true
		}
	}
	before := len(f.missing)
	f.missing = slices.DeleteFunc(f.missing, func(g *program) bool {
		if otherJob { // only the same build helps
			return slices.ContainsFunc(has[name(g)], func(o *program) bool { return o.main.sameBuild(g.main) && g.isFixedBy(o) })
		}
		hasSameName := slices.ContainsFunc(has[name(g)], g.isFixedBy)
		if hasSameName && g.needsRerun(later) {
			hasSameBuild := slices.ContainsFunc(has[name(g)], func(o *program) bool { return g.isSameBuildAs(o) && g.isFixedBy(o) })
			f.hasOtherBuild = f.hasOtherBuild || !hasSameBuild
			return hasSameBuild
		}
		return archives[g.main.path] || hasSameName
	})
	f.fixed = len(f.missing) == 0
	helps := len(f.missing) < before
	f.helped = f.helped || helps
	return helps
}

// lacksOnly reports whether the build was pushed again, and only waived programs were left out.
func (f *failure) lacksOnly(waived map[*program]bool) bool {
	return f.helped && !slices.ContainsFunc(f.missing, func(g *program) bool { return !waived[g] })
}

// repeats reports whether f is a failed retry of an earlier failure, so that every fix of f fixes both.
func (f *failure) repeats(earlier *failure) bool {
	return f.State == earlier.State && f.State != catalog.StateExpired && f.Product == earlier.Product && f.Version == earlier.Version &&
		f.with == earlier.with && slices.EqualFunc(f.missing, earlier.missing, func(a, b *program) bool {
		sameFile := a.main.path == b.main.path && a.platform == b.platform && a.main.image == b.main.image
		return sameFile && (b.isSameBuildAs(a) || !b.needsRerun(f.content))
	})
}

// isFixedBy reports whether a program with the same name can take the place of g.
func (g *program) isFixedBy(o *program) bool {
	if g.system == "" && path.Ext(g.main.name) == "" && (o.system == windows || o.system == dotNET) {
		return false // app.exe is not the unreadable file app
	}
	return g.mayBeOn(o) && (o.main.image || !g.main.image)
}

const (
	failureAge  = 14 * 24 * time.Hour // the cluster stores the files of a failed package for this time
	maxFailures = 20
	maxRetries  = 200 // open failures of each concern that a list examines, including those whose retry has failed too
	maxFixers   = 50  // packages of other versions that may fix a failure: this many next ones, and this many newest ones
)

// A progress caches the comparisons of a failure with later packages.
type progress struct {
	failed   *push    // the index has another one after the package has changed
	job      *content // the failed package without its files
	open     *failure // nil if it is fixed
	compared map[catalog.PackageID]bool
	fixers   []*push
	fixedBy  catalog.PackageID // the last fixer, once it is fixed
	accepted uint64            // as in schema.ProductRow
	concern  concern

	isSuperseded bool // the result of the last call of Service.isSuperseded
}

func (p *progress) needsAction() bool {
	return p.open != nil && p.concern != concernsNobody && !p.isSuperseded
}

// A history has the recent good packages of a product, ordered by id.
type history struct {
	product  string
	byBranch map[string][]*push
	versions map[*version]*version // copies of the versions that have a failure
}

// An openFailure is a failed push that no later push has fixed.
type openFailure struct {
	*failure
	version     string // catalog.VersionKey
	needsAction bool
	isLeftOut   bool // of the pinned release with its version
}

// unfixedPushes returns the newest open failures. If there are too many, it prefers those that need action.
func (s *Service) unfixedPushes(ctx context.Context) (api.UnfixedFailures, error) {
	out := api.UnfixedFailures{Packages: []api.Failed{}}
	open, err := s.openFailures(ctx)
	if err != nil {
		return out, err
	}
	out.Total = len(open)
	if out.More = len(open) > maxFailures; out.More {
		urgent := slices.DeleteFunc(slices.Clone(open), func(f openFailure) bool { return !f.needsAction })
		others := slices.DeleteFunc(open, func(f openFailure) bool { return f.needsAction })
		open = slices.Concat(urgent, others)[:maxFailures]
		slices.SortFunc(open, func(a, b openFailure) int { return cmp.Compare(b.ID, a.ID) })
	}
	pins := s.pins()
	for _, f := range open {
		p, err := shown(f.Package, pins)
		if err != nil {
			return out, err
		}
		p.Platforms = platformsOf(f.missing)
		out.Packages = append(out.Packages, api.Failed{Package: p, NeedsAction: f.needsAction, FirstError: f.firstError()})
	}
	return out, nil
}

// openFailures returns the failures that no later push has fixed, the newest first, without those whose retry has failed too. Unlike in
// CheckRelease, a push of a later version on the same branch counts, except for a release.
func (s *Service) openFailures(ctx context.Context) (open []openFailure, err error) {
	s.progressMu.Lock()
	defer s.progressMu.Unlock()
	failed, err := s.recentFailures(ctx)
	if err != nil {
		return nil, err
	}
	if !access.ScopeOf(ctx).Limited() {
		maps.DeleteFunc(s.progress, func(_ catalog.PackageID, p *progress) bool { return failed[p.failed] == nil })
	}
	examined := map[concern]int{}
	for _, e := range slices.SortedFunc(maps.Keys(failed), func(a, b *push) int { return cmp.Compare(b.id, a.id) }) {
		about := failed[e].versions[e.version].concernOf(e)
		if examined[about] > maxRetries {
			continue
		}
		compared, err := s.compareFailure(ctx, e, failed[e])
		if err != nil {
			return nil, err
		}
		if compared.open == nil {
			continue
		}
		examined[about]++
		if compared.isSuperseded {
			continue
		}
		f := openFailure{failure: new(*compared.open), version: e.version.name, needsAction: compared.needsAction()}
		f.isLeftOut = failed[e].versions[e.version].leavesOut(e.id)
		f.missing = slices.Clone(f.missing) // later comparisons change the original
		isRetry := func(later openFailure) bool { return later.needsAction == f.needsAction && later.repeats(f.failure) }
		if !slices.ContainsFunc(open, isRetry) {
			open = append(open, f)
		}
	}
	return open, nil
}

// recentFailures returns the failures that are listed until they are fixed: all failures of releases, and the recent ones of other builds.
func (s *Service) recentFailures(ctx context.Context) (map[*push]*history, error) {
	failed := map[*push]*history{}
	return failed, s.withProducts(ctx, func(products map[string]*product) error {
		recently := catalog.NewPackageID(time.Now().Add(-failureAge))
		for _, p := range products {
			h := &history{product: p.name, byBranch: map[string][]*push{}, versions: map[*version]*version{}}
			add := func(e *push) {
				if e.state == catalog.StateFailed || e.state == catalog.StateStuck {
					failed[e], h.versions[e.version] = h, new(*e.version)
				}
			}
			for _, e := range p.recentPushes() {
				if e.isGood() {
					h.byBranch[e.branch] = append(h.byBranch[e.branch], e)
				} else if e.id >= recently || (e.isOnMain() && !e.isImported()) {
					add(e)
				}
			}
			for v := range p.pinnedReleases() {
				for _, e := range v.pushes {
					add(e)
				}
			}
		}
		return nil
	})
}

// after returns the pushes from an id on.
func after(pushes []*push, id catalog.PackageID) []*push {
	at, _ := slices.BinarySearchFunc(pushes, id, comparePush)
	return pushes[at:]
}

// compareFailure compares a failure with the later packages. The caller must hold progressMu.
func (s *Service) compareFailure(ctx context.Context, e *push, h *history) (*progress, error) {
	row, err := s.fsm.ProductRow(h.product)
	if err != nil {
		return nil, err
	}
	v := h.versions[e.version]
	about := v.concernOf(e)
	same, branch := after(v.all, e.id), after(h.byBranch[e.branch], e.id)
	if about == concernsRelease {
		same, branch = after(v.pushes, e.id), nil
	}
	hasChanged := func(fixer *push) bool { return find(same, fixer.id) != fixer && find(branch, fixer.id) != fixer }
	p := s.progress[e.id]
	if p == nil || p.failed != e || p.concern != about || p.accepted != row.Accepted || slices.ContainsFunc(p.fixers, hasChanged) {
		c, err := s.content(ctx, e.id)
		if err != nil {
			return nil, err
		}
		p = &progress{failed: e, job: newContent(c.Package, nil), open: newFailure(c), compared: map[catalog.PackageID]bool{}, accepted: row.Accepted, concern: about}
		s.progress[e.id] = p
	}
	if p.open == nil {
		return p, nil
	}
	n := min(len(branch), maxFixers)
	for _, later := range slices.Concat(same[:min(len(same), maxPackages)], branch[:n], branch[len(branch)-n:]) {
		if !later.isGood() || p.compared[later.id] || later.version.Scheme == e.version.Scheme && later.version.Compare(e.version.Rank) < 0 {
			continue
		}
		isSideBuild := (later.isProposed() && !e.isProposed()) || (about == concernsMain && !later.isOnMain())
		if isSideBuild {
			continue
		}
		c, err := s.content(ctx, later.id)
		if err != nil {
			return nil, err
		}
		p.compared[later.id] = true
		if !p.open.fixWith(c) {
			continue
		}
		p.fixers = append(p.fixers, later)
		fixed, err := s.isFixed(ctx, p.open)
		if err != nil {
			delete(s.progress, e.id)
			return nil, err
		}
		if fixed {
			p.open, p.compared, p.fixedBy = nil, nil, later.id
			return p, nil
		}
	}
	p.isSuperseded, err = s.isSuperseded(ctx, h.product, e, about)
	return p, err
}

func (s *Service) isFixed(ctx context.Context, f *failure) (bool, error) {
	if f.fixed {
		return true, nil
	}
	accepted, err := s.acceptancesOf(ctx, f.Product)
	waived := accepted.waived(f.Version, f.all)
	return f.lacksOnly(waived), cmp.Or(err, accepted.ancestry.err)
}

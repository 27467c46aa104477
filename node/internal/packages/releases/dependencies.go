package releases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// A dependency is a shipped binary, together with the other builds that currently serve its files.
type dependency struct {
	catalog.Dependency
	providers []buildName
	recorded  bool
	id        buildKey // of the binary
	isOwn     bool     // the checked build has pushed it; see catalog.CheckOfOwnBinaries
}

func ownBinaries(found []*dependency) []*dependency {
	return slices.DeleteFunc(slices.Clone(found), func(d *dependency) bool { return !d.isOwn })
}

func fromOtherBuilds(found []*dependency) []*dependency {
	return slices.DeleteFunc(slices.Clone(found), func(d *dependency) bool { return d.isOwn })
}

func mayRecord(ctx context.Context, product string) bool {
	token := access.CallerOf(ctx).Token
	return token.Hash.IsZero() || token.MayChange(product)
}

type buildName struct{ product, version string }

// RecordDependencies records the shipped binaries whose symbols are in other builds, so that retention keeps them as long as the
// checked build. The caller has checked the permission to push the product.
func (s *Service) RecordDependencies(ctx context.Context, q api.ReleaseRequest) (api.ReleaseDependencies, error) {
	var out api.ReleaseDependencies
	if err := checkRequest(q); err != nil {
		return out, errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	if len(q.Shipped) == 0 {
		return out, errmsg.Errorf(catalog.ErrInvalid, "the request lists no shipped files")
	}
	if err := s.cluster.ConfirmApplied(ctx); err != nil {
		return out, err
	}
	found, sh, err := s.loadDependencies(ctx, q)
	if errors.Is(err, errTooLarge) {
		return out, errmsg.Errorf(catalog.ErrInvalid, "the version contains %v", err)
	}
	if err != nil {
		return out, err
	}
	cmd := raftfsm.RecordDependencies{Product: q.Product, Version: catalog.VersionKey(q.Product, q.Version), Builds: sh.builds}
	if err := s.record(ctx, cmd, fromOtherBuilds(found)); err != nil {
		return out, err
	}
	cmd.Builds = sh.ownCheck.Builds
	if err := s.record(ctx, cmd, ownBinaries(found)); err != nil {
		return out, err
	}
	out.Dependencies = groupByProvider(fromOtherBuilds(found))
	audit.Describe(ctx, "recorded the dependencies of %s %s: %s", q.Product, q.Version, cmp.Or(render.Dependencies(out.Dependencies), "none"))
	return out, nil
}

// record stores the dependencies that the catalog lacks.
func (s *Service) record(ctx context.Context, cmd raftfsm.RecordDependencies, found []*dependency) error {
	var pending []catalog.Dependency
	for _, d := range found {
		if !d.recorded {
			pending, d.recorded = append(pending, d.Dependency), true
		}
	}
	for ; len(pending) > 0; pending = pending[len(cmd.Dependencies):] {
		cmd.Dependencies = prefixWithinSize(pending, raftfsm.MaxCommandBytes/2)
		if _, err := s.cluster.Propose(ctx, cmd); err != nil {
			return err
		}
	}
	return nil
}

// loadDependencies loads the requested version and calls findDependencies for it.
func (s *Service) loadDependencies(ctx context.Context, q api.ReleaseRequest) (found []*dependency, sh shipment, err error) {
	q.Previous = api.NoPrevious
	var selected *selection
	err = s.withProducts(ctx, func(products map[string]*product) (err error) {
		selected, err = s.selectVersions(products, q)
		return err
	})
	if err == nil {
		err = s.matchShipment(ctx, selected, q)
	}
	if err != nil {
		return nil, sh, err
	}
	done, err := s.acquireCheckSlot(ctx)
	if err != nil {
		return nil, sh, err
	}
	defer done()
	r, err := s.load(ctx, selected.version)
	if err == nil {
		found, err = s.findDependencies(ctx, q, r, selected.shipment)
	}
	return found, selected.shipment, err
}

// findDependencies returns the shipped binaries whose files other builds serve, and those of its own that a later pin has to inherit.
func (s *Service) findDependencies(ctx context.Context, q api.ReleaseRequest, r *release, sh shipment) ([]*dependency, error) {
	var found []*dependency
	c := s.newChecker(ctx, q.Product)
	c.shipment = sh
	for _, g := range shippedPrograms(q.Version, q.Shipped) {
		needsNoRecord := sh.keptAnyway[g.build()] && !sh.forLaterPin[g.build()]
		if g.main.id == "" || needsNoRecord {
			continue
		}
		if d := c.dependencyOf(g, r.version); len(d.Keys) > 0 {
			found = append(found, d)
		}
	}
	if c.err != nil || len(found) == 0 {
		return nil, c.err
	}
	if len(fromOtherBuilds(found)) == 0 {
		return found, s.markRecorded(q.Product, r.version, sh, found)
	}
	rejected, err := s.rejectedBinaries(ctx, q, r, sh)
	pin := r.version.release
	mayBeUnpushedBuild := len(rejected) > 0 && pin.IsPinned() && len(sh.keptAnyway) == 0 && !pin.HasCommit(q.Commit)
	if err != nil || mayBeUnpushedBuild {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(d *dependency) bool { return rejected[d.id] })
	return found, s.markRecorded(q.Product, r.version, sh, found)
}

// markRecorded finds out which dependencies the catalog has already.
func (s *Service) markRecorded(product string, v *version, sh shipment, found []*dependency) error {
	checks, err := s.fsm.Checks(product, v.name)
	if err != nil {
		return err
	}
	ids := []string{""}
	for _, check := range checks {
		isThisCheck := slices.Equal(check.Builds, sh.builds) || slices.Equal(check.Builds, sh.ownCheck.Builds)
		if isThisCheck && !check.Detached {
			ids = append(ids, check.ID())
		}
	}
	stored, err := s.fsm.DependenciesOfChecks(product, v.name, ids...)
	recorded := map[string]bool{}
	for _, d := range stored {
		recorded[fmt.Sprint(dependencyID(d), d.Required)] = true
	}
	for _, d := range found {
		d.recorded = recorded[fmt.Sprint(dependencyID(d.Dependency), d.Required)]
	}
	return err
}

// rejectedBinaries returns the shipped binaries that a check reports as the wrong build. That depends neither on baselines
// nor on waivers.
func (s *Service) rejectedBinaries(ctx context.Context, q api.ReleaseRequest, r *release, sh shipment) (map[buildKey]bool, error) {
	noWaivers := newAcceptanceIndex(nil, s.newAncestry(ctx, q.Product, nil))
	c := s.newChecker(ctx, q.Product)
	c.release, c.report, c.shipment = r, newReport(q, noWaivers), sh
	c.ignoreByLabels()
	c.checkPrograms()
	c.checkShipped(q)
	return c.rejected, c.err
}

// addDependencies lists the dependencies in a report. Unrecorded ones also get a note.
// The build's own binaries are listed only to make a client record them.
func (r *report) addDependencies(found []*dependency, mayRecord bool) {
	r.Dependencies = groupByProvider(slices.DeleteFunc(slices.Clone(found), func(d *dependency) bool { return d.isOwn && (d.recorded || !mayRecord) }))
	for _, d := range fromOtherBuilds(found) {
		if d.recorded {
			continue
		}
		r.addNote(gap{kind: api.GapUnrecorded, platform: platform{d.System, d.Arch},
			text: "The dependency on this file's build is not recorded, so retention may delete its symbols. To record it, run this check " +
				"with the symkeep CLI and a token that can push the product."}, d.Name)
	}
}

// dependencyOf collects the keys of a shipped binary that other builds serve.
func (c *checker) dependencyOf(g *program, v *version) *dependency {
	// The client chooses the names, so these limits ensure that a dependency fits into one command.
	const maxName, maxKeys = 255, 16
	d := &dependency{id: g.build(), Dependency: catalog.Dependency{Name: render.Short(g.main.name, maxName), System: g.system, Arch: render.Short(g.arch, maxName)}}
	d.isOwn = c.shipment.forLaterPin[d.id]
	var keys []symid.IndexKey
	for _, p := range g.parts {
		keys = append(keys, p.key.Index())
		for _, key := range p.wants {
			keys = append(keys, key.Index())
		}
	}
	slices.Sort(keys)
	for _, index := range slices.Compact(keys) {
		key, err := symid.ParseIndexKey(index)
		if err != nil || key.Kind == symid.KindSource || len(d.Keys) == maxKeys {
			continue
		}
		served := c.servedPart(key, catalog.Digest{})
		if served == nil || (v.counts(served.from.ID) && !c.shipment.isMixed && !d.isOwn) {
			continue
		}
		from := buildName{served.from.Product, served.from.Version}
		d.Keys = append(d.Keys, key)
		d.providers = append(d.providers, from)
		if c.hasLines(served) && !g.isRuntime() && from.product != catalog.SystemProduct {
			d.Required = true
		}
	}
	if d.isOwn || c.shipment.isUncounted || c.shipment.notCounting[d.id] {
		d.Dependency = d.OnlyForRetention()
	}
	return d
}

// groupByProvider lists the builds that provide symbols, each with the names of the shipped files that depend on it, sorted by
// product and version. A build counts as recorded only if all those dependencies are.
func groupByProvider(found []*dependency) []api.ReleaseDependency {
	list := []api.ReleaseDependency{}
	position := map[buildName]int{}
	for _, d := range found {
		for _, from := range d.providers {
			if _, known := position[from]; !known {
				position[from] = len(list)
				list = append(list, api.ReleaseDependency{Product: from.product, Version: from.version, Recorded: true})
			}
			entry := &list[position[from]]
			entry.Files = append(entry.Files, d.Name)
			entry.Recorded = entry.Recorded && d.recorded
		}
	}
	for i := range list {
		slices.Sort(list[i].Files)
		list[i].Files = slices.Compact(list[i].Files)
	}
	slices.SortFunc(list, func(a, b api.ReleaseDependency) int {
		return cmp.Or(cmp.Compare(a.Product, b.Product), cmp.Compare(a.Version, b.Version))
	})
	return list
}

// checkDependencies counts the recorded dependencies as shipped, and reports those whose symbols someone has deleted. A check with
// shipped files examines those files instead.
func (c *checker) checkDependencies(q api.ReleaseRequest) {
	if len(q.Shipped) > 0 {
		return
	}
	recorded, err := c.countingRecords(q.Product)
	var shipped []*program
	from := &content{Package: catalog.Package{Version: q.Version}}
	for _, d := range recorded {
		p := &part{platform: platform{d.System, d.Arch}, from: from, path: d.Name, name: d.Name, stem: catalog.Stem(d.Name), wants: d.Keys}
		shipped = append(shipped, &program{platform: p.platform, main: p, parts: []*part{p}})
	}
	for _, g := range unpaired(shipped, c.programs) {
		if c.lookUpLines(g.main.wants) != nil {
			c.unchanged = append(c.unchanged, g)
		}
	}
	c.beginAssignment(shipped)
	unscoped := checker{fsm: c.fsm.Within(catalog.Scope{})} // symbols that this reader may not see are not deleted
	missing := slices.DeleteFunc(recorded, func(d catalog.Dependency) bool { return !d.Required || unscoped.lookUpLines(d.Keys) != nil })
	for _, d := range missing {
		c.names[foldPattern(d.Name)] = true
		x := gap{kind: api.GapNotPushed, platform: platform{d.System, d.Arch},
			text: "This version ships the file, but the build that provided its symbols was deleted.", next: remedy.Say("Push the symbols again.")}
		if p := c.trashedProvider(d.Keys); p != nil {
			x.next = remedy.Say("%s to restore %s %s, or push the symbols again.", remedy.Restore.With(string(p.ID)), p.Product, p.Version)
		}
		command := "symkeep release dependencies " + render.CommandLine(q.Product, q.Version)
		if len(missing) == 1 {
			x.next = remedy.Say("%s If the version does not ship the file, run `%s --withdraw %s`.", x.next, command, dependencyID(d))
		} else { // lets files with the same provider share a gap
			x.next = remedy.Say("%s If the version does not ship a file, look up its ID with `%s`, and pass that to `--withdraw`.", x.next, command)
		}
		debugKeys := slices.DeleteFunc(slices.Clone(d.Keys), func(k symid.Key) bool { return k.Artifact == symid.Executable })
		c.addGapUnlessUpstream(x, d.Name, debugKeys)
	}
	c.err = cmp.Or(c.err, err, unscoped.err)
}

// countingRecords returns the records that count for the status: those of a release's own builds, or else those of the newest build that
// has some. Inherited records never count.
func (c *checker) countingRecords(product string) ([]catalog.Dependency, error) {
	v := c.version
	kept, err := c.fsm.Pins(c.fsm.Settings()).KeptChecks(product, v.name)
	if err != nil {
		return nil, err
	}
	var checks []string
	if v.release.IsPinned() {
		checks, _ = kept.KeptBy(func(p catalog.Package) bool { return v.counts(p.ID) })
	} else {
		for i := len(c.good) - 1; i >= 0 && len(checks) == 0; i-- {
			checks = slices.Clone(kept.Own(c.good[i].Package))
		}
	}
	records, err := c.fsm.DependenciesOfChecks(product, v.name, append(checks, "")...)
	return distinct(records), err
}

// trashedProvider returns a package in the trash that would serve line information for one of the keys if it were restored, or nil.
func (c *checker) trashedProvider(keys []symid.Key) *catalog.Package {
	for _, key := range keys {
		candidates, err := c.fsm.LookupAll(key.Index(), view.MaxCandidates)
		c.err = cmp.Or(c.err, err)
		for _, candidate := range candidates {
			if candidate.State != catalog.StateTrashed {
				continue
			}
			p, packageErr := c.fsm.Package(candidate.Package)
			f, fileErr := c.fsm.File(candidate.Package, candidate.File)
			stored, storedErr := c.fsm.HasFiles(candidate.Package)
			if err := cmp.Or(packageErr, fileErr, storedErr); !errors.Is(err, catalog.ErrNotFound) { // it may have just been purged
				c.err = cmp.Or(c.err, err)
			}
			if stored && wasGood(p) && slices.Contains(f.Quality, catalog.QualityLines) {
				return &p
			}
		}
	}
	return nil
}

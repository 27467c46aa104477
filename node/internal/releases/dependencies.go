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
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// A dependency is a shipped binary, together with the other builds that currently serve its files.
type dependency struct {
	catalog.Dependency
	providers []buildName
	recorded  bool
	id        string // of the binary
}

type buildName struct{ product, version string }

// RecordDependencies records the shipped binaries whose symbols are in other builds, so that retention keeps them as long as the
// version. It only considers builds that the request may read. The caller has checked the permission to push the product.
func (s *Service) RecordDependencies(ctx context.Context, q api.ReleaseRequest) (api.ReleaseDependencies, error) {
	var out api.ReleaseDependencies
	if err := checkRequest(q); err != nil {
		return out, fmt.Errorf("%v: %w", err, catalog.ErrInvalid)
	}
	if len(q.Shipped) == 0 {
		return out, fmt.Errorf("the request lists no shipped files: %w", catalog.ErrInvalid)
	}
	if err := s.cluster.ConfirmApplied(ctx); err != nil {
		return out, err
	}
	if err := cluster.RequireLevel(s.fsm, raftfsm.FeatureReleases); err != nil {
		return out, fmt.Errorf("recording dependencies %w", err)
	}
	found, err := s.loadDependencies(ctx, q)
	if errors.Is(err, errTooLarge) {
		return out, fmt.Errorf("the version contains %v: %w", err, catalog.ErrInvalid)
	}
	if err != nil {
		return out, err
	}
	var pending []catalog.Dependency
	for _, d := range found {
		if !d.recorded {
			pending = append(pending, d.Dependency)
			d.recorded = true
		}
	}
	cmd := raftfsm.RecordDependencies{Product: q.Product, Version: catalog.VersionKey(q.Product, q.Version)}
	for len(pending) > 0 {
		cmd.Dependencies = prefixWithinSize(pending, raftfsm.MaxCommandBytes/2)
		if _, err := s.cluster.Propose(ctx, cmd); err != nil {
			return out, err
		}
		pending = pending[len(cmd.Dependencies):]
	}
	out.Dependencies = groupByProvider(found)
	audit.Describe(ctx, "recorded the dependencies of %s %s: %s", q.Product, q.Version, cmp.Or(render.Dependencies(out.Dependencies), "none"))
	return out, nil
}

// loadDependencies loads the requested version and calls findDependencies for it.
func (s *Service) loadDependencies(ctx context.Context, q api.ReleaseRequest) ([]*dependency, error) {
	q.Previous = api.NoPrevious
	var selected selection
	err := s.withProducts(ctx, func(products map[string]*product) (err error) {
		selected, err = s.selectVersions(products, q)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := s.detectOtherBuild(ctx, &selected[0], q); err != nil {
		return nil, err
	}
	done, err := s.acquireCheckSlot(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	r, err := s.load(ctx, selected[0])
	if err != nil {
		return nil, err
	}
	return s.findDependencies(ctx, q, r)
}

// findDependencies returns the shipped binaries that were not pushed with version r, and whose files other builds serve. Pushed
// binaries need no record, because retention derives their needs from the pushed files.
func (s *Service) findDependencies(ctx context.Context, q api.ReleaseRequest, r *release) ([]*dependency, error) {
	if r.version.otherBuild != nil {
		return nil, nil
	}
	pushed := newBuildIndex(join(r.good))
	self := buildName{q.Product, catalog.VersionKey(q.Product, q.Version)}
	stored, err := s.fsm.Dependencies(self.product, self.version)
	if err != nil {
		return nil, err
	}
	rowKey := func(d catalog.Dependency) string { return string(schema.DependencyKey(self.product, self.version, d)) }
	recorded := map[string]bool{}
	for _, d := range stored {
		recorded[rowKey(d)] = true
	}

	var found []*dependency
	c := checker{fsm: s.fsm.Within(access.ScopeOf(ctx))}
	for _, g := range newContent(catalog.Package{Version: q.Version}, q.Shipped).programs() {
		if g.main.id == "" || pushed.find(g.main) != nil {
			continue
		}
		if d := c.dependencyOf(g, self, r.version); len(d.Keys) > 0 {
			d.recorded = recorded[rowKey(d.Dependency)]
			d.id = g.main.id
			found = append(found, d)
		}
	}
	if c.err != nil || len(found) == 0 {
		return nil, c.err
	}
	rejected, err := s.rejectedBinaries(ctx, q, r)
	pin := r.version.release
	if len(rejected) > 0 && pin.IsPinned() && !pin.HasCommit(q.Commit) { // these may be the files of a later build that was not pushed
		return nil, err
	}
	return slices.DeleteFunc(found, func(d *dependency) bool { return rejected[d.id] }), err
}

// rejectedBinaries returns the IDs of the shipped binaries that a check reports as the wrong build. That depends neither on baselines
// nor on waivers.
func (s *Service) rejectedBinaries(ctx context.Context, q api.ReleaseRequest, r *release) (map[string]bool, error) {
	noWaivers := newAcceptanceIndex(nil, s.newAncestry(ctx, q.Product, nil))
	c := checker{fsm: s.fsm.Within(access.ScopeOf(ctx)), release: r, report: newReport(q, noWaivers)}
	c.ignoreByLabels()
	c.checkPrograms()
	c.checkShipped(q)
	return c.rejected, c.err
}

// addDependencies lists the dependencies in a report. Unrecorded ones also get a note, because that is all that older clients print.
func (r *report) addDependencies(found []*dependency) {
	r.Dependencies = groupByProvider(found)
	for _, d := range found {
		if d.recorded {
			continue
		}
		r.addNote(gap{kind: api.GapUnrecorded, platform: platform{d.System, d.Arch},
			text: "The dependency on this file's build is not recorded, so retention may delete its symbols. To record it, run this check " +
				"with a current symkeep client and a token that can push the product."}, d.Name)
	}
}

// dependencyOf collects the keys of a shipped binary that other versions than self serve, or packages that its release leaves out.
func (c *checker) dependencyOf(g *program, self buildName, v *version) *dependency {
	// The client chooses the names, so these limits ensure that a dependency fits into one command.
	const maxName, maxKeys = 255, 16
	d := &dependency{Dependency: catalog.Dependency{Name: render.Short(g.main.name, maxName), System: g.system, Arch: render.Short(g.arch, maxName)}}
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
		if served == nil {
			continue
		}
		from := buildName{served.from.Product, served.from.Version}
		sameVersion := from.product == self.product && catalog.VersionKey(from.product, from.version) == self.version
		if sameVersion && !v.leavesOut(served.from.ID) {
			continue
		}
		d.Keys = append(d.Keys, key)
		d.providers = append(d.providers, from)
		if c.hasLines(served) && !g.isRuntime() && from.product != catalog.SystemProduct {
			d.Required = true
		}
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
	recorded, err := c.fsm.Dependencies(q.Product, catalog.VersionKey(q.Product, q.Version))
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
			text: "This version ships the file, but the build that provided its symbols was deleted.", next: "Push the symbols again."}
		if p := c.trashedProvider(d.Keys); p != nil {
			x.next = fmt.Sprintf("Run `symkeep package undelete %s` to restore %s %s, or push the symbols again.", p.ID, p.Product, p.Version)
		}
		command := "symkeep release dependencies " + render.CommandLine(q.Product, q.Version)
		if len(missing) == 1 {
			x.next += fmt.Sprintf(" If the version does not ship the file, run `%s --withdraw %s`.", command, dependencyID(d))
		} else { // lets files with the same provider share a gap
			x.next += fmt.Sprintf(" If the version does not ship a file, look up its ID with `%s`, and pass that to `--withdraw`.", command)
		}
		debugKeys := slices.DeleteFunc(slices.Clone(d.Keys), func(k symid.Key) bool { return k.Artifact == symid.Executable })
		c.addGapUnlessUpstream(x, d.Name, debugKeys)
	}
	c.err = cmp.Or(c.err, err, unscoped.err)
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

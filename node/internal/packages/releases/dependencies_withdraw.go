package releases

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// ListDependencies returns the recorded dependencies of a version.
func (s *Service) ListDependencies(ctx context.Context, q api.DependenciesRequest) (api.RecordedDependencies, error) {
	recorded, err := s.recordedDependencies(ctx, q)
	if err != nil {
		return api.RecordedDependencies{}, err
	}
	return s.describeDependencies(ctx, q.Product, recorded)
}

// WithdrawDependencies removes the inherited dependencies, or those with the given names or IDs, and returns them. It removes none if
// one is unknown. The caller has checked the permission to change the product.
func (s *Service) WithdrawDependencies(ctx context.Context, q api.DependenciesRequest) (out api.RecordedDependencies, err error) {
	if len(q.Files) == 0 && !q.Inherited {
		return out, errmsg.Errorf(catalog.ErrInvalid, "the request lists no files")
	}
	recorded, err := s.recordedDependencies(ctx, q)
	if err != nil {
		return out, err
	}
	withdrawn, err := recorded.selectedBy(q)
	if err != nil {
		return out, err
	}
	cmd := raftfsm.WithdrawDependencies{Product: q.Product, Version: catalog.VersionKey(q.Product, q.Version)}
	for pending := withdrawn.all(); len(pending) > 0; pending = pending[len(cmd.Dependencies):] {
		cmd.Dependencies = prefixWithinSize(pending, raftfsm.MaxCommandBytes/2)
		if _, err := s.cluster.Propose(ctx, cmd); err != nil {
			return out, err
		}
	}
	named := q.Files
	if q.Inherited {
		named = append([]string{"all inherited ones"}, named...)
	}
	audit.Describe(ctx, "withdrew dependencies of %s %s: %s", q.Product, q.Version, render.FirstOf(named, 10))
	return s.describeDependencies(ctx, q.Product, withdrawn)
}

// keptRecords are the records that a version keeps.
type keptRecords struct {
	own, inherited []catalog.Dependency
	pinned         map[catalog.PackageID]bool // the packages that inherit
}

func (r keptRecords) all() []catalog.Dependency { return slices.Concat(r.own, r.inherited) }

// recordedDependencies returns the current records of a version that the request may read.
func (s *Service) recordedDependencies(ctx context.Context, q api.DependenciesRequest) (keptRecords, error) {
	if q.Product == "" || q.Version == "" {
		return keptRecords{}, errmsg.Errorf(catalog.ErrInvalid, "both a product and a version are required")
	}
	if err := s.cluster.ConfirmApplied(ctx); err != nil {
		return keptRecords{}, err
	}
	var v *selection
	err := s.withProducts(ctx, func(products map[string]*product) (err error) {
		v, err = s.selectVersions(products, api.ReleaseRequest{Product: q.Product, Version: q.Version, Previous: api.NoPrevious})
		return err
	})
	if err != nil {
		return keptRecords{}, err
	}
	kept, err := s.pins().KeptChecks(q.Product, v.name)
	if err != nil {
		return keptRecords{}, err
	}
	return s.readRecords(q.Product, v.name, kept)
}

// readRecords returns the records that a release keeps, or else those of all builds of the version.
func (s *Service) readRecords(product, version string, kept *view.KeptChecks) (r keptRecords, err error) {
	own, inherited := kept.KeptBy(kept.IsPinned)
	if !kept.IsRelease() {
		own, _ = kept.KeptBy(func(p catalog.Package) bool { return p.State.Exists() })
		own = slices.DeleteFunc(own, func(id string) bool { return slices.Contains(inherited, id) })
	}
	r.pinned = map[catalog.PackageID]bool{}
	for _, p := range kept.Packages {
		r.pinned[p.ID] = kept.IsPinned(p)
	}
	if r.own, err = s.fsm.DependenciesOfChecks(product, version, append(own, "")...); err != nil {
		return r, err
	}
	r.inherited, err = s.fsm.DependenciesOfChecks(product, version, inherited...)
	return r, err
}

// selectedBy returns the records that a request names, regardless of letter case.
func (r keptRecords) selectedBy(q api.DependenciesRequest) (keptRecords, error) {
	wanted, known := map[string]bool{}, map[string]bool{}
	for _, file := range q.Files {
		wanted[strings.ToLower(file)] = true
	}
	for _, d := range r.all() {
		known[strings.ToLower(d.Name)], known[dependencyID(d)] = true, true
	}
	for _, file := range q.Files {
		if !known[strings.ToLower(file)] {
			return keptRecords{}, errmsg.New(catalog.ErrNotFound, remedy.Say("use a name or ID that `symkeep release dependencies` lists"),
				"%s %s has no recorded dependency %.80q",
				q.Product, q.Version, file)
		}
	}
	stays := func(d catalog.Dependency) bool { return !wanted[strings.ToLower(d.Name)] && !wanted[dependencyID(d)] }
	r.own = slices.DeleteFunc(slices.Clone(r.own), stays)
	if !q.Inherited {
		r.inherited = slices.DeleteFunc(slices.Clone(r.inherited), stays)
	}
	return r, nil
}

func dependencyID(d catalog.Dependency) string {
	sum := sha256.Sum256(schema.MustJSON(d.Keys))
	return hex.EncodeToString(sum[:5])
}

// distinct returns one record for each binary, preferring the records that count for the status.
func distinct(records []catalog.Dependency) (unique []catalog.Dependency) {
	position := map[string]int{}
	for _, d := range records {
		id := dependencyID(d)
		at, known := position[id]
		switch {
		case !known:
			position[id], unique = len(unique), append(unique, d)
		case d.Required || unique[at].System == "":
			unique[at] = d
		}
	}
	return unique
}

// inheritance returns how much the inherited records of a version keep.
func (s *Service) inheritance(ctx context.Context, product, version string) (api.Inheritance, error) {
	kept, err := s.pins().KeptChecks(product, version)
	if err != nil || !slices.ContainsFunc(kept.Packages, kept.IsPinned) {
		return api.Inheritance{}, err
	}
	recorded, err := s.readRecords(product, version, kept)
	if err != nil || len(recorded.inherited) == 0 {
		return api.Inheritance{}, err
	}
	described, err := s.describeDependencies(ctx, product, recorded)
	return described.Inherited, err
}

// describeDependencies lists records. It omits the inherited ones that add nothing to the version's own records and packages.
func (s *Service) describeDependencies(ctx context.Context, product string, recorded keptRecords) (api.RecordedDependencies, error) {
	out := api.RecordedDependencies{Dependencies: []api.RecordedDependency{}}
	c := s.newChecker(ctx, product)
	isListed := map[string]bool{}
	for _, d := range distinct(recorded.own) {
		entry, _ := c.describeRecord(d)
		out.Dependencies, isListed[entry.ID] = append(out.Dependencies, entry), true
	}
	isCounted := map[catalog.PackageID]bool{}
	for _, d := range distinct(recorded.inherited) {
		if isListed[dependencyID(d)] || c.isInOneOf(recorded.pinned, d.Keys) {
			continue
		}
		entry, provider := c.describeRecord(d)
		entry.Inherited = true
		out.Dependencies = append(out.Dependencies, entry)
		if provider == nil {
			continue
		}
		out.Inherited.Files++
		if !isCounted[provider.ID] {
			isCounted[provider.ID] = true
			out.Inherited.Packages++
			out.Inherited.Bytes += provider.Bytes
		}
	}
	slices.SortStableFunc(out.Dependencies, func(a, b api.RecordedDependency) int { return cmp.Compare(a.File, b.File) })
	return out, c.err
}

// describeRecord also returns the package that has the symbols, which may be in the trash, or nil.
func (c *checker) describeRecord(d catalog.Dependency) (api.RecordedDependency, *catalog.Package) {
	entry := api.RecordedDependency{ID: dependencyID(d), File: d.Name, Platform: platform{d.System, d.Arch}.String()}
	provider := c.lookUpLines(d.Keys)
	for i := 0; provider == nil && i < len(d.Keys); i++ {
		provider = c.servedPart(d.Keys[i], catalog.Digest{})
	}
	if provider != nil {
		entry.Product, entry.Version = provider.from.Product, provider.from.Version
		return entry, &provider.from.Package
	}
	deleted := c.trashedProvider(d.Keys)
	if deleted != nil {
		entry.Deleted = deleted.ID
	}
	return entry, deleted
}

// isInOneOf reports whether some packages serve all the keys.
func (c *checker) isInOneOf(packages map[catalog.PackageID]bool, keys []symid.Key) bool {
	for _, key := range keys {
		candidates, err := c.fsm.LookupPreferGood(key.Index(), view.MaxCandidates)
		c.err = cmp.Or(c.err, err)
		if !slices.ContainsFunc(candidates, func(f catalog.Candidate) bool { return f.State == catalog.StateGood && packages[f.Package] }) {
			return false
		}
	}
	return true
}

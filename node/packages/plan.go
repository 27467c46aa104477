package packages

import (
	"context"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm/view"
)

// PlanPackages selects packages for a change. It omits packages that the change does not affect, and packages that the
// caller may not change. A deletion omits pinned packages.
func (s *Service) PlanPackages(ctx context.Context, r api.PlanRequest) (api.PackagesPlan, error) {
	if err := r.Validate(); err != nil {
		return api.PackagesPlan{}, err
	}
	p := planner{
		request:  r,
		settings: s.fsm.Settings(),
		token:    access.CallerOf(ctx).Token,
		plan:     api.PackagesPlan{Packages: []catalog.PackageID{}, Listed: []catalog.Package{}, Kept: []catalog.Package{}, BuiltBefore: r.Query.BuiltBefore, Frozen: s.fsm.FrozenFor()},
	}
	if p.request.Query.Limit == 0 {
		p.request.Query.Limit = api.MaxPlanned
	}
	if err := s.addSelected(ctx, &p); err != nil {
		return p.plan, err
	}
	for _, listed := range [][]catalog.Package{p.plan.Listed, p.plan.Kept} {
		for i := range listed {
			listed[i] = s.shown(listed[i])
		}
	}
	if !r.Change.Deletes() || len(p.plan.Packages) == 0 {
		return p.plan, nil
	}
	if r.Change == api.ChangePurge {
		p.plan.Bucket = render.PurgeInBucket(s.fsm.Bucket(), p.plan.Frozen, s.fsm.Alarms())
		p.plan.Upstreams = s.upstreamWarning(ctx)
	}
	err := s.addEffects(ctx, &p.plan)
	return p.plan, err
}

// addEffects adds the space that a deletion frees, and the files that other packages lose.
func (s *Service) addEffects(ctx context.Context, plan *api.PackagesPlan) error {
	d, err := s.fsm.PlanDeletion(ctx, plan.Packages)
	if err != nil {
		return err
	}
	plan.Freed, plan.Shared, plan.Harmed = d.Freed.Bytes, d.Shared.Bytes, len(d.Losses)
	for _, l := range d.Losses[:min(len(d.Losses), api.PlannedListed)] {
		p, err := s.fsm.Package(l.Package)
		if err != nil {
			return err
		}
		plan.Losses = append(plan.Losses, api.Loss{Package: p.ID, Product: p.Product, Version: p.Version, File: l.Name, Sources: l.Sources, More: l.More, From: l.Provider})
	}
	return nil
}

// addSelected adds the packages that the request names or selects to the plan, the newest first, until the plan is full.
func (s *Service) addSelected(ctx context.Context, p *planner) error {
	ids := slices.Clone(p.request.Packages)
	slices.Sort(ids)
	for _, id := range slices.Backward(slices.Compact(ids)) {
		pkg, err := s.fsm.Package(id)
		if err != nil {
			return err
		}
		if !p.add(pkg) {
			return nil
		}
	}
	if len(ids) > 0 {
		return nil
	}
	for pkg, err := range s.fsm.EachPackage(ctx, filterOf(p.request.Query), p.request.Query.Before) {
		if err != nil || !p.add(pkg) {
			return err
		}
	}
	return nil
}

// A planner decides for each package whether it belongs to a plan.
type planner struct {
	request  api.PlanRequest
	settings catalog.Settings
	token    catalog.Token
	plan     api.PackagesPlan
}

// add adds a package to the plan if it belongs there. It returns false if the plan is full.
func (p *planner) add(pkg catalog.Package) bool {
	plan, change := &p.plan, p.request.Change
	if change != api.ChangePin { // a pin by hand adds a reason, and stays if the patterns of tags change
		pkg.Pin = p.settings.PinOf(pkg)
	}
	if !change.Affects(pkg) {
		return true
	}
	if len(p.token.Products) > 0 && !p.token.MayChange(pkg.Product) {
		plan.Forbidden++
		return true
	}
	if change.Deletes() && pkg.Pin != "" {
		if plan.Pinned++; len(plan.Kept) < api.PlannedListed {
			plan.Kept = append(plan.Kept, pkg)
		}
		return true
	}
	if len(plan.Packages) == p.request.Query.Limit {
		plan.More = true
		return false
	}
	plan.Packages = append(plan.Packages, pkg.ID)
	if len(plan.Listed) < api.PlannedListed {
		plan.Listed = append(plan.Listed, pkg)
	}
	return true
}

// filterOf returns the conditions of a query that the catalog checks.
func filterOf(q api.PackagesQuery) view.PackageFilter {
	return view.PackageFilter{Product: q.Product, Version: q.Version, State: q.State, Labels: q.Labels, By: q.By,
		Since: q.Since, Until: q.Until, BuiltBefore: q.BuiltBefore, LargerThan: q.LargerThan, Search: q.Search}
}

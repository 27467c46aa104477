package packages

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// PlanPackages selects packages for a change. It omits packages that the change does not affect, and packages that the
// caller may not change. A deletion omits the packages that the deletion planner keeps.
func (s *Service) PlanPackages(ctx context.Context, r api.PlanRequest) (api.PackagesPlan, error) {
	if err := r.Validate(); err != nil {
		return api.PackagesPlan{}, err
	}
	r.Query.Limit = cmp.Or(r.Query.Limit, api.MaxPlanned)
	r.Listed = cmp.Or(r.Listed, api.PlannedListed)
	out := api.PackagesPlan{Packages: []catalog.PackageID{}, Kept: []catalog.Package{}, BuiltBefore: r.Query.BuiltBefore, KnowsFilters: r.Query.HasNewFilters()}
	var err error
	if r.Change.Deletes() {
		err = s.planDeletion(ctx, r, &out)
	} else {
		err = s.planChange(ctx, r, &out)
	}
	if err != nil {
		return out, err
	}
	out.Listed, err = s.firstRows(out.Packages, r.Listed)
	return out, err
}

func (s *Service) planChange(ctx context.Context, r api.PlanRequest, out *api.PackagesPlan) error {
	pins := s.fsm.Pins(s.fsm.Settings())
	for pkg, err := range s.selected(ctx, r) {
		if err == nil && r.Change == api.ChangeUnpin { // pinning also applies to these, because a manual pin adds a reason
			pkg.Pin, err = pins.Of(pkg)
		}
		if err != nil {
			return err
		}
		if !isChangeable(ctx, r.Change, pkg, out) {
			continue
		}
		if len(out.Packages) == r.Query.Limit {
			out.More = true
			break
		}
		out.Packages = append(out.Packages, pkg.ID)
	}
	return nil
}

// selected returns the packages that a request names or selects, the newest first.
func (s *Service) selected(ctx context.Context, r api.PlanRequest) iter.Seq2[catalog.Package, error] {
	readable := s.fsm.Within(catalog.Scope{Products: access.ScopeOf(ctx).Products})
	if len(r.Packages) == 0 {
		filter, err := filterOf(readable, r.Query)
		if err != nil {
			return func(yield func(catalog.Package, error) bool) { yield(catalog.Package{}, err) }
		}
		return readable.EachPackage(ctx, filter, r.Query.Before)
	}
	ids := slices.Compact(slices.Sorted(slices.Values(r.Packages)))
	return func(yield func(catalog.Package, error) bool) {
		for _, id := range slices.Backward(ids) {
			if !yield(readable.Package(id)) {
				return
			}
		}
	}
}

// isChangeable reports whether a change affects a package, and the caller may make it. It counts forbidden packages in out.
func isChangeable(ctx context.Context, change api.Change, pkg catalog.Package, out *api.PackagesPlan) bool {
	if !change.Affects(pkg) {
		return false
	}
	token := access.CallerOf(ctx).Token
	if len(token.Products) > 0 && !token.MayChange(pkg.Product) {
		out.Forbidden++
		return false
	}
	return true
}

// firstRows returns the packages that a plan lists with their data.
func (s *Service) firstRows(ids []catalog.PackageID, limit int) ([]catalog.Package, error) {
	rows := []catalog.Package{}
	for _, id := range ids[:min(len(ids), limit)] {
		p, err := s.fsm.Package(id)
		if err != nil {
			return nil, err
		}
		p.Findings = nil
		rows = append(rows, p)
	}
	return rows, s.prepareRows(rows)
}

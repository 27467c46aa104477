package packages

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/node/internal/packages/deletion"
)

// planDeletion fills out for a deletion or a purge.
func (s *Service) planDeletion(ctx context.Context, r api.PlanRequest, out *api.PackagesPlan) error {
	mode := deletion.Cleanup
	if r.ByID() {
		mode = deletion.ByID
	}
	plan := deletion.NewPlan(s.fsm, mode)
	defer plan.Close()
	if err := s.decideSelected(ctx, r, plan, out); err != nil {
		return err
	}
	if err := s.addProtected(ctx, plan, r.Listed, out); err != nil {
		return err
	}
	out.Packages = append(out.Packages, plan.Removed()...)
	if len(out.Packages) == 0 {
		return nil
	}
	if r.Change == api.ChangePurge {
		if err := s.addPurgeLimits(ctx, r.Listed, out); err != nil {
			return err
		}
	}
	return s.addEffects(ctx, plan, r.Listed, out)
}

// decideSelected adds the selected packages to a plan until it removes as many as the request allows. Kept packages do not count, or
// repeating a limited request might never get past them.
func (s *Service) decideSelected(ctx context.Context, r api.PlanRequest, plan *deletion.Plan, out *api.PackagesPlan) error {
	removed := 0
	for pkg, err := range s.selected(ctx, r) {
		if err != nil {
			return err
		}
		if !isChangeable(ctx, r.Change, pkg, out) {
			continue
		}
		d, err := plan.Examine(s.earlyUnpins.addTo(pkg))
		if err != nil {
			return err
		}
		if !d.Keep && removed == r.Query.Limit {
			err := plan.Decide(ctx)
			removed = len(plan.Removed())
			out.More = removed == r.Query.Limit
			if err != nil || out.More {
				return err
			}
		}
		plan.Add(d)
		if !d.Keep {
			removed++
		}
	}
	return plan.Decide(ctx)
}

// addProtected describes the protected packages of a plan, whether it keeps them or not.
func (s *Service) addProtected(ctx context.Context, plan *deletion.Plan, listed int, out *api.PackagesPlan) (err error) {
	var kept []*deletion.Decision
	var keptIDs []catalog.PackageID
	for _, d := range plan.Decisions() {
		switch {
		case d.Keep:
			kept, keptIDs = append(kept, d), append(keptIDs, d.ID)
		case d.AffectsReleases():
			protection, err := describeProtection(ctx, plan, d)
			if err != nil {
				return err
			}
			out.Overridden = append(out.Overridden, protection)
		}
	}
	out.Pinned = len(kept)
	out.Kept, err = s.firstRows(keptIDs, listed)
	for i := 0; err == nil && i < len(out.Kept); i++ {
		out.Kept[i].Pin, err = plan.Reason(kept[i], access.ScopeOf(ctx))
	}
	return err
}

// addEffects adds the space that a deletion frees, and the files that other packages lose.
func (s *Service) addEffects(ctx context.Context, plan *deletion.Plan, listed int, out *api.PackagesPlan) error {
	freed, shared, err := s.fsm.FreedBy(ctx, out.Packages)
	if err != nil {
		return err
	}
	losses := plan.Needs().Losses()
	out.Freed, out.Shared, out.Harmed = freed.Bytes, shared.Bytes, len(losses)
	for _, l := range losses[:min(len(losses), listed)] {
		p, err := s.fsm.Package(l.Package)
		if err != nil {
			return err
		}
		if access.ScopeOf(ctx).Products.Excludes(p.Product) { // Harmed still counts it
			continue
		}
		out.Losses = append(out.Losses, api.Loss{Package: p.ID, Product: p.Product, Version: p.Version, File: l.Name, Sources: l.Sources, More: l.More, From: l.Provider})
	}
	return nil
}

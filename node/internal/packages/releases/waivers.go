package releases

import (
	"context"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/validate/exempt"
)

// Validation, notifications and crash reports apply a product's acceptances to single packages. They match files as the release check
// does, but don't compare versions. So only the release check notices that an accepted gap was fixed and has returned.

// WaiversOf reads the acceptances of a product. It returns nil if there are none, or if the product is outside the caller's scope. The
// result is valid until ctx ends, and is not safe for concurrent use.
func (s *Service) WaiversOf(ctx context.Context, product string) (exempt.Waivers, error) {
	allowed := access.ScopeOf(ctx).Products
	if len(allowed) > 0 && !slices.Contains(allowed, product) {
		return nil, nil
	}
	accepted, err := s.acceptancesOf(ctx, product)
	if err != nil || accepted.isEmpty() {
		return nil, err
	}
	return func(p catalog.Package, files []catalog.File) (map[string]bool, error) {
		accepted.ancestry.assumePushed(p)
		programs := newContent(p, files).programs()
		waived := accepted.waived(p.Version, programs)
		paths := map[string]bool{}
		for _, g := range programs {
			if g.debugPart() != nil {
				continue
			}
			for _, part := range g.parts { // the slices of a universal binary are separate programs with one path
				otherSlices, seen := paths[part.path]
				paths[part.path] = waived[g] && (otherSlices || !seen)
			}
		}
		return paths, accepted.ancestry.err
	}, nil
}

// WaivedFiles lets a client apply the acceptances to files that it has not pushed yet.
func (s *Service) WaivedFiles(ctx context.Context, q api.WaivedRequest) (api.WaivedFiles, error) {
	if err := checkRequest(api.ReleaseRequest{Product: q.Product, Version: q.Version, Shipped: q.Files}); err != nil {
		return api.WaivedFiles{}, errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	s.behind(ctx) // waits for the catalog to catch up, because another node may have just stored an acceptance
	out := api.WaivedFiles{Paths: []string{}}
	waivers, err := s.WaiversOf(ctx, q.Product)
	if waivers == nil {
		return out, err
	}
	done, err := s.acquireCheckSlot(ctx)
	if err != nil {
		return out, err
	}
	defer done()
	paths, err := waivers(catalog.Package{Product: q.Product, Version: q.Version, Labels: q.Labels}, q.Files)
	for _, f := range q.Files {
		if paths[f.Path] {
			out.Paths = append(out.Paths, f.Path)
		}
	}
	return out, err
}

func (s *Service) acceptancesOf(ctx context.Context, product string) (acceptanceIndex, error) {
	all, err := s.fsm.Acceptances(product)
	return newAcceptanceIndex(all, s.newAncestry(ctx, product, all)), err
}

// waived returns those programs of a package that have no line information, and an acceptance for that gap.
func (x acceptanceIndex) waived(version string, programs []*program) map[*program]bool {
	if x.isEmpty() {
		return nil
	}
	r := newReport(api.ReleaseRequest{Version: version}, x)
	for _, g := range programs {
		r.names[foldPattern(g.main.name)] = true
	}
	r.markPresent(programs)
	r.beginAssignment(programs)
	waived := map[*program]bool{}
	for _, g := range programs {
		waived[g] = g.debugPart() == nil && r.acceptanceOf(g.linesGap(), g.main.name) != nil
	}
	return waived
}

// linesGap returns the gap that a program has if it lacks line information.
func (g *program) linesGap() gap {
	x := g.gap(api.GapNoLines)
	if g.main.id == "" {
		x.kind = api.GapNoID
	}
	x.pkg = g.main.from.ID
	return x
}

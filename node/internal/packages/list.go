package packages

import (
	"cmp"
	"context"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/internal/packages/releases"
	"symkeep/raftfsm/view"
)

// listTime limits how long one request searches for packages, and how long it counts them.
const listTime = 150 * time.Millisecond

const defaultPage, maxPage = 50, 500

// ListPackages returns one page of packages, the newest first. A page has fewer packages than requested if it is the last
// one, or if the search took too long because few packages match.
func (s *Service) ListPackages(ctx context.Context, q api.PackagesQuery) (api.PackagesPage, error) {
	limit := min(cmp.Or(q.Limit, defaultPage), maxPage)
	filter, err := filterOf(s.views(ctx), q)
	if err != nil {
		return api.PackagesPage{}, err
	}
	ps, next, began := []catalog.Package{}, q.Before, time.Now()
	for {
		// Search for one more package than requested, to know whether there is a next page.
		found, end, err := s.views(ctx).Packages(filter, next, limit+1-len(ps))
		if err != nil {
			return api.PackagesPage{}, err
		}
		ps, next = append(ps, found...), end
		if next == "" || len(ps) > limit || time.Since(began) > listTime || ctx.Err() != nil {
			break
		}
	}
	if len(ps) > limit {
		ps, next = ps[:limit], ps[limit-1].ID
	}
	if err := s.describeListed(ctx, ps, q); err != nil {
		return api.PackagesPage{}, err
	}
	page := api.PackagesPage{Packages: ps, Next: string(next), DeletedSince: q.DeletedSince, KnowsFilters: q.HasNewFilters()}
	if err := s.addTotal(ctx, &page, q, filter); err != nil || len(ps) > 0 {
		return page, err
	}
	page.ClosestProduct, err = s.closestProduct(ctx, q.Product)
	return page, err
}

// describeListed adds to rows of the catalog what a query asks for.
func (s *Service) describeListed(ctx context.Context, ps []catalog.Package, q api.PackagesQuery) error {
	err := s.prepareRows(ps)
	if err == nil && q.Failure {
		err = s.describeFailures(ctx, ps)
	}
	for i := 0; err == nil && q.Platforms && i < len(ps); i++ {
		ps[i].Platforms, err = releases.Platforms(s.fsm, ps[i])
	}
	return err
}

// addTotal counts the packages on all pages.
func (s *Service) addTotal(ctx context.Context, page *api.PackagesPage, q api.PackagesQuery, filter view.PackageFilter) error {
	if q.Before == "" && page.Next == "" {
		page.Total = new(len(page.Packages))
		return nil
	}
	count, known, err := s.views(ctx).CountPackages(filter)
	if known {
		page.Total = &count
	}
	if err != nil || known || !q.Count {
		return err
	}
	var next catalog.PackageID
	for began := time.Now(); ; {
		var found []catalog.Package
		if found, next, err = s.views(ctx).Packages(filter, next, maxPage); err != nil {
			return err
		}
		count += len(found)
		if next == "" || time.Since(began) > listTime {
			page.Total, page.TotalIsPartial = &count, next != ""
			return nil
		}
	}
}

// filterOf returns the conditions of a query that the catalog checks.
func filterOf(views view.Views, q api.PackagesQuery) (filter view.PackageFilter, err error) {
	filter = view.PackageFilter{Product: q.Product, Version: q.Version, State: q.State, Labels: q.Labels, By: q.By,
		Since: q.Since, Until: q.Until, BuiltBefore: q.BuiltBefore, LargerThan: q.LargerThan, Search: q.Search, DeletedSince: q.DeletedSince,
		UsedSince: q.UsedSince, UnusedSince: q.UnusedSince, Pinned: q.Pinned, ExactProduct: q.ExactProduct, NoRefused: q.State == ""}
	if q.Contains != "" {
		filter.Contains, err = views.MatchFiles(q.Contains)
	}
	return filter, err
}

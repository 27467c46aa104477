package releases

import (
	"context"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
)

const (
	cheapWork  = 100         // as in selection.work; such a check is not cached
	checkedAge = time.Minute // other products, upstreams and lost files change a result too
)

// A checkedRow caches the check of the latest version of a product.
type checkedRow struct {
	api.ReleaseSummary
	changes  int    // as in product
	accepted uint64 // as in schema.ProductRow
	at       time.Time
}

// isCurrent reports whether a cached result is recent, and no package or acceptance has changed since. c may be nil.
func (c *checkedRow) isCurrent(changes int, accepted uint64) bool {
	if c == nil {
		return false
	}
	return c.changes == changes && c.accepted == accepted && time.Since(c.at) < checkedAge
}

// latestWithNewGaps checks the latest version of every product, and returns those with new gaps, most recently pushed first.
func (s *Service) latestWithNewGaps(ctx context.Context) (rows []api.ReleaseSummary, err error) {
	var names []string
	err = s.withProducts(ctx, func(products map[string]*product) error {
		return eachListed(products, api.ReleasesQuery{}, func(r listRow) { names = append(names, r.product.name) })
	})
	for _, name := range names {
		row, err := s.checkLatest(ctx, name)
		if err != nil {
			return nil, err
		}
		if row.NewGaps > 0 {
			rows = append(rows, row)
		}
	}
	return rows, err
}

// checkLatest checks the latest version of a product and returns the summary. Expensive results are cached for unscoped callers.
// The summary is empty for an imported version, and for one without a good package, whose failures unfixedPushes reports.
func (s *Service) checkLatest(ctx context.Context, name string) (api.ReleaseSummary, error) {
	stored, err := s.fsm.ProductRow(name)
	if err != nil {
		return api.ReleaseSummary{}, err
	}
	row := checkedRow{accepted: stored.Accepted, at: time.Now()}
	useCache := !access.ScopeOf(ctx).Limited()
	var selected selection
	err = s.withLineage(ctx, name, func(l *lineage) {
		p := l.product
		if useCache && p.checked.isCurrent(p.changes, stored.Accepted) {
			row = *p.checked
			return
		}
		latest := p.latest()
		imported := latest.pushes[0].opened == 0
		if latest.isGood() && !imported {
			row.ReleaseSummary = listRow{p, latest}.summary()
			row.changes = p.changes
			selected = l.selection(latest)
		}
	})
	if err != nil || selected == nil {
		return row.ReleaseSummary, err
	}
	known, err := s.recordsOf(ctx, name)
	if err == nil {
		err = s.checkRow(ctx, &row.ReleaseSummary, selected, known)
	}
	if err == nil && useCache && selected.work() > cheapWork {
		err = s.withProduct(ctx, name, func(p *product) { p.checked = &row })
	}
	return row.ReleaseSummary, err
}

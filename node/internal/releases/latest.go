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

// withNewGaps returns the latest version of each product if it has new gaps, the latest push first.
func (s *Service) withNewGaps(ctx context.Context) (rows []api.ReleaseSummary, err error) {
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

// checkLatest leaves a version without a good package unchecked, because unfixedPushes has its failures. It also skips imports.
func (s *Service) checkLatest(ctx context.Context, name string) (api.ReleaseSummary, error) {
	stored, err := s.fsm.ProductRow(name)
	if err != nil {
		return api.ReleaseSummary{}, err
	}
	row, shared := checkedRow{accepted: stored.Accepted, at: time.Now()}, !access.ScopeOf(ctx).Limited()
	var selected selection
	err = s.withLineage(ctx, name, func(l *lineage) {
		p := l.product
		if c := p.checked; shared && c != nil && c.changes == p.changes && c.accepted == row.accepted && time.Since(c.at) < checkedAge {
			row = *c
		} else if r := (listRow{p, p.latest()}); r.version.isGood() && r.version.pushes[0].opened > 0 {
			row.ReleaseSummary, row.changes, selected = r.summary(), p.changes, l.selection(r.version)
		}
	})
	if err != nil || selected == nil {
		return row.ReleaseSummary, err
	}
	known, err := s.recordsOf(ctx, name)
	if err == nil {
		err = s.checkRow(ctx, &row.ReleaseSummary, selected, known)
	}
	if err == nil && shared && selected.work() > cheapWork {
		err = s.withProduct(ctx, name, func(p *product) { p.checked = &row })
	}
	return row.ReleaseSummary, err
}

package retention

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// Special values of decision.lifetime, in ascending order. All real durations lie between the first two.
const (
	expired        time.Duration = -1
	untilDisplaced time.Duration = math.MaxInt64 - 1 // kept by last= until newer builds are pushed
	forever        time.Duration = math.MaxInt64
)

// forecast makes a plan, and adds to out what the rules delete now and later.
func (s *Service) forecast(ctx context.Context, settings catalog.Settings, out *api.Retention) (*plan, error) {
	p, err := s.makePlan(ctx, settings)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	notice, err := s.countKept(p, settings)
	if err != nil {
		return nil, err
	}
	if notice.Kept != nil {
		out.Warnings = append(out.Warnings, render.KeptNotice(*notice.Kept))
	}
	exact, err := s.extendLifetimes(ctx, p)
	if err != nil {
		return nil, err
	}
	out.Forecast = &api.RetentionForecast{Estimate: !exact}
	products := map[string]*api.RetentionForecast{}
	for _, e := range p.entries {
		if products[e.product] == nil {
			products[e.product] = &api.RetentionForecast{Product: e.product}
		}
		e.countIn(out.Forecast)
		e.countIn(products[e.product])
	}
	for _, name := range slices.Sorted(maps.Keys(products)) {
		if deletionCount(*products[name]) > 0 {
			out.ByProduct = append(out.ByProduct, *products[name])
		}
	}
	out.Warnings = slices.Concat(out.Warnings, p.warnings(settings.Retention), lossWarnings(out))
	return p, nil
}

// maxForecastFiles limits the files that a forecast traces in addition to those that are deleted now. Almost every package expires
// some day, so an exact forecast would read the whole catalog.
const maxForecastFiles = 2000

// extendLifetimes raises the lifetimes in a plan, so that a needed package lasts as long as the packages that need it. If the result is
// not exact, that holds only for the packages that the rules would delete now.
func (s *Service) extendLifetimes(ctx context.Context, p *plan) (exact bool, err error) {
	lifetimes := map[catalog.PackageID]time.Duration{}
	files := 0
	for _, e := range p.entries {
		if e.lifetime == forever {
			continue
		}
		lifetimes[e.id] = e.lifetime
		if !e.delete {
			files += e.files
		}
	}
	exact = files <= maxForecastFiles
	if exact && files > 0 {
		err = s.fsm.ExtendLifetimes(ctx, p.Needs(), lifetimes)
	} else {
		p.Needs().Extend(lifetimes)
	}
	for _, e := range p.entries {
		if lifetime, expires := lifetimes[e.id]; expires && !e.delete {
			e.lifetime = lifetime
		}
	}
	return exact, err
}

// daysLeft returns the days until a kept package expires by age, rounded up. It returns 0 for all other packages.
func (d decision) daysLeft() int {
	if d.delete || d.lifetime >= untilDisplaced {
		return 0
	}
	return wholeDays(d.lifetime-1) + 1
}

// countIn adds the package to a forecast, counting it as pinned, deleted now, deleted once newer builds exist, or expiring by age.
func (e *entry) countIn(f *api.RetentionForecast) {
	f.Packages++
	switch left := e.daysLeft(); {
	case e.protection.Pin != "":
		f.Pinned++
	case e.delete:
		f.Delete++
	case e.lifetime == untilDisplaced:
		f.Displace++
	case left > 0:
		if f.Expire == 0 || left < f.FirstDays {
			f.FirstDays = left
		}
		f.LastDays = max(f.LastDays, left)
		f.Expire++
	}
}

// deletionCount returns how many packages the rules delete, now or later.
func deletionCount(f api.RetentionForecast) int { return f.Delete + f.Expire + f.Displace }

// lossWarnings points out deletions that probably include symbols of shipped software.
func lossWarnings(out *api.Retention) []string {
	var unpinned []string
	for _, f := range out.ByProduct {
		if f.Pinned == 0 && f.Product != catalog.SystemProduct {
			unpinned = append(unpinned, f.Product)
		}
	}
	if len(unpinned) == 0 {
		return nil
	}
	text := "the rules delete packages from " + render.FirstOf(unpinned, 20) + ", where nothing is pinned"
	return []string{out.Advisories.Add(text, remedy.PinReleases.With())}
}

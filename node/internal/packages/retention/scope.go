package retention

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// Scoped is a Service that also answers scoped tokens, which may see how the rules affect their products. It builds their responses
// from scratch, because the warnings and totals of the usual ones are about all products.
type Scoped struct{ *Service }

// ShowRetention is Service.ShowRetention within the scope of a request.
func (s Scoped) ShowRetention(ctx context.Context) (api.Retention, error) {
	scope := access.ScopeOf(ctx)
	if len(scope.Products) == 0 {
		return s.Service.ShowRetention(ctx)
	}
	return s.describeWithin(ctx, scope, s.fsm.Settings())
}

// PreviewRetention is Service.PreviewRetention within the scope of a request.
func (s Scoped) PreviewRetention(ctx context.Context, r api.RetentionRequest) (api.RetentionPreview, error) {
	scope := access.ScopeOf(ctx)
	if len(scope.Products) == 0 {
		return s.Service.PreviewRetention(ctx, r)
	}
	if r.UnpinOtherTags || r.Limit < 0 {
		return api.RetentionPreview{}, errmsg.Errorf(catalog.ErrInvalid, "a scoped token can only preview rules and tag patterns, with a limit of 0 or more")
	}
	settings, err := s.Changed(s.fsm.Settings(), r)
	if err != nil {
		return api.RetentionPreview{}, err
	}
	return s.previewWithin(ctx, scope, settings, cmp.Or(r.Limit, listedUsual))
}

func (s *Service) describeWithin(ctx context.Context, scope catalog.Scope, settings catalog.Settings) (api.Retention, error) {
	concernsOthers := func(r catalog.RetentionRule) bool {
		return r.Product != "" && !slices.ContainsFunc(scope.Products, catalog.NewPattern(r.Product).Match)
	}
	settings.Retention = slices.DeleteFunc(slices.Clone(settings.Retention), concernsOthers)
	all, err := s.describe(ctx, settings)
	rounds := catalog.RetentionRounds{Next: all.Next}
	return api.Retention{
		Rules: all.Rules, PinTags: all.PinTags, InvalidPinTags: all.InvalidPinTags, InactivePinTags: all.InactivePinTags,
		Paused: all.Paused, RetentionRounds: rounds,
	}, err
}

func (s *Service) previewWithin(ctx context.Context, scope catalog.Scope, settings catalog.Settings, limit int) (api.RetentionPreview, error) {
	out := api.RetentionPreview{Listed: []api.RetentionDecision{}, ByRule: make([]api.RetentionCount, len(settings.Retention)+1)}
	visible, err := s.describeWithin(ctx, scope, settings)
	if err != nil {
		return out, err
	}
	p, err := s.makePlan(ctx, settings)
	if err != nil {
		return out, err
	}
	defer p.Close()
	exact, err := s.extendLifetimes(ctx, p)
	if err != nil {
		return out, err
	}
	p.entries = slices.DeleteFunc(p.entries, func(e *entry) bool { return scope.Products.Excludes(e.product) })
	visible.Forecast = &api.RetentionForecast{Estimate: !exact}
	var deleted []catalog.PackageID
	for _, e := range p.entries {
		e.countIn(visible.Forecast)
		if e.delete {
			deleted = append(deleted, e.id)
		}
		if !e.protection.Keep {
			continue
		}
		if e.why, err = p.Reason(e.protection, scope); err != nil {
			return out, fmt.Errorf("package %s: %w", e.id, err)
		}
	}
	for _, rule := range settings.Retention { // fill finds them by their position among all rules
		out.Rules = append(out.Rules, rule.String())
	}
	p.fill(&out, limit)
	out.Retention = visible
	out.ByRule = slices.DeleteFunc(out.ByRule, func(c api.RetentionCount) bool { return c.Rule != "" && !slices.Contains(visible.Rules, c.Rule) })
	freed, shared, err := s.fsm.FreedBy(ctx, deleted)
	out.Freed, out.Shared = freed.Bytes, shared.Bytes
	return out, err
}

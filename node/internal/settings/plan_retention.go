package settings

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/internal/packages/retention"
)

func (p *planner) readRetention(texts []string) {
	if !p.hasRoom("retention", len(texts), catalog.MaxRetentionRules) {
		return
	}
	stored := storedEntries(p.old.Retention, catalog.RetentionRule.String)
	var rules []catalog.RetentionRule
	for i, text := range texts {
		if rule, isStored := stored[textOf(text)]; isStored {
			rules = append(rules, rule)
			continue
		}
		changed, err := p.Retention.Changed(p.old.Settings, api.RetentionRequest{Rules: &[]string{text}})
		if p.ok(entryPath("retention", i), err) {
			rules = append(rules, changed.Retention...)
		}
	}
	p.validate("retention", catalog.Settings{Retention: rules})
	p.next.Retention = rules
}

func (p *planner) retentionEffects(ctx context.Context) []string {
	if !retention.MayDeleteMore(p.old.Retention, p.next.Retention) {
		return nil
	}
	forecast, warnings, err := p.Retention.Forecast(ctx, p.next.Settings)
	p.err = cmp.Or(p.err, err)
	p.Warnings = append(p.Warnings, warnings...)
	return []string{"the rules may delete more than before. " + forecast}
}

func (p *planner) readPinTags(patterns []string) {
	changed, err := p.Retention.Changed(p.old.Settings, api.RetentionRequest{PinTags: &patterns})
	if p.ok("pin-tags", err) {
		p.next.PinTags, p.next.FormerPinTags = changed.PinTags, changed.FormerPinTags
	}
}

func pinTagEffects(old, next catalog.Settings) []string {
	patterns := retention.UnprotectedTags(old, next)
	if len(patterns) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("retention may delete future builds that %s would have pinned; stored packages stay pinned, "+
		"unless you run `symkeep retention set --unpin-other-tags`", strings.Join(patterns, ", "))}
}

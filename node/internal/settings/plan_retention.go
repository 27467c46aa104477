package settings

import (
	"cmp"
	"context"
	"fmt"
	"slices"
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

// activePinTags omits the inactive exclusions. So a file that lists one differs from the cluster, and applying it activates the exclusion.
func activePinTags(s catalog.Settings) []string {
	inactive := s.InactiveExclusions()
	return catalog.ParsePinTags(slices.DeleteFunc(s.PinTagList(), func(entry string) bool { return slices.Contains(inactive, entry) }))
}

func (p *planner) readPinTags(ctx context.Context, patterns []string) {
	changed, err := p.Retention.Changed(p.old.Settings, api.RetentionRequest{PinTags: &patterns})
	if !p.ok("pin-tags", err) {
		return
	}
	p.next.PinTags, p.next.ExcludedTags, p.next.FormerPinTags = changed.PinTags, changed.ExcludedTags, changed.FormerPinTags
	warnings, err := p.Retention.PatternWarnings(ctx, p.old.Settings, changed)
	p.err = cmp.Or(p.err, err)
	for _, warning := range warnings {
		p.warn("pin-tags", warning)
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

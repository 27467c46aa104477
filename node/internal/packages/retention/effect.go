package retention

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// Forecast describes what the rules in settings would delete, now and later, and returns the warnings about them.
func (s *Service) Forecast(ctx context.Context, settings catalog.Settings) (effect string, warnings []string, err error) {
	out, err := s.describe(ctx, settings)
	if err != nil {
		return "", nil, err
	}
	if _, err := s.forecast(ctx, settings, &out); err != nil {
		return "", nil, err
	}
	now := fmt.Sprintf("%s of %s will be deleted in the next run.", render.Number(out.Forecast.Delete), render.Count(out.Forecast.Packages, "good package"))
	sentences := append([]string{now}, render.LaterExpiry(*out.Forecast)...)
	var products []string
	for _, f := range out.ByProduct {
		products = append(products, f.Product)
	}
	if len(products) > 0 {
		sentences = append(sentences, "This affects "+render.FirstOf(products, 20)+".")
	}
	return strings.Join(sentences, " "), out.Warnings, nil
}

// MayDeleteMore reports whether the next rules may delete a package that the old ones keep, including a package that is pushed later.
// It is false only if that is certain.
func MayDeleteMore(old, next []catalog.RetentionRule) bool {
	for i, rule := range next {
		if rule.Forever {
			continue
		}
		at := slices.IndexFunc(old, func(o catalog.RetentionRule) bool { return filtersOf(o) == filtersOf(rule) })
		if at < 0 || !keepsAtLeast(rule, old[at]) {
			return true
		}
		// The rule also gets the packages of the earlier rules that no longer come first.
		for _, earlier := range old[:at] {
			comesFirst := slices.ContainsFunc(next[:i], func(n catalog.RetentionRule) bool { return n.Hides(earlier) })
			if !comesFirst && !haveOtherProducts(earlier, rule) {
				return true
			}
		}
	}
	return false
}

func filtersOf(r catalog.RetentionRule) catalog.RetentionRule {
	r.Last, r.Days, r.Used, r.Forever = 0, 0, 0, false
	return r
}

func keepsAtLeast(next, old catalog.RetentionRule) bool {
	return !old.Forever && next.Last >= old.Last && next.Days >= old.Days && next.Used >= old.Used
}

func haveOtherProducts(a, b catalog.RetentionRule) bool {
	isName := func(pattern string) bool { return pattern != "" && catalog.NewPattern(pattern).IsExact() }
	return isName(a.Product) && isName(b.Product) && a.Product != b.Product
}

// UnprotectedTags returns the old pin tag patterns whose future builds the next rules may delete.
func UnprotectedTags(old, next catalog.Settings) []string {
	if !MayDeleteMore(nil, next.Retention) {
		return nil
	}
	excludesMore := slices.ContainsFunc(next.ExcludedTags, func(pattern string) bool { return !old.ExcludesTag(pattern) })
	isCovered := func(entry string) bool {
		// A pattern is matched as plain text, so only a * can match a * in it.
		return catalog.IsTagExclusion(entry) || !excludesMore && next.PinsTag(strings.TrimSpace(entry))
	}
	return slices.DeleteFunc(old.PinTagList(), isCovered)
}

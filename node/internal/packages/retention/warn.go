package retention

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm/view"
)

const (
	largeBuild     = 50 // packages; a build with more probably has a version that never changes
	maxLargeBuilds = 5  // that a preview warns about
)

// ruleWarnings describes the rules that decide nothing.
func (s *Service) ruleWarnings(ctx context.Context, rules []catalog.RetentionRule) (warnings []string, err error) {
	for i, r := range rules {
		var text string
		if hiding := slices.IndexFunc(rules[:i], func(earlier catalog.RetentionRule) bool { return earlier.Hides(r) }); hiding >= 0 {
			text = fmt.Sprintf("can never apply, because rule %d (%s) matches the same packages first; reorder or combine them", hiding+1, rules[hiding])
		} else if text, err = s.mismatch(ctx, r); err != nil {
			return nil, err
		}
		if text != "" {
			warnings = append(warnings, fmt.Sprintf("rule %d (%s) %s", i+1, r, text))
		}
	}
	return warnings, nil
}

// mismatch says why a rule applies to no good package. It returns "" if the rule applies to one, or is meant for all.
func (s *Service) mismatch(ctx context.Context, r catalog.RetentionRule) (string, error) {
	const advice = "; check the spelling and capitalization"
	if r == (catalog.RetentionRule{Product: catalog.SystemProduct, Forever: true}) {
		return "", nil // earlier versions advised this rule
	}
	filter := view.PackageFilter{State: catalog.StateGood, Product: r.Product, Labels: map[string]string{}}
	if !r.Forever { // a new server has nothing to match yet, but a misspelled rule that protects packages is always worth a warning
		if found, err := s.anyPackage(ctx, view.PackageFilter{State: catalog.StateGood}); err != nil || !found {
			return "", err
		}
	}
	if strings.Trim(r.Product, "*") != "" {
		if found, err := s.anyPackage(ctx, filter); err != nil || !found {
			return "matches no product" + advice, err
		}
	}
	if strings.Trim(r.Branch, "*") != "" {
		filter.Labels[catalog.LabelBranch] = r.Branch
		if found, err := s.anyPackage(ctx, filter); err != nil || !found {
			return "matches no package, because none was built from this branch" + advice, err
		}
	}
	onlyPullRequests := r.Version == "" && maps.Equal(r.Labels.Patterns(), map[string]string{catalog.LabelChange: "*"})
	if onlyPullRequests {
		return "", nil // the rule itself may have deleted all of them
	}
	if r.Version != "" || r.Labels != "" {
		filter.Version = r.Version
		maps.Copy(filter.Labels, r.Labels.Patterns())
		found, err := s.anyPackage(ctx, filter)
		if err != nil || !found {
			return "matches no package, because of its version or label filter" + advice, err
		}
	}
	return "", nil
}

func (s *Service) anyPackage(ctx context.Context, filter view.PackageFilter) (bool, error) {
	for before := catalog.PackageID(""); ; {
		page, next, err := s.fsm.Packages(filter, before, 1)
		if err = cmp.Or(err, ctx.Err()); err != nil || len(page) > 0 || next == "" {
			return len(page) > 0, err
		}
		before = next
	}
}

// warnings describes why the rules probably keep more than their author means.
func (p *plan) warnings(rules []catalog.RetentionRule) (warnings []string) {
	warnings = p.largeReleases()
	sizes := map[build]int{}
	var large []build
	for _, e := range p.entries {
		if e.rule < 0 || rules[e.rule].Last == 0 || e.uploaded { // sym_upload makes a package of each file
			continue
		}
		if sizes[e.build]++; sizes[e.build] == largeBuild+1 {
			large = append(large, e.build)
		}
	}
	for _, b := range large[:min(len(large), maxLargeBuilds)] {
		warnings = append(warnings, fmt.Sprintf("%d packages of %s %s count as one build, because they have the same branch, version and commit; "+
			"last= keeps or deletes them together, so push each build with its own version or commit label", sizes[b], b.product, b.version))
	}
	return warnings
}

// largeReleases warns about the first versions with very many pinned packages.
func (p *plan) largeReleases() (warnings []string) {
	type release struct{ product, version string }
	sizes := map[release]int{}
	var large []release
	for _, e := range p.entries {
		if e.rule >= 0 || e.uploaded || e.protection.Pin == "" {
			continue
		}
		r := release{e.product, catalog.VersionKey(e.product, e.version)}
		sizes[r]++
		if sizes[r] == catalog.LargeRelease+1 {
			large = append(large, r)
		}
	}
	for _, r := range large[:min(len(large), maxLargeBuilds)] {
		warnings = append(warnings, render.LargeRelease(r.product, r.version, sizes[r]))
	}
	return warnings
}

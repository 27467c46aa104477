// Package retention deletes packages that the retention rules no longer keep. The leader applies the rules once a day, and
// keeps packages whose files other packages need. Deleted packages can be restored for some time, like packages that a person has deleted.
package retention

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
)

// listedUsual is the number of packages that a preview lists by default.
const listedUsual = 1000

// A Service shows, changes and applies the rules. It is safe for concurrent use.
type Service struct {
	fsm     *raftfsm.FSM
	cluster cluster.Client
	audit   *audit.Log
	log     *slog.Logger
	uses    uses
}

// New returns a Service.
func New(fsm *raftfsm.FSM, c cluster.Client, auditLog *audit.Log, log *slog.Logger) *Service {
	return &Service{fsm: fsm, cluster: c, audit: auditLog, log: log, uses: uses{packages: map[catalog.PackageID]bool{}}}
}

// ShowRetention returns the rules of the cluster, and the last and the next round.
func (s *Service) ShowRetention(ctx context.Context) (api.Retention, error) {
	return s.describe(ctx, s.fsm.Settings())
}

func (s *Service) describe(ctx context.Context, settings catalog.Settings) (r api.Retention, err error) {
	r = api.Retention{Rules: []string{}, PinTags: slices.DeleteFunc(slices.Clone(settings.PinTags), isNoTag), RetentionRounds: s.fsm.RetentionRounds()}
	if len(s.fsm.Settings().Retention) == 0 {
		r.Next = time.Time{} // the leader updates it only while there are rules
	}
	for _, rule := range settings.Retention {
		r.Rules = append(r.Rules, rule.String())
	}
	if r.PinTags == nil {
		r.PinTags = catalog.DefaultPinTags
	}
	r.Warnings, err = s.ruleWarnings(ctx, settings.Retention)
	return r, err
}

// SetRetention changes the rules. A running round stops, and the next round applies them.
func (s *Service) SetRetention(ctx context.Context, r api.RetentionRequest) (api.Retention, error) {
	old := s.fsm.Settings()
	next, err := changed(old, r)
	if err != nil {
		return api.Retention{}, err
	}
	if err := cluster.RequireLevel(s.fsm, raftfsm.FeatureRules); err != nil {
		return api.Retention{}, err
	}
	cmd := raftfsm.ChangeSettings{}
	if r.PinTags != nil {
		cmd.PinTags = &next.PinTags
	}
	if r.Rules != nil {
		cmd.Retention = &next.Retention
	}
	if _, err := s.cluster.Propose(ctx, cmd); err != nil {
		return api.Retention{}, err
	}
	audit.DescribeSetting(ctx, "the retention rules", rulesText(old), rulesText(next))
	audit.DescribeSetting(ctx, "the pinned tags", pinTagsText(old), pinTagsText(next))
	return s.describe(ctx, next)
}

func rulesText(s catalog.Settings) string {
	var rules []string
	for _, r := range s.Retention {
		rules = append(rules, r.String())
	}
	return strings.Join(rules, "; ")
}

func pinTagsText(s catalog.Settings) string {
	if s.PinTags == nil {
		return strings.Join(catalog.DefaultPinTags, ", ")
	}
	return strings.Join(s.PinTags, ", ")
}

func isNoTag(pattern string) bool { return pattern == "" }

// changed returns the settings with the rules and tags of a request.
func changed(settings catalog.Settings, r api.RetentionRequest) (catalog.Settings, error) {
	if r.PinTags != nil {
		settings.PinTags = catalog.ParsePinTags(*r.PinTags)
		if len(settings.PinTags) == 0 {
			settings.PinTags = []string{""} // matches no tag. The catalog would treat an empty list as the default
		}
	}
	if r.Rules != nil {
		settings.Retention = []catalog.RetentionRule{}
		for _, text := range *r.Rules {
			rules, err := catalog.ParseRetentionRules(text)
			if err != nil {
				return settings, err
			}
			if settings.Retention = append(settings.Retention, rules...); len(settings.Retention) > catalog.MaxRetentionRules {
				break // Validate refuses them
			}
		}
	}
	return settings, settings.Validate()
}

// PreviewRetention returns which packages the rules would delete now: the rules in the request, or the rules of the cluster
// if the request has none.
func (s *Service) PreviewRetention(ctx context.Context, r api.RetentionRequest) (api.RetentionPreview, error) {
	settings, err := changed(s.fsm.Settings(), r)
	if err != nil {
		return api.RetentionPreview{}, err
	}
	limit := cmp.Or(r.Limit, listedUsual)
	if limit < 0 || limit > api.MaxRetentionPreview {
		return api.RetentionPreview{}, fmt.Errorf("%d packages to list, wanted up to %d: %w", limit, api.MaxRetentionPreview, catalog.ErrInvalid)
	}
	out := api.RetentionPreview{Listed: []api.RetentionDecision{}, ByRule: make([]api.RetentionCount, len(settings.Retention)+1)}
	if out.Retention, err = s.describe(ctx, settings); err != nil {
		return out, err
	}
	p, err := s.makePlan(ctx, settings)
	if err != nil {
		return out, err
	}
	out.Warnings = append(out.Warnings, p.warnings(settings.Retention)...)
	p.fill(&out, limit)
	if out.Delete == 0 {
		return out, nil
	}
	freed, shared, err := s.fsm.Freed(ctx, p.deletes)
	out.Freed, out.Shared = freed.Bytes, shared.Bytes
	return out, err
}

// fill counts the decisions for a preview, and lists at most limit of them.
func (p *plan) fill(out *api.RetentionPreview, limit int) {
	for i, rule := range out.Rules {
		out.ByRule[i+1].Rule = rule // the first is for no rule
	}
	var kept []api.RetentionDecision
	for _, e := range p.entries {
		count := &out.ByRule[e.rule+1]
		list := &kept
		if e.delete {
			count.Delete, out.Delete, list = count.Delete+1, out.Delete+1, &out.Listed
		} else {
			count.Keep++
		}
		if len(*list) < limit {
			*list = append(*list, api.RetentionDecision{Package: e.id, Product: e.product, Version: e.version, Branch: e.branch, Delete: e.delete, Rule: count.Rule, Why: e.why})
		}
	}
	out.Packages, out.Listed = len(p.entries), append(out.Listed, kept[:min(len(kept), limit-len(out.Listed))]...)
}

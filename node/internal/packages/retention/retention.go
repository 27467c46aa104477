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
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// listedUsual is the number of packages that a preview lists by default.
const listedUsual = 1000

// forecastTimeout limits the forecast after a change, so that the client learns in time that the change was saved.
const forecastTimeout = 15 * time.Second

// A Service shows, changes and applies the rules. It is safe for concurrent use.
type Service struct {
	fsm     *raftfsm.FSM
	cluster cluster.Client
	audit   *audit.Log
	log     *slog.Logger
	uses    uses
	kept    keptCache
}

// New returns a Service.
func New(fsm *raftfsm.FSM, c cluster.Client, auditLog *audit.Log, log *slog.Logger) *Service {
	return &Service{fsm: fsm, cluster: c, audit: auditLog, log: log, uses: uses{packages: map[catalog.PackageID]bool{}, added: make(chan struct{}, 1)}}
}

// ShowRetention returns the rules of the cluster, and the last and the next round.
func (s *Service) ShowRetention(ctx context.Context) (api.Retention, error) {
	return s.describe(ctx, s.fsm.Settings())
}

func (s *Service) describe(ctx context.Context, settings catalog.Settings) (r api.Retention, err error) {
	r = api.Retention{Rules: []string{}, PinTags: settings.PinTagList(), RetentionRounds: s.fsm.RetentionRounds()}
	r.InvalidPinTags, r.InactivePinTags = settings.InvalidPinTags(), settings.InactiveExclusions()
	if len(s.fsm.Settings().Retention) == 0 {
		r.Next = time.Time{} // the leader updates it only while there are rules
	}
	if r.Paused = s.fsm.RetentionRounds().IsPaused() || len(r.InvalidPinTags) > 0; r.Paused {
		r.Next = time.Time{}
	}
	for _, rule := range settings.Retention {
		r.Rules = append(r.Rules, rule.String())
	}
	r.Warnings, err = s.ruleWarnings(ctx, settings.Retention)
	r.Warnings = append(r.Warnings, inactiveWarnings(settings)...)
	return r, err
}

// describeChange is describe with the warnings about new tag patterns.
func (s *Service) describeChange(ctx context.Context, old, next catalog.Settings) (api.Retention, error) {
	r, err := s.describe(ctx, next)
	if err != nil {
		return r, err
	}
	warnings, err := s.PatternWarnings(ctx, old, next)
	r.Warnings = append(r.Warnings, warnings...)
	return r, err
}

// SetRetention changes the rules. A running round stops, and the next round applies them.
func (s *Service) SetRetention(ctx context.Context, r api.RetentionRequest) (api.Retention, error) {
	var old, next catalog.Settings
	_, err := cluster.ChangeSettings(ctx, s.cluster, s.fsm, catalog.SectionRetention, func() (_ raftfsm.Command, err error) {
		old = s.fsm.Settings()
		if next, err = s.Changed(old, r); err != nil {
			return nil, err
		}
		cmd := raftfsm.ChangeSettings{}
		if r.PinTags != nil {
			cmd.SetPinTags(old, next)
		}
		if r.Rules != nil {
			cmd.Retention = &next.Retention
		}
		return cmd, nil
	})
	if err != nil {
		return api.Retention{}, err
	}
	var unpinned *api.TaggedPackages
	if r.UnpinOtherTags {
		if unpinned, err = s.unpinOtherTags(ctx, next); err != nil {
			return api.Retention{}, err
		}
	}
	audit.DescribeSetting(ctx, "the retention rules", rulesText(old), rulesText(next))
	audit.DescribeSetting(ctx, "the pinned tags", pinTagsText(old), pinTagsText(next))
	if r.Rules != nil {
		if err := s.resume(ctx); err != nil {
			return api.Retention{}, err
		}
	}
	out, err := s.describeChange(ctx, old, next)
	out.Unpinned = unpinned
	if err != nil || len(next.Retention) == 0 {
		return out, err
	}
	ctx, cancel := context.WithTimeout(ctx, forecastTimeout)
	defer cancel()
	if _, err := s.forecast(ctx, next, &out); err != nil {
		out.Warnings = append(out.Warnings, fmt.Sprintf("the rules are saved, but their effect could not be computed (%v); run `symkeep retention preview`", err))
	}
	return out, nil
}

func rulesText(s catalog.Settings) string {
	var rules []string
	for _, r := range s.Retention {
		rules = append(rules, r.String())
	}
	return strings.Join(rules, "; ")
}

func pinTagsText(s catalog.Settings) string { return strings.Join(s.PinTagList(), ", ") }

// Changed returns the settings with the rules and tags of a request.
func (s *Service) Changed(settings catalog.Settings, r api.RetentionRequest) (_ catalog.Settings, err error) {
	if r.PinTags != nil {
		if settings, err = s.changedPinTags(settings, *r.PinTags); err != nil {
			return settings, err
		}
	}
	if r.UnpinOtherTags {
		settings = settings.WithoutOtherFormerTags()
	}
	if r.Rules != nil {
		settings.Retention = []catalog.RetentionRule{}
		for _, text := range *r.Rules {
			rules, err := catalog.ParseRetentionRules(text)
			if err != nil {
				return settings, err
			}
			if err := s.checkFilters(rules); err != nil {
				return settings, err
			}
			if settings.Retention = append(settings.Retention, rules...); len(settings.Retention) > catalog.MaxRetentionRules {
				break // Validate refuses them
			}
		}
	}
	return settings, settings.Validate()
}

// checkFilters rejects rules with a filter that an older client has misread.
func (s *Service) checkFilters(rules []catalog.RetentionRule) error {
	for _, r := range rules {
		filter := r.MisreadFilter()
		if filter != "" && !slices.Contains(s.fsm.Settings().Retention, r) {
			return errmsg.New(catalog.ErrInvalid, remedy.Say("upgrade the client, and write the filter as a separate field"),
				"the filter %q was sent as a product or branch name, so the rule would match too many packages", filter)
		}
	}
	return nil
}

// PreviewRetention returns which packages the rules would delete, now and later: the rules in the request, or the rules of the cluster
// if the request has none.
func (s *Service) PreviewRetention(ctx context.Context, r api.RetentionRequest) (api.RetentionPreview, error) {
	settings, err := s.Changed(s.fsm.Settings(), r)
	if err != nil {
		return api.RetentionPreview{}, err
	}
	limit := cmp.Or(r.Limit, listedUsual)
	if limit < 0 || limit > api.MaxRetentionPreview {
		return api.RetentionPreview{}, errmsg.Errorf(catalog.ErrInvalid, "cannot list %d packages: the limit must be between 0 and %d", limit, api.MaxRetentionPreview)
	}
	out := api.RetentionPreview{Listed: []api.RetentionDecision{}, ByRule: make([]api.RetentionCount, len(settings.Retention)+1)}
	if out.Retention, err = s.describeChange(ctx, s.fsm.Settings(), settings); err != nil {
		return out, err
	}
	if r.UnpinOtherTags {
		if out.Unpinned, err = s.unpinnedBy(ctx, settings); err != nil {
			return out, err
		}
	}
	p, err := s.forecast(ctx, settings, &out.Retention)
	if err != nil {
		return out, err
	}
	p.fill(&out, limit)
	if out.Delete == 0 {
		return out, nil
	}
	freed, shared, err := s.fsm.FreedBy(ctx, p.Removed())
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
			*list = append(*list, api.RetentionDecision{
				Package: e.id, Product: e.product, Version: e.version, Branch: e.branch, Delete: e.delete, Rule: count.Rule, Why: e.why,
				ExpiresDays: e.daysLeft(), Displace: e.lifetime == untilDisplaced,
			})
		}
	}
	out.Packages, out.Listed = len(p.entries), append(out.Listed, kept[:min(len(kept), limit-len(out.Listed))]...)
}

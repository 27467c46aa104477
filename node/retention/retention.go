// Package retention deletes packages that the retention rules no longer keep. The leader applies the rules once a day. The
// packages can be restored for some time, like packages that a person has deleted.
package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sleep"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

const (
	firstRound  = 10 * time.Minute // after a change of leader
	roundEvery  = 24 * time.Hour
	deletePause = 20 * time.Millisecond // pause after each deletion, so that requests do not have to wait
	listedUsual = 1000
	deletedBy   = "retention"
)

// A Service shows, changes and applies the rules. It is safe for concurrent use.
type Service struct {
	fsm     *raftfsm.FSM
	cluster cluster.Client
	log     *slog.Logger
	uses    uses
}

// New returns a Service.
func New(fsm *raftfsm.FSM, c cluster.Client, log *slog.Logger) *Service {
	return &Service{fsm: fsm, cluster: c, log: log, uses: uses{packages: map[catalog.PackageID]bool{}}}
}

// ShowRetention returns the rules of the cluster.
func (s *Service) ShowRetention(context.Context) (api.Retention, error) {
	return describe(s.fsm.Settings()), nil
}

func describe(settings catalog.Settings) api.Retention {
	r := api.Retention{Rules: []string{}, PinTags: slices.DeleteFunc(slices.Clone(settings.PinTags), isNoTag)}
	for _, rule := range settings.Retention {
		r.Rules = append(r.Rules, rule.String())
	}
	if r.PinTags == nil {
		r.PinTags = catalog.DefaultPinTags
	}
	return r
}

// SetRetention changes the rules. The next daily round applies them.
func (s *Service) SetRetention(ctx context.Context, r api.RetentionRequest) (api.Retention, error) {
	next, err := changed(s.fsm.Settings(), r)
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
	return describe(next), nil
}

func isNoTag(pattern string) bool { return pattern == "" }

// changed returns the settings with the rules and tags of a request.
func changed(settings catalog.Settings, r api.RetentionRequest) (catalog.Settings, error) {
	if r.PinTags != nil {
		settings.PinTags = *r.PinTags
		if len(settings.PinTags) == 0 {
			settings.PinTags = []string{""} // matches no tag. The catalog would treat an empty list as the default
		}
	}
	if r.Rules != nil {
		settings.Retention = []catalog.RetentionRule{}
		for _, text := range *r.Rules {
			rule, err := catalog.ParseRetentionRule(text)
			if err != nil {
				return settings, err
			}
			settings.Retention = append(settings.Retention, rule)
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
	out := api.RetentionPreview{Retention: describe(settings), Listed: []api.RetentionDecision{}}
	counts := make([]api.RetentionCount, len(settings.Retention)+1) // the first is for no rule
	for i, rule := range settings.Retention {
		counts[i+1].Rule = rule.String()
	}
	deleted := map[catalog.PackageID]bool{}
	var kept []api.RetentionDecision
	err = s.decideAll(ctx, settings, func(p catalog.Package, d Decision) error {
		out.Packages++
		count := &counts[d.Rule+1]
		entry := api.RetentionDecision{Package: p.ID, Product: p.Product, Version: p.Version, Branch: p.Labels[catalog.LabelBranch], Delete: d.Delete, Rule: count.Rule, Why: d.Why}
		if !d.Delete {
			count.Keep++
			if len(kept) < limit {
				kept = append(kept, entry)
			}
			return nil
		}
		count.Delete++
		deleted[p.ID] = true
		if len(out.Listed) < limit {
			out.Listed = append(out.Listed, entry)
		}
		return nil
	})
	if err != nil {
		return out, err
	}
	out.Delete, out.ByRule = len(deleted), counts
	out.Listed = append(out.Listed, kept[:min(len(kept), limit-len(out.Listed))]...)
	if len(deleted) == 0 {
		return out, nil
	}
	freed, shared, err := s.fsm.Freed(ctx, func(id catalog.PackageID) bool { return deleted[id] })
	out.Freed, out.Shared = freed.Bytes, shared.Bytes
	return out, err
}

// decideAll applies the rules to each good package, the newest first, and calls f with the decision.
func (s *Service) decideAll(ctx context.Context, settings catalog.Settings, f func(catalog.Package, Decision) error) error {
	evaluator := NewEvaluator(settings, s.fsm.ClusterTime(), s.fsm.UsesSince())
	for p, err := range s.fsm.EachPackage(ctx, view.PackageFilter{State: catalog.StateGood}, "") {
		if err == nil {
			err = f(p, evaluator.Decide(p))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RunRetention applies the rules once a day until ctx ends. It runs on the leader.
func (s *Service) RunRetention(ctx context.Context) error {
	for pause := firstRound; sleep.For(ctx, pause); pause = roundEvery {
		deleted, err := s.ApplyRetention(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			s.log.Warn("retention rules not applied, will retry tomorrow", "deleted", deleted, "err", err)
		case deleted > 0:
			s.log.Info("retention rules applied", "deleted", deleted)
		}
	}
	return nil
}

// ApplyRetention deletes all packages that the rules do not keep, and returns their number.
func (s *Service) ApplyRetention(ctx context.Context) (deleted int, err error) {
	settings := s.fsm.Settings()
	if len(settings.Retention) == 0 {
		return 0, nil
	}
	err = s.decideAll(ctx, settings, func(p catalog.Package, d Decision) error {
		if !d.Delete {
			return nil
		}
		reason := fmt.Sprintf("%s (rule %s)", d.Why, settings.Retention[d.Rule])
		_, err := s.cluster.Propose(ctx, raftfsm.DeletePackage{Package: p.ID, By: deletedBy, Reason: reason, At: time.Now().UTC()})
		if errors.Is(err, catalog.ErrConflict) {
			return nil // somebody has pinned or changed the package since
		}
		if err != nil {
			return err
		}
		deleted++
		s.log.Info("package deleted", "package", p.ID, "product", p.Product, "version", p.Version, "reason", reason)
		sleep.For(ctx, deletePause)
		return nil
	})
	return deleted, err
}

package retention

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
)

const (
	firstRound  = 10 * time.Minute // after a change of leader
	roundEvery  = 24 * time.Hour
	deletePause = 20 * time.Millisecond // pause after each deletion, so that requests do not have to wait
	replanPause = time.Second           // lets a series of changes end before the next plan
	deletedBy   = "retention"
)

var (
	errRulesChanged = errors.New("the rules were changed")
	errPlanOutdated = errors.New("the plan is outdated")
)

// RunRetention applies the rules once a day until ctx ends. It runs on the leader.
func (s *Service) RunRetention(ctx context.Context) error {
	rounds, due := s.fsm.RetentionRounds(), time.Now().Add(pause(firstRound))
	rounds.Next = inCatalog(due)
	for sleep.For(ctx, time.Second) {
		if began := time.Now(); !began.Before(due) {
			if len(s.fsm.Settings().Retention) > 0 {
				rounds = s.runRound(ctx)
			}
			due = began.Add(pause(roundEvery))
			rounds.Next = inCatalog(due)
		}
		s.recordRounds(ctx, rounds)
	}
	return nil
}

// pause returns the usual time until a round, unless a test of faults has set another.
func pause(usual time.Duration) time.Duration {
	return time.Duration(fault.Number("retention-seconds", uint64(usual/time.Second))) * time.Second
}

// inCatalog returns a time as the catalog returns it after storing it, so that == can compare them.
func inCatalog(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

// recordRounds tells all members about the rounds, if there are rules. After an error, the next call retries.
func (s *Service) recordRounds(ctx context.Context, rounds catalog.RetentionRounds) {
	if s.fsm.FeatureLevel() >= raftfsm.FeatureOwners && s.fsm.RetentionRounds() != rounds && len(s.fsm.Settings().Retention) > 0 {
		_, _ = s.cluster.Propose(ctx, raftfsm.PutRounds{Rounds: rounds})
	}
}

func (s *Service) runRound(ctx context.Context) catalog.RetentionRounds {
	r := catalog.RetentionRounds{Last: inCatalog(time.Now())}
	var err error
	r.Deleted, err = s.ApplyRetention(ctx)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		r.Stopped = fmt.Sprintf("%.200s", catalog.Text(err))
		s.log.Warn("retention run stopped early, will run again tomorrow", "deleted", r.Deleted, "err", err)
	case r.Deleted > 0:
		s.log.Info("retention rules applied", "deleted", r.Deleted)
	}
	return r
}

// ApplyRetention deletes all packages that the rules do not keep, and returns their number. It stops if the rules change.
func (s *Service) ApplyRetention(ctx context.Context) (deleted int, err error) {
	r := round{Service: s, settings: s.fsm.Settings()}
	if len(r.settings.Retention) == 0 {
		return 0, nil
	}
	for {
		err = r.planAndDelete(ctx)
		if err == nil {
			return r.deleted, s.forgetDependencies(ctx)
		}
		if !errors.Is(err, errPlanOutdated) {
			return r.deleted, err
		}
		sleep.For(ctx, replanPause)
	}
}

// A round applies one set of rules.
type round struct {
	*Service
	settings catalog.Settings
	deleted  int
}

// planAndDelete makes a plan and carries it out, until the catalog changes in a way that may keep a package.
func (r *round) planAndDelete(ctx context.Context) error {
	changes := r.fsm.Subscribe()
	defer changes.Close()
	p, err := r.makePlan(ctx, r.settings)
	if err != nil {
		return err
	}
	for _, e := range p.entries {
		if !e.delete {
			continue
		}
		if err := r.checkAndDelete(ctx, p, e, changes); err != nil {
			return err
		}
		if !sleep.For(ctx, deletePause) {
			return ctx.Err()
		}
	}
	return nil
}

// checkAndDelete deletes one package of a plan. The catalog rejects the deletion if any dependency was recorded meanwhile. Most
// of those don't affect the plan, so it retries instead of planning again, which could stall the round on a busy cluster.
func (r *round) checkAndDelete(ctx context.Context, p *plan, e *entry, changes *raftfsm.Subscription) error {
	for {
		if err := r.checkPlan(p, e, changes); err != nil {
			return err
		}
		err := r.deletePackage(ctx, p, e)
		if !errors.Is(err, errPlanOutdated) {
			return err
		}
		affected, checked, err := r.fsm.AffectedByDependencies(p.needs, p.index)
		if err != nil {
			return err
		}
		otherConflict := checked == p.index
		if affected || otherConflict {
			return errPlanOutdated
		}
		p.index = checked
	}
}

// checkPlan returns an error unless the plan is still right about the next package.
func (r *round) checkPlan(p *plan, next *entry, changes *raftfsm.Subscription) error {
	if r.fsm.Settings().RetentionSum() != r.settings.RetentionSum() {
		return errRulesChanged
	}
	events, overflow := changes.Take()
	if overflow {
		return errPlanOutdated
	}
	for _, event := range events {
		if err := r.checkEvent(p, event); err != nil {
			return err
		}
	}
	row, err := r.fsm.Package(next.id)
	if err == nil && row.Used != next.used {
		return errPlanOutdated
	}
	return err
}

func (r *round) checkEvent(p *plan, event raftfsm.Event) error {
	outdated := false
	switch event.Type {
	case raftfsm.PackagePinned, raftfsm.PackageUndeleted:
		outdated = true
	case raftfsm.PackageTrashed: // a kept package may have been the newest build, or have had a needed file
		outdated = !p.deletes(event.Package)
	case raftfsm.PackageVerdict: // most pushes need nothing, so a busy cluster does not stall the round
		var err error
		if outdated, err = r.fsm.Affected(p.needs, event.Package); err != nil {
			return err
		}
	}
	if outdated {
		return errPlanOutdated
	}
	return nil
}

func (r *round) deletePackage(ctx context.Context, p *plan, e *entry) error {
	rule := r.settings.Retention[e.rule].String()
	cmd := raftfsm.DeletePackage{Package: e.id, By: deletedBy, Reason: fmt.Sprintf("%s (rule %s)", e.why, rule), At: time.Now().UTC()}
	if r.fsm.FeatureLevel() >= raftfsm.FeatureOwners {
		cmd.Rules = r.settings.RetentionSum()
	}
	if r.fsm.FeatureLevel() >= raftfsm.FeatureReleases {
		cmd.Planned = p.index
	}
	if len(cmd.Reason) > catalog.MaxText {
		cmd.Reason = fmt.Sprintf("%s (rule %d)", e.why, e.rule+1)
	}
	_, err := r.cluster.Propose(ctx, cmd)
	if errors.Is(err, catalog.ErrConflict) {
		return errPlanOutdated // somebody has pinned the package, recorded a dependency or changed the rules a moment ago
	}
	details, _ := json.Marshal(map[string]string{"product": e.product, "version": e.version, "branch": e.branch, "rule": rule, "reason": e.why})
	record := audit.Entry{Time: cmd.At, Action: "retention delete", Object: string(e.id), Details: details, Outcome: audit.Done, Origin: catalog.Origin{User: deletedBy}}
	if err != nil {
		record.Outcome, record.Error = audit.Failed, catalog.Text(err)
	} else {
		r.deleted++
		r.log.Info("package deleted", "package", e.id, "product", e.product, "version", e.version, "reason", cmd.Reason)
	}
	r.audit.Write(record)
	return err
}

package retention

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/packages/deletion"
	"symkeep/raftfsm"
)

const (
	firstRound  = 10 * time.Minute // after a change of leader, or the end of a pause
	roundEvery  = 24 * time.Hour
	deletePause = 20 * time.Millisecond // pause after each deletion, so that requests do not have to wait
	replanPause = time.Second           // lets a series of changes end before the next plan
	deletedBy   = "retention"
)

var errRulesChanged = errors.New("the rules were changed")

// RunRetention applies the rules once a day until ctx ends. It runs on the leader.
func (s *Service) RunRetention(ctx context.Context) error {
	rounds, due := s.fsm.RetentionRounds(), time.Now().Add(pause(firstRound))
	rounds.Next = inCatalog(due)
	for sleep.For(ctx, time.Second) {
		if s.fsm.IsRetentionPaused() {
			due = time.Now().Add(pause(firstRound))
			rounds.Next = inCatalog(due)
			continue
		}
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
	if s.fsm.RetentionRounds() != rounds && len(s.fsm.Settings().Retention) > 0 {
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
		r.Stopped = fmt.Sprintf("%.200s", errmsg.Line(err))
		s.log.Warn("retention run stopped early, will run again tomorrow", "deleted", r.Deleted, "err", err)
	case r.Deleted > 0:
		s.log.Info("retention rules applied", "deleted", r.Deleted)
	}
	return r
}

// ApplyRetention deletes all packages that the rules do not keep, and returns their number. It stops if the rules change.
func (s *Service) ApplyRetention(ctx context.Context) (deleted int, err error) {
	r := round{Service: s, settings: s.fsm.Settings()}
	if len(r.settings.Retention) == 0 || s.fsm.IsRetentionPaused() {
		return 0, nil
	}
	for {
		err = r.planAndDelete(ctx)
		if !errors.Is(err, deletion.ErrOutdated) {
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
	p, err := r.makePlan(ctx, r.settings)
	if err != nil {
		return err
	}
	defer p.Close()
	now := r.fsm.Settings() // the plan only notices later changes
	if now.RetentionSum() != r.settings.RetentionSum() || !now.PinsSameTags(r.settings) {
		return errRulesChanged
	}
	for _, e := range p.entries {
		if !e.delete {
			continue
		}
		if err := r.deletePackage(ctx, p, e); err != nil {
			return err
		}
		if !sleep.For(ctx, deletePause) {
			return ctx.Err()
		}
	}
	return nil
}

func (r *round) deletePackage(ctx context.Context, p *plan, e *entry) error {
	row, err := r.fsm.Package(e.id)
	if err != nil {
		return err
	}
	if row.Used != e.used {
		return deletion.ErrOutdated
	}
	rule := r.settings.Retention[e.rule].String()
	cmd := raftfsm.DeletePackage{
		Package: e.id, By: deletedBy, Reason: fmt.Sprintf("%s (rule %s)", e.why, rule), At: time.Now().UTC(), Rules: r.settings.RetentionSum(),
	}
	if len(cmd.Reason) > catalog.MaxText {
		cmd.Reason = fmt.Sprintf("%s (rule %d)", e.why, e.rule+1)
	}
	err = p.Commit(ctx, r.cluster, cmd)
	if errors.Is(err, deletion.ErrOutdated) {
		return err
	}
	details, _ := json.Marshal(map[string]string{"product": e.product, "version": e.version, "branch": e.branch, "rule": rule, "reason": e.why})
	record := audit.Entry{Time: cmd.At, Action: "retention delete", Object: string(e.id), Details: details, Outcome: audit.Done, Origin: catalog.Origin{User: deletedBy}}
	if err != nil {
		record.Outcome, record.Error = audit.Failed, errmsg.Line(err)
	} else {
		r.deleted++
		r.log.Info("package deleted", "package", e.id, "product", e.product, "version", e.version, "reason", cmd.Reason)
	}
	r.audit.Write(record)
	return err
}

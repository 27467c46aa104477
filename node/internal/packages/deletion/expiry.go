package deletion

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

const (
	expiryPause = 500 * time.Millisecond
	retryPause  = 10 * time.Second

	// pauseFactor keeps a series of changes from using more than a tenth of a CPU for plans.
	pauseFactor = 10
)

// An Expirer removes overdue failed and trashed packages unless they are protected, and raises an alarm while the trash contains a
// protected one. It runs on the leader. All fields are required.
type Expirer struct {
	Catalog  *raftfsm.FSM
	Cluster  cluster.Client
	SetAlarm func(code catalog.AlarmCode, text string) // an empty text ends the alarm
	Logger   *slog.Logger

	hasAlarm  bool
	nextSweep time.Time // of the records
}

// Run calls Expire after every change that may affect its result, until ctx ends.
func (e *Expirer) Run(ctx context.Context) error {
	changes := e.Catalog.Subscribe()
	defer changes.Close()
	defer e.SetAlarm(catalog.AlarmReleaseDeleted, "")
	due, paused := true, false
	for pause := expiryPause; sleep.For(ctx, pause); {
		events, overflow := changes.Take()
		pause = expiryPause
		wasPaused := paused
		paused = e.isPaused()
		due = due || overflow || paused != wasPaused || slices.ContainsFunc(events, e.isAffectedBy)
		if !due {
			continue
		}
		began := time.Now()
		err := e.Expire(ctx)
		pause += min(pauseFactor*time.Since(began), time.Minute)
		due = err != nil
		if due && ctx.Err() == nil && !errors.Is(err, ErrOutdated) {
			e.Logger.Warn("could not expire packages", "err", err)
			pause += retryPause
		}
	}
	return nil
}

// isPaused reports whether retention is paused. Then the catalog may have lost the pins that protect an overdue package.
func (e *Expirer) isPaused() bool { return e.Catalog.IsRetentionPaused() }

// isAffectedBy ignores ordinary pushes, because those can only end the alarm.
func (e *Expirer) isAffectedBy(event raftfsm.Event) bool {
	switch event.Type {
	case raftfsm.PackageOverdue:
		return true
	case raftfsm.PackageOpened, raftfsm.PackageCommitted:
		return false
	case raftfsm.PackageVerdict:
		pkg, readErr := e.Catalog.Package(event.Package)
		pin, pinErr := e.Catalog.Pins(e.Catalog.Settings()).Of(pkg)
		return e.hasAlarm || pin != "" || errors.Join(readErr, pinErr) != nil
	}
	return event.AffectsProtection()
}

// Expire updates the alarm, and removes the overdue packages and the dependency records that nothing needs.
func (e *Expirer) Expire(ctx context.Context) error {
	plan := NewPlan(e.Catalog, Cleanup)
	defer plan.Close()
	overdue, err := e.addCandidates(ctx, plan)
	if err != nil {
		return err
	}
	if err := plan.Decide(ctx); err != nil {
		return err
	}
	if err := e.updateAlarm(plan); err != nil || e.isPaused() {
		return err
	}
	for _, d := range overdue {
		if d.Keep {
			continue
		}
		if err := plan.Commit(ctx, e.Cluster, raftfsm.ExpirePackage{Package: d.ID}); err != nil {
			return err
		}
	}
	return e.forgetDependencies(ctx)
}

// addCandidates adds the trash and the overdue failed packages to a plan, and returns the decisions about the overdue packages.
func (e *Expirer) addCandidates(ctx context.Context, plan *Plan) (overdue []*Decision, err error) {
	for _, state := range []catalog.State{catalog.StateTrashed, catalog.StateFailed} {
		for pkg, err := range e.Catalog.EachPackage(ctx, view.PackageFilter{State: state}, "") {
			if err != nil {
				return nil, err
			}
			if state == catalog.StateFailed && !pkg.Overdue {
				continue
			}
			d, err := plan.Examine(pkg)
			if err != nil {
				return nil, err
			}
			plan.Add(d)
			if pkg.Overdue {
				overdue = append(overdue, d)
			}
		}
	}
	return overdue, nil
}

func (e *Expirer) updateAlarm(plan *Plan) error {
	const maxListed, maxName = 5, 60 // so that the text fits into an alarm
	var held []string
	watched := e.Catalog.WatchedPins(plan.settings)
	for _, d := range plan.Decisions() {
		if !d.Keep || d.state != catalog.StateTrashed {
			continue
		}
		releases, err := plan.alarmedReleases(d, watched)
		if err != nil {
			return err
		}
		if len(releases) == 0 {
			continue
		}
		for i, name := range releases {
			releases[i] = render.Short(name, maxName)
		}
		held = append(held, fmt.Sprintf("%s (needed by %s)", d.ID, render.FirstOf(releases, 3)))
	}
	e.hasAlarm = len(held) > 0
	text := ""
	if e.hasAlarm {
		text = fmt.Sprintf("pinned releases need %s in the trash: %s. Run `symkeep package undelete ID` to serve the files again, or "+
			"`symkeep package unpin ID` and `symkeep package purge ID` to erase them", render.Count(len(held), "package"), render.FirstOf(held, maxListed))
	}
	e.SetAlarm(catalog.AlarmReleaseDeleted, text)
	return nil
}

// forgetDependencies reads the records of all removed builds, so it runs less often if that takes long.
func (e *Expirer) forgetDependencies(ctx context.Context) error {
	const slowSweep, sweepFactor = 100 * time.Millisecond, 100
	began := time.Now()
	if began.Before(e.nextSweep) {
		return nil
	}
	products, err := e.Catalog.VersionsWithDependencies()
	if err != nil {
		return err
	}
	for product, versions := range products {
		for _, key := range versions {
			if err := forgetDependencies(ctx, e.Catalog, e.Cluster, product, key); err != nil {
				return err
			}
		}
	}
	if took := time.Since(began); took > slowSweep {
		e.nextSweep = began.Add(sweepFactor * took)
	}
	return nil
}

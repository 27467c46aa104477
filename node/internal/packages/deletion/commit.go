package deletion

import (
	"context"
	"errors"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// ErrOutdated means that the catalog has changed in a way that may protect a package. The caller has to make a new plan.
var ErrOutdated = errors.New("the plan is outdated")

const (
	verdictPoll = 100 * time.Millisecond

	// verdictPatience limits how long a pinned push delays deletions. If it later turns out to need a deleted package, the trash keeps
	// that package. Removals that cannot be undone wait without a limit.
	verdictPatience = 10 * time.Second
)

// Commit proposes a DeletePackage, PurgePackage or ExpirePackage command for a package that the plan removes. Most concurrent changes
// do not affect the plan, so it retries after those instead of returning ErrOutdated, which could stall a busy cluster.
func (p *Plan) Commit(ctx context.Context, c cluster.Client, cmd raftfsm.Command) error {
	var rejection error
	for {
		changed, err := p.catchUp()
		if err != nil {
			return err
		}
		if rejection != nil && !changed {
			return rejection
		}
		rejection = nil
		pending, err := p.pendingPush(cmd)
		if err != nil {
			return err
		}
		if pending {
			if !sleep.For(ctx, verdictPoll) {
				return errmsg.New(catalog.ErrUnavailable, remedy.Say("try again after its verdict"), "a pinned push is being validated, and may need the package")
			}
			continue
		}
		_, rejection = c.Propose(ctx, p.guarded(cmd))
		if !errors.Is(rejection, catalog.ErrConflict) {
			return rejection
		}
	}
}

// guarded adds the plan's log index to a command.
func (p *Plan) guarded(cmd raftfsm.Command) raftfsm.Command {
	switch c := cmd.(type) {
	case raftfsm.DeletePackage:
		c.Planned = p.index
		return c
	case raftfsm.PurgePackage:
		c.Planned = p.index
		return c
	case raftfsm.ExpirePackage:
		c.Planned = p.index
		return c
	}
	return cmd
}

// pendingPush reports whether a command must wait for the verdict of a pinned push. Its validator may already have found a file in
// the package to remove, but the catalog does not show that yet.
func (p *Plan) pendingPush(cmd raftfsm.Command) (bool, error) {
	const maxValidations = 1000
	validating, err := p.fsm.Claimed(maxValidations)
	if err != nil {
		return false, err
	}
	_, isReversible := cmd.(raftfsm.DeletePackage)
	for _, pkg := range validating {
		if isReversible && time.Since(pkg.CommittedAt).Abs() > verdictPatience {
			continue
		}
		if pin, err := p.pins.Of(pkg); pin != "" || err != nil {
			return true, err
		}
	}
	return false, nil
}

// catchUp advances p.index past the latest changes, or returns ErrOutdated. It reports whether any of them makes the state machine
// reject older plans.
func (p *Plan) catchUp() (changed bool, err error) {
	index := p.fsm.AppliedIndex()
	events, overflow := p.changes.Take()
	if overflow {
		return true, ErrOutdated
	}
	for _, event := range events {
		if !event.AffectsProtection() {
			continue
		}
		outdated, err := p.isOutdatedBy(event)
		if err != nil {
			return true, err
		}
		if outdated {
			return true, ErrOutdated
		}
		changed = true
	}
	// An event that was taken may be newer than index. The state machine then rejects the next command, without a further event.
	changed = changed || p.isBehind
	p.isBehind = p.fsm.AppliedIndex() > index
	p.index = index
	return changed, nil
}

func (p *Plan) isOutdatedBy(event raftfsm.Event) (bool, error) {
	switch event.Type {
	case raftfsm.PackagePinned, raftfsm.PackageUndeleted, raftfsm.SettingsChanged:
		return true, nil
	case raftfsm.DependenciesChanged:
		return p.anyTrace(func(n *view.Needs) (bool, error) {
			affected, _, err := p.fsm.AffectedByDependencies(n, p.index)
			return affected, err
		})
	case raftfsm.PackageTrashed, raftfsm.PackagePurged:
		return p.reliesOn(event), nil
	}
	pkg, err := p.fsm.Package(event.Package)
	if err != nil {
		return false, err
	}
	if changed, err := p.pins.Reload(pkg); changed || err != nil {
		return true, err
	}
	if event.Type != raftfsm.PackageVerdict {
		return false, nil
	}
	return p.anyTrace(func(n *view.Needs) (bool, error) { return p.fsm.Affected(n, pkg.ID) })
}

// reliesOn reports whether the plan assumed that a package would stay, which has now been deleted or purged.
func (p *Plan) reliesOn(event raftfsm.Event) bool {
	if p.removes(event.Package) {
		return false
	}
	if p.mode == ByRule && event.Type == raftfsm.PackageTrashed {
		return true // it may have been one of the newest builds
	}
	return p.replacements[event.Package] || slices.ContainsFunc(p.traces, func(n *view.Needs) bool { return n.ReliesOn(event.Package) })
}

func (p *Plan) anyTrace(affected func(*view.Needs) (bool, error)) (bool, error) {
	for _, needs := range p.traces {
		if found, err := affected(needs); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

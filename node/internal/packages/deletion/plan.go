// Package deletion decides which packages may be removed. Retention, manual deletions, purges and the expiry of failed and trashed
// packages all ask it, so there is one definition of a protected package:
//
// A package is protected if it is pinned, if it is part of a pinned release (catalog.PinnedRelease), or if it has the last copy of a
// file that such a package needs (view.Needs).
//
// A plan reads the catalog without locking it. Plan.Commit makes the state machine reject a removal if the catalog has changed in a
// way that the plan has not considered, so a concurrent pin or push is never overlooked.
package deletion

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// A Mode says who has chosen the packages to remove, which determines the ones that a plan keeps.
type Mode int

// Values of Mode.
const (
	// Cleanup is a filter or a timer. It keeps all protected packages.
	Cleanup Mode = iota
	// ByRule is retention. It also keeps the packages that any other remaining package needs.
	ByRule
	// ByID is a user's explicit choice. It keeps all protected packages too, except those for which IsRemovable is true.
	ByID
)

// A Decision says whether a plan keeps a package, and why it is protected.
type Decision struct {
	ID   catalog.PackageID
	Keep bool

	Pin    string      // of the package or its release
	OwnPin bool        // Pin is a manual pin or a tag of this package
	Needs  []view.Need // of pinned packages
	UsedBy *view.Need  // of a package that retention keeps for now

	state    catalog.State
	unpinned uint64 // catalog.Package.RemovableIndex
	verdict  uint64
	doubtful bool // its release keeps it, although Git names another commit

	leftRelease bool // only an unpin has taken it out of a release that is still pinned; set for ByID
}

// Protected reports whether a pin protects the package.
func (d *Decision) Protected() bool { return d.Pin != "" || len(d.Needs) > 0 }

// AffectsReleases reports whether pinned releases would lose files with the package.
func (d *Decision) AffectsReleases() bool { return d.Protected() || d.leftRelease }

// A Plan decides about a set of packages. Call Add for each, then Decide, and then Commit for each removal. It is not safe for
// concurrent use.
type Plan struct {
	fsm       *raftfsm.FSM
	mode      Mode
	settings  catalog.Settings
	pins      *view.Pins
	decisions []*Decision
	byID      map[catalog.PackageID]*Decision
	traces    []*view.Needs // the first is for the good packages

	replacements map[catalog.PackageID]bool // good packages that may replace a deleted one in its release

	changes  *raftfsm.Subscription
	index    uint64 // the plan has considered all changes up to this log index
	isBehind bool   // it may also have considered later ones
}

// NewPlan starts a plan. The caller must read the packages afterwards, and close the plan.
func NewPlan(fsm *raftfsm.FSM, mode Mode) *Plan {
	p := &Plan{fsm: fsm, mode: mode, byID: map[catalog.PackageID]*Decision{}, replacements: map[catalog.PackageID]bool{}}
	p.changes = fsm.Subscribe()
	p.index = fsm.AppliedIndex()
	p.UseSettings(fsm.Settings())
	return p
}

// UseSettings replaces the cluster's settings, for a preview. Call it first.
func (p *Plan) UseSettings(settings catalog.Settings) {
	p.settings = settings
	p.pins = p.fsm.Pins(settings)
}

// Close stops watching the catalog. The decisions remain valid.
func (p *Plan) Close() { p.changes.Close() }

// Examine returns a preliminary decision about a package, which considers only its pins.
func (p *Plan) Examine(pkg catalog.Package) (*Decision, error) {
	pin, err := p.pins.Of(pkg)
	if err != nil {
		return nil, err
	}
	deletedBeforeUpgrade := pkg.State == catalog.StateTrashed && pkg.StaysInRelease && p.pins.IsQuiet(pkg)
	if pin == "" && deletedBeforeUpgrade {
		pin = "deleted before its tag " + pkg.Labels[catalog.LabelTag] + " could pin it"
	}
	d := &Decision{ID: pkg.ID, Pin: pin, OwnPin: p.settings.PinOf(pkg) != "", state: pkg.State, unpinned: pkg.RemovableIndex, verdict: pkg.VerdictIndex}
	if pin != "" && !d.OwnPin {
		useful, err := p.isUsefulToRelease(pkg)
		if err != nil {
			return nil, err
		}
		if !useful {
			d.Pin = ""
		}
		release, err := p.pins.Release(pkg)
		if err != nil {
			return nil, err
		}
		d.doubtful = !release.IsOwnBuild(pkg)
	}
	d.Keep = d.Pin != ""
	if p.mode == ByID && pkg.Unpinned {
		pkg.Unpinned = false
		exclusion, err := p.pins.Exclusion(pkg)
		if err != nil {
			return nil, err
		}
		d.leftRelease = exclusion == catalog.NotExcluded
	}
	return d, nil
}

// Add makes an examined package a candidate for removal.
func (p *Plan) Add(d *Decision) {
	p.decisions = append(p.decisions, d)
	p.byID[d.ID] = d
}

// Decisions returns the decisions in the order in which they were added.
func (p *Plan) Decisions() []*Decision { return p.decisions }

// Removed returns the packages that the plan does not keep.
func (p *Plan) Removed() []catalog.PackageID {
	return p.selectIDs(func(d *Decision) bool { return !d.Keep })
}

// Needs returns what the remaining packages need from the good packages that the plan removes. Call Decide first.
func (p *Plan) Needs() *view.Needs { return p.traces[0] }

// Decide completes the decisions with the needs of other packages. It may be called again after more packages are added.
func (p *Plan) Decide(ctx context.Context) error {
	if p.mode == ByRule {
		return p.decideForRetention(ctx)
	}
	// Keeping a package can change which product owns an ID, and therefore which copies count. So repeat until nothing changes.
	for keptMore := true; keptMore; {
		good := p.selectIDs(func(d *Decision) bool { return !d.Keep && d.state == catalog.StateGood })
		needs, err := p.pins.Trace(ctx, good, view.TraceDeletion)
		if err != nil {
			return err
		}
		p.traces = []*view.Needs{needs}
		if keptMore, err = p.protect(needs); err != nil {
			return err
		}
	}
	// The trash is traced separately, because a copy there does not replace a file that is being served.
	if !slices.ContainsFunc(p.decisions, func(d *Decision) bool { return !d.Keep && d.state == catalog.StateTrashed }) {
		return nil
	}
	needs, err := p.pins.Trace(ctx, p.Removed(), view.TraceTrash)
	if err != nil {
		return err
	}
	p.traces = append(p.traces, needs)
	_, err = p.protect(needs)
	return err
}

func (p *Plan) decideForRetention(ctx context.Context) error {
	// Older versions deleted some packages that a release now keeps, and so kept other copies of their files. To delete none of those after
	// an upgrade, providers are first chosen as if these packages were deleted.
	oldMembers := p.selectIDs(func(d *Decision) bool { return d.Keep && (d.doubtful || p.fsm.PredatesPins(d.verdict)) })
	needs, err := p.pins.Trace(ctx, slices.Concat(p.Removed(), oldMembers), view.TraceCandidates)
	if err != nil {
		return err
	}
	p.traces = []*view.Needs{needs}
	needs.Providers()
	for _, id := range oldMembers {
		needs.Spare(id)
	}
	if _, err := p.protect(needs); err != nil {
		return err
	}
	for id, need := range needs.Providers() {
		if d := p.byID[id]; !d.Keep {
			d.Keep, d.UsedBy = true, &need
		}
	}
	return nil
}

// protect records which packages the pinned ones need, and reports whether the plan now keeps more.
func (p *Plan) protect(needs *view.Needs) (keptMore bool, err error) {
	protected, err := needs.Protect(p.staysPinned)
	if err != nil {
		return false, err
	}
	for id, list := range protected {
		d := p.byID[id]
		if d == nil {
			continue // another package in the trash
		}
		d.Needs = list
		isExempt := false
		if p.mode == ByID {
			if isExempt, err = p.IsRemovable(d); err != nil {
				return false, err
			}
		}
		if !isExempt && !d.Keep {
			d.Keep, keptMore = true, true
		}
	}
	return keptMore, nil
}

// IsRemovable reports whether a user has unpinned a package by its ID, and no release has come to need it since. That is how a leaked
// secret is removed from a release.
func (p *Plan) IsRemovable(d *Decision) (bool, error) {
	if d.Pin != "" || d.unpinned == 0 {
		return false, nil
	}
	for _, need := range d.Needs {
		user, err := p.fsm.Package(need.Package)
		if err != nil {
			return false, err
		}
		since, err := p.pins.NeedsIndex(user)
		if err != nil || since > d.unpinned {
			return false, err
		}
	}
	return true, nil
}

// staysPinned reports whether a package is pinned, by its own pin or with its release, and the plan does not remove it.
func (p *Plan) staysPinned(id catalog.PackageID) (bool, error) {
	if p.removes(id) {
		return false, nil
	}
	pkg, err := p.fsm.Package(id)
	if errors.Is(err, catalog.ErrNotFound) { // an abandoned push
		return false, nil
	}
	if err != nil {
		return false, err
	}
	pin, err := p.pins.Of(pkg)
	return pin != "", err
}

func (p *Plan) removes(id catalog.PackageID) bool {
	d := p.byID[id]
	return d != nil && !d.Keep
}

func (p *Plan) selectIDs(matches func(*Decision) bool) (ids []catalog.PackageID) {
	for _, d := range p.decisions {
		if matches(d) {
			ids = append(ids, d.ID)
		}
	}
	return ids
}

// DecideOne adds a single package to the plan, and returns its final decision.
func (p *Plan) DecideOne(ctx context.Context, pkg catalog.Package) (*Decision, error) {
	d, err := p.Examine(pkg)
	if err != nil {
		return nil, err
	}
	p.Add(d)
	return d, p.Decide(ctx)
}

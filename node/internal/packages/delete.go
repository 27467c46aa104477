package packages

import (
	"context"
	"errors"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/packages/deletion"
	"symkeep/raftfsm"
)

// DeletePackage hides a package from debuggers. When it returns, no running member serves the package any more.
func (s *Service) DeletePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	cmd := raftfsm.DeletePackage{Package: id, By: changedBy(ctx, r.By), Reason: r.Reason, At: fault.Now().UTC()}
	_, err := s.remove(ctx, removal{id, api.ChangeDelete, cmd, modeOf(r)})
	return err
}

// PurgePackage deletes a package permanently. Within a minute, all members delete its files, except those that other packages
// also contain.
func (s *Service) PurgePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	cmd := raftfsm.PurgePackage{Package: id, By: changedBy(ctx, r.By), Reason: r.Reason, LimitedTo: cluster.LimitOf(ctx), At: fault.Now().UTC()}
	p, err := s.remove(ctx, removal{id, api.ChangePurge, cmd, modeOf(r)})
	if err != nil {
		return err
	}
	return deletion.ForgetDependenciesOf(ctx, s.fsm, s.cluster, p)
}

// DiscardPackage ends an unfinished push, so that it is no longer a gap in its version.
func (s *Service) DiscardPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return s.change(ctx, raftfsm.DiscardPackage{Package: id, By: changedBy(ctx, r.By), Reason: r.Reason})
}

// A removal is a deletion or a purge of one package.
type removal struct {
	id     catalog.PackageID
	change api.Change
	cmd    raftfsm.Command
	mode   deletion.Mode
}

func modeOf(r api.DeleteRequest) deletion.Mode {
	if r.UnlessProtected {
		return deletion.Cleanup
	}
	return deletion.ByID
}

// remove carries out a removal unless the package is protected. It returns its former row when no member serves it any more.
func (s *Service) remove(ctx context.Context, r removal) (p catalog.Package, err error) {
	if err := s.cluster.ConfirmApplied(ctx); err != nil {
		return p, err
	}
	err = deletion.ErrOutdated
	for errors.Is(err, deletion.ErrOutdated) {
		p, err = s.tryRemoval(ctx, r)
	}
	if err == nil {
		s.cfg.Locator.AwaitVisible(ctx, s.fsm.AppliedIndex())
	}
	return p, err
}

func (s *Service) tryRemoval(ctx context.Context, r removal) (catalog.Package, error) {
	plan := deletion.NewPlan(s.fsm, r.mode)
	defer plan.Close()
	p, err := s.fsm.Package(r.id)
	if err != nil {
		return p, err
	}
	if !r.change.Affects(p) { // it is unfinished, or removed already
		return p, raftfsm.CheckDeletable(p, s.fsm.ClusterTime())
	}
	d, err := plan.DecideOne(ctx, s.earlyUnpins.addTo(p))
	if err != nil {
		return p, err
	}
	if !d.Keep {
		return p, plan.Commit(ctx, s.cluster, r.cmd)
	}
	reason, err := plan.Reason(d, access.ScopeOf(ctx))
	if err != nil {
		return p, err
	}
	return p, render.ProtectedError(r.id, reason)
}

// PackageProtection returns why a package is protected, or nil if it is not. The caller has checked that the request may read it.
func (s *Service) PackageProtection(ctx context.Context, id catalog.PackageID) (*api.Protection, error) {
	plan := deletion.NewPlan(s.fsm, deletion.Cleanup)
	defer plan.Close()
	p, err := s.fsm.Package(id)
	if err != nil {
		return nil, err
	}
	d, err := plan.DecideOne(ctx, s.earlyUnpins.addTo(p))
	if err != nil || !d.Protected() {
		return nil, err
	}
	protection, err := describeProtection(ctx, plan, d)
	return &protection, err
}

func describeProtection(ctx context.Context, plan *deletion.Plan, d *deletion.Decision) (api.Protection, error) {
	reason, reasonErr := plan.Reason(d, access.ScopeOf(ctx))
	releases, releasesErr := plan.Releases(d, access.ScopeOf(ctx))
	removable, removableErr := plan.IsRemovable(d)
	protection := api.Protection{Package: d.ID, Reason: reason, Releases: releases, OwnPin: d.OwnPin, Held: d.IsHeld(), Removable: removable}
	return protection, errors.Join(reasonErr, releasesErr, removableErr)
}

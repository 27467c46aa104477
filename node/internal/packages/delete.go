package packages

import (
	"context"
	"errors"
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/packages/deletion"
	"symkeep/raftfsm"
)

// DeletePackage hides a package from debuggers. When it returns, no running member serves the package any more.
func (s *Service) DeletePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	p, err := s.latestRow(ctx, id)
	if err != nil {
		return err
	}
	cmd := raftfsm.DeletePackage{Package: id, By: changedBy(ctx, r.By), Reason: r.Reason, At: fault.Now().UTC()}
	return s.remove(ctx, p, cmd, r.UnlessProtected && p.State != catalog.StateTrashed)
}

// PurgePackage deletes a package permanently. Within a minute, all members delete its files, except those that other packages
// also contain.
func (s *Service) PurgePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	p, err := s.latestRow(ctx, id)
	if err != nil {
		return err
	}
	cmd := raftfsm.PurgePackage{Package: id, By: changedBy(ctx, r.By), Reason: r.Reason, LimitedTo: cluster.LimitOf(ctx), At: fault.Now().UTC()}
	if err := s.remove(ctx, p, cmd, r.UnlessProtected); err != nil {
		return err
	}
	return deletion.ForgetDependenciesOf(ctx, s.fsm, s.cluster, p)
}

// DiscardPackage ends an unfinished push, so that it is no longer a gap in its version.
func (s *Service) DiscardPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return s.change(ctx, raftfsm.DiscardPackage{Package: id, By: changedBy(ctx, r.By), Reason: r.Reason})
}

// remove proposes a deletion or a purge, and returns when no member serves the package any more.
func (s *Service) remove(ctx context.Context, p catalog.Package, cmd raftfsm.Command, unlessProtected bool) error {
	if err := catalog.CheckUnpinned(p.ID, s.fsm.Settings().PinOf(p)); err != nil {
		return err
	}
	if !unlessProtected {
		return s.change(ctx, cmd)
	}
	err := deletion.ErrOutdated
	for errors.Is(err, deletion.ErrOutdated) {
		err = s.removeUnlessProtected(ctx, p.ID, cmd)
	}
	if err == nil {
		s.cfg.Locator.AwaitVisible(ctx, s.fsm.AppliedIndex())
	}
	return err
}

func (s *Service) removeUnlessProtected(ctx context.Context, id catalog.PackageID, cmd raftfsm.Command) error {
	plan := deletion.NewPlan(s.fsm, deletion.Cleanup)
	defer plan.Close()
	d, err := plan.DecideOne(ctx, id)
	if err != nil {
		return err
	}
	if !d.Keep {
		return plan.Commit(ctx, s.cluster, cmd)
	}
	reason, err := plan.Reason(d, access.ScopeOf(ctx))
	if err != nil {
		return err
	}
	return fmt.Errorf("package %s is protected: %s: %w", id, reason, catalog.ErrConflict)
}

// PackageProtection returns why a package is protected, or nil if it is not. The caller has checked that the request may read it.
func (s *Service) PackageProtection(ctx context.Context, id catalog.PackageID) (*api.Protection, error) {
	plan := deletion.NewPlan(s.fsm, deletion.Cleanup)
	defer plan.Close()
	d, err := plan.DecideOne(ctx, id)
	if err != nil || !d.Protected() {
		return nil, err
	}
	protection, err := describeProtection(ctx, plan, d)
	return &protection, err
}

func describeProtection(ctx context.Context, plan *deletion.Plan, d *deletion.Decision) (api.Protection, error) {
	reason, reasonErr := plan.Reason(d, access.ScopeOf(ctx))
	releases, releasesErr := plan.Releases(d, access.ScopeOf(ctx))
	protection := api.Protection{Package: d.ID, Reason: reason, Releases: releases, OwnPin: d.OwnPin, Held: d.IsHeld()}
	return protection, errors.Join(reasonErr, releasesErr)
}

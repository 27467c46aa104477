package packages

import (
	"context"
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
)

// PinPackage marks a package, so that neither a rule nor a person can delete it.
func (s *Service) PinPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return s.changeIfSupported(ctx, raftfsm.PinPackage{Package: id, Pinned: true, By: changedBy(ctx, r.By), Reason: r.Reason})
}

// UnpinPackage removes the mark of PinPackage, and lifts the pin of the package's Git tag.
func (s *Service) UnpinPackage(ctx context.Context, id catalog.PackageID) error {
	p, err := s.latestRow(ctx, id)
	if err != nil {
		return err
	}
	p.Pin = "" // so that PinOf returns the pin of the tag
	if pin := s.fsm.Settings().PinOf(p); pin != "" {
		if err := cluster.RequireLevel(s.fsm, raftfsm.FeatureOwners); err != nil {
			return fmt.Errorf("package %s: %s, and removing this pin %w", id, pin, err)
		}
	}
	return s.changeIfSupported(ctx, raftfsm.PinPackage{Package: id, By: changedBy(ctx, "")})
}

// PurgePackage deletes a package for ever. Within a minute, all members delete its files, except files that other packages
// have, too.
func (s *Service) PurgePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	if err := s.checkUnpinned(ctx, id); err != nil {
		return err
	}
	return s.changeIfSupported(ctx, raftfsm.PurgePackage{Package: id, By: changedBy(ctx, r.By), Reason: r.Reason, LimitedTo: s.purgeLimit(ctx)})
}

// checkUnpinned refuses the deletion of a pinned package. The catalog itself only refuses it for a pin by hand.
func (s *Service) checkUnpinned(ctx context.Context, id catalog.PackageID) error {
	p, err := s.latestRow(ctx, id)
	if err != nil {
		return err
	}
	return catalog.CheckUnpinned(id, s.fsm.Settings().PinOf(p))
}

// latestRow returns the row of a package after this node has applied all earlier changes.
func (s *Service) latestRow(ctx context.Context, id catalog.PackageID) (catalog.Package, error) {
	if err := s.cluster.ConfirmApplied(ctx); err != nil {
		return catalog.Package{}, err
	}
	return s.fsm.Package(id)
}

// changeIfSupported proposes a command that needs the feature level FeatureRules.
func (s *Service) changeIfSupported(ctx context.Context, cmd raftfsm.Command) error {
	if err := cluster.RequireLevel(s.fsm, raftfsm.FeatureRules); err != nil {
		return err
	}
	return s.change(ctx, cmd)
}

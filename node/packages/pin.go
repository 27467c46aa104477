package packages

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
)

// PinPackage marks a package, so that neither a rule nor a person can delete it.
func (s *Service) PinPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return s.changeIfSupported(ctx, raftfsm.PinPackage{Package: id, Pinned: true, By: changedBy(ctx, r.By), Reason: r.Reason})
}

// UnpinPackage removes the mark of PinPackage.
func (s *Service) UnpinPackage(ctx context.Context, id catalog.PackageID) error {
	return s.changeIfSupported(ctx, raftfsm.PinPackage{Package: id, By: changedBy(ctx, "")})
}

// PurgePackage deletes a package for ever. Within a minute, all members delete its files, except files that other packages
// have, too.
func (s *Service) PurgePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return s.changeIfSupported(ctx, raftfsm.PurgePackage{Package: id, By: changedBy(ctx, r.By), Reason: r.Reason})
}

// changeIfSupported proposes a command that needs the feature level FeatureRules.
func (s *Service) changeIfSupported(ctx context.Context, cmd raftfsm.Command) error {
	if err := cluster.RequireLevel(s.fsm, raftfsm.FeatureRules); err != nil {
		return err
	}
	return s.change(ctx, cmd)
}

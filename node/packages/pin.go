package packages

import (
	"context"
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
)

// PinPackage marks a package, so that neither a rule nor a person can delete it.
func (s *Service) PinPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	return s.changeIfSupported(ctx, raftfsm.PinPackage{Package: id, Pinned: true, By: changedBy(ctx, r.By), Reason: r.Reason})
}

// UnpinPackage removes the mark of PinPackage, lifts the pin of the package's Git tag, and takes it out of its release.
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

// PinRelease pins a version, including its failed and future pushes. The caller has checked the permission to push the product.
func (s *Service) PinRelease(ctx context.Context, r api.PinReleaseRequest) (out api.PinReleaseResponse, err error) {
	if err := cluster.RequireLevel(s.fsm, raftfsm.FeaturePins); err != nil {
		return out, fmt.Errorf("pinning a release %w", err)
	}
	cmd := raftfsm.PinRelease{Product: r.Product, Version: catalog.VersionKey(r.Product, r.Version), By: changedBy(ctx, r.By), Reason: r.Reason}
	if err := s.change(ctx, cmd); err != nil {
		return out, err
	}
	audit.Describe(ctx, "pinned the release %s %s", r.Product, r.Version)
	out.Warnings, err = s.sizeWarning(catalog.Package{Product: r.Product, Version: r.Version}, s.fsm.Pins(s.fsm.Settings()))
	return out, err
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

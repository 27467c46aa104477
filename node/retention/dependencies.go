package retention

import (
	"context"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// forgetDependencies removes the dependency records of versions that can no longer be restored.
func (s *Service) forgetDependencies(ctx context.Context) error {
	products, err := s.fsm.VersionsWithDependencies()
	if err != nil {
		return err
	}
	for product, versions := range products {
		seen := s.fsm.AppliedIndex()
		exists := map[string]bool{}
		for p, err := range s.fsm.EachPackage(ctx, view.PackageFilter{Product: product}, "") {
			if err != nil {
				return err
			}
			if p.State != catalog.StatePurged {
				exists[catalog.VersionKey(product, p.Version)] = true
			}
		}
		for _, version := range versions {
			if exists[version] {
				continue
			}
			if _, err := s.cluster.Propose(ctx, raftfsm.ForgetDependencies{Product: product, Version: version, Seen: seen}); err != nil {
				return err
			}
		}
	}
	return nil
}

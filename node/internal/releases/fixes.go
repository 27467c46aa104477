package releases

import (
	"context"
	"errors"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// FixesFailure reports whether a notification may call a good package "fixed". That is so if it completes the fix of a failed package,
// unless the same job has another unfixed failure in this version. Failures that are deleted or too old to compare count as fixed by the
// next good package, except that only its own version fixes a release.
func (s *Service) FixesFailure(ctx context.Context, p catalog.Package) (bool, error) {
	if err := s.refresh(ctx, p.ID); err != nil {
		return false, err
	}
	ctx = access.WithScope(ctx, catalog.Scope{Products: []string{p.Product}})
	s.progressMu.Lock()
	defer s.progressMu.Unlock()
	failed, err := s.recentFailures(ctx)
	if err != nil {
		return false, err
	}
	good := newContent(p, nil)
	var completesFix, unfixedInVersion, unfixedOnBranch bool
	for e, h := range failed {
		if e.id >= p.ID || e.state != catalog.StateFailed {
			continue
		}
		compared, err := s.compareFailure(ctx, e, h)
		if errors.Is(err, catalog.ErrNotFound) { // it has just expired, which must not look as if p were gone
			continue
		}
		if err != nil {
			return false, err
		}
		completesFix = completesFix || compared.fixedBy == p.ID
		remains := compared.open != nil || compared.fixedBy > p.ID
		isSameJob := e.branch == p.Labels[catalog.LabelBranch] && compared.job.sameVariant(good) && !compared.job.otherJob(good)
		if remains && isSameJob {
			unfixedOnBranch = true
			unfixedInVersion = unfixedInVersion || e.version.name == catalog.VersionKey(p.Product, p.Version)
		}
	}
	switch {
	case completesFix:
		return !unfixedInVersion, nil
	case unfixedOnBranch:
		return false, nil
	}
	return s.followsForgottenFailure(p, failed)
}

// DescribeFailures sets the Failure of the failed and stuck packages in a list.
func (s *Service) DescribeFailures(ctx context.Context, packages []catalog.Package) error {
	states := map[catalog.PackageID]*catalog.FailureState{}
	var scope catalog.Scope
	for i, p := range packages {
		if p.State == catalog.StateFailed || p.State == catalog.StateStuck {
			states[p.ID] = &packages[i].Failure
			scope.Products = append(scope.Products, p.Product)
		}
	}
	if len(states) == 0 {
		return nil
	}
	ctx = access.WithScope(ctx, scope)
	s.progressMu.Lock()
	defer s.progressMu.Unlock()
	failed, err := s.recentFailures(ctx)
	if err != nil {
		return err
	}
	for e, h := range failed {
		state := states[e.id]
		if state == nil {
			continue
		}
		compared, err := s.compareFailure(ctx, e, h)
		if err != nil {
			return err
		}
		state.FixedBy = compared.fixedBy
		state.NeedsAction = compared.open != nil && compared.concern.ofFailure().NeedsAction
	}
	return nil
}

// followsForgottenFailure reports whether the package before p failed, and is not among the recent failures.
func (s *Service) followsForgottenFailure(p catalog.Package, recent map[*push]*history) (bool, error) {
	previous, err := s.fsm.FailureBefore(p)
	for e := range recent {
		if e.id == previous {
			return false, err
		}
	}
	if previous == "" || err != nil {
		return false, err
	}
	failed, err := s.fsm.Package(previous)
	if errors.Is(err, catalog.ErrNotFound) {
		return false, nil
	}
	failed.Unpinned = false // a release that was given up is not fixed by the next one
	sameVersion := catalog.VersionKey(p.Product, p.Version) == catalog.VersionKey(p.Product, failed.Version)
	wasRelease := s.fsm.Settings().HasPinningTag(failed)
	return (sameVersion || !wasRelease) && (failed.IsPullRequest() || !p.IsPullRequest()), err
}

// refresh reads a package into the index, because its verdict can be visible in the catalog before the event about it arrives.
func (s *Service) refresh(ctx context.Context, id catalog.PackageID) error {
	return s.withProducts(ctx, func(map[string]*product) error { return s.index.reload(id) })
}

package releases

import (
	"context"
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// CommitStatus returns the event that a commit's status must show: the newest failure that no push with the same status has
// fixed, or else the newest good verdict. shares selects those pushes among the product's pushes of the commit. Deleted packages
// don't count, so there may be no such event, and Seq is then 0.
func (s *Service) CommitStatus(ctx context.Context, p catalog.Package, commit string, shares func(catalog.Package) bool) (catalog.Notice, error) {
	pushes, err := s.pushesOfCommit(ctx, p, commit)
	if err != nil {
		return catalog.Notice{}, err
	}
	var newestGood catalog.Notice
	var reruns []catalog.Package // the later good pushes, oldest first
	for _, q := range slices.Backward(pushes) {
		if !shares(q) {
			continue
		}
		if q.State == catalog.StateGood {
			reruns = slices.Insert(reruns, 0, q)
			if q.VerdictIndex > newestGood.Seq {
				newestGood = catalog.Notice{Seq: q.VerdictIndex, Package: q.ID, Kind: catalog.NoticeVerdict}
			}
			continue
		}
		failures, err := s.fsm.PackageFailures(q.ID)
		if err != nil {
			return catalog.Notice{}, err
		}
		if len(failures) == 0 { // its first validation hasn't ended
			continue
		}
		fixed, err := s.isFixedByReruns(ctx, q, reruns)
		if err != nil || !fixed {
			return failures[len(failures)-1], err
		}
	}
	return newestGood, nil
}

// pushesOfCommit returns the committed packages of p's product that have a commit in their labels and aren't deleted, ordered by ID.
func (s *Service) pushesOfCommit(ctx context.Context, p catalog.Package, commit string) (pushes []catalog.Package, err error) {
	if err := s.refresh(ctx, p.ID); err != nil {
		return nil, err
	}
	var ids []catalog.PackageID
	err = s.withProduct(ctx, p.Product, func(product *product) {
		for _, e := range product.pushes {
			isOfCommit := strings.EqualFold(e.commit, commit) || strings.EqualFold(e.head, commit)
			if isOfCommit && e.state != catalog.StateExpired {
				ids = append(ids, e.id)
			}
		}
	})
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		q, err := s.fsm.Package(id) // the index may lag behind
		if err != nil {
			return nil, err
		}
		if q.State.Decided() || q.State == catalog.StateCommitted {
			pushes = append(pushes, q)
		}
	}
	return pushes, nil
}

// isFixedByReruns reports whether later good pushes of the same commit fix a failed or stuck one.
func (s *Service) isFixedByReruns(ctx context.Context, failed catalog.Package, reruns []catalog.Package) (bool, error) {
	if len(reruns) == 0 || failed.State == catalog.StateCommitted { // during a retry, its files can't be compared
		return false, nil
	}
	c, err := s.content(ctx, failed.ID)
	if err != nil {
		return false, err
	}
	f := newFailure(c)
	for _, rerun := range reruns {
		later, err := s.content(ctx, rerun.ID)
		if err != nil {
			return false, err
		}
		if f.otherJob(later) || f.sameRun(later) { // fixWith tells jobs apart only within one version
			later = new(*later)
			later.Version = failed.Version
		}
		f.fixWith(later)
	}
	return s.isFixed(ctx, f)
}

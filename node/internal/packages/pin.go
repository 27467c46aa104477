package packages

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm"
)

// PinPackage marks a package, so that neither a rule nor a person can delete it.
func (s *Service) PinPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	s.earlyUnpins.forget(id)
	return s.change(ctx, raftfsm.PinPackage{Package: id, Pinned: true, By: changedBy(ctx, r.By), Reason: r.Reason})
}

// PinRelease pins a version, including its failed and future pushes. Its good and stuck packages also get their own pins, which record
// the reason. The caller has checked the permission to push the product.
func (s *Service) PinRelease(ctx context.Context, r api.PinReleaseRequest) (out api.PinReleaseResponse, err error) {
	cmd := raftfsm.PinRelease{Product: r.Product, Version: catalog.VersionKey(r.Product, r.Version), By: changedBy(ctx, r.By), Reason: r.Reason}
	if err := s.change(ctx, cmd); err != nil {
		return out, err
	}
	audit.Describe(ctx, "pinned the release %s %s", r.Product, r.Version)
	if err := s.pinMembers(ctx, cmd); err != nil {
		return out, err
	}
	out.Warnings, err = s.sizeWarning(catalog.Package{Product: r.Product, Version: r.Version}, s.fsm.Pins(s.fsm.Settings()))
	return out, err
}

func (s *Service) pinMembers(ctx context.Context, release raftfsm.PinRelease) error {
	packages, err := s.fsm.PackagesOfVersion(release.Product, release.Version)
	if err != nil {
		return err
	}
	pins := s.fsm.Pins(s.fsm.Settings())
	for _, p := range packages {
		exclusion, err := pins.Exclusion(p)
		if err != nil {
			return err
		}
		if exclusion != catalog.NotExcluded || (p.State != catalog.StateGood && p.State != catalog.StateStuck) {
			continue
		}
		_, err = s.cluster.Propose(ctx, raftfsm.PinPackage{Package: p.ID, Pinned: true, By: release.By, Reason: release.Reason})
		wasJustDeleted := errors.Is(err, catalog.ErrConflict) // the trash keeps it for the release, and raises an alarm
		if err != nil && !wasJustDeleted {
			return err
		}
	}
	s.cfg.Locator.AwaitVisible(ctx, s.fsm.AppliedIndex())
	return nil
}

// PinCommit adds the builds of one commit to a pinned release. The caller has checked the permission to push the product.
func (s *Service) PinCommit(ctx context.Context, r api.PinCommitRequest) (out api.PinCommitResponse, err error) {
	if err := s.cluster.ConfirmApplied(ctx); err != nil {
		return out, err
	}
	packages, err := s.packagesOfCommit(r)
	if err != nil {
		return out, err
	}
	for _, p := range packages {
		if err := s.change(ctx, raftfsm.PinCommit{Package: p.ID}); err != nil {
			return out, err
		}
		out.Packages = append(out.Packages, p.ID)
	}
	audit.Describe(ctx, "added commit %s to the release %s %s", packages[0].Commit(), r.Product, r.Version)
	return out, nil
}

// packagesOfCommit returns the packages that PinCommit adds. There is at least one.
func (s *Service) packagesOfCommit(r api.PinCommitRequest) ([]catalog.Package, error) {
	all, err := s.fsm.PackagesOfVersion(r.Product, catalog.VersionKey(r.Product, r.Version))
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(all, func(p catalog.Package) bool {
		return !p.State.Live() || p.Unpinned || p.IsPullRequest() || !p.IsFromCommit(r.Commit)
	})
	if len(found) == 0 {
		return nil, errmsg.New(catalog.ErrNotFound, remedy.Say("`symkeep release check` names the commits that you can add"),
			"%.80s %.80s has no package from commit %.80q, apart from deleted and unpinned ones and pull requests", r.Product, r.Version, r.Commit)
	}
	longest := slices.MaxFunc(found, func(a, b catalog.Package) int { return len(a.Commit()) - len(b.Commit()) })
	if slices.ContainsFunc(found, func(p catalog.Package) bool { return !p.IsFromCommit(longest.Commit()) }) {
		return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("pass more digits"), "%.80q matches several commits of this version", r.Commit)
	}
	release, err := s.fsm.Pins(s.fsm.Settings()).Release(longest)
	if err == nil && !release.IsPinned() {
		err = errmsg.New(catalog.ErrConflict, remedy.Say("to pin it, run `symkeep package pin %s`", render.CommandLine(r.Product, r.Version)),
			"%s %s is not a pinned release, so all its commits count", r.Product, r.Version)
	}
	return found, err
}

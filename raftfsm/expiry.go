package raftfsm

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/schema"
)

// No timer removes the files of a package that has a verdict. Sweep only marks a failed or trashed package as
// overdue, and the leader's deletion planner decides whether it expires.

// ExpirePackage purges an overdue package from the trash, or releases the files of an overdue failed package. It ignores a package
// that is not overdue.
type ExpirePackage struct {
	Package catalog.PackageID `json:"package"`
	Planned uint64            `json:"planned"` // as in DeletePackage
}

func (c ExpirePackage) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil || !r.Overdue {
		return nil, err
	}
	if err := s.checkPlanned(c.Package, c.Planned); err != nil {
		return nil, err
	}
	if r.State == catalog.StateTrashed {
		s.purge(r)
		return nil, nil
	}
	rows := 100 // once the release has begun, Sweep continues it
	r.Overdue = false
	s.release(r, &rows)
	return nil, nil
}

// awaitsPlanner reports whether due work of Sweep must wait for ExpirePackage.
func (s *state) awaitsPlanner(r *schema.PackageRow, kind byte) bool {
	startsRelease := kind == schema.SweepRelease && r.State == catalog.StateFailed && r.Swept == 0 && r.Files > 0
	return !s.legacy.sweepPurges && (kind == schema.SweepPurge || startsRelease)
}

func (s *state) markOverdue(r *schema.PackageRow) {
	r.Overdue = true
	s.putPackage(r)
	s.emitPackage(PackageOverdue, r.ID)
}

// isExpiring reports whether Sweep may remove files that are due at a time, without asking the planner.
func (s *state) isExpiring(due catalog.ClusterTime) bool {
	return s.legacy.expiresOnTime && s.head.Clock >= due
}

// checkPlanned rejects a removal if the catalog has changed since it was planned. planned is 0 for an unconditional removal.
func (s *state) checkPlanned(id catalog.PackageID, planned uint64) error {
	if planned == 0 {
		return nil
	}
	if s.head.ChangedAt > planned || s.recordedAfter(schema.ReleaseKey(schema.ReleaseDependencyIndex), planned) {
		return errmsg.Errorf(catalog.ErrConflict, "package %s was not deleted, because pins, packages or dependencies have changed", id)
	}
	return nil
}

// AffectsProtection reports whether the change may protect a package from deletion, or end its protection.
func (e Event) AffectsProtection() bool {
	switch e.Type {
	case PackageOpened, PackageCommitted, PackageVerdict, PackageStuck, PackageExpired, PackageTrashed, PackageUndeleted, PackagePurged,
		PackagePinned, DependenciesChanged, SettingsChanged:
		return true
	}
	return false
}

// outdatePlans makes checkPlanned reject older plans if one of a command's events affects them.
func (s *state) outdatePlans(events []Event) {
	if !s.legacy.lacksChangedAt && slices.ContainsFunc(events, Event.AffectsProtection) {
		s.head.ChangedAt = s.index
	}
}

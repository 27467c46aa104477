package releases

import (
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// A pinned release keeps its members, and those that are its own builds count for its status. catalog.PinnedRelease decides both, and this
// file copies the result into the index, from which all checks, lists and alerts take it.

// setMembers sets v.pushes, v.kept and v.release from v.all. changed is the only package that has changed since the last call, or nil.
func (x *index) setMembers(p *product, v *version, pins *view.Pins, changed *catalog.Package) error {
	before := *v
	v.setPushes(v.all)
	if len(v.all) == 0 || (!slices.ContainsFunc(v.all, (*push).isTagged) && x.fsm.FeatureLevel() < raftfsm.FeaturePins) {
		return nil
	}
	release, err := pins.Release(catalog.Package{Product: p.name, Version: v.spelling()})
	if err != nil || !release.IsPinned() {
		return err
	}
	othersAreUnaffected := changed != nil && release.Equal(before.release)
	var kept, counted []*push
	for _, e := range v.all {
		isKept, counts := find(before.kept, e.id) != nil, before.counts(e.id)
		if !othersAreUnaffected || e.id == changed.ID {
			if isKept, counts, err = x.membership(e.id, release); err != nil {
				return err
			}
		}
		if isKept {
			kept = append(kept, e)
		}
		if counts {
			counted = append(counted, e)
		}
	}
	if len(kept) > 0 {
		v.release, v.kept, v.pushes = release, kept, counted
	}
	if v.hasNoOwnBuild = len(v.pushes) == 0; v.hasNoOwnBuild {
		v.pushes = kept
	}
	return nil
}

// membership reports whether a release keeps a package, and whether it counts. An interrupted push counts if it would have, because it is a gap.
func (x *index) membership(id catalog.PackageID, release catalog.PinnedRelease) (isKept, counts bool, err error) {
	row, err := x.fsm.Package(id)
	if errors.Is(err, catalog.ErrNotFound) {
		return false, false, nil
	}
	if row.State == catalog.StateExpired {
		row.State = catalog.StateOpen
	}
	return release.ExclusionOf(row) == catalog.NotExcluded, release.Counts(row), err
}

// find returns the push with an ID, or nil.
func find(pushes []*push, id catalog.PackageID) *push {
	if at, found := slices.BinarySearchFunc(pushes, id, comparePush); found {
		return pushes[at]
	}
	return nil
}

// counts reports whether a package counts for the status of the version.
func (v *version) counts(id catalog.PackageID) bool {
	return !v.hasNoOwnBuild && find(v.pushes, id) != nil
}

// leavesOut reports whether a package has the version of a pinned release, but does not count for it.
func (v *version) leavesOut(id catalog.PackageID) bool {
	return v.release.IsPinned() && find(v.all, id) != nil && !v.counts(id)
}

func (e *push) isTagged() bool { return e.tag != "" }

func (v *version) isTaggedRelease() bool {
	return v.release.IsPinned() && slices.ContainsFunc(v.pushes, (*push).isTagged)
}

// splitByPin splits the good packages of a version by whether they are pinned, including those that its release leaves out.
func (s *Service) splitByPin(v *version) (pinned, unpinned []catalog.PackageID) {
	whole := version{}
	whole.setPushes(v.all)
	for _, e := range whole.pushes {
		hasOwnTag := !catalog.IsReleaseVersion(v.name) && s.hasPinningTag(e, s.index.settings)
		switch {
		case !e.isGood():
		case e.pin != "" || find(v.kept, e.id) != nil || hasOwnTag:
			pinned = append(pinned, e.id)
		default:
			unpinned = append(unpinned, e.id)
		}
	}
	return pinned, unpinned
}

func (s *Service) hasPinningTag(e *push, settings catalog.Settings) bool {
	if e.tag == "" {
		return false
	}
	row, err := s.fsm.Package(e.id)
	return err == nil && settings.HasPinningTag(row)
}

// countPins says how much of a version is pinned.
func (s *Service) countPins(v *version) api.ReleasePins {
	pins := api.CountPins(s.splitByPin(v))
	pins.Release = v.release.IsPinned()
	return pins
}

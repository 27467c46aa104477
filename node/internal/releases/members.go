package releases

import (
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// A pinned release consists of exactly the pushes that its pin protects. view.Pins decides which those are, and this file copies the
// result into the index, from which all checks, lists and alerts take it.

// setMembers sets v.pushes and v.release from v.all. changed is the only package that has changed since the last call, or nil.
func (x *index) setMembers(p *product, v *version, pins *view.Pins, changed *catalog.Package) error {
	before, formerMembers := v.release, v.pushes
	v.setPushes(v.all)
	hasTag := slices.ContainsFunc(v.all, func(e *push) bool { return e.tag != "" })
	if len(v.all) == 0 || (!hasTag && x.fsm.FeatureLevel() < raftfsm.FeaturePins) {
		return nil
	}
	release, err := pins.Release(catalog.Package{Product: p.name, Version: v.spelling()})
	if err != nil || !release.IsPinned() {
		return err
	}
	othersAreUnaffected := changed != nil && release.Equal(before) && !release.IsOwnBuild(*changed)
	var members []*push
	for _, e := range v.all {
		_, isMember := slices.BinarySearchFunc(formerMembers, e.id, comparePush)
		if !othersAreUnaffected || e.id == changed.ID {
			if isMember, err = x.isMember(e.id, pins); err != nil {
				return err
			}
		}
		if isMember {
			members = append(members, e)
		}
	}
	if len(members) > 0 {
		v.pushes, v.release = members, release
	}
	return nil
}

// isMember reports whether a package is part of its release. An interrupted push counts if it would have been, because it is a gap.
func (x *index) isMember(id catalog.PackageID, pins *view.Pins) (bool, error) {
	row, err := x.fsm.Package(id)
	if errors.Is(err, catalog.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if row.State == catalog.StateExpired {
		row.State = catalog.StateOpen
	}
	exclusion, err := pins.Exclusion(row)
	return exclusion == catalog.NotExcluded, err
}

// counts reports whether a package is one of v.pushes.
func (v *version) counts(id catalog.PackageID) bool {
	_, found := slices.BinarySearchFunc(v.pushes, id, comparePush)
	return found
}

// leavesOut reports whether a package has the version of a pinned release, but is not part of it.
func (v *version) leavesOut(id catalog.PackageID) bool {
	_, hasVersion := slices.BinarySearchFunc(v.all, id, comparePush)
	return v.release.IsPinned() && hasVersion && !v.counts(id)
}

// splitByPin splits the good packages of a version by whether they are pinned, including those that its release leaves out.
func (s *Service) splitByPin(v *version) (pinned, unpinned []catalog.PackageID) {
	whole := version{}
	whole.setPushes(v.all)
	settings := s.index.settings
	for _, e := range whole.pushes {
		isMember := v.release.IsPinned() && v.counts(e.id)
		hasOwnTag := !catalog.IsReleaseVersion(v.name) && s.hasPinningTag(e, settings)
		switch {
		case !e.isGood():
		case e.pin != "" || isMember || hasOwnTag:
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

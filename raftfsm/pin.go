package raftfsm

import (
	"cmp"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/internal/pins"
	"symkeep/raftfsm/schema"
)

// PinRelease pins a version with the commits of its current packages, and brings back packages that were unpinned. The release
// stays pinned until its last package is unpinned or purged.
type PinRelease struct {
	Product string `json:"product"`
	Version string `json:"version"` // a catalog.VersionKey
	By      string `json:"by,omitempty"`
	Reason  string `json:"reason,omitempty"`
}

func (c PinRelease) apply(s *state) (any, error) {
	if err := cmp.Or(checkRelease(c.Product, c.Version), checkWho(c.By, c.Reason)); err != nil {
		return nil, err
	}
	if !catalog.IsReleaseVersion(c.Version) {
		return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("pin its packages by ID"), "an empty version is not a release")
	}
	version := pins.Version{Product: c.Product, Key: c.Version}
	live := slices.DeleteFunc(slices.Collect(version.Packages(s.tx)), func(r *schema.PackageRow) bool { return !r.State.Live() })
	if len(live) == 0 {
		return nil, errmsg.Errorf(catalog.ErrNotFound, "%s %s has no package to pin", c.Product, c.Version)
	}
	release := version.Record(s.tx)
	release.Reason, release.Index = who("pinned", c.By, c.Reason), s.index
	for _, r := range live {
		release.AddCommitOf(r.Package)
		s.rejoinRelease(r)
	}
	s.putRelease(version, release)
	s.emitPackage(PackagePinned, live[0].ID)
	s.backUpSoon()
	return nil, nil
}

// PinCommit makes a pinned release keep and count the builds of the commit that a package is from.
type PinCommit struct {
	Package catalog.PackageID `json:"package"`
}

func (c PinCommit) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	release := s.releaseOf(r)
	if !release.IsPinned() {
		return nil, errmsg.Errorf(catalog.ErrConflict, "%s %s is not a pinned release", r.Product, r.Version)
	}
	release.Admit(r.Package)
	release.Index = s.index
	s.putRelease(pins.VersionOf(r.Package), release)
	s.emitPackage(PackagePinned, r.ID)
	s.backUpSoon()
	return nil, nil
}

// UnpinOtherTags ends the pins of the former tag patterns, except for catalog.VersionTags that are not excluded. It is rejected with
// ErrConflict unless the current patterns are PinTags and ExcludedTags. Level 20.
type UnpinOtherTags struct {
	PinTags      []string `json:"pin_tags"`
	ExcludedTags []string `json:"excluded_tags,omitempty"` // level 21
}

func (c UnpinOtherTags) needsRaise() bool { return len(c.ExcludedTags) > 0 }

func (c UnpinOtherTags) apply(s *state) (any, error) {
	if !slices.Equal(c.PinTags, s.head.Settings.PinPatterns()) || !slices.Equal(c.ExcludedTags, s.head.Settings.ExcludedTags) {
		return nil, errmsg.Errorf(catalog.ErrConflict, "nothing was unpinned, because the tag patterns have changed")
	}
	s.head.Settings = s.head.Settings.WithoutOtherFormerTags()
	s.emit(Event{Type: SettingsChanged})
	return nil, nil
}

func (c PinPackage) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	if err := checkWho(c.By, c.Reason); err != nil {
		return nil, err
	}
	if !c.Pinned {
		s.unpin(r)
		s.setRemovable(r, c.Removable && r.State.Exists())
		return nil, nil
	}
	if !r.State.Decided() {
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s is %s; only good, failed or stuck packages can be pinned", c.Package, r.State)
	}
	s.setPin(r, who("pinned", c.By, c.Reason), r.Unpinned && s.staysOutOfRelease(r))
	s.setRemovable(r, false)
	s.backUpSoon()
	return nil, nil
}

func (s *state) setRemovable(r *schema.PackageRow, removable bool) {
	var index uint64
	if removable {
		index = s.index
	}
	if r.RemovableIndex == index {
		return
	}
	r.RemovableIndex = index
	s.putPackage(r)
	s.emitPackage(PackagePinned, r.ID)
}

// staysOutOfRelease reports whether an unpinned package that is pinned again does not return to its release. That is the case if the
// release was given up, and the package's tag would pin other packages again.
func (s *state) staysOutOfRelease(r *schema.PackageRow) bool {
	if s.legacy.pinKeepsUnpinned {
		return !s.legacy.pinClearsUnpinned
	}
	if s.releaseOf(r).IsPinned() {
		return false
	}
	returned := r.Package
	returned.Unpinned = false
	version := pins.VersionOf(r.Package)
	release := version.WithTags(s.tx, s.pinPolicy(), catalog.PinnedRelease{}, []catalog.Package{returned})
	for other := range version.Packages(s.tx) {
		if other.Pin == "" && release.ExclusionOf(other.Package) == catalog.NotExcluded {
			return true
		}
	}
	return false
}

func (s *state) putRelease(version pins.Version, release catalog.PinnedRelease) {
	release.Index = s.storedPinIndex(release.Index)
	s.put(schema.BucketReleases, version.RecordKey(), schema.MustJSON(release))
}

// storedPinIndex returns the log index of a pin as the current feature level stores it.
func (s *state) storedPinIndex(index uint64) uint64 {
	if s.legacy.lacksPinIndexes {
		return 0
	}
	return index
}

// unpin removes a package's own pin, and takes it out of its release. The other packages of the release stay pinned, even if only
// this one had the tag.
func (s *state) unpin(r *schema.PackageRow) {
	release := s.releaseOf(r)
	isMember := s.isInRelease(r)
	hasTag := !s.legacy.cannotUnpinTags && s.pinPolicy().HasPinningTag(r.Package)
	s.setPin(r, "", r.Unpinned || hasTag || isMember)
	if isMember {
		s.putRelease(pins.VersionOf(r.Package), release)
	}
	s.endEmptyRelease(r)
}

func (s *state) setPin(r *schema.PackageRow, pin string, unpinned bool) {
	if r.Pin == pin && r.Unpinned == unpinned {
		return
	}
	switch {
	case pin == "":
		r.PinIndex = 0
	case r.Pin == "":
		r.PinIndex = s.storedPinIndex(s.index)
	}
	r.Pin, r.Unpinned = pin, unpinned
	s.putPackage(r)
	s.emitPackage(PackagePinned, r.ID)
}

func (s *state) rejoinRelease(r *schema.PackageRow) { s.setPin(r, r.Pin, false) }

// endEmptyRelease removes the record of a package's release if no package is part of it any more. Its former packages without a tag
// become ordinary builds, which a new tag would include again.
func (s *state) endEmptyRelease(r *schema.PackageRow) {
	version := pins.VersionOf(r.Package)
	hasRecord := !s.legacy.lacksReleaseRecords && version.Record(s.tx).IsPinned()
	if !hasRecord || version.HasMember(s.tx, s.membersOf(r)) {
		return
	}
	s.delete(schema.BucketReleases, version.RecordKey())
	for _, other := range slices.Collect(version.Packages(s.tx)) {
		if other.State.Live() && other.Labels[catalog.LabelTag] == "" {
			s.rejoinRelease(other)
		}
	}
}

// releaseOf returns the pinned release of a package's version.
func (s *state) releaseOf(r *schema.PackageRow) catalog.PinnedRelease {
	if s.legacy.lacksReleases {
		return catalog.PinnedRelease{}
	}
	return pins.VersionOf(r.Package).Load(s.tx, s.pinPolicy())
}

func (s *state) pinPolicy() pins.Policy {
	return pins.Policy{Settings: s.withPinTags(s.head.Settings), Rule: s.pinRule(), DefaultsSince: s.head.DefaultsSince}
}

// withPinTags returns settings with the default tag patterns of the current feature level.
func (s *state) withPinTags(settings catalog.Settings) catalog.Settings {
	if s.legacy.pinsOnlyVersionTags {
		return settings.AtLevel19()
	}
	return settings
}

func (s *state) pinRule() pins.Rule {
	switch {
	case s.legacy.leavesOutRebuilt:
		return pins.Level18
	case s.legacy.treatsTagsAlike:
		return pins.Level19
	}
	return pins.Current
}

func (s *state) membersOf(r *schema.PackageRow) pins.Members {
	return pins.Members{Release: s.releaseOf(r), Rule: s.pinRule()}
}

func (s *state) isInRelease(r *schema.PackageRow) bool {
	members := s.membersOf(r)
	return members.Includes(s.tx, r.Package)
}

// ownPin returns the pin for which the state machine rejects a deletion.
func (s *state) ownPin(r *schema.PackageRow) string {
	if s.legacy.deletesTagged {
		return r.Pin
	}
	return s.pinPolicy().Settings.PinOf(r.Package)
}

// indexEntries returns the index entries of a package.
func (s *state) indexEntries(r *schema.PackageRow) []schema.IndexEntry {
	entries := r.IndexEntries()
	if key := pins.TaggedKey(r.Package); key != nil && !s.legacy.lacksTagIndex {
		entries = append(entries, schema.IndexEntry{Bucket: schema.BucketReleases, Key: key})
	}
	return entries
}

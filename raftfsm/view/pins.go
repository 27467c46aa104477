package view

import (
	"cmp"
	"encoding/binary"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/pins"
	"symkeep/raftfsm/schema"
)

// Pins finds out which packages are pinned, by their own pin or with their release. It reads each version once, so use one value
// for each request. It is not safe for concurrent use, and ignores the scope.
type Pins struct {
	views    Views
	policy   pins.Policy
	releases map[pins.Version]catalog.PinnedRelease
	tagged   map[string]map[string][]catalog.Package // by product and version key; only below feature level 17, which has no index
}

// Pins returns the pins that result from the tag patterns in settings.
func (views Views) Pins(settings catalog.Settings) *Pins {
	policy := pins.Policy{Settings: settings, Rule: pins.Current, DefaultsSince: views.head().DefaultsSince}
	return views.pinsUnder(policy)
}

// WatchedPins is like Pins, but ignores the tags that pin only because of an upgrade. Statuses and alarms use it, so that an upgrade
// turns nothing red.
func (views Views) WatchedPins(settings catalog.Settings) *Pins {
	policy := pins.Policy{Settings: settings, Rule: pins.Watched, DefaultsSince: views.head().DefaultsSince}
	return views.pinsUnder(policy)
}

func (views Views) pinsUnder(policy pins.Policy) *Pins {
	return &Pins{views: views, policy: policy, releases: map[pins.Version]catalog.PinnedRelease{}, tagged: map[string]map[string][]catalog.Package{}}
}

// HasPinningTag reports whether a package's Git tag pins it, regardless of its state.
func (ps *Pins) HasPinningTag(p catalog.Package) bool { return ps.policy.HasPinningTag(p) }

// IsQuiet reports whether a package's tag pins it only because of an upgrade.
func (ps *Pins) IsQuiet(p catalog.Package) bool { return ps.policy.IsQuiet(p) }

// Of describes the pin of a package, or returns "" if it has none.
func (ps *Pins) Of(p catalog.Package) (string, error) {
	hasOwnPin := p.Pin != "" || (p.State.Decided() && ps.HasPinningTag(p))
	if hasOwnPin {
		return ps.policy.Settings.PinOf(p), nil
	}
	exclusion, err := ps.Exclusion(p)
	if err != nil || exclusion != catalog.NotExcluded {
		return "", err
	}
	release, err := ps.Release(p)
	return fmt.Sprintf("part of the release %s %s, which is %s", p.Product, p.Version, release.Reason), err
}

// Describe returns a catalog row with the fields about pins that API responses have.
func (ps *Pins) Describe(p catalog.Package) (catalog.Package, error) {
	pin, pinErr := ps.Of(p)
	exclusion, exclusionErr := ps.Exclusion(p)
	switch {
	case pin == "":
	case p.Pin != "":
		p.PinKind = catalog.PinManual
	case ps.policy.Settings.PinOf(p) != "":
		p.PinKind = catalog.PinTag
	default:
		p.PinKind = catalog.PinRelease
	}
	p.Pin = pin
	if p.State.Live() && exclusion != catalog.ExcludedNoRelease {
		p.LeftOut = exclusion
	}
	return p, cmp.Or(pinErr, exclusionErr)
}

// Exclusion returns why a package is not part of the pinned release of its version.
func (ps *Pins) Exclusion(p catalog.Package) (exclusion catalog.Exclusion, err error) {
	release, err := ps.Release(p)
	return release.ExclusionOf(p), err
}

// Release returns the pinned release of a package's version, which need not include the package.
func (ps *Pins) Release(p catalog.Package) (catalog.PinnedRelease, error) {
	return ps.releaseOf(pins.VersionOf(p))
}

func (ps *Pins) releaseOf(version pins.Version) (catalog.PinnedRelease, error) {
	if release, known := ps.releases[version]; known {
		return release, nil
	}
	hasIndex := ps.views.head().PinsSince > 0
	err := ps.views.read(func(tx *bolt.Tx) error {
		if hasIndex {
			ps.releases[version] = version.Load(tx, ps.policy)
		} else {
			ps.releases[version] = version.WithTags(tx, ps.policy, catalog.PinnedRelease{}, ps.searchTagged(tx, version))
		}
		return nil
	})
	return ps.releases[version], err
}

// NeedsIndex returns the last log index at which a pinned package may have come to need more files: that of its verdict, of its latest
// pin, or of the latest change to its version's dependencies.
func (ps *Pins) NeedsIndex(p catalog.Package) (uint64, error) {
	release, err := ps.Release(p)
	if err != nil {
		return 0, err
	}
	index := max(p.VerdictIndex, ps.policy.PinIndex(p, release))
	version := pins.VersionOf(p)
	err = ps.views.viewReleases(func(b *bolt.Bucket) {
		if row := b.Get(schema.ReleaseKey(schema.ReleaseDependencyIndex, version.Product, version.Key)); row != nil {
			index = max(index, binary.BigEndian.Uint64(row))
		}
	})
	return index, err
}

// Reload reads the release of a package's version again, and reports whether earlier results for that version may be outdated.
func (ps *Pins) Reload(p catalog.Package) (changed bool, err error) {
	before, known := ps.releases[pins.VersionOf(p)]
	delete(ps.releases, pins.VersionOf(p))
	if p.Labels[catalog.LabelTag] != "" {
		delete(ps.tagged, p.Product)
	}
	if !known {
		return false, nil
	}
	now, err := ps.Release(p)
	return !now.Equal(before), err
}

// PackagesOfVersion returns the packages of a version in any state, oldest first. key is a catalog.VersionKey. It ignores the scope.
func (views Views) PackagesOfVersion(product, key string) (all []catalog.Package, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		for r := range (pins.Version{Product: product, Key: key}).Packages(tx) {
			all = append(all, r.Package)
		}
		return nil
	})
	return all, err
}

// HasFiles reports whether the files of a package are still stored. Those of a failed package expire, although its state stays the same.
func (views Views) HasFiles(id catalog.PackageID) (stored bool, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(id)
		if err == nil {
			stored = r.State.Exists() && !r.Released && r.Swept == 0
		}
		return err
	})
	return stored, err
}

// IsRetentionPaused reports whether nothing may expire, because releases may lack their pins. That is the case after a restore or a
// recovery, and while a stored tag pattern is invalid.
func (views Views) IsRetentionPaused() bool {
	head := views.head()
	return head.Rounds.IsPaused() || len(head.Settings.InvalidPinTags()) > 0
}

// PredatesPins reports whether a log index is from before the cluster reached feature level 17.
func (views Views) PredatesPins(index uint64) bool {
	since := views.head().PinsSince
	return since == 0 || index < since
}

// PredatesProtection reports whether a log index is from before the cluster reached feature level 21.
func (views Views) PredatesProtection(index uint64) bool {
	since := views.head().ProtectionSince
	return since == 0 || index < since
}

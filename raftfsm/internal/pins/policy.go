package pins

import (
	"cmp"
	"math"

	"symkeep/internal/catalog"
)

// A Policy has everything apart from the packages that decides what is pinned, and since when.
type Policy struct {
	Settings catalog.Settings
	Rule     Rule

	DefaultsSince uint64 // log index of the raise to feature level 20, or 0
}

// indexedSince returns the log index up to which the catalog has not stored when something was pinned. Such a pin counts as made then.
func (pol Policy) indexedSince() uint64 { return cmp.Or(pol.DefaultsSince, math.MaxUint64) }

// PredatesDefaults reports whether a log index is from before feature level 20.
func (pol Policy) PredatesDefaults(index uint64) bool { return index < pol.indexedSince() }

// IsQuiet reports whether a package's tag pins it only because of an upgrade. That protects it, but must not change any status.
func (pol Policy) IsQuiet(p catalog.Package) bool {
	return pol.PredatesDefaults(p.OpenedIndex) && pol.hasOtherTag(p)
}

// HasPinningTag is catalog.Settings.HasPinningTag under the Rule.
func (pol Policy) HasPinningTag(p catalog.Package) bool {
	isIgnored := pol.Rule == Watched && pol.IsQuiet(p)
	return !isIgnored && pol.Settings.HasPinningTag(p)
}

func (pol Policy) hasOtherTag(p catalog.Package) bool {
	return (pol.Rule == Current || pol.Rule == Watched) && pol.Settings.HasOtherTag(p)
}

// indexOfRelease returns catalog.PinnedRelease.Index. Further jobs and reruns of a tag are not new pins.
func (pol Policy) indexOfRelease(record catalog.PinnedRelease, tagged []catalog.Package) (index uint64) {
	if record.IsPinned() {
		index = cmp.Or(record.Index, pol.indexedSince())
	}
	type taggedBuild struct{ tag, build string }
	seen := map[taggedBuild]bool{}
	for _, p := range tagged {
		build := taggedBuild{p.Labels[catalog.LabelTag], p.Build()}
		switch {
		case pol.IsQuiet(p):
			index = max(index, pol.indexedSince())
		case !seen[build]:
			index = max(index, p.OpenedIndex)
		}
		seen[build] = true
	}
	return index
}

// PinIndex returns the log index of the latest pin of a package or of its release, or 0 if it has none.
func (pol Policy) PinIndex(p catalog.Package, release catalog.PinnedRelease) (index uint64) {
	isMember := release.ExclusionOf(p) == catalog.NotExcluded
	if isMember {
		index = release.Index
	}
	repeatsPin := isMember && release.HasCommit(p.Commit()) // for example, after it was undeleted
	if p.Pin != "" && !repeatsPin {
		index = max(index, cmp.Or(p.PinIndex, pol.indexedSince()))
	}
	isPinnedAlone := !isMember && pol.HasPinningTag(p)
	hasOldTag := p.Labels[catalog.LabelTag] != "" && pol.PredatesDefaults(p.OpenedIndex) // even a tag that pinned nothing inherited a check
	if p.State.Exists() && (hasOldTag || isPinnedAlone) {
		index = max(index, p.OpenedIndex)
	}
	return index
}

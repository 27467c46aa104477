package catalog

import (
	"fmt"
	"slices"
	"strings"
)

// A FormerPinTag is a pattern that was removed from Settings.PinTags. It still pins the packages that were pushed before.
type FormerPinTag struct {
	Pattern string `json:"pattern"`
	Until   uint64 `json:"until"` // log index of the removal
}

// A PinKind says what pins a package.
type PinKind string

// The kinds of pins, from the strongest to the weakest.
const (
	PinManual  PinKind = "manual"  // lasts until the package is unpinned
	PinTag     PinKind = "tag"     // the package's own Git tag
	PinRelease PinKind = "release" // the package is part of a pinned release, but can still be deleted by its ID
)

// PinOf describes a package's own pin: who pinned it, or which Git tag pins it. A package without one may still be part of a
// PinnedRelease.
func (s Settings) PinOf(p Package) string {
	if p.Pin == "" && p.State.Decided() && s.HasPinningTag(p) {
		return "pinned by its tag " + p.Labels[LabelTag]
	}
	return p.Pin
}

// CheckUnpinned returns an error that wraps ErrConflict if a package is pinned.
func CheckUnpinned(id PackageID, pin string) error {
	if pin != "" {
		return fmt.Errorf("package %s: %s: unpin it first with symkeep package unpin: %w", id, pin, ErrConflict)
	}
	return nil
}

// HasPinningTag reports whether a package's Git tag pins it, regardless of its state.
func (s Settings) HasPinningTag(p Package) bool {
	tag := p.Labels[LabelTag]
	if p.Unpinned {
		return false
	}
	pinnedBefore := func(f FormerPinTag) bool { return p.OpenedIndex < f.Until && matchesTag(f.Pattern, tag) }
	return s.PinsTag(tag) || slices.ContainsFunc(s.FormerPinTags, pinnedBefore)
}

// PinsTag reports whether new packages that were built from a tag are pinned.
func (s Settings) PinsTag(tag string) bool {
	return slices.ContainsFunc(s.PinPatterns(), func(pattern string) bool { return matchesTag(pattern, tag) })
}

// PinPatterns returns PinTags, or their default.
func (s Settings) PinPatterns() []string {
	if s.PinTags == nil {
		return DefaultPinTags
	}
	return s.PinTags
}

// PinsSameTags reports whether the same packages have a pinning tag under both settings.
func (s Settings) PinsSameTags(o Settings) bool {
	return slices.Equal(s.PinPatterns(), o.PinPatterns()) && slices.Equal(s.FormerPinTags, o.FormerPinTags)
}

func matchesTag(pattern, tag string) bool {
	return tag != "" && MatchPattern(strings.TrimSpace(pattern), tag) // older versions stored the blank after a comma
}

// KeepingPinsOf returns s with the FormerPinTags that it needs when it replaces old at a log index.
func (s Settings) KeepingPinsOf(old Settings, index uint64) Settings {
	former := slices.Clone(old.FormerPinTags)
	for _, pattern := range old.PinPatterns() {
		former = append(former, FormerPinTag{Pattern: pattern, Until: index})
	}
	s.FormerPinTags = nil
	for _, f := range former {
		if f.Pattern != "" && !slices.Contains(s.PinPatterns(), f.Pattern) {
			s.FormerPinTags = append(s.FormerPinTags, f)
		}
	}
	return s
}

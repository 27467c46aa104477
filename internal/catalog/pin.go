package catalog

import (
	"fmt"
	"slices"
	"strings"
)

// VersionTags is the pattern of the tags that pinned by default below feature level 20.
const VersionTags = "v*"

const anyTag = "*"

// IsVersionTag reports whether a tag matches VersionTags.
func IsVersionTag(tag string) bool { return matchesTag(VersionTags, tag) }

// A FormerPinTag is a pattern that was removed from Settings.PinTags. It still pins the packages that were pushed before.
type FormerPinTag struct {
	Pattern string `json:"pattern"`
	Until   uint64 `json:"until"` // log index of the removal

	OnlyVersionTags bool `json:"only_version_tags,omitempty"` // an operator has unpinned its other tags; since feature level 20
}

func (f FormerPinTag) pins(p Package) bool {
	tag := p.Labels[LabelTag]
	return p.OpenedIndex < f.Until && matchesTag(f.Pattern, tag) && (!f.OnlyVersionTags || IsVersionTag(tag))
}

// A PinKind says what pins a package.
type PinKind string

// The kinds of pins, from the strongest to the weakest.
const (
	PinManual  PinKind = "manual"  // lasts until the package is unpinned
	PinTag     PinKind = "tag"     // the package's own Git tag
	PinRelease PinKind = "release" // the package is part of a pinned release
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
	if p.Unpinned {
		return false
	}
	pinnedBefore := func(f FormerPinTag) bool { return f.pins(p) }
	return s.PinsTag(p.Labels[LabelTag]) || slices.ContainsFunc(s.FormerPinTags, pinnedBefore)
}

// HasOtherTag reports whether a package's Git tag pins it only because every tag does by default, or did when it was pushed. Nothing
// says that such a tag marks a release.
func (s Settings) HasOtherTag(p Package) bool {
	tag := p.Labels[LabelTag]
	if !s.HasPinningTag(p) || IsVersionTag(tag) {
		return false
	}
	isChosen := s.PinTags != nil && s.PinsTag(tag)
	wasChosen := slices.ContainsFunc(s.FormerPinTags, func(f FormerPinTag) bool { return f.Pattern != anyTag && f.pins(p) })
	return !isChosen && !wasChosen
}

// WithoutOtherTags returns settings in which no package has a tag for which HasOtherTag is true.
func (s Settings) WithoutOtherTags() Settings {
	s.FormerPinTags = slices.Clone(s.FormerPinTags)
	for i, f := range s.FormerPinTags {
		s.FormerPinTags[i].OnlyVersionTags = f.OnlyVersionTags || f.Pattern == anyTag
	}
	return s.AtLevel19()
}

// WithoutOtherFormerTags returns settings in which the FormerPinTags pin only VersionTags.
func (s Settings) WithoutOtherFormerTags() Settings {
	s.FormerPinTags = slices.Clone(s.FormerPinTags)
	for i := range s.FormerPinTags {
		s.FormerPinTags[i].OnlyVersionTags = true
	}
	return s
}

// AtLevel19 returns the settings with the default patterns of feature level 19, which the state machine needs to replay old logs.
func (s Settings) AtLevel19() Settings {
	if s.PinTags == nil {
		s.PinTags = []string{VersionTags}
	}
	return s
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
	sameOrigin := (s.PinTags == nil) == (o.PinTags == nil) // see HasOtherTag
	return sameOrigin && slices.Equal(s.PinTags, o.PinTags) && slices.Equal(s.FormerPinTags, o.FormerPinTags)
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

package catalog

import (
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// VersionTags is the pattern of the tags that pinned by default below feature level 20.
const VersionTags = "v*"

const anyTag = "*"

// IsVersionTag reports whether a tag matches VersionTags.
func IsVersionTag(tag string) bool { return matchesTag(VersionTags, tag) }

// A FormerPinTag is a pattern that was removed from Settings.PinTags, or narrowed by an exclusion. It still pins the packages that were
// pushed before.
type FormerPinTag struct {
	Pattern string `json:"pattern"`
	Until   uint64 `json:"until"` // log index of the change

	OnlyVersionTags bool     `json:"only_version_tags,omitempty"` // an operator has unpinned its other tags; since feature level 20
	Excluded        []string `json:"excluded,omitempty"`          // patterns of the tags that it does not pin; since feature level 21
}

// pins reports whether the pattern pins a package by one of its tags.
func (f FormerPinTag) pins(p Package, tag string) bool {
	isUnpinned := f.OnlyVersionTags && !IsVersionTag(tag)
	return p.OpenedIndex < f.Until && matchesTag(f.Pattern, tag) && !isUnpinned && !matchesAnyTag(f.Excluded, tag)
}

func (f FormerPinTag) equal(o FormerPinTag) bool {
	return f.Pattern == o.Pattern && f.Until == o.Until && f.OnlyVersionTags == o.OnlyVersionTags && slices.Equal(f.Excluded, o.Excluded)
}

// missingExclusions returns those of some exclusions that do not apply to the pattern.
func (f FormerPinTag) missingExclusions(excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(excluded), func(pattern string) bool { return slices.Contains(f.Excluded, pattern) })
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
		return "pinned by its tag " + s.PinningTag(p)
	}
	return p.Pin
}

// CheckUnpinned returns an error that wraps ErrConflict if a package is pinned.
func CheckUnpinned(id PackageID, pin string) error {
	if pin != "" {
		return errmsg.New(ErrConflict, remedy.UnpinFirst.With(string(id)), "package %s is protected (%s)", id, pin)
	}
	return nil
}

// HasPinningTag reports whether one of a package's Git tags pins it, regardless of its state.
func (s Settings) HasPinningTag(p Package) bool { return s.PinningTag(p) != "" }

// PinningTag returns the first Git tag that pins a package, regardless of its state. It returns "" if there is none.
func (s Settings) PinningTag(p Package) string {
	for tag := range p.Tags() {
		if s.IsPinnedBy(p, tag) {
			return tag
		}
	}
	return ""
}

// IsPinnedBy reports whether a given tag of a package pins it, regardless of its state.
func (s Settings) IsPinnedBy(p Package, tag string) bool {
	if p.Unpinned {
		return false
	}
	pinnedBefore := func(f FormerPinTag) bool { return f.pins(p, tag) }
	return s.PinsTag(tag) || slices.ContainsFunc(s.FormerPinTags, pinnedBefore)
}

// HasOtherTag reports whether a package's Git tags pin it only because every tag does by default, or did when it was pushed. Nothing
// says that such a tag marks a release.
func (s Settings) HasOtherTag(p Package) bool {
	isPinned := false
	for tag := range p.Tags() {
		if !s.IsPinnedBy(p, tag) {
			continue
		}
		isChosen := s.PinTags != nil && s.PinsTag(tag)
		wasChosen := slices.ContainsFunc(s.FormerPinTags, func(f FormerPinTag) bool { return f.Pattern != anyTag && f.pins(p, tag) })
		if IsVersionTag(tag) || isChosen || wasChosen {
			return false
		}
		isPinned = true
	}
	return isPinned
}

// WithoutOtherTags returns settings in which no package has a tag for which HasOtherTag is true.
func (s Settings) WithoutOtherTags() Settings {
	s.FormerPinTags = slices.Clone(s.FormerPinTags)
	for i, f := range s.FormerPinTags {
		s.FormerPinTags[i].OnlyVersionTags = f.OnlyVersionTags || f.Pattern == anyTag
	}
	return s.AtLevel19()
}

// WithoutOtherFormerTags returns settings in which the FormerPinTags pin only VersionTags that are not excluded.
func (s Settings) WithoutOtherFormerTags() Settings {
	s.FormerPinTags = slices.Clone(s.FormerPinTags)
	for i, f := range s.FormerPinTags {
		s.FormerPinTags[i].OnlyVersionTags = true
		s.FormerPinTags[i].Excluded = slices.Concat(f.Excluded, f.missingExclusions(s.ExcludedTags))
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
	return matchesAnyTag(s.PinPatterns(), tag) && !s.ExcludesTag(tag)
}

// ExcludesTag reports whether a tag matches one of the ExcludedTags.
func (s Settings) ExcludesTag(tag string) bool { return matchesAnyTag(s.ExcludedTags, tag) }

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
	samePatterns := slices.Equal(s.PinTags, o.PinTags) && slices.Equal(s.ExcludedTags, o.ExcludedTags)
	return sameOrigin && samePatterns && slices.EqualFunc(s.FormerPinTags, o.FormerPinTags, FormerPinTag.equal)
}

func matchesAnyTag(patterns []string, tag string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matchesTag(pattern, tag) })
}

func matchesTag(pattern, tag string) bool {
	return tag != "" && MatchPattern(strings.TrimSpace(pattern), tag) // older versions stored the blank after a comma
}

// KeepingPinsOf returns s with the FormerPinTags that it needs when it replaces old at a log index.
func (s Settings) KeepingPinsOf(old Settings, index uint64) Settings {
	former := slices.Clone(old.FormerPinTags)
	for _, pattern := range old.PinPatterns() {
		former = append(former, FormerPinTag{Pattern: pattern, Until: index, Excluded: old.ExcludedTags})
	}
	s.FormerPinTags = nil
	for _, f := range former {
		isCovered := slices.Contains(s.PinPatterns(), f.Pattern) && len(f.missingExclusions(s.ExcludedTags)) == 0
		if f.Pattern != "" && !isCovered {
			s.FormerPinTags = append(s.FormerPinTags, f)
		}
	}
	return s
}

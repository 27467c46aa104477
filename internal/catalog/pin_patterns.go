package catalog

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"symkeep/internal/errmsg"
)

// This file translates between the list that users pass as --pin-tags, and Settings.PinTags and Settings.ExcludedTags.

// exclusionMark starts an entry of the list whose tags do not pin.
const exclusionMark = "!"

// ExcludeTags returns the entry of a list of tag patterns that excludes the tags that match a pattern.
func ExcludeTags(pattern string) string { return exclusionMark + pattern }

// IsTagExclusion reports whether an entry of a list of tag patterns is an exclusion.
func IsTagExclusion(entry string) bool {
	return strings.HasPrefix(strings.TrimSpace(entry), exclusionMark)
}

// PinTagList returns the patterns and then the exclusions, as users write them. It is empty, but not nil, if no tag pins.
func (s Settings) PinTagList() []string {
	list := []string{}
	for _, pattern := range s.PinPatterns() {
		if pattern != "" {
			list = append(list, pattern)
		}
	}
	for _, pattern := range s.ExcludedTags {
		list = append(list, ExcludeTags(pattern))
	}
	return list
}

// WithPinTagList returns the settings with the patterns and exclusions of a list. It does not update FormerPinTags.
func (s Settings) WithPinTagList(list []string) Settings {
	var patterns, excluded []string
	for _, entry := range list {
		if pattern, isExclusion := strings.CutPrefix(entry, exclusionMark); isExclusion {
			excluded = append(excluded, pattern)
		} else {
			patterns = append(patterns, entry)
		}
	}
	keepsDefault := s.PinTags == nil && slices.Equal(patterns, DefaultPinTags)
	switch {
	case keepsDefault:
		patterns = nil
	case len(list) == 0:
		patterns = []string{""} // matches no tag. The catalog would treat an empty list as the default
	}
	s.PinTags, s.ExcludedTags = patterns, excluded
	return s
}

// InactiveExclusions returns the exclusions that were saved below feature level 21. They are stored as ordinary patterns, and
// exclude nothing.
func (s Settings) InactiveExclusions() []string {
	return slices.DeleteFunc(slices.Clone(s.PinTags), func(pattern string) bool { return !IsTagExclusion(pattern) })
}

// InvalidPinTags returns the stored entries for which CheckTagPattern fails. Releases may lack their pins because of them.
func (s Settings) InvalidPinTags() []string {
	return slices.DeleteFunc(s.PinTagList(), func(entry string) bool { return CheckTagPattern(entry) == nil })
}

// CheckTagPattern returns an error that wraps ErrInvalid if no Git tag can match a pattern or an exclusion; see git-check-ref-format(1).
// It ignores blanks, which older versions stored. The state machine must not call it, because stored settings may fail it.
func CheckTagPattern(entry string) error {
	pattern := strings.TrimPrefix(strings.TrimSpace(entry), exclusionMark)
	if fault := tagFault(pattern); fault != "" {
		return errmsg.Errorf(ErrInvalid, "tag pattern %.80q matches nothing, because a Git tag cannot %s; the only wildcard is *", entry, fault)
	}
	return nil
}

// tagFault returns what a pattern does that Git forbids, or "".
func tagFault(pattern string) string {
	for _, r := range pattern {
		isControl := r <= unicode.MaxASCII && unicode.IsControl(r) && !unicode.IsSpace(r)
		if isControl || strings.ContainsRune(`~^:?[\`, r) {
			return fmt.Sprintf("contain %q", r)
		}
	}
	for _, text := range []string{"..", "@{", "//", "/.", ".lock/"} {
		if strings.Contains(pattern, text) {
			return fmt.Sprintf("contain %q", text)
		}
	}
	for _, text := range []string{".", "/"} {
		if strings.HasPrefix(pattern, text) {
			return fmt.Sprintf("begin with %q", text)
		}
	}
	for _, text := range []string{".", "/", ".lock"} {
		if strings.HasSuffix(pattern, text) {
			return fmt.Sprintf("end with %q", text)
		}
	}
	return ""
}

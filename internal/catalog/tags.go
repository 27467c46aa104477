package catalog

import (
	"iter"

	"symkeep/internal/errmsg"
)

// MaxOtherTagBytes bounds the size of CommitTags.OtherTags in a stored package.
const MaxOtherTagBytes = 32 << 10

// CommitTags are the Git tags of a package's commit, apart from the one in its tag label. Packages have them since feature level 21.
type CommitTags struct {
	OtherTags    []string `json:"other_tags,omitempty"`    // Git tags of the commit besides the tag label; each of them can pin the package
	TagsComplete bool     `json:"tags_complete,omitempty"` // the commit had no tags besides these and the label, or the push replaced them
}

// Tags returns the Git tags of a package, starting with its label.
func (p Package) Tags() iter.Seq[string] {
	label, others := p.Labels[LabelTag], p.OtherTags
	return func(yield func(string) bool) {
		if label == "" || !yield(label) {
			return
		}
		for _, tag := range others {
			if !yield(tag) {
				return
			}
		}
	}
}

// IsStorableTag reports whether a package can record a tag.
func IsStorableTag(tag string) bool { return tag != "" && CheckText("tag", tag, MaxText) == nil }

// FitTags returns the tags that fit into limit bytes, without duplicates and the label. Earlier tags take precedence.
func FitTags(label string, tags CommitTags, limit int) CommitTags {
	fitted := CommitTags{TagsComplete: tags.TagsComplete}
	seen := map[string]bool{label: true}
	for _, tag := range tags.OtherTags {
		switch {
		case seen[tag]:
		case !IsStorableTag(tag) || tagBytes(tag) > limit:
			fitted.TagsComplete = false
		default:
			fitted.OtherTags = append(fitted.OtherTags, tag)
			limit -= tagBytes(tag)
			seen[tag] = true
		}
	}
	return fitted
}

// tagBytes includes the quotes and the comma in a JSON list.
func tagBytes(tag string) int { return len(tag) + 3 }

// CheckOtherTags returns an error that wraps ErrInvalid unless a package with a tag label can store further tags.
func CheckOtherTags(label string, others []string) error {
	if label == "" && len(others) > 0 {
		return errmsg.Errorf(ErrInvalid, "other tags require a tag label")
	}
	size := 0
	for _, tag := range others {
		if !IsStorableTag(tag) {
			return errmsg.Errorf(ErrInvalid, "tag %.80q: expected plain text of 1 to %d bytes", tag, MaxText)
		}
		size += tagBytes(tag)
	}
	if size > MaxOtherTagBytes {
		return errmsg.Errorf(ErrInvalid, "other tags: too long (%d bytes); the limit is %d", size, MaxOtherTagBytes)
	}
	return nil
}

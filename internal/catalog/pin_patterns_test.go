package catalog_test

import (
	"errors"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/tooltest"
)

var tagPatterns = map[string]bool{
	"v*": true, "!*nightly*": true, "release/*.*": true, "@scope/app@*": true, "v{1}": true, "версия-*": true, "refs/tags/*": true,
	"[0-9]*": false, "![0-9]*": false, "^v*": false, "v?.*": false, `v\d*`: false, "v1~*": false, "a:*": false, "v\x01": false,
	".*": false, "v1..*": false, "release/": false, "/v*": false, "a//*": false, "a/.*": false, "*.lock": false, "v*.": false, "a@{*": false,
}

func TestCheckTagPattern(t *testing.T) {
	for pattern, isValid := range tagPatterns {
		if err := catalog.CheckTagPattern(pattern); (err == nil) != isValid || err != nil && !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("CheckTagPattern(%q) = %v, want valid: %t", pattern, err, isValid)
		}
	}
	stored := catalog.Settings{PinTags: []string{"", " rel-*", "a b", " ", "[0-9]*"}}
	if got := stored.InvalidPinTags(); !slices.Equal(got, []string{"[0-9]*"}) {
		t.Errorf("InvalidPinTags = %q, want only the one without blanks", got)
	}
}

func TestTagPatternsAgreeWithGit(t *testing.T) {
	tooltest.Need(t, "git")
	for pattern, isValid := range tagPatterns {
		tag := strings.ReplaceAll(strings.TrimPrefix(pattern, "!"), "*", "x")
		if err := exec.Command("git", "check-ref-format", "refs/tags/"+tag).Run(); (err == nil) != isValid {
			t.Errorf("git check-ref-format %q = %v, want valid: %t", tag, err, isValid)
		}
	}
}

func TestPinTagList(t *testing.T) {
	for _, tt := range []struct{ typed, list, pinned string }{
		{"", "", ""},
		{"*", "*", "v1 v1-nightly 1.0"},
		{"!*nightly*", "* !*nightly*", "v1 1.0"},
		{"!*nightly*, v*", "v* !*nightly*", "v1"},
		{"v1-nightly !v*", "v1-nightly !v*", ""},
	} {
		s := catalog.Settings{}.WithPinTagList(catalog.ParsePinTags([]string{tt.typed}))
		pinned := slices.DeleteFunc([]string{"v1", "v1-nightly", "1.0"}, func(tag string) bool { return !s.PinsTag(tag) })
		if list := strings.Join(s.PinTagList(), " "); list != tt.list || strings.Join(pinned, " ") != tt.pinned {
			t.Errorf("%q is listed as %q and pins %q, want %q and %q", tt.typed, list, pinned, tt.list, tt.pinned)
		}
	}
}

// FuzzPinTagList expects that a list can be saved again without a change.
func FuzzPinTagList(f *testing.F) {
	f.Add("v*, !*nightly*", "v1-nightly")
	f.Add("!!a ! [", "!a")
	f.Fuzz(func(t *testing.T, typed, tag string) {
		first := catalog.Settings{}.WithPinTagList(catalog.ParsePinTags([]string{typed}))
		first.InvalidPinTags()
		second := first.WithPinTagList(first.PinTagList())
		if !first.PinsSameTags(second) || first.PinsTag(tag) != second.PinsTag(tag) {
			t.Errorf("%q is saved as %q, and then as %q", typed, first.PinTagList(), second.PinTagList())
		}
	})
}

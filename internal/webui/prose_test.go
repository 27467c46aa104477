package webui

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// TestErrorOnPage quotes a user's text that looks like advice, which must stay as it is.
func TestErrorOnPage(t *testing.T) {
	err := errmsg.New(catalog.ErrConflict, remedy.UnpinFirst.With("01J"), "it is pinned (%s)", "<run `symkeep package discard 1`>")
	got := prose(sentence(message(api.NewError(err, "n1"))))
	const want = "It is pinned (&lt;run <code>symkeep package discard 1</code>&gt;).\n<br>To remove it anyway, first click Unpin on its page."
	if got != want {
		t.Errorf("error on a page = %q, want %q", got, want)
	}
}

func TestWarningsOnPage(t *testing.T) {
	var parts api.Advisories
	lines := []string{parts.Add("nothing is pinned", remedy.PinReleases.With()), "plain; text"}
	got := pageTexts(lines, parts)
	if len(got) != 2 || got[0] != "nothing is pinned.\nPin shipped releases on their pages under Releases." || got[1] != lines[1] {
		t.Errorf("warnings on a page = %q, want the page form of the first, and the second unchanged", got)
	}
}

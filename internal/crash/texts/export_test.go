package texts

import (
	"errors"

	"symkeep/internal/crash/paste"
)

// QuickTestMisses reports whether the forms find something in a text, but not in its excerpt.
func QuickTestMisses(text string) bool {
	plain := paste.PlainText([]byte(text))
	if needsWholeText(plain) {
		return false
	}
	lines := excerpt(plain)
	if _, err := parsePlain(pasted{raw: lines, plain: lines}, ExactOffsets); !errors.Is(err, ErrNoFrames) {
		return false
	}
	_, err := parsePlain(pasted{raw: text, plain: plain}, ExactOffsets)
	return !errors.Is(err, ErrNoFrames)
}

// Excerpt returns the lines of a text that the forms read first.
var Excerpt = excerpt

package webui

import (
	"regexp"
	"testing"
)

// TestConnectElementIDs expects unique IDs, because Copy buttons and tabs find their elements by ID.
func TestConnectElementIDs(t *testing.T) {
	page := wellAPI().visit("GET", connectPath)
	wantPage(t, page, 200, ` id="windbg-0"`)
	seen := map[string]bool{}
	for _, id := range regexp.MustCompile(` id="[^"]*"`).FindAllString(page.Body.String(), -1) {
		if seen[id] {
			t.Errorf("two elements have%s", id)
		}
		seen[id] = true
	}
}

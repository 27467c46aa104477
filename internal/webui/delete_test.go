package webui

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestNeededPackageIsNotCalledPinned(t *testing.T) {
	f := wellAPI()
	needed := catalog.Package{ID: pageID, Product: "engine", State: catalog.StateGood, Pin: "kept because game 1.0 ships libengine.so"}
	f.answers["POST /api/v1/packages/plan"] = api.PackagesPlan{Pinned: 1, Kept: []catalog.Package{needed}}
	wantPage(t, f.visit("GET", "/ui/packages/delete?product=engine"), 200, "Protected packages", needed.Pin, "!>pinned<")
}

package webui

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// These tests submit forms after someone else has changed what they show.

// wantNoChange expects that no request went to a path with the given suffix.
func wantNoChange(t *testing.T, f *fakeAPI, suffix string) {
	t.Helper()
	if slices.ContainsFunc(f.asked, func(asked string) bool { return strings.HasSuffix(strings.Fields(asked)[1], suffix) }) {
		t.Errorf("the form has changed something: %q", f.asked)
	}
}

func TestPinOfSomeoneElseStays(t *testing.T) {
	const row = "GET /api/v1/packages/" + string(pageID)
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	st := f.answers[row].(api.PackageStatus)
	unpinned := pinChecksum("")
	wantPage(t, f.visit("GET", pagePath), 200, `name="shown" value="`+unpinned)
	st.Pin = "pinned: mine"
	f.answers[row] = st
	mine := pinChecksum(st.Pin)
	wantPage(t, f.visit("GET", pagePath), 200, `name="shown" value="`+mine)

	st.Pin = "pinned: legal hold"
	f.answers[row] = st
	wantPage(t, f.submit(pagePath+"/pin", "shown="+mine), 400, "Nothing was changed", "legal hold")
	wantPage(t, f.submit(pagePath+"/pin", "pin=1&reason=test&shown="+unpinned), 400, "Nothing was changed", "legal hold")
	wantPage(t, f.submit(pagePath+"/pin", "reason=test"), 400, "Nothing was changed", "legal hold")
	wantNoChange(t, f, "pin")
}

func TestPinnedReleaseKeepsItsReason(t *testing.T) {
	f := wellAPI()
	f.answers["POST /api/v1/releases/check"] = api.Release{Product: "shop", Version: "2", Pinned: []catalog.PackageID{"A"}, PinnedRelease: true}
	f.answers["GET /api/v1/releases/accepted"] = api.Acceptances{}
	wantPage(t, f.submit(releasesPath+"/pin", "product=shop&version=2&reason=test"), 400, "already pinned")
	wantNoChange(t, f, "/pin")
}

func TestAcceptedPatternKeepsItsReason(t *testing.T) {
	f := wellAPI()
	f.answers["POST /api/v1/releases/check"] = api.Release{Product: "shop", Version: "2"}
	f.answers["GET /api/v1/releases/accepted"] = api.Acceptances{Acceptances: []catalog.Acceptance{{Pattern: "vendor/", Reason: "no sources"}}}
	wantPage(t, f.submit(releasesPath+"/accept", "product=shop&version=2&pattern=vendor/&reason=test"), 400, "already accepted", "no sources")
	wantNoChange(t, f, "/accept")
}

func TestSecondDeletion(t *testing.T) {
	f := newFakeAPI(catalog.RolePusher, catalog.StateTrashed)
	wantPage(t, f.submit(pagePath+"/delete", "reason=late"), 400, "already deleted", "!>Undo<")
	wantNoChange(t, f, "/delete")
}

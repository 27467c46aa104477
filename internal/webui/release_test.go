package webui

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestAcceptOnPage(t *testing.T) {
	gaps := []api.ReleaseGap{
		{Kind: api.GapNoLines, Platform: "Linux x64", Files: []string{"libpay.so"}, Text: "No debug file was pushed.", Next: "Push the debug file.", New: true},
		{Kind: api.GapNoLines, Platform: "Windows x64", Files: []string{"pay.dll"}, Text: "No PDB was pushed.", Next: "Push the PDB.", New: true},
	}
	f := wellAPI()
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RolePusher, Products: []string{"shop"}}
	f.answers["POST /api/v1/releases/check"] = api.Release{Product: "shop", Version: "2", Compared: []string{"1"}, Gaps: gaps}
	f.answers["GET /api/v1/releases/accepted"] = api.Acceptances{Acceptances: []catalog.Acceptance{{Pattern: "vendor/", By: "nightly", Reason: evil}}}
	f.answers["POST /api/v1/releases/accept"] = api.Acceptances{}
	wantPage(t, f.visit("GET", releasePath("shop", "2")), 200,
		"2 gaps (all new)", "Linux x64, Windows x64", "Windows x64: No PDB", checksum(gaps), "Accepted by nightly", "Withdraw", "only checks what was pushed")
	const form = "product=shop&version=2&gaps="
	wantPage(t, f.submit("/ui/releases/accept", form+checksum(gaps[:1])), 400, "the gaps have changed")
	wantPage(t, f.submit("/ui/releases/accept", form+checksum(gaps)), 200, "Accepted 2 gaps")
	f.answers["POST /api/v1/releases/check"] = api.Release{Product: "shop", Version: "2", Complete: true, Platforms: []api.ReleasePlatform{{Programs: 3, Lines: 1}}}
	wantPage(t, f.visit("GET", releasePath("shop", "2")), 200, "available for 1 of 3 pushed binaries", "!every pushed")
}

func TestEachGapHasOneAction(t *testing.T) {
	gap := func(kind api.GapKind, file string) api.ReleaseGap {
		return api.ReleaseGap{Kind: kind, Platform: "Linux x64", Files: []string{file}, Paths: []string{file}, Package: pageID, Next: "Fix it."}
	}
	gaps := []api.ReleaseGap{gap(api.GapNoLines, "a"), gap(api.GapFailed, "b"), gap(api.GapDeleted, "c")}
	ended := catalog.Acceptance{Pattern: "Linux x64/a", Kind: string(api.GapNoLines), Version: "1", Path: "a"}
	other := catalog.Acceptance{Pattern: "Linux x64/z", Kind: string(api.GapNoLines), Version: "1", Path: "z"}
	f := wellAPI()
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RolePusher, Products: []string{"shop"}}
	f.answers["POST /api/v1/releases/check"] = api.Release{Product: "shop", Version: "2", Gaps: gaps}
	f.answers["GET /api/v1/releases/accepted"] = api.Acceptances{Acceptances: []catalog.Acceptance{ended, other}}
	page := f.visit("GET", releasePath("shop", "2")).Body.String()
	_, section, _ := strings.Cut(page, `<section id="gaps">`)
	section, rest, _ := strings.Cut(section, "</section>")
	cards := strings.Split(section, `class="card finding`)[1:]
	for i, want := range []string{"Accept this gap", "Open the failed package", "Open the package"} {
		if actions := strings.Count(cards[i], "<form") + strings.Count(cards[i], "<a "); actions != 1 || !strings.Contains(cards[i], want) {
			t.Errorf("the %s gap has %d actions, want only %q:\n%s", gaps[i].Kind, actions, want, cards[i])
		}
	}
	if n := strings.Count(rest, "does not cover this release"); n != 1 || !strings.Contains(rest, checksum(gaps)) {
		t.Errorf("%d waivers are marked, want 1, and a form that also accepts the deleted file:\n%s", n, rest)
	}
}

func TestPinOnReleasePage(t *testing.T) {
	const check, list, form = "POST /api/v1/releases/check", "GET /api/v1/packages", "product=shop&version=2"
	release := api.Release{Product: "shop", Version: "2", Pinned: []catalog.PackageID{"A"}, Unpinned: []catalog.PackageID{"B", "C"}}
	f := wellAPI()
	f.answers[check] = release
	f.answers["GET /api/v1/releases/accepted"] = api.Acceptances{}
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RolePusher, Products: []string{"till"}}
	wantPage(t, f.visit("GET", releasePath("shop", "2")), 200, "1 of 3 pinned", "!Pin 2 packages")
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RolePusher, Products: []string{"shop"}}
	wantPage(t, f.visit("GET", releasePath("shop", "2")), 200, "Pin 2 packages")

	f.answers[list] = api.PackagesPage{}
	f.answers["POST /api/v1/releases/pin"] = &api.Error{Status: 409, Code: api.CodeConflict, Message: "it was deleted"}
	wantPage(t, f.submit("/ui/releases/pin", form), 409, "was deleted", "!Pinned 2")

	f.answers["POST /api/v1/releases/pin"] = api.PinReleaseResponse{}
	// The check lists only the newest packages, so it does not show an older push that is still running.
	running := catalog.Package{ID: "D", Product: "shop", Version: "12", State: catalog.StateCommitted}
	f.answers[list] = api.PackagesPage{Packages: []catalog.Package{running}}
	wantPage(t, f.submit("/ui/releases/pin", form), 200, "Pinned the release.")
	running.Version = "v2"
	f.answers[list] = api.PackagesPage{Packages: []catalog.Package{running}}
	wantPage(t, f.submit("/ui/releases/pin", form), 400, "package D is not")
	running.Pin = "part of the release"
	pinned := catalog.Package{ID: release.Unpinned[0], Product: "shop", Version: "2", State: catalog.StateGood, Pin: "pinned"}
	f.answers[list] = api.PackagesPage{Packages: []catalog.Package{running, pinned}}
	wantPage(t, f.submit("/ui/releases/pin", form), 200, "Pinned 1 package.") // the other one may be a pull request
	release.Behind = "no leader"
	f.answers[check] = release
	wantPage(t, f.submit("/ui/releases/pin", form), 400, "Nothing was pinned")
}

func TestAcceptOnPackagePage(t *testing.T) {
	const page, row = "/ui/packages/" + string(pageID), "GET /api/v1/packages/" + string(pageID)
	f := newFakeAPI(catalog.RolePusher, catalog.StateFailed)
	wantPage(t, f.visit("GET", page), 200, "!Accept and retry validation", "!A later push")

	noLines := []catalog.Finding{catalog.NewFinding("GEN-NOLINES", catalog.Error, "no line information")}
	f.answers[row+"/files"] = api.FilesPage{Files: []catalog.File{{Path: "bin/pay.dll", Findings: noLines}, {Path: "bin/zip.dll", Findings: noLines}}}
	f.answers["POST /api/v1/releases/accept"] = api.Acceptances{}
	wantPage(t, f.visit("GET", page), 200, `value="pay.dll"`, `value="zip.dll"`, "Accept and retry validation", `!.dll" checked`)
	wantPage(t, f.submit(page+"/accept", "product=shop"), 400, "Select the files")
	wantPage(t, f.submit(page+"/accept", "product=shop&file=pay.dll&file=zip.dll"), 200, "Accepted the gaps of 2 files")
	asked := strings.Join(f.asked, "\n")
	if !strings.Contains(asked, `["pay.dll","zip.dll"]`) || !strings.Contains(asked, "/retry") {
		t.Errorf("requests:\n%s\nwant both files to be accepted, and a retry", asked)
	}
}

func TestFailureIsRedOnlyWhileItNeedsAction(t *testing.T) {
	for _, tt := range []struct {
		failure    catalog.FailureState
		mark, text string
	}{
		{catalog.FailureState{NeedsAction: true}, "bad", "!A later push"},
		{catalog.FailureState{}, "warn", "!A later push"},
		{catalog.FailureState{FixedBy: "LATER"}, "quiet", `<a href="/ui/packages/LATER">A later push</a> has fixed it`},
	} {
		f := newFakeAPI(catalog.RolePusher, catalog.StateFailed)
		p := catalog.Package{ID: pageID, State: catalog.StateFailed, Failure: tt.failure}
		f.answers["GET /api/v1/packages/"+string(pageID)] = api.PackageStatus{Package: p}
		f.answers["GET /api/v1/packages"] = api.PackagesPage{Packages: []catalog.Package{p}}
		wantPage(t, f.visit("GET", "/ui/packages/"+string(pageID)), 200, `"message `+tt.mark+`"><strong>Failed`, tt.text)
		wantPage(t, f.visit("GET", "/ui/packages"), 200, `"mark `+tt.mark+`">failed`)
	}
}

func TestFailureFixedInAnotherVersion(t *testing.T) {
	f := newFakeAPI(catalog.RolePusher, catalog.StateFailed)
	failed := catalog.Package{ID: pageID, Version: "2.1", State: catalog.StateFailed, Failure: catalog.FailureState{FixedBy: "LATER"}}
	f.answers["GET /api/v1/packages/"+string(pageID)] = api.PackageStatus{Package: failed}
	for version, want := range map[string][]string{
		"2.1": {"has fixed it"},
		"2.2": {"Version 2.2", "does not replace the files of 2.1", "!has fixed it"},
	} {
		f.answers["GET /api/v1/packages/LATER"] = api.PackageStatus{Package: catalog.Package{Version: version}}
		wantPage(t, f.visit("GET", packagePath(pageID)), 200, want...)
	}
}

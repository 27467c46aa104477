package webui

import (
	"net/http"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// These tests make the mistakes of visitors, and open pages at a bad time.

func TestTokenFormSurvivesOutage(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	noLeader := &api.Error{Status: http.StatusServiceUnavailable, Code: api.CodeUnavailable, Message: "no leader is known"}
	f.answers["GET /api/v1/tokens"], f.answers["POST /api/v1/tokens"] = noLeader, noLeader
	wantPage(t, f.submit(tokensPath, "label=nightly&role=reader"), 503, "No leader is known", `value="nightly"`, "!There are no tokens")

	f.answers["POST /api/v1/tokens"] = api.TokenResponse{Secret: "skt_new"}
	wantPage(t, f.submit(tokensPath, "label=nightly&role=reader"), 200, "skt_new", "No leader is known")

	f.answers["GET /api/v1/tokens"] = &api.Error{Status: http.StatusForbidden, Message: "not an operator"}
	wantPage(t, f.visit("GET", tokensPath), 403, "!Create token")
}

func TestFilesOfKeyAreNotCutSilently(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	const key = "a.pdb/3249D99D0C4049318610F4E4FB0B69361/a.pdb"
	f.answers["GET /api/v1/find"] = api.FindResponse{Query: key, Answer: api.AnswerDeleted, Found: []api.FoundFile{
		{Path: "a.pdb", Candidate: catalog.Candidate{Package: "A", State: catalog.StateTrashed}},
		{Path: "a.pdb", Candidate: catalog.Candidate{Package: "B", State: catalog.StateTrashed}},
	}}
	for total, want := range map[int]string{2: "!List all", 111: "2 of the 111 packages"} {
		f.answers["GET /api/v1/packages"] = api.PackagesPage{Total: &total}
		wantPage(t, f.visit("GET", keyPath(key)), 200, "Files with this key", want)
	}
}

func TestIgnoreList(t *testing.T) {
	for form, want := range map[string]string{"add=a*,+b*": `{"add":["a*","b*"]}`, "add=a,b.pdb&row=true": `{"add":["a,b.pdb"]}`} {
		f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
		f.answers["GET /api/v1/missing"], f.answers["POST /api/v1/missing/ignore"] = api.MissingSymbols{}, api.IgnoredModules{}
		f.submit(missingPath+"/ignore", form)
		if !f.wasAsked("POST /api/v1/missing/ignore " + want) {
			t.Errorf("the form %s asks %q, want %s", form, f.asked, want)
		}
	}
}

func TestPlansOfferOnlyPermittedChanges(t *testing.T) {
	for role, want := range map[catalog.Role]string{catalog.RoleReader: "!1 package</button>", catalog.RolePushOnly: "!1 package</button>", catalog.RolePusher: "1 package</button>"} {
		f := newFakeAPI(role, catalog.StateGood)
		f.answers["GET /api/v1/whoami"] = api.Identity{Role: role}
		f.answers["POST /api/v1/packages/plan"] = api.PackagesPlan{Packages: []catalog.PackageID{pageID}}
		wantPage(t, f.visit("GET", packagesPath+"/delete?product=app"), 200, want)
		wantPage(t, f.visit("GET", undeletePath+"?product=app"), 200, want)
	}
}

func TestReversedPeriod(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["GET /api/v1/missing"] = api.MissingSymbols{}
	for _, page := range []string{packagesPath, missingPath} {
		wantPage(t, f.visit("GET", page+"?since=2026-02-01&until=2026-01-31"), 400, "From date is after", `value="2026-02-01"`, "!None. Ignore files")
		wantPage(t, f.visit("GET", page+"?since=2026-02-01&until=2026-02-01"), 200)
	}
}

func TestSearchForLocalPath(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["GET /api/v1/files"], f.answers["GET /api/v1/packages"] = api.FileMatches{}, api.PackagesPage{}
	f.answers["POST /api/v1/symbolicate/file"] = &api.Error{Status: http.StatusBadRequest, Code: api.CodeInvalid, Message: "no frame"}
	for _, path := range []string{`C:\build\a b.pdb`, `"C:\build\a b.pdb"`, "/home/ann/a b.pdb"} {
		wantPage(t, f.visit("GET", keyPath(path)), 200, "<h1>Builds of a b.pdb")
	}
}

func TestRetentionAfterOwnSave(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{Retention: api.Retention{Rules: []string{"last=1"}}, ByRule: make([]api.RetentionCount, 2)}
	preview := retentionPath + "?rules=last%3D1&revision=retention.0"
	f.answers["GET /api/v1/cluster/retention"] = api.Retention{Rules: []string{"last=1"}}
	wantPage(t, f.visit("GET", preview), 200, "!Someone has changed", "!not saved yet")
	f.answers["GET /api/v1/cluster/retention"] = api.Retention{Rules: []string{"last=2"}}
	wantPage(t, f.visit("GET", preview), 200, "Someone has changed", "not saved yet")
}

func TestRetentionLabelError(t *testing.T) {
	row := ruleRow{Labels: "a", Last: "2"}
	row.rule()
	if want := `Label "a": expected KEY=VALUE, such as channel=nightly.`; row.Error != want {
		t.Errorf("error = %s, want %s", row.Error, want)
	}
}

func TestAcceptanceKeepsCaseOfPattern(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["POST /api/v1/releases/accept"] = api.Acceptances{Matches: []api.PatternMatches{{Pattern: "zlib"}}}
	f.answers["GET /api/v1/releases/accepted"] = api.Acceptances{}
	f.answers["POST /api/v1/releases/check"] = api.Release{Product: "app", Version: "1"}
	wantPage(t, f.submit(releasesPath+"/accept", "product=app&version=1&pattern=zlib"), 200, "zlib matches 0 gaps")
}

// TestAcceptWithoutComparison accepts a gap that the default check reports as a regression, which that acceptance does not cover.
func TestAcceptWithoutComparison(t *testing.T) {
	gaps := []api.ReleaseGap{{Kind: api.GapNoLines, Platform: "Linux x64", Files: []string{"shop"}, Paths: []string{"bin/shop"}, Text: "No debug file."}}
	f := wellAPI()
	f.answers["POST /api/v1/releases/check"] = api.Release{Product: "shop", Version: "2", Gaps: gaps}
	f.answers["GET /api/v1/releases/accepted"] = api.Acceptances{}
	reach := remedy.AcceptEverywhere.With("shop 'Linux x64/shop'")
	f.answers["POST /api/v1/releases/accept"] = api.Acceptances{Reach: reach.Text, ReachAdvice: reach}
	form := "product=shop&version=2&gaps=" + checksum(gaps)
	wantPage(t, f.submit(releasesPath+"/accept", form), 200, "add a pattern under Waivers below", "!`", "!default comparison")
	wantPage(t, f.submit(releasesPath+"/accept", form+"&previous=none"), 200, "notice warn", "default comparison", `value="none"`)
}

func TestURLWithoutScheme(t *testing.T) {
	f := notifyAPI()
	wantPage(t, f.submit(notificationsPath+"/webhook", "name=new&on=failed&url=chat.example.org/hook"), 400, "the URL has no scheme")
	wantPage(t, f.submit(settingsPath+"/address", "url=localhost:8480"), 400, "the URL has no scheme")
}

func TestDeniedPageHasRemedy(t *testing.T) {
	f := newFakeAPI(catalog.RoleReader, catalog.StateGood)
	f.answers["GET /api/v1/tokens"] = &api.Error{Status: http.StatusForbidden, Message: "not an operator"}
	wantPage(t, f.visit("GET", tokensPath), 403, "<h1>Access denied", "Ask an operator")
}

func TestPackageChangedInAnotherTab(t *testing.T) {
	page := packagePath(pageID)
	f := newFakeAPI(catalog.RoleOperator, catalog.StateTrashed)
	wantPage(t, f.submit(page+"/pin", "pin=1&shown="+pinChecksum("")), 400, "someone has deleted this package", "Restore it first")

	pinned := catalog.Package{ID: pageID, Product: "app" + evil, State: catalog.StateGood, Pin: "pinned by ann"}
	f.answers["GET /api/v1/packages/"+string(pageID)] = api.PackageStatus{Package: pinned, Protection: &api.Protection{Reason: pinned.Pin}}
	wantPage(t, f.submit(page+"/delete", ""), 409, "A pin protects this package", "unpin it first")
}

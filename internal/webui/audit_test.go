package webui

import (
	"net/url"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
)

func TestAuditPage(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	page, at := api.AuditPage{Unasked: map[string]string{"n3": "dead"}}, time.Date(2026, 5, 17, 0, 0, 0, 0, time.UTC)
	for i := range pageRows {
		page.Entries = append(page.Entries, audit.Entry{Time: at.Add(time.Duration(pageRows - i)), Action: "POST /api/v1/packages", Outcome: audit.Done})
	}
	page.Entries = append(page.Entries, audit.Entry{Time: at, Action: "POST /api/v1/packages/*/delete", Object: string(pageID), Outcome: audit.Done, Origin: catalog.Origin{User: "Ann" + evil}})
	f.answers["GET /api/v1/cluster/audit"] = page
	cursor := "before=" + url.QueryEscape("2026-05-17T00:00:00.000000001Z")
	wantPage(t, f.visit("GET", "/ui/audit"), 200, "entries of 1 node could not be read", "Node n3: dead", "pushed a package", "1–50 of 51", cursor, "!deleted a package")
	if f.wasAsked("GET /api/v1/packages/") {
		t.Error("the first page has looked up a package of the second")
	}
	for _, target := range []string{"/ui/audit?" + cursor, "/ui/audit?show=changes", "/ui/audit?text=ann+APP"} {
		wantPage(t, f.visit("GET", target), 200, "Ann", "deleted a package", pagePath+`">app`, "!pushed a package")
	}
	wantPage(t, f.visit("GET", "/ui/audit?show=refused"), 200, "No matching entries.")
}

func TestAuditShowsFailedPush(t *testing.T) {
	for state, want := range map[catalog.State]string{catalog.StateFailed: "validation failed", catalog.StateExpired: "push not finished", catalog.StateGood: "!validation failed"} {
		f := newFakeAPI(catalog.RoleOperator, state)
		push := audit.Entry{Time: time.Now(), Action: "POST /api/v1/packages", Outcome: audit.Done, Object: string(pageID)}
		f.answers["GET /api/v1/cluster/audit"] = api.AuditPage{Entries: []audit.Entry{push}}
		wantPage(t, f.visit("GET", "/ui/audit"), 200, "pushed a package", want)
	}
}

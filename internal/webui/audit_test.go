package webui

import (
	"encoding/json"
	"net/url"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
)

func TestDescribeEntry(t *testing.T) {
	entry := func(action, details string) audit.Entry {
		return audit.Entry{Action: action, Details: json.RawMessage(details), Outcome: audit.Done}
	}
	for want, e := range map[string]audit.Entry{
		"created the token ci; products: a b, role: pusher": entry("POST /api/v1/tokens", `{"label":"ci","role":"pusher","products":["a","b"]}`),
		"sent POST /api/v1/later; for: 30s, n: 3":           entry("POST /api/v1/later", `{"n":3,"for_ms":30000,"empty":""}`),
		"pinned a package; ":                                entry("POST /api/v1/packages/*/pin", `[]`),
		"changed x; ":                                       {Action: "POST /api/v1/cluster/mail", Outcome: audit.Done, Change: "changed x"},
		"tried to log in; it is wrong":                      {Action: "GET /api/v1/whoami", Outcome: audit.Refused, Error: "it is wrong: set SYMKEEP_TOKEN: " + api.ErrRefused.Error()},
	} {
		if what, details := describeEntry(e); what+"; "+details != want {
			t.Errorf("describeEntry(%+v) = %q, %q, want %q", e, what, details, want)
		}
	}
}

func TestAuditPage(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	page, at := api.AuditPage{Unasked: map[string]string{"n3": "dead"}}, time.Date(2026, 5, 17, 0, 0, 0, 0, time.UTC)
	for i := range auditRows {
		page.Entries = append(page.Entries, audit.Entry{Time: at.Add(time.Duration(auditRows - i)), Action: actionPush, Outcome: audit.Done})
	}
	page.Entries = append(page.Entries, audit.Entry{Time: at, Action: "POST /api/v1/packages/*/delete", Object: string(pageID), Outcome: audit.Done, Origin: catalog.Origin{User: "Ann" + evil}})
	f.answers["GET /api/v1/cluster/audit"] = page
	next := "/ui/audit?before=" + url.QueryEscape("2026-05-17T00:00:00.000000001Z")
	wantPage(t, f.visit("GET", "/ui/audit"), 200, "n3 does not answer", "pushed a package", next, "!deleted a package")
	for _, target := range []string{next, "/ui/audit?show=changes", "/ui/audit?text=ann+APP"} {
		wantPage(t, f.visit("GET", target), 200, "Ann", "deleted a package", pagePath+`">app`, "!pushed a package")
	}
	wantPage(t, f.visit("GET", "/ui/audit?show=refused"), 200, "No entry matches.")
}

func TestDescribeOtherUploader(t *testing.T) {
	if what, _ := describeEntry(audit.Entry{Action: "PUT /api/nuget/package/", Outcome: audit.Done}); what != "pushed a package" {
		t.Errorf("describeEntry = %q, want a push", what)
	}
}

package webui

import (
	"net/http"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// TestRetentionPage expects that only a preview has the button that saves rules.
func TestRetentionPage(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{
		Retention: api.Retention{Rules: []string{"last=1"}, Warnings: []string{"rule 1" + evil}}, ByRule: make([]api.RetentionCount, 2),
	}
	for target, saves := range map[string]bool{"/ui/retention": false, "/ui/retention?rules=last%3D1": true} {
		body := f.visit("GET", target).Body.String()
		if strings.Contains(body, `method="post" action="/ui/retention"`) != saves || !strings.Contains(body, "Warning: rule 1") || strings.Contains(body, "<script>alert") {
			t.Errorf("GET %s: want the warning as text, and a form that saves: %t\n%s", target, saves, body)
		}
	}
	if w := f.visit("POST", "/ui/retention"); w.Code != http.StatusBadRequest {
		t.Errorf("a form without rules = %d, want 400", w.Code)
	}
}

// TestDeleteNeededPackage expects that the page shows the plan first if another package would lose a file.
func TestDeleteNeededPackage(t *testing.T) {
	f := newFakeAPI(catalog.RolePusher, catalog.StateGood)
	f.answers["POST /api/v1/packages/plan"] = api.PackagesPlan{Packages: []catalog.PackageID{pageID}, Harmed: 1, Losses: []api.Loss{{File: "app.debug"}}}
	next := f.visit("POST", "/ui/packages/"+string(pageID)+"/delete?reason=old").Header().Get("Location")
	if last := f.asked[len(f.asked)-1]; strings.Contains(last, "/delete") {
		t.Errorf("the page asks %s before it shows the plan", last)
	}
	if body := f.visit("GET", next).Body.String(); !strings.Contains(body, "loses app.debug") || !strings.Contains(body, `value="old"`) {
		t.Errorf("GET %s lacks the loss or the reason: %s", next, body)
	}
}

func TestRetentionFormKeepsFilters(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	respond := func(r api.Retention) {
		f.answers["GET /api/v1/cluster/retention"] = r
		f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{Retention: r, ByRule: make([]api.RetentionCount, 2)}
	}
	const olderForm = retentionPath + "?product=&branch=&last=&days=7&used="
	respond(api.Retention{Rules: []string{"days=7"}})
	wantPage(t, f.visit("GET", olderForm), 200, "Save these rules", `!name="version"`)

	forecast := api.RetentionForecast{Product: evil, Packages: 5, Expire: 4, FirstDays: 7, LastDays: 7}
	respond(api.Retention{
		Rules: []string{"version=1.* label=os=mac imported=no days=7"}, ExtendedFilters: true, Forecast: &forecast, ByProduct: []api.RetentionForecast{forecast},
	})
	wantPage(t, f.visit("GET", retentionPath), 200,
		"4 of 5 packages will expire in 7 days", `value="1.*"`, `value="os=mac"`, `value="no" selected`, "Affected products")
	wantPage(t, f.visit("GET", olderForm), 400, "out of date", "!Save these rules")
	wantPage(t, f.visit("GET", olderForm+"&version=1"), 400, "fields are missing")

	f.answers["POST /api/v1/cluster/retention"] = api.Retention{Rules: []string{"days=7"}}
	wantPage(t, f.submit(retentionPath, "rules=days%3D7"), 400, "out of date")
	wantPage(t, f.submit(retentionPath, "rules=days%3D7&extended=1"), 200, "Saved the retention rules")
}

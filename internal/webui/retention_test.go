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

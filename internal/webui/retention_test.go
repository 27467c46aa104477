package webui

import (
	"net/http"
	"slices"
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
		if strings.Contains(body, `formmethod="post"`) != saves || !strings.Contains(body, `warn">Rule 1`) || strings.Contains(body, "<script>alert") {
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

func TestRetentionPageShowsPause(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	for paused, want := range map[bool]string{true: "Retention is paused", false: "!Retention is paused"} {
		f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{
			Retention: api.Retention{Rules: []string{"last=1"}, Paused: paused}, ByRule: make([]api.RetentionCount, 2),
		}
		wantPage(t, f.visit("GET", retentionPath), 200, want)
	}
}

func TestRetentionFormKeepsFilters(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	forecast := api.RetentionForecast{Product: evil, Packages: 5, Expire: 4, FirstDays: 7, LastDays: 7}
	f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{ByRule: make([]api.RetentionCount, 2), Retention: api.Retention{
		Rules: []string{"version=1.* label=os=mac imported=no days=7"}, Forecast: &forecast, ByProduct: []api.RetentionForecast{forecast},
	}}
	wantPage(t, f.visit("GET", retentionPath), 200,
		"4 of 5 packages will expire in 7 days", `value="1.*"`, `value="os=mac"`, `value="no" selected`, "Affected products")
	wantPage(t, f.visit("GET", retentionPath+"?product=&branch=&last=&days=7&used=&version=1"), 400, "fields are missing")
}

// saveForm returns what a browser sends for the Save button, if the fields contain rows and the preview was of other or the same rules.
func saveForm(previewed string, rows ...ruleRow) string {
	form := formOf(append(rows, ruleRow{})...)
	form.Set("previewed", previewed)
	form.Set("revision", "retention.1")
	return form.Encode()
}

func TestRetentionSavesWhatItShows(t *testing.T) {
	const save = "POST /api/v1/cluster/retention"
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers[save] = api.Retention{Rules: []string{"last=2"}}
	f.answers[save+"/preview"] = api.RetentionPreview{Retention: api.Retention{Rules: []string{"last=4"}}, ByRule: make([]api.RetentionCount, 2)}
	saves := func() []string {
		return slices.DeleteFunc(slices.Clone(f.asked), func(s string) bool { return !strings.HasPrefix(s, save+" ") })
	}

	for _, edited := range [][]ruleRow{{{Last: "4"}}, {{Last: "2"}, {Product: "app", Forever: true}}, {}} {
		wantPage(t, f.submit(retentionPath, saveForm("last=2", edited...)), 400, "not saved yet", "Save these rules")
	}
	wantPage(t, f.submit(retentionPath, saveForm("last=2", ruleRow{Last: "x"})), 400, "Rule 1 is not valid", `value="x"`)
	wantPage(t, f.submit(retentionPath, "rules=days%3D7&extended=1"), 400, "out of date")
	if got := saves(); len(got) > 0 {
		t.Fatalf("rules were saved without their preview: %q", got)
	}

	wantPage(t, f.submit(retentionPath, saveForm("days=14", ruleRow{Days: "2w"})), 200, "Saved the retention rules")
	if got := saves(); len(got) != 1 || !strings.HasSuffix(got[0], "based on retention.1") {
		t.Errorf("requests = %q, want one that names the revision of the form", got)
	}

	f.answers["GET /api/v1/cluster/revisions"] = api.Revisions{Revisions: map[catalog.Section]catalog.Revision{catalog.SectionRetention: "retention.2"}}
	f.answers["GET /api/v1/cluster/retention"] = api.Retention{Rules: []string{"product=app forever"}}
	f.answers[save] = &api.Error{Status: http.StatusConflict, Code: api.CodeConflict, Message: "someone else has changed them"}
	wantPage(t, f.submit(retentionPath, saveForm("last=4", ruleRow{Last: "4"})), 409,
		"Someone else has changed", "Product app: keep every package", `name="revision" value="retention.2"`, `name="last" value="4"`)
}

func TestRetentionSaveIsBelowPackages(t *testing.T) {
	for role, want := range map[catalog.Role][]string{
		catalog.RoleOperator: {"Save these rules", "!requires the operator"},
		catalog.RoleReader:   {"saving them requires the operator", "!Save these rules", "!Review and save"},
	} {
		f := newFakeAPI(role, catalog.StateGood)
		f.answers["GET /api/v1/whoami"] = api.Identity{Role: role}
		f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{
			Retention: api.Retention{Rules: []string{"last=1"}}, ByRule: make([]api.RetentionCount, 2), Packages: 2, Delete: 1,
			Listed: []api.RetentionDecision{{Package: pageID, Product: "shop", Version: "0.9", Delete: true}},
		}
		wantPage(t, f.visit("GET", retentionPath+"?rules=last%3D1"), 200, append([]string{"would delete 1 of 2", `name="last"`, "the 1 to be deleted", "0.9"}, want...)...)
	}
}

func TestRetentionExamples(t *testing.T) {
	for name, want := range map[string]string{
		"nightlies": "version=*nightly* last=10 days=30", "pull-requests": "label=pr=* days=14", "main": "branch=main last=20 days=90 used=30",
	} {
		form := formOf(ruleRow{Product: "typed", Forever: true}, ruleRow{})
		form.Set("example", name)
		if got := rulesOfForm(t, form); !slices.Equal(got, []string{"product=typed forever", want}) {
			t.Errorf("rules with the example %s = %q, want the typed one and %s", name, got, want)
		}
		f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
		for rule, button := range map[string]string{"last=1": `value="` + name, want: `!name="example" value="` + name} {
			f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{Retention: api.Retention{Rules: []string{rule}}, ByRule: make([]api.RetentionCount, 2)}
			wantPage(t, f.visit("GET", retentionPath), 200, button)
		}
	}
}

// TestRareRuleFields expects that a field is never hidden while it has a value.
func TestRareRuleFields(t *testing.T) {
	const open = "<details open><summary>More options"
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	for rule, want := range map[string]string{
		"product=a branch=b version=c last=1 days=2": "!" + open, "label=a=b last=1": open, "imported=yes last=1": open, "used=1": open, "forever": open,
	} {
		f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{Retention: api.Retention{Rules: []string{rule}}, ByRule: make([]api.RetentionCount, 2)}
		wantPage(t, f.visit("GET", retentionPath), 200, want)
	}
}

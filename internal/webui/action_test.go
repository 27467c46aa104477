package webui

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

const pagePath = "/ui/packages/" + string(pageID)

func invalid(text string) *api.Error {
	return &api.Error{Status: http.StatusBadRequest, Code: api.CodeInvalid, Message: text + ": " + catalog.ErrInvalid.Error()}
}

func TestDeletionOffersUndo(t *testing.T) {
	f := newFakeAPI(catalog.RolePusher, catalog.StateGood)
	wantPage(t, f.submit(pagePath+"/delete", ""), 200, "Deleted the package.", `action="/ui/packages/undelete"`, `value="`+string(pageID)+`"`, ">Undo<")
	ids := strings.TrimSpace(strings.Repeat(string(pageID)+" ", maxDelete))
	wantPage(t, f.submit("/ui/packages/delete?product=app", "packages="+ids), 200, `data-address="/ui/packages?product=app"`, "Deleted 200 packages.", `value="`+ids+`"`, "<h1>Packages")
	wantPage(t, f.submit("/ui/packages/undelete", "next="+pagePath+"&packages="+string(pageID)), 200, "Restored 1 package.", "Good.", "!>Undo<")

	f.answers["POST /api/v1/packages/"+string(pageID)+"/delete"] = &api.Error{Status: http.StatusConflict, Code: api.CodeConflict, Message: "pinned"}
	wantPage(t, f.submit("/ui/packages/delete?product=app", "packages="+string(pageID)), 200, "notice warn", "Skipped 1 package", "!notice good", "!>Undo<")
}

func TestErrorKeepsForm(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["POST /api/v1/packages/"+string(pageID)+"/pin"] = invalid("the reason is " + evil)
	f.answers["POST /api/v1/cluster/retention"] = invalid("wanted a number")
	f.answers["POST /api/v1/cluster/retention/preview"] = invalid("wanted a number")
	f.answers["POST /api/v1/missing/ignore"] = invalid("no name")
	wantPage(t, f.submit(pagePath+"/pin", "pin=1&reason=release&shown="+pinChecksum("")), 400, `role="alert"`, "The reason is", " open>", `value="release"`, "!: invalid", "!Pinned the package")
	wantPage(t, f.visit("GET", "/ui/retention?rules=days%3Dx"), 400, "Wanted a number.", "Rule 1", "days=x", "!Save these rules")
	wantPage(t, f.visit("GET", "/ui/retention?product=app&branch=&version=&labels=&imported=&last=&days=2w&used="), 400, "Wanted a number.", `value="app"`, `value="2w"`, "!Save these rules")
	wantPage(t, f.submit("/ui/retention", saveForm("days=7", ruleRow{Days: "7"})), 400, "Wanted a number.", `name="days" value="7"`)
	wantPage(t, f.submit("/ui/missing/ignore", "add=a/b"), 400, "No name.", `value="a/b"`)
	wantPage(t, f.visit("GET", "/ui/packages?product=app&since=soon"), 400, "expected a day", `value="app"`, "!: invalid")
	wantPage(t, f.visit("GET", "/ui/packages?label=commit"), 400, "is not valid", `value="commit"`)
	wantPage(t, f.visit("GET", "/ui/missing?name=app&since=soon"), 400, "is not valid", `value="app"`, "!Nothing is missing")
}

// TestNoticeIsShownOnce also expects that a live page in another tab does not take the notice.
func TestNoticeIsShownOnce(t *testing.T) {
	f := newFakeAPI(catalog.RolePusher, catalog.StateTrashed)
	next := httptest.NewRequest("GET", pagePath, nil)
	next.AddCookie(f.visit("POST", pagePath+"/undelete").Result().Cookies()[0])
	w := f.serve(next)
	wantPage(t, w, 200, "Restored the package.")
	if c := w.Result().Cookies(); len(c) != 1 || c[0].MaxAge >= 0 {
		t.Errorf("cookies of the page = %v, want the notice deleted", c)
	}
	next.Header.Set(api.HeaderScript, "1")
	wantPage(t, f.serve(next), 200, "!Restored the package.")
}

func TestEndedLogin(t *testing.T) {
	f := beforeLogin(api.AccessToken)
	r := post(crashesPath, multipartType, strings.NewReader(multipartForm))
	r.Header.Set("Referer", "http://example.com/ui/crashes")
	if got := f.serve(r).Header().Get("Location"); got != "/ui/login?next=%2Fui%2Fcrashes" {
		t.Errorf("a form leads to %s, want a login that returns to its page", got)
	}
	r = httptest.NewRequest("GET", clusterPath, nil)
	r.Header.Set(api.HeaderScript, "1")
	wantPage(t, f.serve(r), http.StatusUnauthorized)
}

func TestBulkRestore(t *testing.T) {
	f := newFakeAPI(catalog.RolePusher, catalog.StateTrashed)
	list := f.visit("GET", "/ui/packages?product=app&state=trashed")
	f.answers["POST /api/v1/packages/plan"] = api.PackagesPlan{Packages: []catalog.PackageID{pageID}}
	plan := f.visit("GET", attribute(t, list, `href="([^"]*)">Restore these packages`))
	wantPage(t, plan, 200, `name="packages" value="`+string(pageID)+`"`, "Restore 1 package")
	if !f.wasAsked(`POST /api/v1/packages/plan {"change":"undelete","query":{"product":"app"`) {
		t.Errorf("the page asks %q, want a plan for the filter", f.asked)
	}
}

func TestClearOnlyShownAlarms(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["GET /api/v1/cluster"] = api.ClusterStatus{ClusterID: "c", Leader: "n1", Alarms: []catalog.Alarm{{Node: "n1", Code: "disk-full"}}}
	f.answers["POST /api/v1/cluster/alarms/clear"] = struct{}{}
	shown := attribute(t, f.visit("GET", clusterPath), `name="alarm" value="(.*?)"`)
	wantPage(t, f.submit(clusterPath+"/alarms/clear", "alarm="+url.QueryEscape(shown)), 200, "Cleared 1 alarm.")
	if !f.wasAsked(`POST /api/v1/cluster/alarms/clear {"node":"n1","code":"disk-full"}`) {
		t.Errorf("the page asks %q, want only the alarm that it has shown", f.asked)
	}
}

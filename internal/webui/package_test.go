package webui

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A fakeAPI answers the requests of pages, by method and path.
type fakeAPI struct {
	answers map[string]any

	mu    sync.Mutex
	asked []string // method and path with query, and the body if there is one
}

func (f *fakeAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	asked := r.Method + " " + r.URL.RequestURI()
	if r.Body != nil {
		b, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		asked += " " + string(b)
	}
	if base := r.Header.Get(api.HeaderRevision); base != "" {
		asked += " based on " + base
	}
	f.mu.Lock()
	f.asked = append(f.asked, strings.TrimSpace(asked))
	f.mu.Unlock()
	answer, found := f.answers[r.Method+" "+r.URL.Path]
	if !found {
		w.WriteHeader(http.StatusNotFound)
		answer = map[string]any{"error": map[string]string{"code": "not_found", "message": "no " + r.URL.Path}}
	}
	answer = laterPage(answer, r.URL.Query().Get("before"))
	if e, ok := answer.(*api.Error); ok {
		w.WriteHeader(e.Status)
		answer = api.ErrorBody{Error: e}
	}
	if err := json.NewEncoder(w).Encode(answer); err != nil {
		return nil, err
	}
	resp := w.Result()
	resp.Request = r
	return resp, nil
}

// wasAsked reports whether a request began with a text.
func (f *fakeAPI) wasAsked(start string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc(f.asked, func(s string) bool { return strings.HasPrefix(s, start) })
}

// laterPage returns what follows a cursor in a list. A list of packages has one page of results, and then an empty one.
func laterPage(answer any, before string) any {
	switch page := answer.(type) {
	case api.PackagesPage:
		if before != "" && before == page.Next {
			return api.PackagesPage{}
		}
	case api.AuditPage:
		if end, err := time.Parse(time.RFC3339Nano, before); err == nil {
			page.Entries = slices.DeleteFunc(slices.Clone(page.Entries), func(e audit.Entry) bool { return !e.Time.Before(end) })
			return page
		}
	}
	return answer
}

// visit returns the answer to a request of a browser.
func (f *fakeAPI) visit(method, target string) *httptest.ResponseRecorder {
	return f.serve(httptest.NewRequest(method, target, nil))
}

func (f *fakeAPI) serve(r *http.Request) *httptest.ResponseRecorder {
	u := New(api.NewInsideClient(f), slog.New(slog.DiscardHandler), fakeSessions{}, nil)
	u.nodesTime = time.Minute
	w := httptest.NewRecorder()
	u.ServeHTTP(w, r)
	return w
}

// submit sends a form, and follows a redirect with its cookies.
func (f *fakeAPI) submit(target, form string) *httptest.ResponseRecorder {
	w := f.serve(post(target, urlEncoded, strings.NewReader(form)))
	if w.Code != http.StatusSeeOther {
		return w
	}
	next := httptest.NewRequest("GET", w.Header().Get("Location"), nil)
	for _, c := range w.Result().Cookies() {
		next.AddCookie(c)
	}
	return f.serve(next)
}

// wantPage checks the status of a page, and that it has the texts in this order. It must not have a text that begins with !,
// nor markup of a user.
func wantPage(t *testing.T, w *httptest.ResponseRecorder, status int, texts ...string) {
	t.Helper()
	body := w.Body.String()
	var problems []string
	rest := body
	for _, text := range append(texts, "!<script>alert", `!href="javascript:`) {
		if unwanted, ok := strings.CutPrefix(text, "!"); ok {
			if strings.Contains(body, unwanted) {
				problems = append(problems, "has "+unwanted)
			}
		} else if _, after, found := strings.Cut(rest, text); found {
			rest = after
		} else {
			problems = append(problems, "lacks "+text)
		}
	}
	if w.Code != status || problems != nil {
		t.Errorf("page = %d, want %d; %q:\n%s", w.Code, status, problems, body)
	}
}

const pageID = catalog.PackageID("01JD3Z8QGQ4T6V2W8XN5RAYE7B")

// evil would run if a page did not escape it.
const evil = `"><script>alert(1)</script>`

func newFakeAPI(role catalog.Role, state catalog.State) *fakeAPI {
	p := catalog.Package{ID: pageID, Product: "app" + evil, Version: "1.2" + evil, State: state, Files: 1, Bytes: 1000, Errors: 1, Comment: evil, Reason: evil,
		Labels: map[string]string{"branch": evil}, OpenedAt: time.Now(), VerdictAt: time.Now(), Origin: &catalog.Origin{User: evil, Host: "h", Job: "javascript:alert(1)"}}
	file := catalog.File{Path: "bin/a b.pdb", Kind: catalog.KindPDB, Arch: "x64", Size: 1000, Quality: []catalog.Quality{catalog.QualityLines},
		IDs: []catalog.IDs{{DebugID: "ABC1"}}, Coverage: catalog.Coverage{Code: 200, Lines: 195},
		Keys:     []symid.Key{symid.PDBKey("a b.pdb", symid.DebugID{GUID: symid.GUID{1}, Age: 1})},
		Findings: []catalog.Finding{{Code: "PDB-TRUNC", Severity: catalog.Error, Message: "a b.pdb: " + evil + ". Build it again."}}}
	return &fakeAPI{answers: map[string]any{
		"GET /api/v1/whoami":                                    api.Identity{Role: role, Products: []string{"app" + evil}},
		"GET /api/v1/packages":                                  api.PackagesPage{Packages: []catalog.Package{p}, Next: string(pageID)},
		"GET /api/v1/packages/" + string(pageID):                api.PackageStatus{Package: p},
		"GET /api/v1/packages/" + string(pageID) + "/files":     api.FilesPage{Files: []catalog.File{file}},
		"POST /api/v1/packages/" + string(pageID) + "/delete":   struct{}{},
		"POST /api/v1/packages/" + string(pageID) + "/retry":    struct{}{},
		"POST /api/v1/packages/" + string(pageID) + "/undelete": struct{}{},
		"POST /api/v1/packages/plan":                            api.PackagesPlan{},
		"GET /api/v1/modules/a b.pdb":                           api.ModulePage{Builds: []api.ModuleBuild{{File: file, Package: pageID, Product: evil, Version: "1", State: state}}},
		"GET /api/v1/cluster/retention":                         api.Retention{},
		"GET /api/v1/cluster/revisions":                         api.Revisions{Revisions: map[catalog.Section]catalog.Revision{catalog.SectionRetention: "retention.1"}},
		"GET /api/v1/cluster/retention/tags":                    api.RetentionTags{},
		"GET /api/v1/history":                                   api.History{},
		"GET /api/v1/connect":                                   api.ClientSettings{},
		"GET /api/v1/cluster/mail":                              api.ClusterMail{},
		"GET /api/v1/releases/failures":                         api.UnfixedFailures{},
		"GET /api/v1/programs":                                  api.ProgramsResponse{},
		"GET /api/v1/files":                                     api.FileMatches{},
		"GET /api/v1/modules/a":                                 api.ModulePage{},
		"GET /api/v1/modules":                                   api.ModuleNames{Names: []string{"a b.pdb"}},
		"GET /api/v1/cluster":                                   api.ClusterStatus{ClusterID: "c", Healthy: true},
		"GET /api/v1/missing":                                   api.MissingSymbols{Total: 3, Days: []api.MissesOfDay{{Day: "2026-05-17", Count: 7}}},
		"GET /api/v1/usage": api.Usage{At: time.Now(), Pushed: 9 << 20, Unique: 5 << 20, Stored: 2 << 20, Silent: []string{"n2"},
			Products: []api.UsagePart{{Product: evil, Packages: 6, Stored: 2 << 20}}, Branches: []api.UsagePart{{Product: evil, Branch: evil}},
			Disks: []api.DiskUse{{Node: "n1", DiskStatus: api.DiskStatus{Growth: &api.DiskGrowth{Days: 9, PerDay: 1 << 20, FullAt: time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)}}}}},
		"GET /api/v1/statistics": api.Statistics{At: time.Now(), Days: []api.DayVerdicts{{Day: "2026-05-17", Good: 5, Failed: 1}},
			Products: []api.ProductUse{{Product: evil, Packages: 6, Bytes: 5 << 20, Latest: pageID, Version: "1.2"}}},
	}}
}

func TestPackagePages(t *testing.T) {
	for target, want := range map[string][]string{
		"/ui/":      {"The cluster is healthy", "5 good, 1 failed, 0 stuck", "2.0 MiB", "Downloads and misses", "3 missing symbols"},
		"/ui/usage": {"Deduplication saves 4.0 MiB", "compression saves 3.0 MiB", "1.0 MiB, in the last 9 days", "2027-01-02", "n2 did not respond"},
		"/ui/packages?version=1.*&since=2026-05-01&state=failed": {`value="2026-05-01"`, "selected>failed"},
		"/ui/packages/" + string(pageID):                         {"<strong>Failed</strong> with 1 error", "PDB-TRUNC", "Build it again.", "/ui/modules/a%20b.pdb", "Retry validation"},
		"/ui/packages?label=commit%3Dab*":                        {`name="label" value="commit=ab*"`, "<time datetime=", ">just now<", `<datalist id="products"><option value="&#34;`},
		"/ui/modules/a%20b.pdb":                                  {"ABC1", "/ui/packages/" + string(pageID)},
		"/ui/modules/a":                                          {"/ui/modules/a%20b.pdb"},
	} {
		w := newFakeAPI(catalog.RoleOperator, catalog.StateFailed).visit("GET", target)
		body := w.Body.String()
		if w.Code != http.StatusOK {
			t.Errorf("GET %s = %d: %s", target, w.Code, body)
		}
		for _, text := range want {
			if !strings.Contains(body, text) {
				t.Errorf("GET %s lacks %q: %s", target, text, body)
			}
		}
		if strings.Contains(body, "<script>alert") || strings.Contains(body, `href="javascript:`) {
			t.Errorf("GET %s has markup of a user: %s", target, body)
		}
	}
}

func TestPackageFiles(t *testing.T) {
	target := "/ui/packages/" + string(pageID)
	wantPage(t, newFakeAPI(catalog.RoleReader, catalog.StateFailed).visit("GET", target), 200,
		"PDB-TRUNC", "What to do", "In bin/", ">a b.pdb</a>", `"mark bad">PDB-TRUNC`, "<details>", "a b.pdb/0100", "!Download", "!source lines")
	f := newFakeAPI(catalog.RoleReader, catalog.StateGood)
	wantPage(t, f.visit("GET", target), 200, "Debuggers can download the 1 file in", `/zip">Download as zip<`, ">a b.pdb</a>", "ABC1", "source lines for 97% of the code", ">lines 97%<", `href="/api/v1/packages/`+string(pageID)+`/files/0" download`)
	wantPage(t, f.visit("GET", target+"?export=csv&table=files"), 200, "bin/a b.pdb,pdb,x64,1000,source lines,a b.pdb/0100")
}

func TestPartlyServedPackage(t *testing.T) {
	f := newFakeAPI(catalog.RoleReader, catalog.StateGood)
	keys := []symid.Key{symid.PDBKey("a.pdb", symid.DebugID{GUID: symid.GUID{1}, Age: 1})}
	warning := func(code string) []catalog.Finding { return []catalog.Finding{{Code: code, Severity: catalog.Warning}} }
	route := "GET /api/v1/packages/" + string(pageID)
	f.answers[route] = api.PackageStatus{Package: catalog.Package{ID: pageID, State: catalog.StateGood, Files: 5, Warnings: 3}}
	f.answers[route+"/files"] = api.FilesPage{Files: []catalog.File{
		{Path: "app.zip/lib/a.so", Findings: warning("ELF-NOID")}, {Path: "app.zip/lib/c/a.c", Source: "/a.c"},
		{Path: "app.zip/lib64/a.pdb", Keys: keys}, {Path: "app.zip/lib/b.pdb", Keys: keys, Findings: warning("GEN-OWNER")},
		{Path: "app.zip/lib/d.so", Findings: warning("ELF-NOID")},
	}}
	wantPage(t, f.visit("GET", "/ui/packages/"+string(pageID)), 200, "Debuggers can download 2 of the 5 files", ">In lib/<", "<li>a.so", "<li>d.so", ">In app.zip/<",
		">lib/<", ">a.so<", "not served", ">b.pdb<", "not served", ">lib64/<", ">a.pdb<", ">lib/c/<", ">a.c<")
}

func TestEmptyOverview(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["GET /api/v1/packages"] = api.PackagesPage{}
	f.answers["GET /api/v1/connect"] = api.ClientSettings{Access: api.ClusterAccess{API: api.AccessToken}}
	wantPage(t, f.visit("GET", "/ui/"), 200, "symkeep login https://example.com", "symkeep push --server https://example.com --product", "Create a token", "!Verdicts")
}

func TestPackagesQuery(t *testing.T) {
	f := newFakeAPI(catalog.RoleReader, catalog.StateGood)
	f.visit("GET", "/ui/packages?product=app*&branch=main&by=ann&search=x+y&since=2026-05-01&until=2026-05-02")
	want := "GET /api/v1/packages?by=ann&count=true&failure=true&label=branch%3Dmain&limit=50&platforms=true&product=app%2A&search=x+y&since=2026-05-01T00%3A00%3A00Z&until=2026-05-03T00%3A00%3A00Z"
	if !slices.Contains(f.asked, want) {
		t.Errorf("the page asks %s, want %s", f.asked, want)
	}
}

// TestRetryPackages checks that the page first shows the same text as the command line, and omits packages
// that failed too long ago.
func TestRetryPackages(t *testing.T) {
	f := newFakeAPI(catalog.RolePusher, catalog.StateFailed)
	if body := f.visit("GET", "/ui/packages?state=failed&version=1.*").Body.String(); !strings.Contains(body, `href="/ui/packages/retry?state=failed&amp;version=1.%2A"`) {
		t.Errorf("the list of failed packages has no link to the plan: %s", body)
	}
	page := f.answers["GET /api/v1/packages"].(api.PackagesPage)
	page.Packages = append(page.Packages, page.Packages[0])
	page.Packages[1].VerdictAt = time.Now().AddDate(0, 0, -20)
	f.answers["GET /api/v1/packages"] = page
	target := "/ui/packages/retry?state=failed&version=1.*"
	body := f.visit("GET", target).Body.String()
	for _, want := range []string{"1 failed package against", string(pageID), "skips 1 package that failed more than 14 days ago", `action="/ui/packages/retry?state=failed&amp;version=1.*"`} {
		if !strings.Contains(body, want) {
			t.Errorf("the plan lacks %q: %s", want, body)
		}
	}
	w := f.visit("POST", target+"&packages="+attribute(t, f.visit("GET", target), `name="packages" value="(.*?)"`))
	if last := f.asked[len(f.asked)-1]; w.Code != http.StatusSeeOther || last != "POST /api/v1/packages/"+string(pageID)+"/retry" {
		t.Errorf("POST = %d after %s", w.Code, last)
	}
}

// TestDeletePackages checks that the page first shows the packages that match the filters, and deletes only
// these.
func TestDeletePackages(t *testing.T) {
	f := newFakeAPI(catalog.RolePusher, catalog.StateGood)
	if body := f.visit("GET", "/ui/packages?product=app&before=7ZZZZZZZZZZZZZZZZZZZZZZZZZ&packages_row=50").Body.String(); !strings.Contains(body, `href="/ui/packages/delete?product=app"`) {
		t.Errorf("the list has no link to the plan: %s", body)
	}
	if body := f.visit("GET", "/ui/packages").Body.String(); strings.Contains(body, "/ui/packages/delete") {
		t.Error("the list offers to delete every package")
	}
	listed := f.answers["GET /api/v1/packages"].(api.PackagesPage).Packages
	f.answers["POST /api/v1/packages/plan"] = api.PackagesPlan{Packages: []catalog.PackageID{pageID}, Listed: listed, Freed: 5 << 20, Shared: 3 << 20, Pinned: 3, Kept: listed}
	target := "/ui/packages/delete?larger=1&product=app"
	body := f.visit("GET", target).Body.String()
	for _, want := range []string{"Delete 1 package", "frees 5.0 MiB", "3.0 MiB cannot be freed", ">3 protected packages<", "Showing 1–1 of 3.", `value="` + string(pageID) + `"`, `action="/ui/packages/delete?larger=1&amp;product=app"`} {
		if !strings.Contains(body, want) {
			t.Errorf("the plan lacks %q: %s", want, body)
		}
	}
	if asked := strings.Join(f.asked, "\n"); !strings.Contains(asked, `POST /api/v1/packages/plan {"change":"delete","query":{"product":"app","larger_than":1048576,"limit":200},"listed":20}`) {
		t.Errorf("the page asks %s", asked)
	}
	w := f.visit("POST", target+"&reason=old&packages="+string(pageID))
	if w.Code != http.StatusOK || !f.wasAsked("POST /api/v1/packages/"+string(pageID)+`/delete {"reason":"old","unless_protected":true}`) {
		t.Errorf("POST = %d after %q", w.Code, f.asked)
	}
	if w := f.visit("POST", target+"&packages=all"); w.Code != http.StatusBadRequest {
		t.Errorf("POST without an id = %d, want 400", w.Code)
	}
	if body := newFakeAPI(catalog.RoleReader, catalog.StateGood).visit("GET", "/ui/packages?product=app").Body.String(); strings.Contains(body, "Delete these") {
		t.Error("a reader may delete packages")
	}
}

// Actions are there for people who may change the product, if the state allows them.
func TestPackageActions(t *testing.T) {
	for _, tt := range []struct {
		role  catalog.Role
		state catalog.State
		want  string
	}{
		{catalog.RoleReader, catalog.StateFailed, ""},
		{catalog.RolePusher, catalog.StateFailed, "retry delete"},
		{catalog.RolePusher, catalog.StateGood, "delete"},
		{catalog.RolePusher, catalog.StateTrashed, "undelete"},
		{catalog.RolePusher, catalog.StatePurged, ""},
		{catalog.RolePusher, catalog.StateOpen, ""},
	} {
		f := newFakeAPI(tt.role, tt.state)
		body := f.visit("GET", "/ui/packages/"+string(pageID)).Body.String()
		var got []string
		for _, action := range []string{"retry", "delete", "undelete"} {
			path := "/ui/packages/" + string(pageID) + "/" + action
			if !strings.Contains(body, `action="`+path+`"`) {
				continue
			}
			got = append(got, action)
			w := f.submit(path, "reason=old")
			if w.Code != http.StatusOK || !f.wasAsked("POST /api/v1/packages/"+string(pageID)+"/"+action) {
				t.Errorf("POST %s = %d after %q", path, w.Code, f.asked)
			}
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("a %s may %q with a %s package, want %q", tt.role, got, tt.state, tt.want)
		}
	}
	f := newFakeAPI(catalog.RolePusher, catalog.StateGood)
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RolePusher, Products: []string{"other"}}
	if body := f.visit("GET", "/ui/packages/"+string(pageID)).Body.String(); strings.Contains(body, "Delete") {
		t.Error("somebody who may not change the product may delete the package")
	}
}

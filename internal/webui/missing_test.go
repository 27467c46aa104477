package webui

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// answering returns the pages of a server with fixed answers by path. It also returns the last request with a
// body or a query.
func answering(t *testing.T, answers map[string]any) (u *UI, last *string) {
	t.Helper()
	last = new(string)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if sent := r.URL.RawQuery + string(body); sent != "" {
			*last = sent
		}
		answer, ok := answers[r.URL.Path]
		if !ok {
			t.Errorf("request for %s", r.URL)
		}
		json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(s.Close)
	c, err := api.NewClient(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return New(c, slog.New(slog.DiscardHandler), fakeSessions{}, nil), last
}

// load returns the status and the content of a page.
func load(u *UI, method, path string, form url.Values) (int, string) {
	r := httptest.NewRequest(method, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	u.ServeHTTP(w, r)
	return w.Code, w.Body.String() + w.Header().Get("Location")
}

func TestMissingPage(t *testing.T) {
	const evil = "<script>alert(1)</script>.pdb"
	at := time.Date(2026, 12, 23, 1, 2, 3, 0, time.UTC)
	answer := api.MissingSymbols{
		Missing: []api.MissingSymbol{
			{Module: "app.pdb", Role: api.KeyDebug, ID: "ABC1", Key: "app.pdb/ABC1/app.pdb", Own: true, Count: 1234, First: at, Last: at, Answer: api.AnswerNeverSeen,
				Near: []api.NearMiss{{Relation: api.OtherID, Product: "app", Version: "1.2"}}},
			{Module: evil, Role: api.KeyDebug, ID: "1", Key: evil + "/1/" + evil, Count: 1, First: at, Last: at, Answer: api.AnswerNeverSeen},
		},
		Total: 3, Days: []api.MissesOfDay{{Day: "2026-12-22", Count: 7}, {Day: "2026-12-23", Count: 1228}}, Ignored: []string{"driver*.pdb"}, Silent: []string{"n2"},
	}
	answers := map[string]any{"/api/v1/whoami": api.Identity{Role: catalog.RoleOperator}, "/api/v1/missing": answer, "/api/v1/missing/ignore": api.IgnoredModules{}}
	u, last := answering(t, answers)
	status, page := load(u, "GET", "/ui/missing?name=a%3C&since=2026-12-01", nil)
	if status != 200 || *last != "name=a%3C&since=2026-12-01" {
		t.Errorf("status %d, the node was asked for %s", status, *last)
	}
	for _, want := range []string{
		`<a href="/ui/find?q=app.pdb%2FABC1%2Fapp.pdb">app.pdb</a>`, "1,234", "Another build was pushed, but not this one.", "app 1.2", "n2 is not responding",
		"1,235 requests, most on 2026-12-23", "Showing 2 of 3.", `value="a&lt;"`, "driver*.pdb", `value="&lt;script&gt;`,
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if strings.Contains(page, "<script>alert") || t.Failed() {
		t.Errorf("page with wrong content:\n%s", page)
	}
	if _, csv := load(u, "GET", "/ui/missing?export=csv&table=own", nil); !strings.Contains(csv, "app.pdb,debug information,ABC1,1234,2026-12-23T01:02:03Z") || *last != "limit=1000000" {
		t.Errorf("export of %s = %s", *last, csv)
	}
	if status, to := load(u, "POST", "/ui/missing/ignore", url.Values{"add": {" app.pdb "}}); status != 303 || to != "/ui/missing" || *last != `{"add":["app.pdb"]}` {
		t.Errorf("ignore = %d, %s, the node got %s", status, to, *last)
	}
	if status, page := load(u, "GET", "/ui/missing?until=yesterday", nil); status != 400 || !strings.Contains(page, "2026-12-31") {
		t.Errorf("wrong day = %d\n%s", status, page)
	}

	answers["/api/v1/missing"] = api.MissingSymbols{Missing: []api.MissingSymbol{{Role: api.KeyDebug, ID: "ab12"}}}
	const hint = "so this list cannot show"
	if _, nameless := load(u, "GET", "/ui/missing", nil); !strings.Contains(nameless, hint) || strings.Contains(page, hint) {
		t.Errorf("want %q only for a module without a name:\n%s", hint, nameless)
	}

	answers["/api/v1/missing"], answers["/api/v1/whoami"] = api.MissingSymbols{}, api.Identity{Role: catalog.RoleReader}
	if _, page := load(u, "GET", "/ui/missing", nil); !strings.Contains(page, "Nothing is missing.") || strings.Contains(page, "/ui/missing/ignore") {
		t.Errorf("page for a reader if nothing is missing:\n%s", page)
	}
}

// TestIgnoreRow expects that a row of an own product hides only its build, and that the notice says what is hidden.
func TestIgnoreRow(t *testing.T) {
	own := api.MissingSymbol{Module: "app.pdb", ID: "3249D99D0C4049318610F4E4FB0B69361", Own: true}
	foreign := api.MissingSymbol{Module: "driver.pdb", ID: "1111111111111111111111111111111A1"}
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RoleOperator}
	f.answers["GET /api/v1/missing"], f.answers["POST /api/v1/missing/ignore"] = api.MissingSymbols{Missing: []api.MissingSymbol{own, foreign}}, api.IgnoredModules{}
	wantPage(t, f.visit("GET", missingPath), 200, `name="add" value="`+own.ID, ">Ignore<", `name="add" value="driver.pdb"`, ">Ignore all builds<", `!name="revision"`)
	for pattern, want := range map[string]string{own.ID: "Other builds are still listed", "driver.pdb": "including future ones"} {
		wantPage(t, f.submit(missingPath+"/ignore", "row=true&add="+pattern), 200, want)
	}
}

func TestMissingGivesAdviceOnce(t *testing.T) {
	build := func(id string) api.MissingSymbol {
		return api.MissingSymbol{Module: "app.pdb", ID: id, Own: true, Answer: api.AnswerNeverSeen}
	}
	f := wellAPI()
	f.answers["GET /api/v1/missing"] = api.MissingSymbols{Total: 2, Missing: []api.MissingSymbol{build("A1"), build("B1")}}
	page := f.visit("GET", missingPath)
	wantPage(t, page, 200, "could not download 2 files of your products", "<form")
	if n := strings.Count(page.Body.String(), "Push the files"); n != 1 {
		t.Errorf("the page has the advice %d times, want 1", n)
	}
}

func TestReaderWithoutSources(t *testing.T) {
	f := wellAPI()
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RoleReader, NoSources: true}
	wantPage(t, f.visit("GET", missingPath), 200, `href="/ui/missing"`, "<h1>Missing symbols")
	wantPage(t, f.visit("GET", connectPath), 200, "Test now")
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RoleReader, Products: []string{"app"}}
	wantPage(t, f.visit("GET", missingPath), 403)
	wantPage(t, f.visit("GET", connectPath), 200, "!Test now")
}

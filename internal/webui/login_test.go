package webui

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// beforeLogin returns an API that needs a token, which the visitor does not have.
func beforeLogin(debuggers string) *fakeAPI {
	return &fakeAPI{answers: map[string]any{
		"GET /api/v1/whoami":   &api.Error{Status: http.StatusUnauthorized, Code: api.CodeRefused, Message: "needs a token"},
		"GET /api/v1/programs": api.ProgramsResponse{Programs: []api.Program{{System: "windows-amd64", Name: "symkeep.exe"}}},
		"GET /api/v1/connect":  api.ClientSettings{Access: api.ClusterAccess{API: api.AccessToken, Debuggers: debuggers}},
	}}
}

type fakeSessions struct{}

func (fakeSessions) SessionCookie() string { return "session" }

func (fakeSessions) BeginSession(string, time.Time) (string, time.Time) {
	return "sealed", time.Unix(1_800_000_000, 0)
}

func TestLoginExplainsFirstToken(t *testing.T) {
	wantPage(t, beforeLogin(api.AccessOpen).visit("GET", "/ui/login"), 200, "first token", "symkeep token create --data-dir DIR --role operator")
}

func TestLoginReplacesTokenCookie(t *testing.T) {
	r := post("https://symbols/ui/login", urlEncoded, strings.NewReader("token=skt_x"))
	r.AddCookie(&http.Cookie{Name: "symkeep_token", Value: "skt_x"})
	got := newFakeAPI(catalog.RoleReader, catalog.StateGood).serve(r).Header().Values("Set-Cookie")
	want := []string{
		"symkeep_token=; Path=/; Expires=Thu, 01 Jan 1970 00:00:01 GMT; HttpOnly; Secure; SameSite=Lax",
		"session=sealed; Path=/; Expires=Fri, 15 Jan 2027 08:00:00 GMT; HttpOnly; Secure; SameSite=Lax",
	}
	if !slices.Equal(got, want) {
		t.Errorf("cookies after a login = %q, want %q", got, want)
	}
}

func TestLoginOverPlainHTTP(t *testing.T) {
	f := beforeLogin(api.AccessOpen)
	r := httptest.NewRequest("GET", "http://symbols:8480/ui/login?next=/ui/cluster", nil)
	wantPage(t, f.serve(r), 200, `name="token"`, "!not encrypted")
	r = r.WithContext(api.WithUnencryptedVisit(r.Context()))
	wantPage(t, f.serve(r), 200, "not encrypted", `href="https://symbols:8480/ui/login?next=%2Fui%2Fcluster"`, "connect a debugger", `!name="token"`)
}

func TestLoginWithCookie(t *testing.T) {
	r := httptest.NewRequest("GET", "/ui/login?next=/ui/cluster", nil)
	r.AddCookie(&http.Cookie{Name: "session", Value: "sealed"})
	wantPage(t, beforeLogin(api.AccessToken).serve(r), 200, "no longer valid", "!connect a debugger")
	if w := newFakeAPI(catalog.RoleReader, catalog.StateGood).serve(r); w.Header().Get("Location") != "/ui/cluster" || len(w.Result().Cookies()) > 0 {
		t.Errorf("login page for a valid token has the header %v, want only a redirect", w.Header())
	}
}

func TestConnectBeforeLogin(t *testing.T) {
	wantPage(t, beforeLogin(api.AccessOpen).visit("GET", connectPath), 200,
		">Log in<", "DEBUGINFOD_URLS=http://example.com", "symkeep.exe https://example.com/api/v1/programs/windows-amd64", `href="/api/v1/programs/windows-amd64"`,
		"GitHub Actions", "--server https://example.com", "secrets.SYMKEEP_TOKEN", `!href="/ui/packages"`,
		".snupkg --source https://example.com/api/nuget/index.json --api-key", "https://example.com/api/breakpad/app?key=$SYMKEEP_TOKEN",
		"sentry-cli --url https://example.com", "!SENTRY_AUTH_TOKEN=none")
	wantPage(t, beforeLogin(api.AccessToken).visit("GET", connectPath), http.StatusSeeOther, "/ui/login?next=%2Fui%2Fconnect")
	wantPage(t, newFakeAPI(catalog.RoleOperator, catalog.StateGood).visit("GET", connectPath), 200, "--server http://example.com", "!SYMKEEP_TOKEN",
		"--source http://example.com/api/nuget/index.json", "allowInsecureConnections", "sym-upload-v2 app.sym http://example.com/api/breakpad/app",
		"SENTRY_AUTH_TOKEN=none sentry-cli --url http://example.com")
}

// TestUnknownPageBeforeLogin expects no redirect, because a debugger would cache the login page as a symbol file.
func TestUnknownPageBeforeLogin(t *testing.T) {
	if w := beforeLogin(api.AccessOpen).visit("GET", "/ui/.build-id/ab/cdef.debug"); w.Code != http.StatusNotFound {
		t.Errorf("an unknown page = %d, want 404", w.Code)
	}
}

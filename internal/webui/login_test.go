package webui

import (
	"net/http"
	"net/http/httptest"
	"testing"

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

func TestLoginOverPlainHTTP(t *testing.T) {
	f := beforeLogin(api.AccessOpen)
	r := httptest.NewRequest("GET", "http://symbols:8480/ui/login?next=/ui/cluster", nil)
	wantPage(t, f.serve(r), 200, `name="token"`, "!not encrypted")
	r = r.WithContext(api.WithUnencryptedVisit(r.Context()))
	wantPage(t, f.serve(r), 200, "not encrypted", `href="https://symbols:8480/ui/login?next=%2Fui%2Fcluster"`, "connect a debugger", `!name="token"`)
}

func TestLoginWithCookie(t *testing.T) {
	r := httptest.NewRequest("GET", "/ui/login?next=/ui/cluster", nil)
	r.AddCookie(&http.Cookie{Name: api.TokenCookie, Value: "skt_x"})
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

package symhttp_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

const browser = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

// echoPages answers each page with its address and the permissions of the visitor.
func echoPages(c *api.Client) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who, err := c.Identity(r.Context())
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("X-Role", string(who.Role))
		if err != nil {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = io.WriteString(w, "page "+r.URL.RequestURI()+" "+string(body))
	})
}

func TestPages(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.add(t, "foo.pdb", noise(500, 1), pdbKey)
	p := w.public(t)
	p.Pages = echoPages
	addr := start(t, testConfig(), p)
	accept := "Accept: " + browser
	for _, tt := range []struct {
		path, accept string
		status       int
		body         string // begins with; a page is "page ..."
	}{
		{"/", accept, 303, ""},
		{"/", "Accept: text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2", 200, "symkeep"}, // Java
		{"/ui/", accept, 200, "page /ui/ "},
		{"/ui/packages?product=a%20b", "User-Agent: curl/8", 200, "page /ui/packages?product=a%20b "},
		{"/ui/ABCDEF1234/ui", "Accept: */*", 404, ""}, // a program called ui
		{"/bar.pdb/3249D99D0C4049318610F4E4FB0B69361/bar.pdb", accept, 404, "page /ui/find?q=%2Fbar.pdb%2F3249D99D0C4049318610F4E4FB0B69361%2Fbar.pdb "},
		{"/bar.pdb/3249D99D0C4049318610F4E4FB0B69361/bar.pdb", "Accept: */*", 404, ""},
		{pdbPath, accept, 200, string(noise(500, 1))},
	} {
		for range 2 { // the second time from the cache of paths
			a := ask(t, addr, "GET", tt.path, tt.accept)
			if a.StatusCode != tt.status || !strings.HasPrefix(string(a.body), tt.body) || tt.body == "" && len(a.body) > 0 {
				t.Errorf("GET %s, %s = %d %q, want %d %q", tt.path, tt.accept, a.StatusCode, clip(a.body), tt.status, clip([]byte(tt.body)))
			}
		}
	}
}

// fakeSessions has the secrets of tokens by cookie.
type fakeSessions map[string]string

func (fakeSessions) SessionCookie() string { return "session" }

func (f fakeSessions) OpenSession(cookie string) (access.Session, error) {
	if f[cookie] == "" {
		return access.Session{}, catalog.ErrNotFound
	}
	return access.Session{ID: access.Hash(cookie), Secret: f[cookie]}, nil
}

// A visitor may do what the token in the cookie allows, and no other site can use the cookie.
func TestPageLogin(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	secret := w.grant(access.API, catalog.RolePusher)
	p := w.public(t)
	p.Pages, p.Sessions = echoPages, fakeSessions{"sealed": secret}
	addr := start(t, testConfig(), p)
	cookie := "Cookie: other=1; session=sealed"
	for _, lines := range [][]string{
		{"Cookie: session=" + secret}, {"Cookie: symkeep_token=" + secret}, {bearer("sealed")}, {api.HeaderToken + ": sealed"},
		{cookie, "X-Forwarded-For: 192.0.2.7", "X-Forwarded-Proto: http"},
	} {
		if a := ask(t, addr, "GET", "/api/v1/whoami", lines...); a.StatusCode != 401 {
			t.Errorf("API with %q = %d, want 401", lines, a.StatusCode)
		}
	}
	if a := ask(t, addr, "GET", "/ui/"); a.StatusCode != 403 {
		t.Errorf("page without a login = %d, want the 403 of the test's pages", a.StatusCode)
	}
	if a := ask(t, addr, "GET", "/ui/", cookie); a.StatusCode != 200 || a.Header.Get("X-Role") != "pusher" {
		t.Errorf("page with a login = %d, role %q, want pusher", a.StatusCode, a.Header.Get("X-Role"))
	}
	if a := ask(t, addr, "GET", "/api/v1/whoami", cookie); a.StatusCode != 200 || !strings.Contains(string(a.body), `"role":"pusher"`) {
		t.Errorf("API with a login = %d %s", a.StatusCode, a.body)
	}
	for _, path := range []string{"/ui/packages/x/delete", "/api/v1/packages/" + string(packageID) + "/delete"} {
		if a := ask(t, addr, "POST", path, cookie, "Origin: https://example.com", "Content-Length: 0"); a.StatusCode != 403 {
			t.Errorf("POST %s for another site = %d, want 403", path, a.StatusCode)
		}
	}
}

// TestMissBeforeLogin checks that a person without permission gets the login page instead of the reason for a
// miss.
func TestMissBeforeLogin(t *testing.T) {
	t.Parallel()
	p := newWorld(t).public(t)
	p.Pages = func(*api.Client) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/ui/login" {
				http.Redirect(w, r, "/ui/login?next=there", http.StatusSeeOther)
				return
			}
			_, _ = io.WriteString(w, "login for "+r.FormValue("next"))
		})
	}
	a := ask(t, start(t, testConfig(), p), "GET", "/bar.pdb/3249D99D0C4049318610F4E4FB0B69361/bar.pdb", "Accept: "+browser)
	if a.StatusCode != 404 || string(a.body) != "login for there" || a.Header.Get("Location") != "" {
		t.Errorf("miss before the login = %d %q, to %q, want 404 with the login", a.StatusCode, a.body, a.Header.Get("Location"))
	}
}

// A proxy may send any body in chunks, also an empty one.
func TestChunkedBodies(t *testing.T) {
	t.Parallel()
	p := newWorld(t).public(t)
	p.Pages = echoPages
	addr := start(t, testConfig(), p)
	for _, tt := range []struct{ path, chunks, want string }{
		{"/ui/retention", "6\r\nrules=\r\n3\r\nabc\r\n", "page /ui/retention rules=abc"},
		{"/api/v1/packages/" + string(packageID) + "/delete", "", "{}\n"},
	} {
		c := dial(t, addr)
		c.send(t, request("POST", tt.path, "Transfer-Encoding: chunked")+tt.chunks+"0\r\n\r\n")
		if a, err := c.receive("POST"); err != nil || string(a.body) != tt.want {
			t.Errorf("POST %s in chunks = %q, %v, want %q", tt.path, a.body, err, tt.want)
		}
	}
}

// TestAuditOfVisits expects a line for a wrong token, and none for a visitor who has not tried to log in.
func TestAuditOfVisits(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	p := w.public(t)
	p.Pages = echoPages
	addr, lines := audited(t, p)
	ask(t, addr, "GET", "/ui/")
	ask(t, addr, "GET", "/ui/", bearer("skt_wrong"))
	if got := lines(); len(got) != 1 || !strings.Contains(got[0], "mistyped") {
		t.Errorf("audit log = %q, want one line about the wrong token", got)
	}
}

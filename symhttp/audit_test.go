package symhttp_test

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
)

// audited runs a server with an audit log. lines closes the log and returns its lines.
func audited(t *testing.T, p public) (addr string, lines func() []string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(path, "n1", testLog(t))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- log.Run(ctx) }()
	cfg := testConfig()
	cfg.Audit = log
	return start(t, cfg, p), func() []string {
		cancel()
		<-ended
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSpace(string(b)), "\n")
	}
}

func TestAuditChanges(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	secret := w.grant(access.API, catalog.RoleOperator)
	token := w.tokens[access.Hash(secret)]
	addr, lines := audited(t, w.public(t))
	who := api.ClientInfo{User: "ann", Host: "build7", Job: "https://ci.example.org/job/7"}
	pkg := "/api/v1/packages/" + string(packageID)
	for _, r := range []struct{ method, path, body string }{
		{"POST", "/api/v1/packages", `{"idempotency_key":"private","product":"app","version":"1.2"}`},
		{"POST", pkg + "/files", `{"first":0,"files":[]}`}, // a step of the push
		{"POST", pkg + "/lease", ``},
		{"POST", pkg + "/commit", `{"files":1}`},
		{"GET", pkg, ``},
		{"POST", "/api/v1/find", `{"queries":[]}`},
		{"POST", pkg + "/delete", `{"reason":"wrong branch"}`},
		{"POST", pkg + "/delete", `no JSON`}, // changes nothing
		{"POST", "/api/v1/tokens", `{"label":"nightly","role":"reader"}`},
		{"POST", "/api/v1/cluster/mail", `{"to":["` + strings.ToUpper(secret) + `"]}`}, // a token in the wrong field
	} {
		req, err := http.NewRequest(r.method, "http://"+addr+r.path, strings.NewReader(r.body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+secret)
		req.Header.Set(api.HeaderClient, who.Header())
		req.Header.Set("X-Request-Id", "r-1")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	got := lines()
	want := []struct{ action, object, details string }{
		{"POST /api/v1/packages", string(packageID), `{"product":"app","version":"1.2"}`},
		{"POST /api/v1/packages/*/delete", string(packageID), `{"reason":"wrong branch"}`},
		{"POST /api/v1/tokens", "3fa90c11d2e4", `{"label":"nightly","role":"reader"}`},
		{"POST /api/v1/cluster/mail", "", ""},
	}
	if len(got) != len(want) {
		t.Fatalf("%d lines, want %d:\n%s", len(got), len(want), strings.Join(got, "\n"))
	}
	for i, line := range got {
		var e audit.Entry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		if w := want[i]; e.Action != w.action || e.Object != w.object || string(e.Details) != w.details || e.Outcome != audit.Done || e.Status != 200 {
			t.Errorf("line %d = %s, want %+v", i+1, line, w)
		}
		if o := (catalog.Origin{Token: token.ID(), Label: "test", Addr: "127.0.0.1", User: who.User, Host: who.Host, Job: who.Job}); e.Origin != o || e.Request != "r-1" || e.Time.IsZero() {
			t.Errorf("line %d has origin %+v, want %+v", i+1, e.Origin, o)
		}
		if strings.Contains(line, "skt_") || strings.Contains(line, "private") {
			t.Errorf("line %d has a secret: %s", i+1, line)
		}
	}
}

// TestAuditRefusals: each route that refuses a request writes one line, with the token if there was one.
func TestAuditRefusals(t *testing.T) {
	t.Parallel()
	routes := append(apiRoutes(t), [3]string{"GET", "/metrics", "reader"})
	routes = slices.DeleteFunc(routes, func(r [3]string) bool { return r[2] == "anybody" || r[1] == "/api/v1/whoami" })
	for some := range slices.Chunk(routes, 50) { // the log accepts only 60 refusals per minute
		auditRefusals(t, some)
	}
}

// TestAuditLogins expects a line for a wrong token, and none for the question whether a token is needed.
func TestAuditLogins(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	wrong := access.NewSecret(access.API)
	addr, lines := audited(t, w.public(t))
	ask(t, addr, "GET", "/api/v1/whoami")
	ask(t, addr, "GET", "/api/v1/whoami", bearer(wrong))
	ask(t, addr, "GET", "/api/v1/whoami", bearer("mistyped"))
	if got := lines(); len(got) != 2 {
		t.Errorf("lines = %q, want 2", got)
	}
}

func auditRefusals(t *testing.T, routes [][3]string) {
	t.Helper()
	w := newWorld(t)
	w.access.API = true
	debugger, old := w.grant(access.Debugger, catalog.RoleReader), w.grant(access.API, catalog.RoleReader)
	w.set(func() {
		row := w.tokens[access.Hash(old)]
		row.Expires = row.Created
		w.tokens[row.Hash] = row
	})
	addr, lines := audited(t, w.public(t))
	for _, r := range routes {
		path := strings.NewReplacer("packages/*", "packages/"+string(packageID), "*", strings.Repeat("a", 64)).Replace(r[1])
		ask(t, addr, r[0], path, "Content-Length: 0")
	}
	ask(t, addr, "GET", "/api/v1/cluster", bearer(debugger))
	ask(t, addr, "GET", "/api/v1/cluster", bearer(old))
	ask(t, addr, "POST", "/api/v1/cluster/leave", "Origin: https://example.org", "Content-Length: 0")
	ask(t, addr, "GET", "/t/"+debugger+"/api/v1/cluster")
	ask(t, addr, "GET", "/t/"+debugger+"/metrics")
	got := lines()
	if len(got) != len(routes)+5 {
		t.Fatalf("%d lines after %d refused requests:\n%s", len(got), len(routes)+5, strings.Join(got, "\n"))
	}
	tokens := map[int]string{len(routes): w.tokens[access.Hash(debugger)].ID(), len(routes) + 1: w.tokens[access.Hash(old)].ID()}
	for i, line := range got {
		var e audit.Entry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		if e.Outcome != audit.Refused || e.Error == "" || e.Addr != "127.0.0.1" || i < len(routes) && e.Action != routes[i][0]+" "+routes[i][1] {
			t.Errorf("line %d = %s", i+1, line)
		}
		if e.Token != tokens[i] {
			t.Errorf("line %d = %s, want the token %q", i+1, line, tokens[i])
		}
	}
}

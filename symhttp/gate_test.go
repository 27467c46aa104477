package symhttp_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/symhttp/gate"
)

// bearer returns the header line with a secret.
func bearer(secret string) string { return "Authorization: Bearer " + secret }

func basic(user, password string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// TestRolesOfRequests sends each route a request without a token, and with one of each role.
func TestRolesOfRequests(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	roles := []catalog.Role{catalog.RoleReader, catalog.RolePusher, catalog.RoleOperator}
	secrets := map[catalog.Role]string{}
	for _, r := range roles {
		secrets[r] = w.session(r)
	}
	debugger := w.grant(access.Debugger, catalog.RoleReader)
	addr := start(t, testConfig(), w.public(t))
	for _, r := range append(apiRoutes(t), [3]string{"GET", "/metrics", "reader"}) {
		path := strings.NewReplacer("packages/*", "packages/"+string(packageID), "*", strings.Repeat("a", 64)).Replace(r[1])
		send := func(lines ...string) answer { return ask(t, addr, r[0], path, append(lines, "Content-Length: 0")...) }
		if r[2] == "anybody" {
			if a := send(); a.StatusCode == 401 || a.StatusCode == 403 {
				t.Errorf("%s %s without a token = %d %s", r[0], path, a.StatusCode, a.body)
			}
			continue
		}
		before := len(w.every())
		if a := send(); a.StatusCode != 401 || !strings.Contains(string(a.body), "SYMKEEP_TOKEN") || !strings.Contains(string(a.body), `"code":"refused"`) || a.Header.Get("WWW-Authenticate") == "" {
			t.Errorf("%s %s without a token = %d %s", r[0], path, a.StatusCode, a.body)
		}
		want := 403
		if path == "/api/v1/whoami" {
			want = 200
		}
		if a := send(bearer(debugger)); a.StatusCode != want {
			t.Errorf("%s %s with a debugger's token = %d %s, want %d", r[0], path, a.StatusCode, a.body, want)
		}
		for _, role := range roles {
			if role.Includes(catalog.Role(r[2])) {
				break
			}
			if a := send(bearer(secrets[role])); a.StatusCode != 403 || !strings.Contains(string(a.body), "this request requires the "+r[2]+" role") {
				t.Errorf("%s %s of a %s = %d %s, want 403 with the role %s", r[0], path, role, a.StatusCode, a.body, r[2])
			}
		}
		if calls := w.every(); len(calls) > before {
			t.Errorf("%s %s: refused requests called %q", r[0], path, calls[before:])
		}
		if a := send(bearer(secrets[catalog.Role(r[2])])); a.StatusCode == 401 || a.StatusCode == 403 {
			t.Errorf("%s %s of a %s = %d %s", r[0], path, r[2], a.StatusCode, a.body)
		}
	}
	for _, path := range []string{"/livez", "/readyz"} {
		if a := ask(t, addr, "GET", path); a.StatusCode != 200 {
			t.Errorf("GET %s without a token = %d", path, a.StatusCode)
		}
	}
}

// TestCredentials checks where a request may have a secret, and the answer to a secret that is not valid.
func TestCredentials(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	good := w.grant(access.API, catalog.RoleReader)
	old := w.grant(access.API, catalog.RoleReader)
	w.set(func() {
		row := w.tokens[access.Hash(old)]
		row.Expires = time.Now().Add(-time.Minute)
		w.tokens[access.Hash(old)] = row
	})
	revoked := access.NewSecret(access.API)
	addr := start(t, testConfig(), w.public(t))
	for _, tt := range []struct {
		name         string
		lines        []string
		open, closed int
		says         string
	}{
		{"none", nil, 200, 401, "SYMKEEP_TOKEN"},
		{"bearer", []string{bearer(good)}, 200, 200, ""},
		{"bearer in lower case", []string{"authorization: bearer " + good}, 200, 200, ""},
		{"password", []string{basic("anybody", good)}, 200, 200, ""},
		{"password of nobody", []string{basic("", good)}, 200, 200, ""},
		{"user", []string{basic(good, "")}, 200, 200, ""},
		{"beside that of a proxy", []string{basic("me", "secret"), "X-Symkeep-Token: " + good}, 200, 200, ""},
		{"that of a proxy", []string{basic("me", "secret")}, 200, 401, "SYMKEEP_TOKEN"},
		{"a proxy's token", []string{bearer("eyJhbGciOi")}, 200, 401, "SYMKEEP_TOKEN"},
		{"no base 64", []string{"Authorization: Basic !"}, 200, 401, "SYMKEEP_TOKEN"},
		{"revoked", []string{bearer(revoked)}, 401, 401, "revoked"},
		{"revoked, as a password", []string{basic("me", revoked)}, 401, 401, "revoked"},
		{"expired", []string{bearer(old)}, 401, 401, "expired"},
		{"cut off", []string{bearer(good[:30])}, 401, 401, "incomplete"},
		{"mistyped", []string{"X-Symkeep-Token: x" + good}, 401, 401, "mistyped"},
	} {
		for closed, status := range map[bool]int{false: tt.open, true: tt.closed} {
			w.set(func() { w.access.API = closed })
			a := ask(t, addr, "GET", "/api/v1/cluster", tt.lines...)
			if a.StatusCode != status || status == 401 && !strings.Contains(string(a.body), tt.says) {
				t.Errorf("%s, closed %t: %d %s, want %d with %q", tt.name, closed, a.StatusCode, a.body, status, tt.says)
			}
			if strings.Contains(string(a.body), "skt_") {
				t.Errorf("%s: the answer has a secret: %s", tt.name, a.body)
			}
		}
	}
}

// TestUnknownAccess checks that a node that has just joined refuses all requests until it has the settings
// for access.
func TestUnknownAccess(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t)
		w.accessErr = fmt.Errorf("no catalog yet: %w", catalog.ErrUnavailable)
		cfg := testConfig()
		cfg.ReachTimeout = 100 * time.Millisecond
		addr := start(t, cfg, w.public(t))
		if a := ask(t, addr, "GET", "/api/v1/cluster"); a.StatusCode != 503 {
			t.Errorf("GET = %d %s, want 503", a.StatusCode, a.body)
		}
	})
}

// TestForeignProduct checks that a token for one product cannot change packages of other products.
func TestForeignProduct(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	secret := w.grant(access.API, catalog.RolePusher, "app", "tool")
	addr := start(t, testConfig(), w.public(t))
	send := func(method, path, body string) answer {
		c := dial(t, addr)
		c.send(t, request(method, path, bearer(secret), fmt.Sprint("Content-Length: ", len(body)))+body)
		a, err := c.receive(method)
		if err != nil {
			t.Fatalf("%s %s: %v", method, path, err)
		}
		return a
	}
	for product, status := range map[string]int{"other": 403, "app": 200, "tool": 200} {
		w.set(func() { w.product, w.calls = product, nil })
		for _, r := range apiRoutes(t) {
			if r[2] != "pusher" || !strings.HasPrefix(r[1], "/api/v1/packages/*") {
				continue
			}
			path := strings.Replace(r[1], "*", string(packageID), 1)
			a := send(r[0], strings.Replace(path, "*", strings.Repeat("a", 64), 1), "{}")
			if (a.StatusCode == 403) != (status == 403) {
				t.Errorf("%s %s of product %s = %d %s", r[0], r[1], product, a.StatusCode, a.body)
			}
			if status == 403 && !strings.Contains(string(a.body), `limited to product app, tool and cannot access \"other\"`) && r[0] != "HEAD" {
				t.Errorf("%s %s says %s", r[0], r[1], a.body)
			}
		}
		for _, path := range []string{"/api/v1/releases/accept", "/api/v1/releases/withdraw", "/api/v1/releases/dependencies",
			"/api/v1/releases/dependencies/withdraw", "/api/v1/releases/pin"} {
			if a := send("POST", path, `{"product":"`+product+`"}`); a.StatusCode != status {
				t.Errorf("%s for %s = %d %s, want %d", path, product, a.StatusCode, a.body, status)
			}
		}
		if a := send("POST", "/api/v1/packages", `{"product":"`+product+`"}`); a.StatusCode != status {
			t.Errorf("open a package of %s = %d %s, want %d", product, a.StatusCode, a.body, status)
		}
		if calls := w.every(); (len(calls) > 0) != (status == 200) {
			t.Errorf("product %s: calls %q", product, calls)
		}
		if a := send("GET", "/api/v1/packages/"+string(packageID), ""); a.StatusCode != 200 {
			t.Errorf("a pusher sees packages of %s: %d, want 200", product, a.StatusCode)
		}
	}
	// a client that waits for permission does not send the body
	w.set(func() { w.product = "other" })
	a := ask(t, addr, "PUT", blobPath(), bearer(secret), "Expect: 100-continue", "Content-Length: 5")
	if a.StatusCode != 403 {
		t.Errorf("Expect: 100-continue = %d, want 403", a.StatusCode)
	}
}

// callers records the caller of each call.
type callers struct {
	*world
	seen map[string]access.Caller
}

func (c callers) note(ctx context.Context, call string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen[call] = access.CallerOf(ctx)
}

func (c callers) OpenPackage(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error) {
	c.note(ctx, "open")
	return c.world.OpenPackage(ctx, r)
}

func (c callers) RetryPackage(ctx context.Context, id catalog.PackageID) error {
	c.note(ctx, "retry")
	return c.world.RetryPackage(ctx, id)
}

func (c callers) DeletePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	c.note(ctx, "delete")
	return c.world.DeletePackage(ctx, id, r)
}

func (c callers) CommitPackage(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error) {
	c.note(ctx, "commit")
	return c.world.CommitPackage(ctx, id, r)
}

func (c callers) AddArchive(ctx context.Context, a upload.Archive, body io.Reader) (api.ArchiveResponse, error) {
	c.note(ctx, "archive")
	return c.world.AddArchive(ctx, a, body)
}

func (c callers) Upload(ctx context.Context, u upload.Blob, body io.Reader) (catalog.Receipt, error) {
	c.note(ctx, "upload")
	return c.world.Upload(ctx, u, body)
}

func (c callers) LeaveCluster(ctx context.Context) error {
	c.note(ctx, "leave")
	return c.world.LeaveCluster(ctx)
}

// TestCaller checks that calls into the node contain the caller, even if the request needs no token.
func TestCaller(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	secret := w.grant(access.API, catalog.RoleOperator)
	c := callers{w, map[string]access.Caller{}}
	cfg := testConfig()
	cfg.Proxies, _ = gate.ParseProxies([]string{"127.0.0.1"})
	p := w.public(t)
	p.Ingester, p.Packages, p.Membership = c, c, c
	addr := start(t, cfg, p)
	one := "/api/v1/packages/" + string(packageID)
	for call, r := range map[string][2]string{
		"open": {"POST", "/api/v1/packages"}, "retry": {"POST", one + "/retry"}, "delete": {"POST", one + "/delete"}, "commit": {"POST", one + "/commit"},
		"archive": {"PUT", one + "/archives/a.zip"}, "upload": {"PUT", blobPath()}, "leave": {"POST", "/api/v1/cluster/leave?node=n1"},
	} {
		for _, shown := range []string{secret, ""} {
			conn := dial(t, addr)
			lines := []string{"Content-Length: 2", "X-Forwarded-For: 192.0.2.7", "X-Forwarded-Proto: https", "X-Symkeep-Client: user=ann&host=build7"}
			if shown != "" {
				lines = append(lines, bearer(shown))
			}
			conn.send(t, request(r[0], r[1], lines...)+"{}")
			if a, err := conn.receive(r[0]); err != nil || a.StatusCode != http.StatusOK {
				t.Errorf("%s = %v, %v", call, a.Response, err)
			}
			c.mu.Lock()
			who, label := c.seen[call], ""
			c.mu.Unlock()
			if shown != "" {
				label = "test"
			}
			if who.Origin.Addr != "192.0.2.7" || who.Token.Label != label || who.Origin.Label != label || who.Origin.User+who.Origin.Host != "annbuild7" {
				t.Errorf("caller of %s = %+v, want token %q from 192.0.2.7", call, who, label)
			}
		}
	}
}

// TestPlainHTTP checks that a token is refused if others could read it on its way.
func TestPlainHTTP(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	secret := w.grant(access.API, catalog.RoleReader)
	cfg := testConfig()
	cfg.Proxies, _ = gate.ParseProxies([]string{"127.0.0.0/8", "10.0.0.0/24"})
	addr := start(t, cfg, w.public(t))
	for _, tt := range []struct {
		lines  []string
		status int
	}{
		{nil, 200}, // from this machine
		{[]string{"X-Forwarded-For: 192.0.2.7"}, 401},
		{[]string{"X-Forwarded-For: 192.0.2.7", "X-Forwarded-Proto: http"}, 401},
		{[]string{"X-Forwarded-For: 192.0.2.7", "X-Forwarded-Proto: https"}, 200},
		{[]string{"X-Forwarded-For: 127.0.0.1, 192.0.2.7"}, 401},                            // the client itself may have written the first element
		{[]string{"X-Forwarded-For: 192.0.2.7, 10.0.0.9"}, 401},                             // a chain of proxies
		{[]string{"X-Forwarded-For: [2001:db8::1]:443", "X-Forwarded-Proto: https"}, 200},   // with a port
		{[]string{"X-Forwarded-For: 192.0.2.7:5000, 10.0.0.9", "X-Forwarded-Proto: "}, 401}, // likewise
	} {
		if a := ask(t, addr, "GET", "/api/v1/cluster", append(tt.lines, bearer(secret))...); a.StatusCode != tt.status || tt.status == 401 && !strings.Contains(string(a.body), "--trust-proxy") {
			t.Errorf("%q = %d %s, want %d", tt.lines, a.StatusCode, a.body, tt.status)
		}
	}
	job := []string{"X-Forwarded-For: 192.0.2.7", "Content-Length: 0"}
	if a := ask(t, addr, "POST", "/api/v1/token/exchange", job...); a.StatusCode != 403 || !strings.Contains(string(a.body), "--trust-proxy") {
		t.Errorf("exchange over plain HTTP = %d %s, want 403", a.StatusCode, a.body)
	}
	for _, text := range []string{"", "proxy", "10.0.0.0/33", "10.0.0.1:80"} {
		if _, err := gate.ParseProxies([]string{text}); err == nil {
			t.Errorf("ParseProxies(%q) = nil, want an error", text)
		}
	}
}

package symhttp_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/openapi"
)

// foreignGroups returns groups like those of two other protocols. Both accept uploads, and each has its own place for the token.
func foreignGroups(w *world) []symhttp.Group {
	receive := func(params ...openapi.Param) symhttp.Handler {
		return symhttp.Content(func(rq *symhttp.Request) (symhttp.Done, error) {
			return symhttp.Receive(rq, "upload", int64(rq.Request.Header.ContentLength()), func(body io.Reader) (symhttp.Done, error) {
				n, err := io.Copy(io.Discard, body)
				w.called("%s sends %d bytes %q", access.CallerOf(rq.Context()).Token.Label, n, rq.Args)
				return symhttp.Done{}, err
			})
		}, nil, params...)
	}
	bearerOnly := func(r *fasthttp.Request) string {
		secret, _ := strings.CutPrefix(string(r.Header.Peek("Authorization")), "Bearer ")
		return secret
	}
	headerOrQuery := func(r *fasthttp.Request) string {
		return cmp.Or(string(r.Header.Peek("X-NuGet-ApiKey")), string(r.URI().QueryArgs().Peek("key")))
	}
	return []symhttp.Group{
		{Prefix: "/api/0/", Secret: bearerOnly, Routes: []symhttp.Route{
			symhttp.Post("/api/0/projects/*/files/", catalog.RolePusher, symhttp.AuditRequest, receive(openapi.InPath[string]("project", "name")), "upload a file"),
		}},
		{Prefix: "/api/v2/package", Secret: headerOrQuery, Routes: []symhttp.Route{
			symhttp.Put("/api/v2/package", catalog.RolePusher, symhttp.AuditRequest, receive(), "upload a package"),
		}},
		{Prefix: "/v1/", Secret: headerOrQuery, Routes: []symhttp.Route{
			symhttp.Post("/v1/uploads", catalog.RolePusher, symhttp.AuditRequest, receive(), "upload text"),
		}},
	}
}

// TestForeignGroups checks that groups with their own prefix accept writes, below /api/ and outside of it, and that each group reads
// the token only in its own way.
func TestForeignGroups(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	pusher, reader := w.grant(access.API, catalog.RolePusher), w.grant(access.API, catalog.RoleReader)
	p := w.public(t)
	p.More = foreignGroups(w)
	addr, lines := audited(t, p)
	body := strings.Repeat("x", int(testConfig().JSONBytes)+1)
	var actions []string
	for _, tt := range []struct {
		method, path, line string
		status             int
		action, args       string
	}{
		{"POST", "/api/0/projects/app/files/", bearer(pusher), 200, "POST /api/0/projects/*/files/", `["app"]`},
		{"POST", "/api/0/projects/app/files/", bearer(reader), 403, "POST /api/0/projects/*/files/", ""},
		{"POST", "/api/0/projects/app/files/?key=" + pusher, "X-NuGet-ApiKey: " + pusher, 401, "POST /api/0/projects/*/files/", ""},
		{"PUT", "/api/v2/package", "X-NuGet-ApiKey: " + pusher, 200, "PUT /api/v2/package", "[]"},
		{"PUT", "/api/v2/package?key=" + pusher, "X: y", 200, "PUT /api/v2/package", "[]"},
		{"PUT", "/api/v2/package?key=" + reader, "X: y", 403, "PUT /api/v2/package", ""},
		{"PUT", "/api/v2/package", bearer(pusher), 401, "PUT /api/v2/package", ""},
		{"POST", "/v1/uploads?key=" + pusher, "X: y", 200, "POST /v1/uploads", "[]"},
		{"POST", "/v1/uploads", "X: y", 401, "POST /v1/uploads", ""},
		{"POST", "/api/v1/packages?key=" + pusher, "X-NuGet-ApiKey: " + pusher, 401, "POST /api/v1/packages", ""},
		{"POST", "/api/v2/package", "X-NuGet-ApiKey: " + pusher, 405, "", ""},
		{"POST", "/v1/other", "X: y", 404, "", ""},
	} {
		for _, expect := range []bool{false, true} {
			w.set(func() { w.calls = nil })
			a := sendBody(t, addr, tt.method, tt.path, tt.line, body, expect, tt.status == 200)
			want := ""
			if tt.status == 200 {
				want = fmt.Sprintf("test sends %d bytes %s", len(body), tt.args)
			}
			if a.StatusCode != tt.status || w.last() != want || a.Header.Get("Content-Type") != "application/json" {
				t.Errorf("%s %s, Expect %t = %d %s, call %q; want %d, call %q", tt.method, tt.path, expect, a.StatusCode, a.body, w.last(), tt.status, want)
			}
			if tt.action != "" {
				actions = append(actions, tt.action)
			}
		}
	}
	if a := ask(t, addr, "GET", "/api/v1/openapi.json", bearer(reader)); a.StatusCode != 200 || bytes.Contains(a.body, []byte("/api/0/")) {
		t.Errorf("description = %d %.200s, want only the routes of /api/v1", a.StatusCode, a.body)
	}
	ask(t, addr, "GET", pdbPath).want(t, 404, nil, nil) // debuggers still get other paths

	var logged []string
	for _, line := range lines() {
		var e audit.Entry
		if err := json.Unmarshal([]byte(line), &e); err != nil || strings.Contains(line, string(access.API)) {
			t.Errorf("line of the audit log = %s, %v, want JSON without a secret", line, err)
		}
		logged = append(logged, e.Action)
	}
	if !slices.Equal(logged, actions) {
		t.Errorf("audit log has %q, want %q", logged, actions)
	}
}

// sendBody sends the head of a request, and the body if the test expects the server to read it. It returns the final answer.
func sendBody(t *testing.T, addr, method, path, line, body string, expect, accepted bool) answer {
	t.Helper()
	c, lines := dial(t, addr), []string{line, fmt.Sprint("Content-Length: ", len(body))}
	if expect {
		lines = append(lines, "Expect: 100-continue")
	}
	c.send(t, request(method, path, lines...))
	if expect {
		if a := must(c.receive(method)); a.StatusCode != 100 {
			return a
		}
	}
	if !accepted {
		body = body[:1]
	}
	c.send(t, body)
	return must(c.receive(method))
}

// TestMountRefuses checks that no server gets a route whose token it would not check as the route intends.
func TestMountRefuses(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, tt := range []struct {
		want   string
		peer   bool
		change func(*symhttp.Group, *symhttp.Route)
	}{
		{"", false, func(*symhttp.Group, *symhttp.Route) {}},
		{`role ""`, false, func(_ *symhttp.Group, r *symhttp.Route) { r.Role = "" }},
		{`role "admin"`, false, func(_ *symhttp.Group, r *symhttp.Route) { r.Role = "admin" }},
		{`role "member"`, false, func(_ *symhttp.Group, r *symhttp.Route) { r.Role = gate.Member }},
		{"does not check tokens", true, func(*symhttp.Group, *symhttp.Route) {}},
		{"no way to read a token", false, func(g *symhttp.Group, _ *symhttp.Route) { g.Secret = nil }},
		{"audit setting", false, func(_ *symhttp.Group, r *symhttp.Route) { r.Audit = "" }},
		{"a handler and", false, func(_ *symhttp.Group, r *symhttp.Route) { r.Handle = nil }},
		{"a summary are required", false, func(_ *symhttp.Group, r *symhttp.Route) { r.Summary = "" }},
		{"group prefix", false, func(_ *symhttp.Group, r *symhttp.Route) { r.Path = "/new" }},
		{`prefix "/"`, false, func(g *symhttp.Group, _ *symhttp.Route) { g.Prefix = "/" }},
		{"1 variable elements", false, func(_ *symhttp.Group, r *symhttp.Route) { r.Path = "/api/v1/packages/*/new" }},
		{"already registered", false, func(_ *symhttp.Group, r *symhttp.Route) { r.Path = "/api/v1/usage" }},
	} {
		s := must(newPublic(testConfig(), w.public(t)))
		if tt.peer {
			s = must(newPeer(testConfig(), testLog(t), w))
		}
		g := symhttp.Group{Prefix: "/api/v1/", Secret: gate.HeaderSecret, Routes: []symhttp.Route{
			symhttp.Get("/api/v1/new", catalog.RoleReader, symhttp.Show(w.Usage), "show something"),
		}}
		tt.change(&g, &g.Routes[0])
		if err := s.Mount(g); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("Mount = %v, want %q", err, tt.want)
		}
	}
}

// TestRunWithoutDebuggers checks that a public server does not start if nothing answers debuggers.
func TestRunWithoutDebuggers(t *testing.T) {
	t.Parallel()
	s := must(symhttp.NewPublic(testConfig(), newWorld(t).public(t).Public))
	if err := s.Run(t.Context(), listen(t)); err == nil {
		t.Error("Run = nil, want an error")
	}
}

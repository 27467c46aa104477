package symhttp_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/symhttp/gate"
)

// elfutils returns the User-Agent header of a version of elfutils.
func elfutils(version string) string {
	return "User-Agent: elfutils/" + version + ",Linux/x86_64,debian/12"
}

// TestClosedToDebuggers checks that every form of a request to read symbols needs a token, and that each
// client gets an answer that it does not remember.
func TestClosedToDebuggers(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	content := noise(50_000, 1)
	w.add(t, "foo.pdb", content, pdbKey)
	w.access.Debuggers = true
	secret, api := w.grant(access.Debugger, catalog.RoleReader), w.grant(access.API, catalog.RolePusher, "app")
	addr := start(t, testConfig(), w.public(t))
	for _, path := range []string{pdbPath, pdbCab, exePath, "/buildid/" + buildID + "/section/.text", "/metadata?key=buildid&value=" + buildID, "/", "/symbols/", "/pingme.txt", "/index2.txt", "/nothing", "//"} {
		for range 3 { // the last ones would come from memory
			for _, lines := range [][]string{nil, {"User-Agent: Microsoft-Symbol-Server/10.0"}, {basic("me", "password")}} {
				a := ask(t, addr, "GET", path, lines...)
				a.want(t, 401, nil, map[string]string{"WWW-Authenticate": `Basic realm="symkeep"`, "Cache-Control": "no-store", "Content-Length": "0"})
			}
			ask(t, addr, "HEAD", path).want(t, 401, nil, nil)
			for _, version := range []string{"0.186", "0.192", "1.0"} {
				ask(t, addr, "GET", path, elfutils(version)).want(t, 406, nil, map[string]string{"Cache-Control": "no-store"})
			}
			wantReset(t, addr, "GET", path, elfutils("0.185"))
			if a := ask(t, addr, "GET", path, bearer(secret)); a.StatusCode != 200 && a.StatusCode != 404 {
				t.Errorf("GET %s with a token = %d", path, a.StatusCode)
			}
		}
	}
	ask(t, addr, "GET", pdbPath, bearer(access.NewSecret(access.Debugger))).want(t, 401, nil, nil)
	for name, r := range map[string][]string{
		"path":              {"/t/" + secret + pdbPath},
		"path, slashes":     {"//t/" + secret + "//symbols/" + pdbPath},
		"path, absolute":    {"http://symbols/t/" + secret + pdbPath},
		"path, query":       {"/t/" + secret + pdbPath + "?code_id=1"},
		"path, upper case":  {strings.ToUpper("/t/"+secret) + pdbPath},
		"path, lower case":  {strings.ToLower("/t/"+secret) + pdbPath},
		"password, upper":   {pdbPath, basic("_", strings.ToUpper(secret))},
		"bearer":            {pdbPath, bearer(secret)},
		"password":          {pdbPath, basic("_", secret)},
		"user":              {pdbPath, basic(secret, "")},
		"header":            {pdbPath, "X-Symkeep-Token: " + secret},
		"API token":         {pdbPath, bearer(api)},
		"elfutils, refused": {pdbPath, elfutils("0.188"), bearer(secret)},
	} {
		for range 3 {
			a := ask(t, addr, "GET", r[0], r[1:]...)
			a.want(t, 200, content, map[string]string{"Cache-Control": "private, max-age=86400"})
			if a := ask(t, addr, "GET", r[0], append(r[1:], "If-None-Match: "+a.Header.Get("Etag"))...); a.StatusCode != 304 || a.Header.Get("Cache-Control") != "private, max-age=86400" {
				t.Errorf("%s: not modified = %d, %s", name, a.StatusCode, a.Header.Get("Cache-Control"))
			}
		}
	}
	ask(t, addr, "GET", "/t/"+secret).want(t, 200, []byte("symkeep test\n"), nil)
	ask(t, addr, "GET", "/t/"+secret+"/none.pdb/1/none.pdb").want(t, 404, nil, nil)
	ask(t, addr, "GET", "/t/"+api+pdbPath).want(t, 401, nil, nil) // refused, because paths appear in logs
	for _, secret := range []string{secret, api} {
		for _, path := range []string{"/api/v1/cluster", "/metrics"} {
			if a := ask(t, addr, "GET", "/t/"+secret+path); a.StatusCode != 401 || !strings.Contains(string(a.body), "Authorization: Bearer") {
				t.Errorf("GET %s with a secret in the path = %d %s, want 401", path, a.StatusCode, a.body)
			}
		}
	}
}

// TestClosedToDebuggersFirstPage checks that a person who opens the address of the cluster gets the login
// page.
func TestClosedToDebuggersFirstPage(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.Debuggers = true
	p := w.public(t)
	p.Pages = echoPages
	a := ask(t, start(t, testConfig(), p), "GET", "/", "Accept: "+browser)
	if a.StatusCode != http.StatusSeeOther || a.Header.Get("Location") != "/ui/" {
		t.Errorf("GET / = %d, to %q, want 303 to /ui/", a.StatusCode, a.Header.Get("Location"))
	}
}

// TestOpenToDebuggers checks that clients can already send tokens while access is open, and that an invalid
// token counts as none.
func TestOpenToDebuggers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t)
		w.add(t, "foo.pdb", []byte("symbols"), pdbKey)
		secret := w.grant(access.Debugger, catalog.RoleReader)
		addr := start(t, testConfig(), w.public(t))
		for range 3 {
			ask(t, addr, "GET", pdbPath).want(t, 200, []byte("symbols"), map[string]string{"Cache-Control": "public, max-age=86400"})
			ask(t, addr, "GET", pdbPath, basic("me", "password")).want(t, 200, []byte("symbols"), nil) // a password for a proxy
			ask(t, addr, "GET", "/t/"+secret+pdbPath).want(t, 200, []byte("symbols"), map[string]string{"Cache-Control": "private, max-age=86400"})
			ask(t, addr, "GET", "/t/"+access.NewSecret(access.Debugger)+pdbPath).want(t, 200, []byte("symbols"), nil)
		}
		w.set(func() { w.accessErr = fmt.Errorf("no catalog yet: %w", catalog.ErrUnavailable) })
		cfg := testConfig()
		cfg.ReachTimeout = 100 * time.Millisecond
		wantReset(t, start(t, cfg, w.public(t)), "GET", pdbPath)
	})
}

// TestEndOfToken checks that requests on an open connection are refused as soon as their token is revoked or
// expires.
func TestEndOfToken(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t)
		w.add(t, "foo.pdb", []byte("symbols"), pdbKey)
		w.access.Debuggers = true
		addr := start(t, testConfig(), w.public(t))
		for name, end := range map[string]func(hash catalog.Digest){
			"revoked": func(hash catalog.Digest) { w.set(func() { delete(w.tokens, hash) }) },
			"expired": func(hash catalog.Digest) { time.Sleep(time.Until(w.tokens[hash].Expires)) },
		} {
			secret := w.grant(access.Debugger, catalog.RoleReader)
			hash := access.Hash(secret)
			w.set(func() {
				row := w.tokens[hash]
				row.Expires = time.Now().Add(time.Second)
				w.tokens[hash] = row
			})
			c := dial(t, addr)
			for i := range 11 {
				want := 200
				if i == 10 {
					end(hash)
					want = 401
				}
				c.send(t, request("GET", pdbPath, bearer(secret)))
				if a, err := c.receive("GET"); err != nil || a.StatusCode != want {
					t.Errorf("%s: request %d = %v, %v, want %d", name, i+1, a.Response, err, want)
				}
			}
		}
	})
}

// TestDeadTokenIsQuick checks that the server delays guesses, but not a debugger that repeats one wrong token.
func TestDeadTokenIsQuick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := gate.New(newWorld(t).public(t).Tokens, nil, gate.Proxies{}, gate.Hosts{}, 0)
		var rc fasthttp.RequestCtx
		rc.Init(&fasthttp.Request{}, nil, nil)
		took := func(requests int, secret func() string) time.Duration {
			begun := time.Now()
			for range requests {
				if err := g.AuthorizeDebugger(&rc, secret()); err != nil || gate.DebuggerHasToken(&rc) {
					t.Fatalf("a wrong token does not count as none: %v", err)
				}
			}
			return time.Since(begun)
		}
		guess := func() string { return access.NewSecret(access.Debugger) }
		dead := guess()
		if d := took(100, func() string { return dead }); d != 0 {
			t.Errorf("100 requests with one token took %v, want no delay", d)
		}
		if d := took(12, guess); d != 3*time.Second {
			t.Errorf("12 more tokens took %v, want a second for each after the tenth", d)
		}
		if d := took(100, func() string { return dead }); d != 0 {
			t.Errorf("after guesses, 100 requests with one token took %v, want no delay", d)
		}
	})
}

// TestRedirectKeepsSecret checks that a redirected client still sends its token, and that the answer does not
// contain it.
func TestRedirectKeepsSecret(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	baz := symid.BreakpadKey("baz.pdb", debugID)
	text := []byte("MODULE windows x86_64 497B72F6390A44FC878E5A2D63B6CC4B1 baz.pdb\nINFO CODE_ID 5CF2591C6859000 baz.dll\n")
	w.add(t, "baz.sym", text, baz, symid.TextByCodeKey("baz.dll", must(symid.ParseCodeID("5CF2591C6859000"))))
	secret := w.grant(access.Debugger, catalog.RoleReader)
	addr := start(t, testConfig(), w.public(t))
	const to = "baz.pdb/497B72F6390A44FC878E5A2D63B6CC4B1/baz.sym"
	for path, location := range map[string]string{
		"/baz.dll/5CF2591C6859000/baz.sym":                            "/" + to,
		"/t/" + secret + "/baz.dll/5CF2591C6859000/baz.sym?code=a/b":  "../../" + to,
		"/t/" + secret + "/symbols/baz.dll/5CF2591C6859000/baz.sym":   "../../../" + to,
		"//t/" + secret + "//symbols/baz.dll/5CF2591C6859000/baz.sym": "../../../../" + to,
	} {
		ask(t, addr, "GET", path).want(t, 302, nil, map[string]string{"Location": location})
		u, err := url.Parse("http://symbols" + path)
		if err == nil {
			u, err = u.Parse(location)
		}
		if err != nil {
			t.Fatal(err)
		}
		ask(t, addr, "GET", u.RequestURI()).want(t, 200, text, nil)
	}
}

// TestNoSecretTold checks that secrets are not in logs, metrics and answers.
func TestNoSecretTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.add(t, "foo.pdb", []byte("symbols"), pdbKey)
	w.access = catalog.Access{API: true, Debuggers: true}
	debugger, api := w.grant(access.Debugger, catalog.RoleReader), w.grant(access.API, catalog.RoleOperator)
	var log bytes.Buffer
	p := w.public(t)
	p.Log, p.Metrics = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})), prometheus.NewRegistry()
	s, err := newPublic(testConfig(), p)
	if err != nil {
		t.Fatal(err)
	}
	addr, stop := run(t, s, listen(t))
	var told bytes.Buffer
	send := func(text string) {
		c := dial(t, addr)
		c.send(t, text)
		if a, err := c.receive("GET"); err == nil {
			a.Write(&told)
			told.Write(a.body)
		}
	}
	revoked := access.NewSecret(access.Debugger)
	for _, secret := range []string{debugger, api, revoked} {
		paths := []string{pdbPath, "/api/v1/cluster", "/api/v1/nope", "/api/v1/find?q=http://symbols/t/" + secret + pdbPath, "/metrics"}
		if secret == revoked {
			paths = paths[:2] // failed logins wait after a while
		}
		for _, path := range paths {
			send(request("GET", path, bearer(secret)))
			send(request("GET", path, basic("me", secret)))
			send(request("GET", "/t/"+secret+path))
			send("GET /t/" + secret + path + "\r\nnonsense\x00\r\n\r\n")
			send(request("GET", path, "Authorization : Bearer "+secret, "X-Symkeep-Token: "+secret+"\x01"))
		}
		send(request("GET", "/api/v1/find?q=http://symbols/t/"+secret+pdbPath, bearer(api)))
		w.set(func() { w.panics = true })
		send(request("GET", "/t/"+secret+exePath))
		w.set(func() { w.panics = false })
	}
	send(request("GET", "/metrics", bearer(api)))
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(told.String(), "symkeep_http_lookups_total") || !strings.Contains(log.String(), "http connection") || !strings.Contains(log.String(), "panicked") {
		t.Errorf("nothing was told: %d bytes of answers, log %s", told.Len(), log.String())
	}
	for what, text := range map[string]string{"log": log.String(), "answers": told.String(), "calls": strings.Join(w.every(), " ")} {
		for _, secret := range []string{debugger, api, revoked} {
			if i := strings.Index(text, secret[4:]); i >= 0 {
				t.Errorf("%s: has a secret: %s", what, text[max(0, i-300):i+50])
			}
		}
	}
}

// BenchmarkAnswerWithToken is BenchmarkAnswer for a hit of a protected server.
func BenchmarkAnswerWithToken(b *testing.B) {
	w := newWorld(b)
	w.add(b, "foo.pdb", noise(16<<10, 1), pdbKey)
	w.access.Debuggers = true
	secret := w.grant(access.Debugger, catalog.RoleReader)
	s, err := newPublic(testConfig(), w.public(b))
	if err != nil {
		b.Fatal(err)
	}
	for _, bb := range []struct{ name, path, line string }{
		{"path", "/t/" + secret + pdbPath, ""},
		{"bearer", pdbPath, "Bearer " + secret},
		{"password", pdbPath, strings.TrimPrefix(basic("_", secret), "Authorization: ")},
	} {
		b.Run(bb.name, func(b *testing.B) {
			var rc fasthttp.RequestCtx
			var req fasthttp.Request
			if bb.line != "" {
				req.Header.Set("Authorization", bb.line)
			}
			rc.Init(&req, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, nil)
			b.ReportAllocs()
			for b.Loop() {
				rc.Response.Reset()
				rc.ResetUserValues()
				rc.Request.SetRequestURI(bb.path)
				s.Handler()(&rc)
				if rc.Response.StatusCode() != 200 {
					b.Fatalf("status %d, want 200", rc.Response.StatusCode())
				}
			}
		})
	}
}

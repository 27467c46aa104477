package symhttp_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// unpinPages answers each request with the result of a change.
func unpinPages(c *api.Client) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := c.Unpin(r.Context(), packageID, api.DeleteRequest{}); err != nil {
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, errmsg.Line(err))
		}
	})
}

// postTo sends a request without a body under a host name.
func postTo(t *testing.T, addr, host, path string, lines ...string) answer {
	t.Helper()
	c := dial(t, addr)
	c.send(t, strings.Replace(request("POST", path, append(lines, "Content-Length: 0")...), "Host: symbols", "Host: "+host, 1))
	a, err := c.receive("POST")
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestHostNames(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	secret := w.grant(access.API, catalog.RolePusher)
	cfg, p := testConfig(), w.public(t)
	cfg.Hosts = gate.Hosts{Names: []string{"Symbols.example.org", "*.build.example.org"}, InCertificate: func(name string) bool { return name == "tls.example.org" }}
	p.Pages = unpinPages
	addr := start(t, cfg, p)
	cfg.Proxies, _ = gate.ParseProxies([]string{"127.0.0.0/8"})
	p = w.public(t)
	p.Pages = unpinPages
	behindProxy := start(t, cfg, p)

	for _, path := range []string{"/api/v1/packages/" + string(packageID) + "/unpin", "/ui/unpin"} {
		accepted := func(addr, host string, lines ...string) {
			t.Helper()
			if a := postTo(t, addr, host, path, lines...); a.StatusCode != 200 {
				t.Errorf("POST %s%s, %q = %d %s, want 200", host, path, lines, a.StatusCode, a.body)
			}
		}
		for _, host := range []string{
			"10.1.2.3:8480", "[::1]:8480", "[::ffff:10.1.2.3]", "localhost:8480", "symbols", "app.localhost", "symkeep.default.svc.cluster.local",
			"symbols.example.org", "symbols.example.org.:80", "n1.build.example.org", "tls.example.org",
		} {
			accepted(addr, host, "Origin: http://"+host)
		}
		for _, host := range []string{"other.example:8480", "other.example.", "localhost.other.example", "127.0.0.1.other.example", "symbols.example.org.other.example", "rebuild.example.org"} {
			for _, lines := range [][]string{
				{"Origin: http://" + host},
				{"Sec-Fetch-Site: same-origin"},
				{"Origin: http://" + host, "X-Forwarded-For: 10.1.2.3", "X-Forwarded-Proto: https", "X-Forwarded-Host: localhost"},
			} {
				before := len(w.every())
				if a := postTo(t, addr, host, path, lines...); a.StatusCode != 403 || !strings.Contains(string(a.body), "--host-name") || len(w.every()) > before {
					t.Errorf("POST %s%s, %q = %d %s, want 403 that names the flag, and no change", host, path, lines, a.StatusCode, a.body)
				}
			}
		}
		const host = "other.example"
		accepted(addr, host)
		accepted(addr, host, "Origin: http://"+host, bearer(secret))
		accepted(addr, host, "Origin: https://"+host)
		accepted(behindProxy, host, "Origin: http://"+host)
	}
	if a := postTo(t, addr, "other.example", "/api/v1/find", "Origin: http://other.example"); a.StatusCode == 403 {
		t.Errorf("a search under another name = 403 %s, but it changes nothing", a.body)
	}
}

func TestCheckHostName(t *testing.T) {
	t.Parallel()
	for name, valid := range map[string]bool{"a.example.org": true, "*.example.org": true, "": false, "*": false, "a.example.org:8480": false, "http://a.example.org": false} {
		if err := gate.CheckHostName(name); (err == nil) != valid {
			t.Errorf("CheckHostName(%q) = %v, want valid = %t", name, err, valid)
		}
	}
}

// TestAddress checks the beginning of URLs in answers, with and without a trusted proxy.
func TestAddress(t *testing.T) {
	t.Parallel()
	cfg, p := testConfig(), newWorld(t).public(t)
	address := symhttp.Answer(func(rq *symhttp.Request) (string, error) { return rq.Address(), nil })
	p.More = []symhttp.Group{{Prefix: "/api/x/", Secret: gate.HeaderSecret, Routes: []symhttp.Route{
		symhttp.Post("/api/x/", gate.Anybody, symhttp.AuditRefusal, address, "show the address"),
	}}}
	direct := start(t, cfg, p)
	cfg.Proxies, _ = gate.ParseProxies([]string{"127.0.0.0/8"})
	p.Metrics = nil
	behindProxy := start(t, cfg, p)
	for _, tt := range []struct{ addr, host, line, want string }{
		{direct, "symbols:8480", "X: y", "http://symbols:8480"},
		{direct, "[::1]:8480", "X: y", "http://[::1]:8480"},
		{direct, "symbols", "X-Forwarded-Proto: https", "https://symbols"},
		{direct, "symbols", "X-Forwarded-Host: other.example.org", "http://symbols"},
		{behindProxy, "n1:8480", "X-Forwarded-Host: symbols.example.org:81, inner", "http://symbols.example.org:81"},
		{behindProxy, "symbols", "X-Forwarded-Proto: HTTPS", "https://symbols"},
	} {
		if a := postTo(t, tt.addr, tt.host, "/api/x/", tt.line); string(a.body) != `"`+tt.want+`"`+"\n" {
			t.Errorf("Address of Host %s, %s = %s, want %s", tt.host, tt.line, a.body, tt.want)
		}
	}
}

package gate

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

func TestLocalOnly(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	w.localOnly = true
	for _, tt := range []struct {
		from, line string
		allowed    bool
	}{
		{local, "", true},
		{"::1", "Host: [::1]:9999", true},
		{local, "Host: 0.0.0.0:9999", true},
		{local, "Host: app.localhost:9999", true},
		{own, "Host: " + own + ":8080", true},
		{own, "Host: symbols.example.org", true},
		{remote, "", false},
		{proxy, "X-Forwarded-For: 127.0.0.1", false},
		{"no address", "", false},
		{local, "X-Forwarded-For: " + remote, false},
		{local, "Host: symbols.example.org:443", false},
		{local, "Host: " + own + ":443", false},
		{local, "Host: " + remote + ":8080", false},
		{local, "Host: other.example:8080", false},
		{local, "Host: notlocalhost:8080", false},
	} {
		what := fmt.Sprintf("from %s with %q", tt.from, tt.line)
		w.want(what, post(tt.from, tt.line), catalog.RoleReader, refusedUnless(tt.allowed))
		rc := post(tt.from, tt.line)
		if err := w.AuthorizeDebugger(rc, ""); err != nil || MayReadSources(rc) != tt.allowed {
			t.Errorf("a debugger %s: error = %v, gets sources: %t, want symbols, and sources: %t", what, err, MayReadSources(rc), tt.allowed)
		}
	}
	oldProxy := post(local)
	oldProxy.Request.Header.SetProtocol("HTTP/1.0")
	w.want("HTTP/1.0", oldProxy, catalog.RoleReader, api.ErrRefused)
	w.want("an outsider with a token", post(proxy, "X-Forwarded-Proto: https", bearer(w.grant(catalog.RoleReader))), catalog.RoleReader, nil)
}

func TestAnonymousChangesNeedOwnHostName(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	const foreign, origin = "Host: other.example", "Origin: http://other.example"
	for host, allowed := range map[string]bool{
		"symbols.example.org:8080": true, "SYMBOLS.example.org.": true, "a.corp.example": true, "certified.example": true,
		own: true, "[::1]:8080": true, "build7": true, "nas.local": true,
		"other.example": false, "evilsymbols.example.org": false, "symbols.example.org.other.example": false, "evilcorp.example": false, "nas.notlocal": false,
	} {
		w.want(host, post(remote, "Host: "+host, origin), catalog.RolePusher, refusedUnless(allowed))
	}
	w.want("a browser that sends no origin", post(remote, foreign, "Sec-Fetch-Site: same-origin"), catalog.RolePusher, api.ErrRefused)
	w.want("no browser", post(remote, foreign), catalog.RolePusher, nil)
	w.want("no change", post(remote, foreign, origin), catalog.RoleReader, nil)
	w.want("a trusted proxy", post(proxy, foreign, origin), catalog.RolePusher, nil)
	w.want("a proxy with a certificate", post(remote, foreign, "Origin: https://other.example"), catalog.RolePusher, nil)
	w.want("a token", post(local, foreign, origin, bearer(w.grant(catalog.RolePusher))), catalog.RolePusher, nil)
	for _, method := range []string{fasthttp.MethodGet, fasthttp.MethodHead} {
		rc := post(remote, foreign, origin)
		rc.Request.Header.SetMethod(method)
		w.want(method, rc, catalog.RoleOperator, nil)
	}
}

func TestOnlyProxiesAreBelieved(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	const https, host = "X-Forwarded-Proto: https", "X-Forwarded-Host: outer.example, inner.example"
	for _, tt := range []struct {
		from, hops, client, address string
		usesHTTPS                   bool
	}{
		{remote, "198.51.100.1", remote, "https://localhost", false},
		{local, "198.51.100.1", local, "https://localhost", true},
		{proxy, "198.51.100.1", "198.51.100.1", "https://outer.example", true},
		{proxy, "127.0.0.1, 198.51.100.1:4711, 10.0.0.2", "198.51.100.1", "https://outer.example", true},
		{proxy, "127.0.0.1, unknown", proxy, "https://outer.example", true},
	} {
		rc := post(tt.from, "X-Forwarded-For: "+tt.hops, https, host)
		client, _ := w.proxies.Client(rc)
		if client.String() != tt.client || w.proxies.Address(rc) != tt.address || w.proxies.UsesHTTPS(rc) != tt.usesHTTPS {
			t.Errorf("%+v: client = %s, address = %s, HTTPS: %t", tt, client, w.proxies.Address(rc), w.proxies.UsesHTTPS(rc))
		}
	}
	if rc := post(proxy); w.proxies.UsesHTTPS(rc) || w.proxies.Address(rc) != "http://localhost" {
		t.Errorf("a request without the headers has the address %s", w.proxies.Address(rc))
	}
}

func TestCheckHostName(t *testing.T) {
	for name, isValid := range map[string]bool{"a.example": true, "*.example": true, "": false, "*.": false, "*": false, "a.*.example": false, "a:80": false} {
		if err := CheckHostName(name); (err == nil) != isValid {
			t.Errorf("CheckHostName(%q) = %v, want it valid: %t", name, err, isValid)
		}
	}
}

func TestRemedyOfAnonymousRequest(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	wantRemedy := func(want string) {
		t.Helper()
		err := w.Authorize(post(remote), catalog.RoleReader, HeaderSecret)
		if got := errmsg.RemedyOf(err).Text; !errors.Is(err, api.ErrRefused) || !strings.HasPrefix(got, want) {
			t.Errorf("error = %v with the remedy %q, want a refusal with %q", err, got, want)
		}
	}
	w.localOnly = true
	wantRemedy("restart the node with --secure")
	w.settings.API = true
	wantRemedy("set SYMKEEP_TOKEN")
	w.noLogins = true
	wantRemedy("create the first one")
}

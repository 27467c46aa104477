package gate

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp/conns"
)

const (
	local  = "127.0.0.1"
	remote = "192.0.2.7"
	proxy  = "10.0.0.1"  // trusted
	own    = "192.0.2.1" // the node's address, with the port 8080
)

// A world is a gate with its catalog and sessions.
type world struct {
	*Gate
	t *testing.T

	settings  catalog.Access
	accessErr error
	tokenErr  error
	tokens    map[catalog.Digest]catalog.Token
	version   uint64
	noLogins  bool
	localOnly bool
}

var appPackage, toolPackage = catalog.NewPackageID(time.UnixMilli(1)), catalog.NewPackageID(time.UnixMilli(2))

func newWorld(t *testing.T, settings catalog.Access) *world {
	w := &world{t: t, settings: settings, tokens: map[catalog.Digest]catalog.Token{}}
	proxies, err := ParseProxies([]string{"10.0.0.0/8"})
	if err != nil {
		t.Fatal(err)
	}
	hosts := Hosts{
		Names:         []string{"symbols.example.org", "*.corp.example"},
		InCertificate: func(name string) bool { return name == "certified.example" },
		AdmitOthers:   func() remedy.Remedy { return remedy.Say("restart the node with --secure") },
		LocalOnly:     func() bool { return w.localOnly },
	}
	w.Gate = New(w, w, proxies, hosts, 0)
	return w
}

func (w *world) Access() (catalog.Access, error) { return w.settings, w.accessErr }
func (w *world) HasNoLogins() bool               { return w.noLogins }
func (w *world) Version() uint64                 { return w.version }
func (w *world) SessionCookie() string           { return "session" }

func (w *world) Token(hash catalog.Digest) (catalog.Token, error) {
	t, found := w.tokens[hash]
	if !found {
		return t, cmp.Or(w.tokenErr, catalog.ErrNotFound)
	}
	return t, nil
}

func (w *world) Product(_ context.Context, id catalog.PackageID) (string, error) {
	product, found := map[catalog.PackageID]string{appPackage: "app", toolPackage: "tool"}[id]
	if !found {
		return "", catalog.ErrNotFound
	}
	return product, nil
}

// OpenSession accepts the secret of a token as a cookie.
func (w *world) OpenSession(cookie string) (access.Session, error) {
	if !access.IsSecret(cookie) {
		return access.Session{}, cmp.Or(w.tokenErr, catalog.ErrNotFound)
	}
	return access.Session{ID: catalog.Digest{7}, Secret: cookie}, nil
}

// add stores a token, and returns its secret.
func (w *world) add(t catalog.Token) string {
	kind := access.API
	if t.Debugger {
		kind = access.Debugger
	}
	secret := access.NewSecret(kind)
	t.Hash = access.Hash(secret)
	w.tokens[t.Hash] = t
	return secret
}

func (w *world) grant(role catalog.Role, products ...string) string {
	return w.add(catalog.Token{Grant: catalog.Grant{Role: role, Products: products}})
}

func bearer(secret string) string { return "Authorization: Bearer " + secret }

// An addressedConn only knows its two ends.
type addressedConn struct {
	net.Conn
	from string
}

func (c addressedConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.from), Port: 1} }
func (c addressedConn) LocalAddr() net.Addr  { return &net.TCPAddr{IP: net.ParseIP(own), Port: 8080} }

// post returns a POST request for the host localhost, with further header lines.
func post(from string, lines ...string) *fasthttp.RequestCtx {
	rc := new(fasthttp.RequestCtx)
	rc.Init2(addressedConn{from: from}, nil, false)
	rc.Request.Header.SetMethod(fasthttp.MethodPost)
	rc.Request.Header.SetHost("localhost")
	for _, line := range lines {
		if name, value, found := strings.Cut(line, ": "); found {
			rc.Request.Header.Add(name, value)
		}
	}
	return rc
}

// want checks the result of Authorize.
func (w *world) want(what string, rc *fasthttp.RequestCtx, need catalog.Role, want error) {
	w.t.Helper()
	if err := w.Authorize(rc, need, HeaderSecret); !errors.Is(err, want) {
		w.t.Errorf("%s, for the role %s: error = %v, want %v", what, need, err, want)
	}
}

func refusedUnless(allowed bool) error {
	if allowed {
		return nil
	}
	return api.ErrRefused
}

var closedAPI = catalog.Access{API: true}

func TestRoles(t *testing.T) {
	// A push-only token passes as a pusher here, and AuthorizeDestructive tells them apart.
	ranks := map[catalog.Role]int{catalog.RoleReader: 1, catalog.RolePushOnly: 2, catalog.RolePusher: 2, catalog.RoleOperator: 3}
	for _, settings := range []catalog.Access{{}, closedAPI} {
		w := newWorld(t, settings)
		debugger := w.add(catalog.Token{Debugger: true, Grant: catalog.Grant{Role: catalog.RoleReader}})
		for need, needed := range ranks {
			for role, rank := range ranks {
				w.want(string(role), post(local, bearer(w.grant(role))), need, refusedUnless(rank >= needed))
			}
			w.want("no token", post(remote), need, refusedUnless(!settings.API))
			w.want("a debugger token", post(local, bearer(debugger)), need, api.ErrRefused)
		}
		w.want("no token", post(remote), Anybody, nil)
	}
}

// TestInvalidTokens expects a refusal even from an open cluster, so that the token's owner notices.
func TestInvalidTokens(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	operator := catalog.Grant{Role: catalog.RoleOperator}
	w.want("a token that expires later", post(local, bearer(w.add(catalog.Token{Grant: operator, Expires: time.Now().Add(time.Hour)}))), catalog.RoleReader, nil)
	for what, secret := range map[string]string{
		"expired":   w.add(catalog.Token{Grant: operator, Expires: time.Now().Add(-time.Second)}),
		"unknown":   access.NewSecret(access.API),
		"truncated": w.grant(catalog.RoleOperator)[:20],
	} {
		err := w.Authorize(post(local, api.HeaderToken+": "+secret), catalog.RoleReader, HeaderSecret)
		if _, isLogin := errors.AsType[*LoginError](err); !isLogin || !errors.Is(err, api.ErrRefused) {
			t.Errorf("%s token: error = %v, want a LoginError", what, err)
		}
	}
}

func TestRevocationEmptiesCache(t *testing.T) {
	w := newWorld(t, closedAPI)
	kept, first, second := w.grant(catalog.RoleReader), w.grant(catalog.RoleReader), w.grant(catalog.RoleReader)
	for _, secret := range []string{kept, first, second} {
		w.want("a valid token", post(local, bearer(secret)), catalog.RoleReader, nil)
	}
	delete(w.tokens, access.Hash(first))
	delete(w.tokens, access.Hash(second))
	w.version++
	w.want("a revoked token", post(local, bearer(first)), catalog.RoleReader, api.ErrRefused)
	w.want("a valid token", post(local, bearer(kept)), catalog.RoleReader, nil)
	w.want("a revoked token after another was cached", post(local, bearer(second)), catalog.RoleReader, api.ErrRefused)
}

func TestCatalogUnavailable(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	w.accessErr, w.tokenErr = catalog.ErrUnavailable, errors.New("no leader")
	for what, line := range map[string]string{
		"no token": "", "a new token": bearer(access.NewSecret(access.API)), "a cookie": "Cookie: session=new",
		"a push-only token, whose scope depends on the settings": bearer(w.grant(catalog.RolePushOnly)),
	} {
		w.want(what, post(local, line), catalog.RoleReader, catalog.ErrUnavailable)
		if err := w.AuthorizeDebugger(post(local, line), ""); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("a debugger with %s: error = %v, want ErrUnavailable", what, err)
		}
	}
}

// TestNodeWithoutCluster expects that the token of the cluster that it is told to join counts as no token.
func TestNodeWithoutCluster(t *testing.T) {
	w, secret := newWorld(t, catalog.Access{}), access.NewSecret(access.API)
	w.tokens[access.Hash(secret)] = catalog.Token{}
	w.want("an open node", post(local, bearer(secret)), catalog.RoleOperator, nil)
	w.localOnly = true
	w.want("through a proxy", post(local, bearer(secret), "Via: 1.1 proxy"), catalog.RoleOperator, api.ErrRefused)
}

func TestCredentialsNeedPrivacy(t *testing.T) {
	const https, http, client = "X-Forwarded-Proto: https", "X-Forwarded-Proto: http", "X-Forwarded-For: " + remote
	w := newWorld(t, closedAPI)
	secret := w.grant(catalog.RoleReader)
	for _, tt := range []struct {
		from    string
		lines   []string
		allowed bool
	}{
		{local, nil, true},
		{remote, nil, false},
		{remote, []string{https}, false},
		{remote, []string{"X-Forwarded-For: 127.0.0.1"}, false},
		{proxy, []string{client, https}, true},
		{proxy, []string{client, http}, false},
		{proxy, []string{client, "X-Forwarded-Proto: https, ws"}, false},
		{proxy, []string{client}, false},
		{proxy, []string{"X-Forwarded-For: 127.0.0.1, " + remote}, false},
		{local, []string{client, http}, false},
	} {
		for _, credential := range []string{bearer(secret), "Cookie: session=" + secret} {
			w.want(fmt.Sprintf("%.6s from %s with %q", credential, tt.from, tt.lines), post(tt.from, append(tt.lines, credential)...), catalog.RoleReader, refusedUnless(tt.allowed))
		}
	}
	debugger := w.add(catalog.Token{Debugger: true, Grant: catalog.Grant{Role: catalog.RoleReader}})
	if err := w.AuthorizeDebugger(post(remote, "Cookie: session="+debugger), ""); !errors.Is(err, errSessionInClear) {
		t.Errorf("any cookie over plain HTTP: error = %v, want %v", err, errSessionInClear)
	}
}

func TestSessions(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	reader, operator := w.grant(catalog.RoleReader), w.grant(catalog.RoleOperator)
	w.want("an ended session", post(local, "Cookie: session=old"), catalog.RoleReader, api.ErrRefused)
	w.want("another site's cookie", post(remote, "Cookie: theme=dark"), catalog.RoleReader, nil)
	w.want("a reader's header beside an operator's cookie", post(local, bearer(reader), "Cookie: session="+operator), catalog.RoleOperator, api.ErrRefused)
	rc := post(local, "Cookie: session="+operator)
	w.want("a session", rc, catalog.RoleOperator, nil)
	if who := access.CallerOf(WithCaller(t.Context(), rc)); who.Session.IsZero() || who.Token.Hash != access.Hash(operator) || who.Origin.Addr != local {
		t.Errorf("caller = %+v, want the session, its token and the address", who)
	}
}

func TestHeaderSecret(t *testing.T) {
	secret := access.NewSecret(access.API)
	basic := func(text string) string {
		return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(text))
	}
	for line, want := range map[string]string{
		api.HeaderToken + ": " + secret: secret, bearer(secret): secret, basic("_:" + secret): secret, basic(secret + ":"): secret,
		"": "", bearer("of-a-proxy"): "", basic("ann:hunter2"): "", basic("ann:"): "", basic(secret + ":hunter2"): "",
		"Authorization: Digest " + secret: "", strings.Replace(basic("_:"+secret), "Basic", "Digest", 1): "",
	} {
		if got := HeaderSecret(&post(local, line).Request); got != want {
			t.Errorf("HeaderSecret(%q) = %q, want %q", line, got, want)
		}
	}
}

func TestFailedLoginsAreDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, closedAPI)
		valid, repeated := w.grant(catalog.RoleReader), access.NewSecret(access.Debugger)
		for _, tt := range []struct {
			what  string
			send  func()
			delay time.Duration
		}{
			{"a valid token", func() { w.Authorize(post(local, bearer(valid)), catalog.RoleReader, HeaderSecret) }, 0},
			{"one wrong debugger token", func() { w.AuthorizeDebugger(post(remote), repeated) }, 0},
			{"wrong debugger tokens", func() { w.AuthorizeDebugger(post(proxy), access.NewSecret(access.Debugger)) }, failurePause},
			{"wrong API tokens", func() {
				w.Authorize(post(local, bearer(access.NewSecret(access.API))), catalog.RoleReader, HeaderSecret)
			}, failurePause},
		} {
			began := time.Now()
			for range failuresFree + 1 {
				tt.send()
			}
			if took := time.Since(began); took != tt.delay {
				t.Errorf("%s: delayed by %v, want %v", tt.what, took, tt.delay)
			}
		}
	})
}

// TestVisit expects that the calls of a page have exactly the rights of the browser's request, although they come from this machine.
func TestVisit(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	reader := w.grant(catalog.RoleReader)
	call := func(page *fasthttp.RequestCtx, lines ...string) *fasthttp.RequestCtx {
		rc := post(local, lines...)
		if !JoinVisit(w.BeginVisit(t.Context(), page), rc) {
			t.Fatal("JoinVisit = false")
		}
		return rc
	}
	w.want("an anonymous visitor", call(post(remote)), catalog.RoleOperator, nil)
	w.want("a reader", call(post(local, bearer(reader))), catalog.RoleReader, nil)
	w.want("a reader", call(post(local, bearer(reader))), catalog.RolePusher, api.ErrRefused)
	w.want("an ended session", call(post(local, "Cookie: session=old")), catalog.RoleReader, api.ErrRefused)
	w.want("a login after an ended session", call(post(local, "Cookie: session=old"), bearer(reader)), catalog.RoleReader, nil)
	w.want("a login over plain HTTP", call(post(remote), bearer(reader)), catalog.RoleReader, api.ErrRefused)
	w.want("a foreign host name", call(post(local, "Host: other.example", "Origin: http://other.example")), catalog.RolePusher, api.ErrRefused)
	w.localOnly = true
	w.want("an outsider", call(post(remote)), catalog.RoleReader, api.ErrRefused)
	if rc := post(local); JoinVisit(t.Context(), rc) || visitOf(rc) != nil {
		t.Error("a request joins a visit that has not begun")
	}
}

func TestPlainConnectionIsNotPrivate(t *testing.T) {
	w, rc := newWorld(t, closedAPI), post(remote)
	rc.Init2(&conns.Conn{Conn: addressedConn{from: remote}}, nil, false)
	rc.Request.Header.Set(api.HeaderToken, w.grant(catalog.RoleReader))
	w.want("a connection without TLS", rc, catalog.RoleReader, api.ErrRefused)
}

func TestGateWithoutOptionalParts(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	w.Gate = New(w, nil, nil, Hosts{}, 0)
	w.want("a cookie", post(remote, "Cookie: session=old"), catalog.RolePusher, nil)
	w.want("a foreign host name", post(remote, "Host: other.example", "Origin: http://other.example"), catalog.RolePusher, api.ErrRefused)
}

// A joiningCatalog has no settings before a time.
type joiningCatalog struct {
	*world
	loaded time.Time
}

func (c joiningCatalog) Access() (catalog.Access, error) {
	if time.Now().Before(c.loaded) {
		return catalog.Access{}, catalog.ErrUnavailable
	}
	return c.settings, nil
}

func TestRequestsWaitForSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, loaded := newWorld(t, closedAPI), time.Now().Add(3*time.Second)
		w.Gate = New(joiningCatalog{w, loaded}, nil, nil, Hosts{}, 2*time.Second)
		w.want("the first request", post(local), catalog.RoleReader, catalog.ErrUnavailable)
		w.want("the second request", post(local), catalog.RoleReader, api.ErrRefused)
		if late := time.Since(loaded); late != 0 {
			t.Errorf("the request ended %v after the settings had arrived", late)
		}
	})
}

// TestBeforeLogin expects that only a refusal without any credentials may stay out of the audit log.
func TestBeforeLogin(t *testing.T) {
	w := newWorld(t, closedAPI)
	reader := w.grant(catalog.RoleReader)
	for _, line := range []string{"", bearer(reader), api.HeaderToken + ": wrong", "Cookie: session=old"} {
		direct, call, login := post(local, line), post(local), post(local, line)
		direct.Request.SetRequestURI("/api/v1/whoami")
		w.Authorize(direct, catalog.RoleOperator, HeaderSecret)
		JoinVisit(w.BeginVisit(t.Context(), post(local, line)), call)
		JoinVisit(w.BeginVisit(t.Context(), post(local)), login)
		if want := line == ""; BeforeLogin(direct) != want || BeforeLogin(call) != want || BeforeLogin(login) != (HeaderSecret(&login.Request) == "") {
			t.Errorf("%.20q: BeforeLogin = %t, in a page's call %t, in a login %t", line, BeforeLogin(direct), BeforeLogin(call), BeforeLogin(login))
		}
	}
	password := post(local, "Authorization: Basic YW5uOmE=")
	password.Request.SetRequestURI("/api/v1/whoami")
	if BeforeLogin(password) || BeforeLogin(post(local)) {
		t.Error("a request with a password, or for another route, comes before the login")
	}
}

func TestIdentify(t *testing.T) {
	w := newWorld(t, closedAPI)
	unchecked, checked := post(remote), post(local, bearer(w.grant(catalog.RoleReader)))
	w.want("a reader", checked, catalog.RoleReader, nil)
	w.Identify(unchecked)
	w.Identify(checked)
	first, second := access.CallerOf(WithCaller(t.Context(), unchecked)), access.CallerOf(WithCaller(t.Context(), checked))
	if first.Origin.Addr != remote || second.Token.Role != catalog.RoleReader {
		t.Errorf("callers = %+v and %+v, want an address and a token", first, second)
	}
}

func TestAllowDebuggerToken(t *testing.T) {
	w := newWorld(t, closedAPI)
	line := bearer(w.add(catalog.Token{Debugger: true, Grant: catalog.Grant{Role: catalog.RoleReader}}))
	direct, call := post(local, line), post(local, line)
	JoinVisit(w.BeginVisit(t.Context(), post(local)), call)
	AllowDebuggerToken(direct)
	AllowDebuggerToken(call)
	w.want("a command", direct, catalog.RoleReader, nil)
	w.want("a login to the web interface", call, catalog.RoleReader, api.ErrRefused)
}

package upstream_test

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/upstream"
)

const pdbPath = "a.pdb/" + guid + "1/a.pdb"

func TestMain(m *testing.M) {
	os.Setenv("NO_PROXY", "*") // package http reads it once
	os.Exit(m.Run())
}

// get returns the body of a download, or the text of the error.
func get(t *testing.T, u catalog.Upstream, env upstream.Environment, path, checksum string) (string, error) {
	t.Helper()
	u.Protocol = catalog.ProtocolSymSrv
	c := upstream.NewClient(u, env)
	defer c.Close()
	d, err := c.Get(t.Context(), upstream.NewRequest(keyOf(t, path), checksum))
	if err != nil {
		return errmsg.Line(err), err
	}
	defer d.Close()
	b, err := io.ReadAll(d)
	return string(b), err
}

func serve(t *testing.T, h http.HandlerFunc) *httptest.Server {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s
}

func secrets(name string) (string, error) {
	return map[string]string{"token": "t0ken", "login": "me:pass:word"}[name], nil
}

func TestStatus(t *testing.T) {
	for _, tt := range []struct {
		plain, cabinet  int
		forbiddenIsMiss bool
		want            string
		outage          bool
	}{
		{plain: 200, want: "a.pdb"},
		{plain: 404, cabinet: 200, want: "a.pd_"},
		{plain: 403, cabinet: 200, want: "a.pd_"},
		{plain: 410, cabinet: 404, want: upstream.ErrMiss.Error()},
		{plain: 403, cabinet: 403, forbiddenIsMiss: true, want: upstream.ErrMiss.Error()},
		{plain: 403, cabinet: 404, want: "status 403"},
		{plain: 401, cabinet: 401, want: "check the upstream's secret"},
		{plain: 203, cabinet: 203, want: "check the upstream's secret"},
		{plain: 400, cabinet: 400, want: "--needs-checksum"},
		{plain: 404, cabinet: 400, want: upstream.ErrMiss.Error()},
		{plain: 204, cabinet: 404, want: "expected 200 or 404"},
		{plain: 302, want: "Location"},
		{plain: 503, cabinet: 200, want: "status 503", outage: true},
		{plain: 404, cabinet: 429, want: "status 429", outage: true},
	} {
		s := serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Retry-After", "120")
			w.WriteHeader(map[bool]int{false: tt.plain, true: tt.cabinet}[strings.HasSuffix(r.URL.Path, "_")])
			fmt.Fprint(w, r.URL.Path[len(r.URL.Path)-len("a.pdb"):])
		})
		got, err := get(t, catalog.Upstream{URL: s.URL, ForbiddenIsMiss: tt.forbiddenIsMiss}, upstream.Environment{}, pdbPath, "")
		outage, ok := errors.AsType[*upstream.OutageError](err)
		if !strings.Contains(got, tt.want) || ok != tt.outage || ok && outage.RetryAfter != 2*time.Minute {
			t.Errorf("Get with %+v = %q, outage %+v", tt, got, outage)
		}
	}
}

// TestHeaders expects the secret at the configured host only, and the checksum for portable PDBs only.
func TestHeaders(t *testing.T) {
	echo := func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s|%s|%s", r.Header.Get("Authorization"), r.Header.Get("SymbolChecksum"), r.Referer())
	}
	other := serve(t, echo)
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch base, _, _ := strings.Cut(r.URL.Path[1:], "/"); base {
		case "here":
			http.Redirect(w, r, "/file", http.StatusFound)
		case "away":
			http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
		default:
			echo(w, r)
		}
	})
	portable := "a.pdb/" + guid + "FFFFFFFF/a.pdb"
	for _, tt := range []struct{ base, secret, path, checksum, want string }{
		{"", "token", pdbPath, "SHA256:ab", "Bearer t0ken||"},
		{"", "login", portable, "SHA256:ab", "Basic " + base64.StdEncoding.EncodeToString([]byte("me:pass:word")) + "|SHA256:ab|"},
		{"", "", portable, strings.Repeat("SHA256:ab, ", 999) + "SHA256:cd;SHA512:ef", "|SHA256:cd;SHA512:ef|"},
		{"", "", portable, "a\r\nb", "||"},
		{"/here", "token", pdbPath, "", "Bearer t0ken||"},
		{"/away", "token", pdbPath, "", "||"},
	} {
		if got, _ := get(t, catalog.Upstream{URL: s.URL + tt.base, Secret: tt.secret}, upstream.Environment{Secret: secrets}, tt.path, tt.checksum); got != tt.want {
			t.Errorf("headers with %+v = %q", tt, got)
		}
	}
}

func TestAuthority(t *testing.T) {
	plain := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a redirect from HTTPS to HTTP was followed") })
	s := httptest.NewUnstartedServer(http.RedirectHandler(plain.URL+"?signature=hunter2", http.StatusFound))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	authority := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	for authority, want := range map[string]string{"": "certificate", authority: "it switches from https"} {
		if got, _ := get(t, catalog.Upstream{URL: s.URL, Authority: authority}, upstream.Environment{}, pdbPath, ""); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("Get with an authority of %d bytes = %q, want %q and no query", len(authority), got, want)
		}
	}
}

// A fakeNetwork resolves names from a table, and connects every address to one server of the test. No packet goes to the addresses.
type fakeNetwork struct {
	server *httptest.Server
	hosts  map[string]string

	mu     sync.Mutex
	dialed []string
}

type fakeConn struct {
	net.Conn
	remote netip.AddrPort
}

func (c fakeConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

func (n *fakeNetwork) resolve(_ context.Context, _, host string) (addrs []netip.Addr, err error) {
	for text := range strings.FieldsSeq(n.hosts[host]) {
		addrs = append(addrs, netip.MustParseAddr(text))
	}
	return addrs, nil
}

func (n *fakeNetwork) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(addr)
	n.mu.Lock()
	n.dialed = append(n.dialed, host)
	n.mu.Unlock()
	remote, err := netip.ParseAddr(host)
	if err != nil {
		remote = netip.MustParseAddr(n.hosts[host])
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.server.Listener.Addr().String())
	return fakeConn{conn, netip.AddrPortFrom(remote, 80)}, err
}

func TestRedirects(t *testing.T) {
	const public, private = "203.0.113.1", "10.0.0.1"
	for _, tt := range []struct {
		from, to string // addresses of the upstream and of the host store.example
		host     string // in the redirect
		allow    string
		proxy    bool
		followed bool
	}{
		{from: public, to: "203.0.113.2", followed: true},
		{from: private, to: "203.0.113.2", followed: true},
		{from: private, to: private, followed: true},
		{from: "127.0.0.1", to: "127.0.0.2", followed: true},
		{from: public, to: private},
		{from: public, to: "203.0.113.2 " + private},
		{from: public, to: "::ffff:" + private},
		{from: public, to: "64:ff9b::" + private},
		{from: public, to: "100.64.0.1"},
		{from: public, to: "fd12::1"},
		{from: public, host: private},
		{from: public, host: "[::1]"},
		{from: public, to: "0.0.0.0"},
		{from: private, to: "192.168.0.1"},
		{from: private, to: "127.0.0.1"},
		{from: private, to: "169.254.1.1"},
		{from: "169.254.1.2", to: "169.254.1.1"},
		{from: public},
		{from: private, to: "10.0.0.2", allow: "Store.example", followed: true},
		{from: private, to: "10.0.0.2", allow: "store.example:80", followed: true},
		{from: private, to: "fd12::1", host: "[fd12::1]:9000", allow: "[fd12::1]", followed: true},
		{from: private, to: "10.0.0.2", allow: "store.example:9000"},
		{from: private, to: "10.0.0.2", allow: "example"},
		{from: private, to: "240.0.0.1", allow: "store.example"},
		{from: public, proxy: true, host: "intranet", allow: "intranet", followed: true},
		{from: public, proxy: true, followed: true},
		{from: public, proxy: true, to: private},
		{from: public, proxy: true, host: "0x7f.1"},
		{from: public, proxy: true, host: "intranet"},
	} {
		if tt.host == "" {
			tt.host = "store.example"
		}
		n := &fakeNetwork{hosts: map[string]string{"symbols.example": tt.from, "store.example": tt.to, "proxy.example": "10.0.0.9"}}
		n.server = serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Host == "symbols.example" {
				http.Redirect(w, r, "http://"+tt.host+"/file", http.StatusFound)
			} else if tt.proxy == (r.Header.Get("Proxy-Authorization") != "") {
				fmt.Fprint(w, "file")
			}
		})
		u, dials := catalog.Upstream{URL: "http://symbols.example", AllowHosts: strings.Fields(tt.allow)}, []string{"symbols.example"}
		if tt.proxy {
			u.Proxy, u.ProxySecret, dials = "http://proxy.example:3128", "login", []string{"proxy.example"}
		} else if tt.followed {
			dials = append(dials, tt.to) // the checked address, and not the name
		}
		got, _ := get(t, u, upstream.Environment{Dial: n.dial, Resolve: n.resolve, Secret: secrets}, pdbPath, "")
		if (got == "file") != tt.followed || !tt.followed && !strings.Contains(got, "rejected") || fmt.Sprint(n.dialed) != fmt.Sprint(dials) {
			t.Errorf("%+v: Get = %q after connections to %v, want %v", tt, got, n.dialed, dials)
		}
	}
}

func TestEndlessRedirects(t *testing.T) {
	s := serve(t, http.RedirectHandler("/again", http.StatusFound).ServeHTTP)
	if got, _ := get(t, catalog.Upstream{URL: s.URL}, upstream.Environment{}, pdbPath, ""); got != "more than 10 redirects" {
		t.Errorf("Get = %q, want the limit of redirects", got)
	}
}

func TestProbe(t *testing.T) {
	for status, want := range map[int]string{404: "<nil>", 200: "a file that does not exist", 500: "status 500"} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		c := upstream.NewClient(catalog.Upstream{URL: s.URL, Protocol: catalog.ProtocolDebuginfod}, upstream.Environment{})
		if err := c.Probe(t.Context()); !strings.Contains(errmsg.Line(fmt.Errorf("%w", err)), want) {
			t.Errorf("Probe with status %d = %v, want %q", status, err, want)
		}
		c.Close()
	}
}

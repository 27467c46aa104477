package gate

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/symhttp/conns"
)

func listen(t *testing.T) net.Listener {
	ln, err := net.Listen("tcp", local+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln
}

func newConns() *conns.Conns {
	return conns.New(conns.Config{MaxOpen: 16, Read: time.Minute, Write: time.Minute, Idle: time.Minute, Handshake: time.Minute, Stall: time.Minute})
}

// A disguisedListener reports another address for its clients, because loopback connections are private even without TLS.
type disguisedListener struct {
	net.Listener
	from string
}

func (l disguisedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return addressedConn{conn, l.from}, err
}

// serve starts a server for HTTP and HTTPS that requires the pusher role. It returns its address, and a client that trusts its certificate.
func (w *world) serve(from string) (addr string, client *http.Client) {
	certified := httptest.NewTLSServer(nil)
	w.t.Cleanup(certified.Close)
	open := newConns()
	open.Public(func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &certified.TLS.Certificates[0], nil }, slog.New(slog.DiscardHandler))
	server := &fasthttp.Server{ConnState: open.Changed, DisableKeepalive: true}
	server.Handler = func(rc *fasthttp.RequestCtx) {
		if err := w.Authorize(rc, catalog.RolePusher, HeaderSecret); err != nil {
			rc.SetStatusCode(http.StatusForbidden)
		}
	}
	ln := listen(w.t)
	go server.Serve(open.Limit(disguisedListener{ln, from}))
	return ln.Addr().String(), certified.Client()
}

func TestTLSConnections(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	token := w.grant(catalog.RolePusher)
	for _, tt := range []struct {
		what, from, scheme string
		header             map[string]string
		want               int
	}{
		{"a token", remote, "https", map[string]string{api.HeaderToken: token}, http.StatusOK},
		{"a token", remote, "http", map[string]string{api.HeaderToken: token}, http.StatusForbidden},
		{"a token through a proxy", proxy, "https", map[string]string{api.HeaderToken: token}, http.StatusOK},
		{"a token that reached the proxy in clear", proxy, "https", map[string]string{api.HeaderToken: token, "X-Forwarded-Proto": "http"}, http.StatusForbidden},
		// An HTTPS origin vouches for a host name only if a proxy has terminated TLS.
		{"a foreign host name", remote, "http", map[string]string{"Origin": "https://other.example"}, http.StatusOK},
		{"a foreign host name", remote, "https", map[string]string{"Origin": "https://other.example"}, http.StatusForbidden},
	} {
		addr, client := w.serve(tt.from)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, tt.scheme+"://"+addr, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = "other.example"
		for name, value := range tt.header {
			req.Header.Set(name, value)
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != tt.want {
			t.Errorf("%s over %s: status = %d, want %d", tt.what, tt.scheme, resp.StatusCode, tt.want)
		}
	}
}

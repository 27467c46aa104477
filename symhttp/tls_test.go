package symhttp_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/auth/nodeauth/nodeauthtest"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/symhttp"
)

// withCertificate returns a configuration that serves HTTPS.
func withCertificate(t testing.TB, cfg symhttp.Config) symhttp.Config {
	t.Helper()
	cert, key, err := nodeauthtest.Certificate("symbols", time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	if !isSimulated(t) {
		cfg.HandshakeTimeout = hangLimit // a busy machine may need longer than the default
	}
	cfg.Certificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &pair, nil }
	return cfg
}

func withoutCertificate() symhttp.Config {
	cfg := testConfig()
	cfg.HandshakeTimeout = hangLimit
	return cfg
}

var anyServer = &tls.Config{InsecureSkipVerify: true}

func dialTLS(t testing.TB, addr string) *conn {
	t.Helper()
	c := tls.Client(dial(t, addr).Conn, anyServer)
	if err := c.Handshake(); err != nil {
		t.Fatal(err)
	}
	return wrap(t, c)
}

// TestBothSchemes checks that HTTP and HTTPS on one port have equal answers: from memory, from files, in
// parts, and while a file is unpacked for the first time.
func TestBothSchemes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	large, small := noise(1200<<10, 1), noise(16<<10, 2)
	cabinet := must(os.ReadFile(w.path(w.add(t, "foo.pdb", large, pdbKey).Digest)))
	w.add(t, "app.debug", small, dbgKey)
	p := w.public(t)
	p.Cache = newCache(t, 64<<20)
	addr := start(t, withCertificate(t, testConfig()), p)
	secure, plain := dialTLS(t, addr), dial(t, addr)
	for range 4 {
		for _, tt := range []struct {
			method, path, line string
			status             int
			body               []byte
		}{
			{"GET", pdbPath, "X: y", 200, large},
			{"GET", dbgPath, "X: y", 200, small},
			{"GET", exePath, "X: y", 404, nil},
			{"HEAD", pdbPath, "X: y", 200, nil},
			{"GET", pdbPath, "Range: bytes=100000-1099999", 206, large[100000:1100000]},
			{"GET", pdbCab, "X: y", 200, cabinet},
			{"GET", "/", "X: y", 200, []byte("symkeep test\n")},
		} {
			for scheme, c := range map[string]*conn{"https": secure, "http": plain} {
				c.send(t, request(tt.method, tt.path, tt.line))
				a, err := c.receive(tt.method)
				if err != nil || a.StatusCode != tt.status || !bytes.Equal(a.body, tt.body) {
					t.Fatalf("%s %s %s: %v, %d bytes, %v; want %d, %d bytes", tt.method, scheme, tt.path, a.Response, len(a.body), err, tt.status, len(tt.body))
				}
			}
		}
	}
	secure.send(t, request("GET", "/", "Connection: close"))
	if _, err := secure.receive("GET"); err != nil {
		t.Fatal(err)
	}
	if _, err := secure.r.ReadByte(); err != io.EOF {
		t.Errorf("after the last answer: %v, want an orderly end", err)
	}
}

// TestHandshake checks which clients are accepted.
func TestHandshake(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	secure := start(t, withCertificate(t, testConfig()), w.public(t))
	none := start(t, withoutCertificate(), w.public(t))
	for _, tt := range []struct {
		name, addr string
		config     *tls.Config
		want       string // in the error
	}{
		{"1.3", secure, &tls.Config{}, ""},
		{"1.2", secure, &tls.Config{MaxVersion: tls.VersionTLS12}, ""},
		{"1.1", secure, &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}, "protocol version"},
		{"h2 offered too", secure, &tls.Config{NextProtos: []string{"h2", "http/1.1"}}, ""},
		{"no certificate", none, &tls.Config{}, "unrecognized name"},
	} {
		tt.config.InsecureSkipVerify = true
		c, err := tls.Dial("tcp", tt.addr, tt.config)
		if err == nil {
			if p := c.ConnectionState().NegotiatedProtocol; p == "h2" {
				t.Errorf("%s: protocol %q", tt.name, p)
			}
			c.Close()
		}
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
	ask(t, none, "GET", "/").want(t, 200, []byte("symkeep test\n"), nil)
}

// TestRefusedHandshake checks that no RST follows the alert, because the client could lose the alert then.
func TestRefusedHandshake(t *testing.T) {
	t.Parallel()
	tcp, err := net.Dial("tcp", start(t, withoutCertificate(), newWorld(t).public(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	if err := tls.Client(tcp, &tls.Config{InsecureSkipVerify: true}).Handshake(); err == nil {
		t.Fatal("the handshake succeeded without a certificate")
	}
	if _, err := io.ReadAll(tcp); err != nil {
		t.Errorf("after the alert: %v, want an orderly end", err)
	}
}

// A wire records how the connection below TLS ends.
type wire struct {
	net.Conn
	mu  sync.Mutex
	got []byte // since forget
	end error
}

func (w *wire) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.got = append(w.got, p[:n]...)
	if err != nil {
		w.end = err
	}
	return n, err
}

// brokenOff reports whether a connection ended in an alert or a RST, whichever the client met first.
func brokenOff(err error) bool {
	var op *net.OpError
	return errors.Is(err, syscall.ECONNRESET) || errors.As(err, &op) && op.Op == "remote error"
}

// TestResetOverTLS checks that a reset sends a fatal alert and a RST. elfutils treats a close_notify as a
// miss. OpenSSL treats a FIN as one, which some proxies send instead of the RST.
func TestResetOverTLS(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.locateErr = catalog.ErrUnavailable
	addr := start(t, withCertificate(t, testConfig()), w.public(t))
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		tcp, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		below := &wire{Conn: tcp}
		c := wrap(t, tls.Client(below, &tls.Config{InsecureSkipVerify: true, MaxVersion: version}))
		c.send(t, request("GET", "/livez")) // the answer comes after session tickets
		if a, err := c.receive("GET"); err != nil || a.StatusCode != 200 {
			t.Fatal(a.Response, err)
		}
		below.got = nil
		c.send(t, request("GET", exePath))
		a, err := c.receive("GET")
		if !brokenOff(err) {
			t.Errorf("%x: %v, %v; want an alert or a reset", version, a.Response, err)
		}
		for below.end == nil {
			below.Read(make([]byte, 100))
		}
		if !errors.Is(below.end, syscall.ECONNRESET) {
			t.Errorf("%x: %v below TLS, want a reset", version, below.end)
		}
	}
}

// TestCutOverTLS checks that the connection ends with a RST if an answer cannot be sent completely.
func TestCutOverTLS(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	content := noise(3<<20, 1)
	c := w.add(t, "foo.pdb", content, pdbKey)
	damage(t, w.path(c.Digest), -20_000)
	client := dialTLS(t, start(t, withCertificate(t, testConfig()), w.public(t)))
	client.send(t, request("GET", pdbPath))
	if a, err := client.receive("GET"); !brokenOff(err) || len(a.body) == len(content) {
		t.Errorf("%d bytes, %v; want a part, then an alert or a reset", len(a.body), err)
	}
}

// TestHandshakeTime: a client that does not finish its handshake loses the connection.
func TestHandshakeTime(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t)
		c := dial(t, start(t, withCertificate(t, testConfig()), w.public(t)))
		begun := time.Now()
		c.send(t, "\x16\x03\x01\x02\x00")
		_, err := c.r.ReadByte()
		if took := time.Since(begun); !errors.Is(err, syscall.ECONNRESET) || took != 5*time.Second {
			t.Errorf("ended after %v with %v, want a reset after 5 s", took, err)
		}
	})
}

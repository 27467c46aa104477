package symhttp_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/symhttp"
	"symkeep/symhttp/debugger"
)

const (
	fromElfutils = "User-Agent: elfutils/0.188,Linux/x86_64,debian/12"
	fromSymSrv   = "User-Agent: Microsoft-Symbol-Server/10.0.17763.132"
)

// A downloadServer has a file that doesn't fit into the buffers of a connection.
type downloadServer struct {
	*world
	t       *testing.T
	addr    string
	stop    func() error
	dial    func(addr string) *conn
	handler *debugger.Handler
	file    catalog.Candidate
	content []byte
}

func newDownloadServer(t *testing.T, cfg symhttp.Config) *downloadServer {
	t.Helper()
	s := &downloadServer{world: newWorld(t), t: t, content: noise(3<<20+4*memnet.BufferSize, 1)}
	s.file = s.add(t, "foo.pdb", s.content, pdbKey)
	p := s.public(t)
	p.mounted = func(h *debugger.Handler) { s.handler = h }
	ln, dial := narrow(t)
	s.dial = dial
	s.addr, s.stop = run(t, must(newPublic(withCertificate(t, cfg), p)), ln)
	return s
}

// connect also returns what is below TLS, if it is used.
func (s *downloadServer) connect(scheme string) (*conn, *endWatcher) {
	below := &endWatcher{conn: s.dial(s.addr)}
	if scheme == "https" {
		return wrap(s.t, tls.Client(below, anyServer)), below
	}
	return wrap(s.t, below), below
}

// begin requests the file, and waits for the first bytes of the body.
func (s *downloadServer) begin(c *conn, lines ...string) {
	s.t.Helper()
	c.send(s.t, request("GET", pdbPath, lines...))
	if _, err := c.r.Peek(2000); err != nil {
		s.t.Fatal(err)
	}
}

func (s *downloadServer) awaitBroken(cause string, n int) {
	s.t.Helper()
	line := fmt.Sprintf("symkeep_http_broken_downloads_total{cause=%q} %d\n", cause, n)
	eventually(s.t, line, func() bool { return strings.Contains(string(ask(s.t, s.addr, "GET", "/metrics").body), line) })
}

// An endWatcher notes how a TCP connection has ended. After close_notify, TLS doesn't read that far.
type endWatcher struct {
	*conn
	end error
}

func (w *endWatcher) Read(p []byte) (int, error) {
	n, err := w.conn.Read(p)
	if w.end == nil {
		w.end = err
	}
	return n, err
}

// TestEndOfBrokenDownload breaks downloads whose clients have stopped reading, which is when an orderly end is hardest to send.
func TestEndOfBrokenDownload(t *testing.T) {
	t.Parallel()
	for cause, breakAll := range map[string]func(*downloadServer, int){
		"purge": func(s *downloadServer, n int) {
			s.handler.Erase(func(catalog.Digest) bool { return true })
			s.awaitBroken("purge", n)
		},
		"shutdown": func(s *downloadServer, _ int) { s.stop() },
		"replica":  func(s *downloadServer, _ int) {},
		"stalled":  func(s *downloadServer, n int) { s.awaitBroken("stalled", n) },
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			cfg := testConfig()
			cfg.DrainTimeout = 300 * time.Millisecond
			if cause == "stalled" {
				cfg.StallTimeout = time.Second
			}
			s := newDownloadServer(t, cfg)
			if cause == "replica" {
				damage(t, s.path(s.file.Digest), -20_000)
			}
			var checks []func()
			for _, scheme := range []string{"http", "https"} {
				for _, agent := range []string{fromElfutils, fromSymSrv} {
					c, below := s.connect(scheme)
					s.begin(c, agent)
					checks = append(checks, func() { s.wantEnd(c, below, scheme, agent) })
				}
			}
			breakAll(s, len(checks))
			for _, check := range checks {
				check()
			}
			if cause == "replica" {
				s.awaitBroken(cause, len(checks))
			}
		})
	}
}

// wantEnd reads the rest of a broken download.
func (s *downloadServer) wantEnd(c *conn, below *endWatcher, scheme, agent string) {
	s.t.Helper()
	a, err := c.receive("GET")
	if err == nil || !bytes.HasPrefix(s.content, a.body) {
		s.t.Errorf("%s, %s: %d bytes, %v; want a correct part and an error", scheme, agent, len(a.body), err)
	}
	switch {
	case agent == fromSymSrv:
		if !brokenOff(err) {
			s.t.Errorf("%s, %s: %v, want a reset", scheme, agent, err)
		}
	case !errors.Is(err, io.ErrUnexpectedEOF) || scheme == "https" && below.end != nil:
		s.t.Errorf("%s, %s: %v with %v from TCP, want an orderly end", scheme, agent, err, below.end)
	}
}

// TestResetBeforeBody checks that elfutils gets a reset, which it doesn't cache, even after a download on the same connection.
func TestResetBeforeBody(t *testing.T) {
	t.Parallel()
	s := newDownloadServer(t, testConfig())
	var all []*conn
	for _, scheme := range []string{"http", "https"} {
		c, _ := s.connect(scheme)
		s.begin(c, fromElfutils)
		must(c.receive("GET")).want(t, 200, s.content, nil)
		all = append(all, c)
	}
	s.set(func() { s.locateErr = catalog.ErrUnavailable; s.version++ })
	for _, c := range all {
		c.send(t, request("GET", exePath, fromElfutils))
		if b, err := io.ReadAll(c.r); len(b) > 0 || !brokenOff(err) {
			t.Errorf("%q, %v; want a reset", b, err)
		}
	}
}

// TestLiveClientsGetTheirFiles uses the default limits.
func TestLiveClientsGetTheirFiles(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newDownloadServer(t, symhttp.DefaultConfig("test"))
		for _, tt := range []struct{ path, line string }{
			{pdbPath, "X: y"}, {pdbPath, "Accept-Encoding: gzip"}, {pdbPath, "Range: bytes=5-"}, {pdbCab, "X: y"},
		} {
			want := ask(t, s.addr, "GET", tt.path, tt.line).body
			c, _ := s.connect("http")
			c.SetDeadline(time.Time{})
			c.send(t, request("GET", tt.path, tt.line))
			time.Sleep(10 * time.Minute)
			c.r.Reset(slowReader{c.Conn})
			if a, err := c.receive("GET"); err != nil || !bytes.Equal(a.body, want) {
				t.Errorf("%s with %s: %d of %d bytes, %v", tt.path, tt.line, len(a.body), len(want), err)
			}
		}
	})
}

// A slowReader reads 10 kB/s.
type slowReader struct{ io.Reader }

func (r slowReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), 10_000)])
	time.Sleep(time.Duration(n) * time.Second / 10_000)
	return n, err
}

// TestLongestStalledDownloadMakesRoom also checks that no download is closed while nobody waits for a connection.
func TestLongestStalledDownloadMakesRoom(t *testing.T) {
	simulate(t, func(t *testing.T) {
		cfg := testConfig()
		cfg.MaxConns = 16
		s := newDownloadServer(t, cfg)
		var all []*conn
		for range cfg.MaxConns {
			c, _ := s.connect("http")
			s.begin(c)
			all = append(all, c)
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		io.CopyN(io.Discard, all[0].r, 2*memnet.BufferSize) // the oldest download continues
		ask(t, s.addr, "GET", "/").want(t, 200, []byte("symkeep test\n"), nil)
		for i, c := range all[1:] {
			if _, err := c.receive("GET"); errors.Is(err, syscall.ECONNRESET) != (i == 0) {
				t.Errorf("download %d: %v, want a reset for only the second one", i+1, err)
			}
		}
		s.awaitBroken("connections", 1)
	})
}

// TestLastBytesKeepConnection checks that a socket stays open while a paused client has yet to receive the end of its response,
// because Linux resets a closed one after a few minutes.
func TestLastBytesKeepConnection(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	content := noise(30<<10, 1)
	w.add(t, "foo.pdb", content, pdbKey)
	_, dialNarrow := narrow(t)
	c := dialNarrow(start(t, testConfig(), w.public(t)))
	c.send(t, request("GET", pdbPath, "Connection: close"))
	const finWait1, noInode = "04", "0"
	var inode string
	eventually(t, "the server ends the connection", func() bool {
		var state string
		state, inode = serverSocket(c)
		return state == finWait1
	})
	if inode == noInode {
		t.Error("the server has left the last bytes to the kernel")
	}
	must(c.receive("GET")).want(t, 200, content, nil)
	eventually(t, "the server closes the socket", func() bool {
		_, inode := serverSocket(c)
		return inode == noInode || inode == ""
	})
}

// serverSocket returns the state and the inode of the other end of a connection. See proc_net(5).
func serverSocket(c *conn) (state, inode string) {
	port := func(addr fmt.Stringer) string {
		return fmt.Sprintf(":%04X", netip.MustParseAddrPort(addr.String()).Port())
	}
	for line := range strings.Lines(string(must(os.ReadFile("/proc/net/tcp")))) {
		if f := strings.Fields(line); strings.HasSuffix(f[1], port(c.RemoteAddr())) && strings.HasSuffix(f[2], port(c.LocalAddr())) {
			return f[3], f[9]
		}
	}
	return "", ""
}

// TestRangesFromFiles sends parts that begin and end anywhere in blocks, through a socket that takes only a little at a time.
func TestRangesFromFiles(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	content := noise(6<<20+17, 1)
	cabinet := must(os.ReadFile(w.path(w.add(t, "foo.pdb", content, pdbKey).Digest)))
	p := w.public(t)
	p.Cache = newCache(t, 64<<20)
	ln, dialNarrow := narrow(t)
	clients := []*conn{dialNarrow(startAt(t, testConfig(), p, ln))}
	p = w.public(t)
	p.Cache = newCache(t, 64<<20)
	clients = append(clients, dial(t, start(t, testConfig(), p)))
	rnd := rand.New(rand.NewPCG(1, 2))
	for i := range 32 {
		c, path, want := clients[i%2], pdbPath, content
		if i%4 >= 2 {
			path, want = pdbCab, cabinet
		}
		from := rnd.IntN(len(want)) >> (rnd.IntN(2) * 16)
		to := from + rnd.IntN(len(want)-from)
		c.send(t, request("GET", path, fmt.Sprintf("Range: bytes=%d-%d", from, to)))
		must(c.receive("GET")).want(t, 206, want[from:to+1], nil)
	}
}

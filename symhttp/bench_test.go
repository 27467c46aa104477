package symhttp_test

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
)

// BenchmarkAnswer measures the handler alone, without the connection: a small hit that
// was asked for before, in two forms, and a miss.
func BenchmarkAnswer(b *testing.B) {
	w := newWorld(b)
	w.add(b, "foo.pdb", noise(16<<10, 1), pdbKey)
	s, err := newPublic(testConfig(), w.public(b))
	if err != nil {
		b.Fatal(err)
	}
	for _, bb := range []struct {
		name, path, encoding string
		status               int
	}{
		{"raw", pdbPath, "", 200},
		{"gzip", pdbPath, "deflate, gzip, br, zstd", 200},
		{"cabinet", pdbCab, "", 200},
		{"miss", exePath, "", 404},
	} {
		b.Run(bb.name, func(b *testing.B) {
			var rc fasthttp.RequestCtx
			var req fasthttp.Request
			req.SetRequestURI(bb.path)
			if bb.encoding != "" {
				req.Header.Set("Accept-Encoding", bb.encoding)
			}
			rc.Init(&req, &net.TCPAddr{}, nil)
			b.ReportAllocs()
			for b.Loop() {
				rc.Response.Reset()
				s.Handler()(&rc)
				if rc.Response.StatusCode() != bb.status {
					b.Fatalf("status %d, want %d", rc.Response.StatusCode(), bb.status)
				}
			}
		})
	}
}

// BenchmarkConnection measures a whole request on a connection without the system calls that move its bytes.
func BenchmarkConnection(b *testing.B) {
	w := newWorld(b)
	w.add(b, "foo.pdb", noise(16<<10, 1), pdbKey)
	for _, bb := range []struct{ name, path string }{{"hit", pdbPath}, {"miss", exePath}} {
		b.Run(bb.name, func(b *testing.B) {
			b.ReportAllocs()
			requests(b, w, bb.path, b.N)
		})
	}
}

// requests has a new server answer n requests on one connection, and returns how many deadlines it set.
func requests(t testing.TB, w *world, path string, n int) (deadlines int) {
	s, err := newPublic(testConfig(), w.public(t))
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	c := &repeatedConn{Conn: conn, request: []byte("GET " + path + " HTTP/1.1\r\nHost: symbols\r\n\r\n"), left: n, end: stop}
	if err := s.Run(ctx, &oneConn{Listener: ln, conn: c}); err != nil {
		t.Fatal(err)
	}
	return c.deadlines
}

// A oneConn accepts one connection.
type oneConn struct {
	net.Listener
	conn net.Conn
}

func (l *oneConn) Accept() (net.Conn, error) {
	if c := l.conn; c != nil {
		l.conn = nil
		return c, nil
	}
	return l.Listener.Accept()
}

// A repeatedConn has the same request several times, and drops the answers. Deadlines are those of a real connection.
type repeatedConn struct {
	net.Conn
	request []byte
	left    int
	end     func()

	deadlines int // set
}

func (c *repeatedConn) Read(p []byte) (int, error) {
	if c.left == 0 {
		c.end()
		return 0, io.EOF
	}
	c.left--
	return copy(p, c.request), nil
}

func (c *repeatedConn) Write(p []byte) (int, error) { return len(p), nil }

func (c *repeatedConn) SetReadDeadline(t time.Time) error {
	c.deadlines++
	return c.Conn.SetReadDeadline(t)
}

func (c *repeatedConn) SetWriteDeadline(t time.Time) error {
	c.deadlines++
	return c.Conn.SetWriteDeadline(t)
}

// TestFewDeadlines expects that a busy connection does not set deadlines for each request.
func TestFewDeadlines(t *testing.T) {
	t.Parallel()
	if n := requests(t, newWorld(t), exePath, 1000); n > 100 {
		t.Errorf("1000 requests set %d deadlines, want at most 100", n)
	}
}

// TestHitGarbage: a hit from memory leaves little for the collector, however large the
// answer is.
func TestHitGarbage(t *testing.T) {
	w := newWorld(t)
	w.add(t, "foo.pdb", noise(16<<10, 1), pdbKey)
	s, err := newPublic(testConfig(), w.public(t))
	if err != nil {
		t.Fatal(err)
	}
	var rc fasthttp.RequestCtx
	var req fasthttp.Request
	req.SetRequestURI(pdbPath)
	rc.Init(&req, &net.TCPAddr{}, nil)
	allocs := testing.AllocsPerRun(1000, func() {
		rc.Response.Reset()
		s.Handler()(&rc)
	})
	if rc.Response.StatusCode() != 200 || len(rc.Response.Body()) != 16<<10 {
		t.Fatalf("status %d, %d bytes", rc.Response.StatusCode(), len(rc.Response.Body()))
	}
	if allocs > 8 { // the path, its keys, the index key of this test's locator
		t.Errorf("a hit allocates %v times, want at most 8", allocs)
	}
}

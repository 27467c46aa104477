package symhttp_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// limits returns a configuration in which only the time limits under test are short.
func limits(set func(*symhttp.Config)) symhttp.Config {
	cfg := testConfig()
	cfg.ReadTimeout, cfg.WriteTimeout, cfg.IdleTimeout = time.Hour, time.Hour, time.Hour
	set(&cfg)
	return cfg
}

// TestSlowHead expects that a client has to send a request in time, however often it sends a byte. It gets no answer, because
// debuggers take most of them for a miss.
func TestSlowHead(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		const limit = 400 * time.Millisecond
		addr := start(t, limits(func(c *symhttp.Config) { c.ReadTimeout = limit }), newWorld(t).public(t))
		for _, asked := range []int{0, 1} {
			c, begun := dial(t, addr), time.Now()
			for range asked {
				c.send(t, request("GET", "/"))
				if _, err := c.receive("GET"); err != nil {
					t.Fatal(err)
				}
			}
			if err := trickle(c, request("GET", pdbPath), limit/10); !errors.Is(err, syscall.ECONNRESET) || time.Since(begun) < limit {
				t.Errorf("slow request after %d others: %v after %v; want a reset after %v", asked, err, time.Since(begun), limit)
			}
		}
	})
}

// trickle sends the text byte by byte, and waits for an answer between the bytes. It returns the first error, or nil if an answer
// begins. One goroutine reads and writes, because the kernel reports a reset only to the first call after it.
func trickle(c *conn, text string, pause time.Duration) error {
	for i := range len(text) {
		if _, err := c.Write([]byte{text[i]}); err != nil {
			return err
		}
		if err := c.SetReadDeadline(time.Now().Add(pause)); err != nil {
			return err
		}
		if _, err := c.r.ReadByte(); !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
	}
	return errors.New("the server accepted the whole text")
}

// TestSilentConnections expects that a connection ends if the next request does not come. If there was no request yet, it ends in a
// RST, because elfutils takes an orderly end for a miss.
func TestSilentConnections(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		const limit = 300 * time.Millisecond
		for name, tt := range map[string]struct {
			cfg   symhttp.Config
			asked int
			want  error
		}{
			"new":  {limits(func(c *symhttp.Config) { c.ReadTimeout = limit }), 0, syscall.ECONNRESET},
			"idle": {limits(func(c *symhttp.Config) { c.IdleTimeout = limit }), 3, io.EOF},
		} {
			c := dial(t, start(t, tt.cfg, newWorld(t).public(t)))
			for range tt.asked {
				c.send(t, request("GET", "/"))
				if _, err := c.receive("GET"); err != nil {
					t.Fatal(err)
				}
			}
			begun := time.Now()
			if n, err := c.Read(make([]byte, 1)); n != 0 || !errors.Is(err, tt.want) || time.Since(begun) < limit/2 {
				t.Errorf("%s connection: Read = %d, %v after %v; want %v after %v", name, n, err, time.Since(begun), tt.want, limit)
			}
		}
	})
}

// TestUsedConnection expects that the time limits do not end a connection that is in use, even if a file takes longer.
func TestUsedConnection(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t)
		content := noise(3<<20, 1)
		cabinet := must(os.ReadFile(w.path(w.add(t, "foo.pdb", content, pdbKey).Digest)))
		const limit = 250 * time.Millisecond
		ln, dial := narrow(t)
		cfg := limits(func(c *symhttp.Config) { c.ReadTimeout, c.WriteTimeout, c.IdleTimeout = limit, limit, limit })
		c := dial(startAt(t, cfg, w.public(t), ln))
		for begun := time.Now(); time.Since(begun) < 4*limit; time.Sleep(limit / 4) {
			c.send(t, request("GET", exePath))
			if a, err := c.receive("GET"); err != nil || a.StatusCode != 404 {
				t.Fatalf("after %v: %v, %v", time.Since(begun), a.Response, err)
			}
		}
		c.send(t, request("GET", pdbCab))
		time.Sleep(2 * limit) // the answer does not fit into the buffers of the connection
		if a, err := c.receive("GET"); err != nil || !bytes.Equal(a.body, cabinet) {
			t.Fatalf("file: %v, %d bytes, %v", a.Response, len(a.body), err)
		}
		c.send(t, request("GET", exePath))
		if a, err := c.receive("GET"); err != nil || a.StatusCode != 404 {
			t.Errorf("after the file: %v, %v", a.Response, err)
		}
	})
}

// pipelined returns a request of 128 bytes, so that no read of the server ends within a request. After such a read, fasthttp sends
// the earlier answers while it waits for the rest of the head, and then ReadTimeout applies instead of WriteTimeout.
func pipelined(method, path string) string {
	return request(method, path, "X: "+strings.Repeat("y", 128-len(request(method, path, "X: "))))
}

// writeLimit returns a configuration with a short WriteTimeout. On real sockets ReadTimeout is short too, because the kernel may
// split any request.
func writeLimit(t *testing.T, limit time.Duration) symhttp.Config {
	return limits(func(c *symhttp.Config) {
		if c.WriteTimeout = limit; !isSimulated(t) {
			c.ReadTimeout = limit
		}
	})
}

// TestGoneReaderOfMisses checks that a client that sends more and more requests, but does not read the
// answers, is disconnected.
func TestGoneReaderOfMisses(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		const limit = 400 * time.Millisecond
		ln, dial := narrow(t)
		c := dial(startAt(t, writeLimit(t, limit), newWorld(t).public(t), ln))
		text, begun := []byte(pipelined("GET", exePath)), time.Now()
		var err error
		for err == nil && time.Since(begun) < 20*time.Second {
			_, err = c.Write(text)
		}
		if !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) || time.Since(begun) < limit {
			t.Errorf("asking without reading: %v after %v, want a reset after %v", err, time.Since(begun), limit)
		}
	})
}

// TestGoneReaderOfHeads is TestGoneReaderOfMisses for files. The connection has no room for the header of an
// answer.
func TestGoneReaderOfHeads(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		const limit = 400 * time.Millisecond
		for _, method := range []string{"GET", "HEAD"} {
			w := newWorld(t)
			w.add(t, "foo.pdb", noise(1<<20, 1), pdbKey)
			ln, dial := narrow(t)
			cfg := writeLimit(t, limit)
			cfg.StallTimeout = limit
			c := dial(startAt(t, cfg, w.public(t), ln))
			text, begun := []byte(pipelined(method, pdbPath)), time.Now()
			var err error
			for err == nil && time.Since(begun) < 20*time.Second {
				_, err = c.Write(text)
			}
			var n net.Error
			if err == nil || errors.As(err, &n) && n.Timeout() {
				t.Errorf("%s without reading: %v after %v, want a reset after %v", method, err, time.Since(begun), limit)
			}
		}
	})
}

// TestGoneReaderOfReset is TestGoneReaderOfMisses if the last of the requests is answered with a reset.
func TestGoneReaderOfReset(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		const limit = 400 * time.Millisecond
		w := newWorld(t)
		ln, dial := narrow(t)
		addr := startAt(t, writeLimit(t, limit), w.public(t), ln)
		ask(t, addr, "GET", exePath).want(t, 404, nil, nil)
		w.mu.Lock()
		w.locateErr = catalog.ErrUnavailable // the version stays the same, so that the miss comes from memory
		w.mu.Unlock()
		open := map[int]*conn{}
		fitting := 0 // answers for which the connection has more room than a narrow one in real time
		if isSimulated(t) {
			fitting = memnet.BufferSize/answerBytes(t, addr, exePath) - 200
		}
		for misses := fitting + 20; misses < fitting+800; misses += 60 {
			open[misses] = dial(addr)
			open[misses].send(t, strings.Repeat(pipelined("GET", exePath), misses)+pipelined("GET", dbgPath))
		}
		eventually(t, "all connections are reset", func() bool {
			for misses, c := range open {
				if _, err := c.Write([]byte("x")); err != nil {
					if isTimeout(err) {
						t.Errorf("connection with %d misses: %v, want a reset", misses, err)
					}
					delete(open, misses)
				}
			}
			return len(open) == 0
		})
	})
}

// answerBytes returns the size of the answer to a path that has no body.
func answerBytes(t *testing.T, addr, path string) int {
	c := dial(t, addr)
	c.send(t, request("GET", path))
	return must(c.Read(make([]byte, 4<<10)))
}

// TestRoomForOthers expects that a server with too many connections resets one on which no request has arrived yet: the request may
// be on its way.
func TestRoomForOthers(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		for _, secure := range []bool{false, true} {
			cfg := withCertificate(t, testConfig())
			cfg.MaxConns = 16
			addr := start(t, cfg, newWorld(t).public(t))
			for range cfg.MaxConns - 1 {
				c := dial(t, addr)
				c.send(t, request("GET", "/"))
				if _, err := c.receive("GET"); err != nil {
					t.Fatal(err)
				}
				c.send(t, "GET /") // the beginning of a request
			}
			late := dial
			if secure {
				late = dialTLS
			}
			debugger := late(t, addr)
			ask(t, addr, "GET", "/").want(t, 200, []byte("symkeep test\n"), nil)
			if n, err := debugger.Read(make([]byte, 1)); n != 0 || errors.Is(err, io.EOF) {
				t.Errorf("TLS %t: Read = %d, %v; want a reset", secure, n, err)
			}
		}
	})
}

// A slowState is a world that answers UploadState slowly.
type slowState struct {
	*world
	takes time.Duration
}

func (s slowState) UploadState(ctx context.Context, u upload.Blob) (upload.State, error) {
	time.Sleep(s.takes)
	return s.world.UploadState(ctx, u)
}

// TestSlowContinue checks that the time limit for the client begins when the server has allowed the body.
func TestSlowContinue(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const limit = 300 * time.Millisecond
		w := newWorld(t)
		p := w.public(t)
		p.Ingester = slowState{w, 3 * limit}
		c := dial(t, start(t, limits(func(c *symhttp.Config) { c.ReadTimeout = limit }), p))
		c.send(t, request("PUT", blobPath(), "Expect: 100-continue", "Content-Length: 4"))
		if a, err := c.receive("PUT"); err != nil || a.StatusCode != 100 {
			t.Fatalf("%v, %v; want 100", a.Response, err)
		}
		c.send(t, "blob")
		if a, err := c.receive("PUT"); err != nil || a.StatusCode != 200 {
			t.Errorf("%v, %v; want 200", a.Response, err)
		}
	})
}

// TestBusyServer checks that the time in which the server does not read an upload does not count for the
// client.
func TestBusyServer(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const limit = 300 * time.Millisecond
		w := newWorld(t)
		w.upload = func(u upload.Blob, body io.Reader) (catalog.Receipt, error) {
			if _, err := io.ReadFull(body, make([]byte, 10)); err != nil {
				return catalog.Receipt{}, err
			}
			time.Sleep(2 * limit)
			_, err := io.Copy(io.Discard, body)
			return catalog.Receipt{Digest: u.Digest}, err
		}
		c := dial(t, start(t, limits(func(c *symhttp.Config) { c.ChunkTimeout = limit }), w.public(t)))
		c.send(t, request("PUT", blobPath(), "Content-Length: 200000")+strings.Repeat("x", 200000))
		if a, err := c.receive("PUT"); err != nil || a.StatusCode != 200 {
			t.Errorf("%v %s, %v; want 200", a.Response, a.body, err)
		}
	})
}

// TestSteadyReader checks that a client gets a long answer completely if it reads faster than Config.MinRate.
func TestSteadyReader(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ln, dial := narrow(t)
		cfg := limits(func(c *symhttp.Config) { c.WriteTimeout = 300 * time.Millisecond })
		long := func(context.Context) (string, error) { return strings.Repeat("x", 2*memnet.BufferSize), nil }
		p := newWorld(t).public(t)
		p.More = []symhttp.Group{{Prefix: "/api/long", Secret: gate.HeaderSecret, Routes: []symhttp.Route{
			symhttp.Get("/api/long", catalog.RoleReader, symhttp.Show(long), "return a long answer"),
		}}}
		c := dial(startAt(t, cfg, p, ln))
		c.send(t, request("GET", "/api/long", "Connection: close"))
		for begun, got := time.Now(), 0; ; time.Sleep(80 * time.Millisecond) {
			n, err := io.ReadFull(c.Conn, make([]byte, 8<<10))
			got += n
			if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
				if got < 2*memnet.BufferSize {
					t.Errorf("the answer ends after %d bytes", got)
				}
				return
			}
			if err != nil {
				t.Fatalf("%v after %d bytes in %v; MinRate is %d", err, got, time.Since(begun), cfg.MinRate)
			}
		}
	})
}

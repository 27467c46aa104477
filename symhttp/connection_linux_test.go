package symhttp_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/symhttp"
)

// A filed server has a large answer from the disk, which is the cabinet of a file, and a small answer from
// memory.
type filed struct {
	w       *world
	addr    string
	stop    func() error
	c       catalog.Candidate
	content []byte // of the cabinet's file
	small   []byte
	cabinet []byte
}

func newFiled(t *testing.T, cfg symhttp.Config, ln net.Listener) *filed {
	t.Helper()
	size := 300 << 10
	if isSimulated(t) {
		size += 2 * memnet.BufferSize // the cabinet has half the size, and must not fit into the connection
	}
	f := &filed{w: newWorld(t), content: noise(size, 1), small: noise(60<<10, 2)}
	f.c = f.w.add(t, "foo.pdb", f.content, pdbKey)
	f.w.add(t, "app.debug", f.small, dbgKey)
	p := f.w.public(t)
	p.Cache = newCache(t, 64<<20)
	s, err := newPublic(cfg, p)
	if err != nil {
		t.Fatal(err)
	}
	f.addr, f.stop = run(t, s, ln)
	for range 3 { // the file is checked first, then sent with sendfile
		f.cabinet = ask(t, f.addr, "GET", pdbCab).body
		ask(t, f.addr, "GET", dbgPath).want(t, 200, f.small, nil)
	}
	return f
}

// TestPipeline checks that a client that sends many requests before it reads gets all answers in order.
func TestPipeline(t *testing.T) {
	t.Parallel()
	ln, dial := narrow(t)
	f := newFiled(t, testConfig(), ln)
	for _, tt := range []struct {
		name, path string
		body       []byte
	}{{"memory", dbgPath, f.small}, {"file", pdbCab, f.cabinet}} {
		t.Run(tt.name, func(t *testing.T) {
			const times = 100
			c := dial(f.addr)
			go func() {
				var b bytes.Buffer
				for i := range times {
					b.WriteString(request("GET", []string{tt.path, exePath}[i%2]))
				}
				c.Conn.Write(b.Bytes())
			}()
			time.Sleep(100 * time.Millisecond) // until the server cannot write any more
			for i := range times {
				a, err := c.receive("GET")
				if want := []int{200, 404}[i%2]; err != nil || a.StatusCode != want || want == 200 && !bytes.Equal(a.body, tt.body) {
					t.Fatalf("answer %d: %v, %d bytes, %v", i, a.Response, len(a.body), err)
				}
			}
		})
	}
}

// TestRepeatSeesChanges checks that equal requests on one connection get answers from the present catalog.
func TestRepeatSeesChanges(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	content, other := noise(16<<10, 1), noise(5000, 7)
	w.add(t, "foo.pdb", content, pdbKey)
	c := dial(t, start(t, testConfig(), w.public(t)))
	get := func(path string, status int, body []byte) {
		t.Helper()
		for range 6 {
			c.send(t, request("GET", path))
			a, err := c.receive("GET")
			if err != nil || a.StatusCode != status || !bytes.Equal(a.body, body) {
				t.Fatalf("%s: %v, %d bytes, %v; want %d", path, a.Response, len(a.body), err, status)
			}
		}
	}
	get(pdbPath, 200, content)
	get(exePath, 404, nil)
	w.add(t, "foo.exe", other, exeKey)
	w.set(func() { w.version++ })
	get(exePath, 200, other)
	w.set(func() { delete(w.files, pdbKey.Index()); w.version++ })
	get(pdbPath, 404, nil)
	w.add(t, "foo.pdb", content, pdbKey)
	w.set(func() { w.version++ })
	get(pdbPath, 200, content)
	w.set(func() { w.slow = true }) // a miss now needs an answer of other nodes
	get(exePath, 200, other)
	w.set(func() { w.locateErr = catalog.ErrUnavailable; w.version++ })
	c.send(t, request("GET", exePath))
	if b, err := io.ReadAll(c.r); len(b) > 0 || !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("no node can tell: %q, %v; want a reset", b, err)
	}
}

// TestManyConnections sends all kinds of requests on many connections at once.
func TestManyConnections(t *testing.T) {
	t.Parallel()
	f := newFiled(t, testConfig(), listen(t))
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	ended := make(chan error)
	const clients = 32
	for i := range clients {
		c := dial(t, f.addr)
		go func() {
			for n := 0; ctx.Err() == nil; n++ {
				path, status, body, line := dbgPath, 200, f.small, "X: y"
				switch {
				case (n+i)%5 == 0:
					path, status, body = exePath, 404, nil
				case (n+i)%7 == 0:
					path, body = pdbCab, f.cabinet
				case (n+i)%17 == 0:
					status, body, line = 206, f.small[:10], "Range: bytes=0-9"
				}
				if _, err := io.WriteString(c, request("GET", path, line)); err != nil {
					ended <- err
					return
				}
				a, err := c.receive("GET")
				if err != nil || a.StatusCode != status || !bytes.Equal(a.body, body) {
					ended <- fmt.Errorf("request %d of %d: %v, %d bytes, %v", n, i, a.Response, len(a.body), err)
					return
				}
			}
			ended <- nil
		}()
	}
	for range clients {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	if err := f.stop(); err != nil {
		t.Errorf("Run = %v", err)
	}
}

// stalled returns a server, and a connection that has requested a path and reads only the first byte.
func stalled(t *testing.T, cfg symhttp.Config, path string) (*filed, *conn) {
	t.Helper()
	ln, dial := narrow(t)
	f := newFiled(t, cfg, ln)
	c := dial(f.addr)
	c.send(t, request("GET", path))
	if _, err := c.r.Peek(1); err != nil {
		t.Fatal(err)
	}
	return f, c
}

// wantCut expects a part of an answer and a RST, so that clients do not treat the part as the whole file.
func wantCut(t *testing.T, c *conn, whole []byte) {
	t.Helper()
	if a, err := c.receive("GET"); !errors.Is(err, syscall.ECONNRESET) || len(a.body) == 0 || len(a.body) == len(whole) {
		t.Errorf("%d bytes, %v; want a part and a reset", len(a.body), err)
	}
}

// TestSlowReaderInStop checks that a stopping server waits for an answer that a client is reading.
func TestSlowReaderInStop(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		cfg := testConfig()
		cfg.DrainTimeout = 30 * time.Second
		f, c := stalled(t, cfg, pdbCab)
		stopped := make(chan error, 1)
		go func() { stopped <- f.stop() }()
		time.Sleep(500 * time.Millisecond)
		if a, err := c.receive("GET"); err != nil || !bytes.Equal(a.body, f.cabinet) {
			t.Fatalf("%d bytes, %v", len(a.body), err)
		}
		if err := <-stopped; err != nil {
			t.Errorf("Run = %v", err)
		}
	})
}

// TestGoneReader checks that a client that reads nothing for too long is disconnected with a RST.
func TestGoneReader(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		cfg := testConfig()
		cfg.StallTimeout = 500 * time.Millisecond
		f, c := stalled(t, cfg, pdbCab)
		time.Sleep(3 * cfg.StallTimeout)
		wantCut(t, c, f.cabinet)
	})
}

// TestGoneReaderOfMemory is TestGoneReader for an answer from memory, which fasthttp writes by itself.
func TestGoneReaderOfMemory(t *testing.T) {
	simulateAndRepeat(t, func(t *testing.T) {
		cfg := testConfig()
		cfg.StallTimeout = 500 * time.Millisecond
		f, c := stalled(t, cfg, dbgPath)
		if isSimulated(t) { // the connection has room for some answers, so the server waits in the answer after them
			fitting := memnet.BufferSize / len(f.small)
			c.send(t, strings.Repeat(request("GET", dbgPath), fitting))
			time.Sleep(3 * cfg.StallTimeout)
			for range fitting {
				must(c.receive("GET")).want(t, 200, f.small, nil)
			}
		} else {
			time.Sleep(3 * cfg.StallTimeout)
		}
		wantCut(t, c, f.small)
	})
}

// TestFileCut checks that a copy is reported at once if its file ends too early.
func TestFileCut(t *testing.T) {
	t.Parallel()
	f, c := stalled(t, testConfig(), pdbCab)
	if err := os.Truncate(f.w.path(f.c.Digest), 1000); err != nil {
		t.Fatal(err)
	}
	wantCut(t, c, f.cabinet)
	eventually(t, "the copy is a suspect", func() bool { return slices.Contains(f.w.suspected(), f.c.Digest) })
}

// TestFileChanged checks that the server sends no byte of a file that has changed since it was verified.
func TestFileChanged(t *testing.T) {
	t.Parallel()
	f := newFiled(t, testConfig(), listen(t))
	other := t.TempDir() + "/good"
	pack(t, other, "foo.pdb", f.content)
	f.w.set(func() { f.w.other[f.c.Digest] = other })
	damage(t, f.w.path(f.c.Digest), -20_000)
	for range 2 {
		ask(t, f.addr, "GET", pdbCab).want(t, 200, f.cabinet, nil)
	}
	if got := f.w.suspected(); len(got) == 0 || got[0] != f.c.Digest {
		t.Errorf("suspects = %v, want the damaged copy", got)
	}
}

//go:build linux

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/testenv/fulltest"
)

// A gate is a TCP proxy in front of a node that counts what clients send, and
// holds it back once a budget is used up.
type gate struct {
	ln     net.Listener
	target string

	mu     sync.Mutex
	more   *sync.Cond
	left   int64
	passed int64
	era    int // counts calls of open: what a dead client left behind does not pass
	closed bool
}

func newGate(t testing.TB, target string) *gate {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := &gate{ln: ln, target: target}
	g.more = sync.NewCond(&g.mu)
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { g.carry(conn) })
		}
	})
	t.Cleanup(func() {
		ln.Close()
		g.mu.Lock()
		g.closed = true
		g.mu.Unlock()
		g.more.Broadcast()
		wg.Wait()
	})
	return g
}

func (g *gate) url() string { return "http://" + g.ln.Addr().String() }

// open lets n more bytes pass, counting from none, of connections yet to come.
func (g *gate) open(n int64) {
	g.mu.Lock()
	g.left, g.passed = n, 0
	g.era++
	g.mu.Unlock()
	g.more.Broadcast()
}

// release lets all further bytes pass, of existing connections too.
func (g *gate) release() {
	g.mu.Lock()
	g.left = 1 << 40
	g.mu.Unlock()
	g.more.Broadcast()
}

// shut reports whether the budget is used up, and how much has passed.
func (g *gate) shut() (bool, int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.left <= 0, g.passed
}

// take waits for budget and uses up to n bytes of it. It is false once the gate is
// closed or was opened anew.
func (g *gate) take(n int64, era int) (int64, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.left <= 0 && !g.closed && g.era == era {
		g.more.Wait()
	}
	if g.closed || g.era != era {
		return 0, false
	}
	n = min(n, g.left)
	g.left -= n
	g.passed += n
	return n, true
}

// carry copies both ways until the client is gone, then drops the server's side.
func (g *gate) carry(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", g.target)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		io.Copy(client, server)
		client.Close()
	}()
	g.mu.Lock()
	era := g.era
	g.mu.Unlock()
	buf := make([]byte, 64<<10)
	for {
		n, err := client.Read(buf)
		for b := buf[:n]; len(b) > 0; {
			m, ok := g.take(int64(len(b)), era)
			if !ok {
				return
			}
			if _, err := server.Write(b[:m]); err != nil {
				return
			}
			b = b[m:]
		}
		if err != nil {
			return
		}
	}
}

// TestKilledPush kills a push in the middle of a file. The next push sends only the parts that had no answer.
func TestKilledPush(t *testing.T) {
	const size, first = 24 << 20, 14 << 20
	c := newCluster(t, 1, nil)
	dir, temp := filepath.Join(c.dir, "build"), filepath.Join(c.dir, "temp")
	for _, d := range []string{dir, temp} {
		if err := os.Mkdir(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("TMPDIR", temp)
	makeELF(t, dir, "big", size)
	g := newGate(t, c.nodes[0].http)
	cutPush(t, g, first, dir, syscall.SIGKILL)
	g.open(1 << 40)
	r := startPush(t, g.url(), "build", dir).wait(t)
	if r.code != 0 || strings.Contains(r.stdout, string(agent.EventSentRaw)) {
		t.Fatalf("push: exit status %d, want 0 and nothing sent raw\n%s", r.code, r.stderr+r.stdout)
	}
	res := good(t, r)
	if _, second := g.shut(); second > size-first+9<<20 { // at most 8 parts were on their way
		t.Errorf("%d bytes sent after %d of %d: too much was sent twice", second, first, size)
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("after the next push there are %v, %v, want nothing of either", left, err)
	}
	checkServed(t, keysOf(t, res), c.nodes...)
}

// cutPush runs a push that ends by a signal once budget bytes have passed.
func cutPush(t testing.TB, g *gate, budget int64, dir string, sig syscall.Signal) run {
	t.Helper()
	g.open(budget)
	p := startPush(t, g.url(), "build", "--uploads", "1", dir)
	eventually(t, "the middle of the upload", func() error {
		select {
		case <-p.ended:
			return fatalError{fmt.Errorf("push ended with %v: %s", p.cmd.ProcessState, tail(p.stderr.Bytes(), 2000))}
		default:
		}
		if shut, passed := g.shut(); !shut {
			return fmt.Errorf("%d of %d bytes", passed, budget)
		}
		return nil
	})
	if err := p.cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		t.Fatal(err)
	}
	signaled := time.Now()
	r := p.wait(t)
	if took := time.Since(signaled); fulltest.TooSlow(took, 15*time.Second) {
		t.Errorf("push ended %v after %v, want at most 15 s", took, sig)
	}
	return r
}

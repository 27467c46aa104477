//go:build slow

package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// A crowdStage is a cluster in which clients download a large file through the only node that has no replica of it.
type crowdStage struct {
	t        *testing.T
	file     content
	id       catalog.PackageID
	gateway  *testNode
	holders  []*testNode
	disk     *filledDisk   // of the gateway
	received *atomic.Int64 // bytes that the gateway has received from its peers
	forms    []crowdForm
}

// A crowdForm is a request, and the body of its response.
type crowdForm struct {
	path, header, value string
	body                []byte
}

type countedConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.received.Add(int64(n))
	return n, err
}

func newCrowdStage(t *testing.T) *crowdStage {
	s := &crowdStage{t: t, file: breakpad(1, 16<<20), disk: new(filledDisk), received: new(atomic.Int64)}
	var nodes []*testNode
	for i := range 3 {
		n := newTestNode(t, fmt.Sprintf("n%d", i+1))
		n.cfg.Settings.Replicas, n.cfg.CacheBytes = 2, 64<<20
		if i > 0 {
			n.cfg.Join = []string{nodes[0].gossip.Addr()}
		}
		if i == 2 {
			n.cfg.fs = s.disk
			n.cfg.network.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := n.host.DialContext(ctx, network, addr)
				if err != nil {
					return nil, err
				}
				return countedConn{conn, s.received}, nil
			}
		}
		n.start()
		nodes = append(nodes, n)
	}
	awaitHealthy(t, nodes...)
	s.gateway, s.holders = nodes[2], nodes[:2]
	for i := 0; slices.Contains(s.gateway.repl.Owners(s.file.digest()), s.gateway.id.Node); i++ {
		s.file.bytes = fmt.Appendf(s.file.bytes, "PUBLIC %x 0 more\n", 0xf000000+16*i)
	}
	s.id = s.holders[0].push("large", s.file)

	path := s.file.lookup()
	s.forms = []crowdForm{
		{path, "Accept-Encoding", "identity", s.file.bytes},
		{path, "Range", "bytes=1000-", s.file.bytes[1000:]},
		{path: path, header: "Accept-Encoding", value: "gzip"},
		{path: strings.TrimSuffix(path, "m") + "_", header: "Accept-Encoding", value: "identity"},
	}
	for i := 2; i < len(s.forms); i++ {
		body := s.request(s.holders[0], s.forms[i])
		s.forms[i].body, _ = io.ReadAll(body)
		body.Close()
	}
	return s
}

func (s *crowdStage) request(n *testNode, f crowdForm) io.ReadCloser {
	req, _ := http.NewRequest("GET", n.c.Base()+f.path, nil)
	req.Header.Set(f.header, f.value)
	resp, err := n.web.Do(req)
	if err != nil || resp.StatusCode >= 300 {
		s.t.Fatalf("GET %s: %v, %v", f.path, resp, err)
	}
	return resp.Body
}

// A crowdResult says how the downloads of a crowd went.
type crowdResult struct {
	resets       int
	copies       float64 // of the packed file, which the gateway has fetched
	longestPause time.Duration
}

// run starts two clients for each form with an empty cache, and causes a fault after their responses have begun. Each client must
// get the exact bytes or a reset.
func (s *crowdStage) run(fault func()) (result crowdResult) {
	eventually(s.t, time.Minute, func() bool { return s.gateway.cache.InUse() == 0 }, func() string { return "the cache is in use" })
	s.gateway.cache.Shrink(1 << 40)
	s.received.Store(0)
	forms := slices.Concat(s.forms, s.forms)
	var bodies []io.ReadCloser
	for _, f := range forms {
		bodies = append(bodies, s.request(s.gateway, f))
	}
	fault()
	var mu sync.Mutex
	var clients sync.WaitGroup
	for i, body := range bodies {
		clients.Go(func() {
			defer body.Close()
			pause, err := compareBody(body, forms[i].body)
			mu.Lock()
			defer mu.Unlock()
			result.longestPause = max(result.longestPause, pause)
			if errors.Is(err, syscall.ECONNRESET) {
				result.resets++
			} else if err != nil {
				s.t.Errorf("GET %s with %s: %v, want the exact bytes or a reset", forms[i].path, forms[i].value, err)
			}
		})
	}
	clients.Wait()
	result.copies = float64(s.received.Load()) / float64(len(s.forms[3].body))
	return result
}

// compareBody reads a body, and returns the longest wait for its next bytes.
func compareBody(body io.Reader, want []byte) (longestPause time.Duration, _ error) {
	buf := make([]byte, 256<<10)
	for {
		begun := time.Now()
		n, err := body.Read(buf)
		longestPause = max(longestPause, time.Since(begun))
		if !bytes.HasPrefix(want, buf[:n]) {
			return longestPause, errors.New("wrong bytes")
		}
		want = want[n:]
		if err == io.EOF && len(want) == 0 {
			return longestPause, nil
		}
		if err != nil {
			return longestPause, err
		}
	}
}

// corrupt flips a bit of a replica at some percent of its size. A second call repairs it.
func (s *crowdStage) corrupt(n *testNode, percent int) {
	path := n.blobs.Path(s.file.digest())
	packed, err := os.ReadFile(path)
	if err == nil {
		packed[len(packed)*percent/100] ^= 1
		err = os.WriteFile(path, packed, 0o644)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestCrowdThroughNodeWithoutReplica(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newCrowdStage(t)
		const everybody = 8
		want := func(what string, got crowdResult, resets int, copies float64) {
			t.Helper()
			if got.resets != resets || got.copies > copies {
				t.Errorf("%s: %d resets and %.2f copies fetched, want %d and at most %.2f", what, got.resets, got.copies, resets, copies)
			}
		}
		want("no fault", s.run(func() {}), 0, 1.05)
		want("full disk", s.run(func() { s.disk.fill(90) }), 0, 1.05)
		eventually(t, time.Minute, func() bool { return s.gateway.cache.Bytes() == 0 }, func() string { return "files are cached on a full disk" })
		s.disk.fill(0)

		var longestPause time.Duration
		for _, hung := range s.holders { // the gateway reads from one of them
			heal := func() {}
			got := s.run(func() { heal = testNet.Partition([]*memnet.Host{s.gateway.host}, []*memnet.Host{hung.host}) })
			heal()
			want("hung peer", got, 0, 1.5) // interrupted transfers are repeated
			longestPause = max(longestPause, got.longestPause)
			time.Sleep(time.Minute)
		}
		if longestPause == 0 || longestPause > time.Second {
			t.Errorf("a hung peer stalled the downloads for %v, want a short pause", longestPause)
		}

		for _, tt := range []struct {
			first, second, resets int
			copies                float64
		}{
			{75, 95, 0, 2},
			{95, 95, everybody, 3}, // each client may request the bad block once more
		} {
			flip := func() {
				s.corrupt(s.holders[0], tt.first)
				s.corrupt(s.holders[1], tt.second)
			}
			flip()
			want(fmt.Sprintf("replicas corrupt at %d%% and %d%%", tt.first, tt.second), s.run(func() {}), tt.resets, tt.copies)
			flip()
		}

		for _, dying := range s.holders {
			dying.stay()
			want("dying peer", s.run(dying.halt), 0, 1.5)
			dying.start()
			awaitHealthy(t, s.gateway, s.holders[0], s.holders[1])
			time.Sleep(time.Minute)
		}

		purge := func() {
			s.holders[0].purgeNow(s.id)
			time.Sleep(15 * time.Second) // three scans of the deletion.Eraser
		}
		want("purge", s.run(purge), everybody, 1)
		if copies := s.gateway.copies(); slices.ContainsFunc(copies, func(p string) bool { return strings.HasPrefix(p, "cache/") }) {
			t.Errorf("the gateway has %q after the purge", copies)
		}
	})
}

package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/upstream"
	"symkeep/internal/validate"
	"symkeep/raftfsm"
)

// A vendor is an upstream of a test.
type vendor struct {
	catalog.Upstream
	t     *testing.T
	nodes []*testNode

	mu       sync.Mutex
	handlers map[string]http.HandlerFunc // by path; "" answers all other paths
	requests []string
}

// addVendor starts a server without files, and adds it as an upstream until the caller calls remove.
func addVendor(t *testing.T, nodes []*testNode, u catalog.Upstream) (v *vendor, remove func()) {
	t.Helper()
	v = &vendor{Upstream: u, t: t, nodes: nodes, handlers: map[string]http.HandlerFunc{"": http.NotFound}}
	s := startServer(t, v)
	v.URL = s.URL
	v.propose(raftfsm.AddUpstream{Upstream: v.Upstream})
	return v, sync.OnceFunc(func() {
		v.propose(raftfsm.RemoveUpstream{Name: v.Name})
		s.CloseClientConnections()
		s.Close()
	})
}

func (v *vendor) propose(cmd raftfsm.Command) {
	v.t.Helper()
	if _, err := v.nodes[0].leader.Propose(v.t.Context(), cmd); err != nil {
		v.t.Fatal(err)
	}
	for _, n := range v.nodes {
		if err := n.leader.ConfirmApplied(v.t.Context()); err != nil {
			v.t.Fatal(err)
		}
	}
}

func (v *vendor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.mu.Lock()
	v.requests = append(v.requests, r.URL.Path)
	h := v.handlers[r.URL.Path]
	if h == nil {
		h = v.handlers[""]
	}
	v.mu.Unlock()
	h(w, r)
}

func (v *vendor) handle(path string, h http.HandlerFunc) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.handlers[path] = h
}

func (v *vendor) offer(path string, b []byte) {
	v.handle(path, func(w http.ResponseWriter, _ *http.Request) { w.Write(b) })
}

// wantRequests checks how many requests had a text in their path. It ignores the second spelling of a Breakpad file, in lower case.
func (v *vendor) wantRequests(text string, want int) {
	v.t.Helper()
	v.mu.Lock()
	defer v.mu.Unlock()
	isIgnored := func(p string) bool {
		return !strings.Contains(p, text) || strings.HasSuffix(p, ".sym") && p == strings.ToLower(p)
	}
	if got := slices.DeleteFunc(slices.Clone(v.requests), isIgnored); len(got) != want {
		v.t.Errorf("upstream %s got %d requests for %s, want %d: %v", v.Name, len(got), text, want, got)
	}
}

func (v *vendor) state() upstream.State {
	states := v.nodes[0].upstreams.States(v.t.Context())
	return states[slices.IndexFunc(states, func(s upstream.State) bool { return s.Name == v.Name })]
}

func hangs(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// misses checks that a node answers with 404, and returns how long that took.
func (n *testNode) misses(path string) time.Duration {
	n.t.Helper()
	start := time.Now()
	if status, body := n.get(path); status != http.StatusNotFound {
		n.t.Errorf("GET %s from %s = %d with %d bytes, want 404", path, n.cfg.Name, status, len(body))
	}
	return time.Since(start)
}

// explains checks what a node says about a path and the first upstream.
func (n *testNode) explains(path string, want upstream.Outcome, reason string) {
	n.t.Helper()
	l, _ := symid.ParseLookup(path)
	r := n.upstreams.Explain(n.t.Context(), l)
	if len(r.Answers) == 0 || r.Answers[0].Outcome != want || !strings.Contains(r.Answers[0].Reason+string(r.Answers[0].Skip), reason) {
		n.t.Errorf("Explain(%s) on %s = %+v, want %s with %q", path, n.cfg.Name, r, want, reason)
	}
}

// homeOf returns the index of the node that has cached a file, and the path of the file.
func homeOf(t *testing.T, nodes []*testNode, f content) (int, string) {
	t.Helper()
	for i, n := range nodes {
		if paths, _ := filepath.Glob(filepath.Join(n.cfg.DataDir, "upstream", "*", "*-"+f.digest().String())); len(paths) > 0 {
			return i, paths[0]
		}
	}
	t.Fatalf("no node has cached %s", f.path)
	return 0, ""
}

var symbolStore = catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolSymSrv}

func TestUpstreams(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		inSteps(t, startCluster(t, 3), []step{
			{"one fetch", testOneFetch},
			{"misses and wrong files", testUpstreamMisses},
			{"symbolicate", testSymbolicateForeign},
			{"checksum", testUpstreamChecksum},
			{"sources", testUpstreamSources},
			{"hanging upstream", testHangingUpstream},
			{"dead upstreams", testDeadUpstreams},
			{"pause and late failure", testPauseAndLateFailure},
			{"slow misses", testSlowMisses},
			{"failing upstream", testFailingUpstream},
			{"slow download", testSlowDownload},
			{"broken connection", testBrokenPeerConnection},
			{"home node", testHomeNode},
		})
	})
}

func testOneFetch(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, symbolStore)
	defer remove()
	f := breakpad(101, 100<<10)
	v.handle(f.lookup(), func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(3 * time.Second)
		w.Write(f.bytes)
	})
	var clients sync.WaitGroup
	for i := range 30 {
		clients.Go(func() { nodes[i%3].serves(f) })
	}
	clients.Wait()
	if status, body := nodes[1].get(symid.PackedName(f.lookup())); status != http.StatusOK || !bytes.HasPrefix(body, []byte("MSCF")) {
		t.Errorf("GET of the cabinet = %d with %.4q", status, body)
	}
	v.wantRequests(f.path, 1)
	if st := v.state(); st.Health != upstream.HealthOK || st.Hits != 1 || st.Files != 1 {
		t.Errorf("state = %+v, want ok with one file", st)
	}

	own := content{f.path, append(bytes.Clone(f.bytes), "PUBLIC fffff0 0 own\n"...)}
	nodes[0].push("own", own)
	older := breakpad(102, 100)
	private := strings.ReplaceAll(older.lookup(), "lib102", "lib101")
	for _, n := range nodes {
		n.leader.ConfirmApplied(t.Context())
		n.serves(own)
		n.misses(private)
	}
	nodes[0].explains(private, upstream.Skipped, "private")
	v.wantRequests("lib101", 1)

	v.offer(older.lookup(), older.bytes)
	for _, n := range nodes {
		n.serves(older)
	}
	_, path := homeOf(t, nodes, older)
	remove()
	for _, n := range nodes {
		n.misses(older.lookup())
	}
	eventually(t, 5*time.Second, func() bool { _, err := os.Stat(path); return err != nil }, func() string { return "the file of a removed upstream remains" })
}

func testUpstreamMisses(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, symbolStore)
	defer remove()
	f := breakpad(103, 100)
	v.offer(f.lookup(), breakpad(104, 100).bytes)
	otherCase := strings.ReplaceAll(f.lookup(), "lib", "LIB")
	nodes[0].explains(otherCase, upstream.Unasked, "")
	for _, n := range nodes {
		n.misses(otherCase)
		n.explains(otherCase, upstream.Missed, "")
	}
	v.wantRequests("LIB", 1)

	late := breakpad(99, 100)
	for _, n := range nodes {
		n.misses(late.lookup())
	}
	v.offer(late.lookup(), late.bytes)
	if tests, err := nodes[0].c.TestUpstreams(t.Context(), api.TestUpstreamsRequest{Name: v.Name, Key: late.lookup()}); err != nil || !tests.Passed {
		t.Errorf("test of a file that has appeared = %+v, %v", tests, err)
	}
	for _, n := range nodes {
		n.serves(late)
	}

	nodes[0].misses(f.lookup())
	nodes[1].explains(f.lookup(), upstream.Failed, "contains the file for lib104.so")
	if st := v.state(); st.Health != upstream.HealthFailing || !strings.Contains(st.Reason, f.path) || len(st.Nodes) != 1 {
		t.Errorf("state after a wrong file = %+v, want failing on one node", st)
	}
	v.offer(f.lookup(), f.bytes)
	time.Sleep(time.Millisecond)
	nodes[0].serves(f) // neither the failure nor the miss of the other spelling is in the way
}

func testUpstreamChecksum(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, catalog.Upstream{Name: "nuget", Protocol: catalog.ProtocolSymSrv, NeedsChecksum: true})
	defer remove()
	const path = "/a.pdb/0123456789ABCDEF0123456789ABCDEFFFFFFFFF/a.pdb"
	v.handle(path, func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("SymbolChecksum"); got != "SHA256:ab" || r.UserAgent() != "symkeep" {
			t.Errorf("the upstream got the headers %v, want the checksum and nothing else of the client", r.Header)
		}
		http.NotFound(w, r)
	})
	nodes[0].misses(path)
	v.wantRequests(path, 0)
	nodes[0].ask(path, "SymbolChecksum", "SHA256:ab")
	v.wantRequests(path, 1)
}

// ask sends a request with one header, and follows no redirect. The status is 0 after a reset.
func (n *testNode) ask(path, header, value string) (status int, location string) {
	req, _ := http.NewRequestWithContext(n.t.Context(), "GET", n.c.Base()+path, nil)
	req.Header.Set(header, value)
	resp, err := n.web.Transport.RoundTrip(req)
	if err != nil {
		return 0, ""
	}
	resp.Body.Close()
	return resp.StatusCode, resp.Header.Get("Location")
}

func testUpstreamSources(t *testing.T, nodes []*testNode) {
	first, removeFirst := addVendor(t, nodes, catalog.Upstream{Name: "first", Protocol: catalog.ProtocolDebuginfod})
	defer removeFirst()
	second, removeSecond := addVendor(t, nodes, catalog.Upstream{Name: "second", Protocol: catalog.ProtocolDebuginfod})
	defer removeSecond()
	debug, err := os.ReadFile("../internal/symfile/elf/testdata/tiny.debug")
	if err != nil {
		t.Fatal(err)
	}
	id, _ := validate.Identify(bytes.NewReader(debug), int64(len(debug)), "tiny.debug")
	build := "/buildid/" + id.IDs[0].BuildID
	second.offer(build+"/debuginfo", debug)
	second.offer(build+"/source/a.c", []byte("int a;\n"))
	for _, n := range nodes {
		if status, body := n.get(build + "/source/a.c"); string(body) != "int a;\n" {
			t.Errorf("GET of a source from %s = %d, %q", n.cfg.Name, status, body)
		}
		if status, body := n.get(build + "/section/.debug_line"); len(body) == 0 || !bytes.Contains(debug, body) {
			t.Errorf("GET of a section from %s = %d with %d bytes", n.cfg.Name, status, len(body))
		}
		n.misses("/buildid/abcd/source/home/secret.c")
	}
	nodes[0].explains(build+"/source/b.c", upstream.Skipped, "supplier")
	first.wantRequests("/source/", 0)
	second.wantRequests("/source/", 1)
	second.wantRequests(build, 2)
}

func testHangingUpstream(t *testing.T, nodes []*testNode) {
	dead, removeDead := addVendor(t, nodes, symbolStore)
	defer removeDead()
	good, removeGood := addVendor(t, nodes, catalog.Upstream{Name: "good", Protocol: catalog.ProtocolBreakpad})
	defer removeGood()
	dead.handle("", hangs)
	f, absent := breakpad(105, 100), breakpad(106, 100)
	good.offer(f.lookup(), f.bytes)
	start := time.Now()
	if nodes[0].serves(f); time.Since(start) > time.Second {
		t.Errorf("the file of the second upstream took %v while the first one hangs", time.Since(start))
	}
	if took := nodes[0].misses(absent.lookup()); took > upstream.Patience+time.Second {
		t.Errorf("the first miss took %v", took)
	}
	for i := range 12 {
		if took := nodes[i%3].misses(breakpad(uint64(106+i/3), 100).lookup()); took > time.Second {
			t.Errorf("miss %d after the first wait took %v", i, took)
		}
	}
	nodes[2].explains(absent.lookup(), upstream.Down, "no response for 2m")
	_, err := nodes[2].c.Symbol(t.Context(), "GET", absent.lookup()[1:], nil) //nolint:bodyclose // a miss has no body
	if !errors.Is(err, catalog.ErrNotFound) || !errors.Is(err, api.ErrUpstreamDown) {
		t.Errorf("Symbol = %v, want a miss that names the upstream", err)
	}
	if st := dead.state(); st.Health != upstream.HealthDown || len(st.Nodes) != 3 {
		t.Errorf("state = %+v, want down on all nodes", st)
	}

	late := breakpad(109, 100)
	dead.handle("", http.NotFound)
	dead.offer(late.lookup(), late.bytes)
	eventually(t, 20*time.Second, func() bool { return dead.state().Health == upstream.HealthOK }, func() string { return fmt.Sprint(dead.state()) })
	start = time.Now()
	if nodes[0].serves(late); time.Since(start) > 16*time.Second { // the 404 was not remembered, and the lost request is repeated
		t.Errorf("a file that was requested during the outage took %v", time.Since(start))
	}
	if tests, err := nodes[1].upstreams.Test(t.Context(), dead.Name); err != nil || len(tests) != 3 || tests[2].Node != "n3" || tests[2].Error != "" {
		t.Errorf("Test = %+v, %v, want success on three nodes", tests, err)
	}
}

// testSlowMisses expects the files of a server that needs long only for misses, and so for probes, as a federating debuginfod does.
func testSlowMisses(t *testing.T, nodes []*testNode) {
	v, file, remove := addNumberedVendor(t, nodes, 30)
	defer remove()
	v.handle("", hangs)
	v.offer(file(1).lookup(), file(1).bytes)
	if absent, present := symSrvClient.get(nodes[0], file(0)), symSrvClient.get(nodes[1], file(1)); absent != 0 || present != http.StatusOK {
		t.Errorf("the statuses are %d and %d, want a reset and the file", absent, present)
	}
}

// testFailingUpstream expects that one bad file does not hide the others.
func testFailingUpstream(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, symbolStore)
	defer remove()
	bad := breakpad(113, 100)
	v.handle(bad.lookup(), func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	for range 3 {
		nodes[0].misses(bad.lookup())
		time.Sleep(10 * time.Millisecond)
	}
	if st := v.state(); st.Health != upstream.HealthFailing {
		t.Errorf("state after three requests for one bad file = %+v, want failing", st)
	}
	good := breakpad(114, 100)
	v.offer(good.lookup(), good.bytes)
	nodes[0].serves(good)
	nodes[1].explains(bad.lookup(), upstream.Down, "status 500")
}

func testSlowDownload(t *testing.T, nodes []*testNode) {
	u := symbolStore
	u.Redirect = true
	redirecting, removeRedirecting := addVendor(t, nodes, u)
	defer removeRedirecting()
	plain, removePlain := addVendor(t, nodes, catalog.Upstream{Name: "plain", Protocol: catalog.ProtocolBreakpad})
	defer removePlain()
	a, b := breakpad(110, 100), breakpad(111, 100)
	for v, f := range map[*vendor]content{redirecting: a, plain: b} {
		v.handle(f.lookup(), func(w http.ResponseWriter, _ *http.Request) {
			for _, part := range [][]byte{nil, f.bytes[:1], f.bytes[1:2], f.bytes[2:3], f.bytes[3:4], f.bytes[4:]} { // nil sends the header
				time.Sleep(11 * time.Second)
				w.Write(part)
				w.(http.Flusher).Flush()
			}
		})
	}
	var clients sync.WaitGroup
	clients.Go(func() {
		start := time.Now()
		status, location := nodes[0].ask(a.lookup(), "User-Agent", "symsrv")
		if status != http.StatusFound || location != redirecting.URL+a.lookup() || time.Since(start) != upstream.ShortHold {
			t.Errorf("GET with --redirect = %d, %q after %v", status, location, time.Since(start))
		}
	})
	if status := symSrvClient.get(nodes[0], b); status != http.StatusOK {
		t.Errorf("SymSrv gets %d for a download that takes longer than two of its requests", status)
	}
	clients.Wait()
	nodes[1].serves(a)
	nodes[1].serves(b)
	plain.wantRequests(b.path, 1)
	if st := plain.state(); st.Health != upstream.HealthOK || st.Failures != 0 {
		t.Errorf("state after a slow download = %+v, want ok", st)
	}
}

// A breakingConn breaks at the next query to a home node, if armed is set.
type breakingConn struct {
	net.Conn
	armed *atomic.Bool
}

func (c breakingConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if bytes.Contains(p, []byte("/upstreams/find")) && c.armed.Swap(false) {
		c.Close()
	}
	return n, err
}

// testBrokenPeerConnection expects that a key keeps its home node if one connection to that node breaks.
func testBrokenPeerConnection(t *testing.T, nodes []*testNode) {
	var armed atomic.Bool
	n := nodes[2]
	n.stay()
	n.halt()
	n.cfg.network.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := testNet.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return breakingConn{conn, &armed}, nil
	}
	n.start()
	awaitHealthy(t, nodes...)
	v, remove := addVendor(t, nodes, symbolStore)
	defer remove()
	armed.Store(true)
	for i := uint64(120); armed.Load() && i < 200; i++ { // until another node is the home node
		f := breakpad(i, 100)
		v.offer(f.lookup(), f.bytes)
		for _, from := range []*testNode{n, nodes[0], nodes[1]} {
			from.serves(f)
		}
		v.wantRequests(f.path, 1)
	}
	if armed.Load() {
		t.Error("no connection was broken")
	}
}

// testHomeNode expects that a file is fetched again if it is damaged or its node is down, and not after a restart. A node
// without space leaves its files to the next one.
func testHomeNode(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, symbolStore)
	defer remove()
	f := breakpad(112, 100<<10)
	v.offer(f.lookup(), f.bytes)
	if status, _ := nodes[0].ask(f.lookup(), "Range", "bytes=0-9"); status != http.StatusPartialContent {
		t.Errorf("GET of a range = %d", status)
	}
	time.Sleep(5 * time.Second) // until the node no longer keeps the range's block in memory
	i, path := homeOf(t, nodes, f)
	home, other, third := nodes[i], nodes[(i+1)%3], nodes[(i+2)%3]
	packed, _ := os.ReadFile(path)
	packed[len(packed)/2] ^= 1
	os.WriteFile(path, packed, 0o600)
	other.serves(f)
	v.wantRequests(f.path, 2)

	home.stay()
	home.halt()
	leaderOf(t, other, third)
	if err := third.leader.ConfirmApplied(t.Context()); err != nil { // a node that cannot confirm its miss asks no upstream
		t.Fatal(err)
	}
	third.serves(f)
	v.wantRequests(f.path, 3)
	home.start()
	awaitHealthy(t, nodes...)
	home.serves(f)
	v.wantRequests(f.path, 3)

	home.halt()
	home.cfg.UpstreamCacheBytes = 0
	home.start()
	awaitHealthy(t, nodes...)
	home.serves(f) // from the node that has replaced it
	v.wantRequests(f.path, 3)
}

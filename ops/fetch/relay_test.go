package fetch

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops/fetch/internal/debugenv"
)

func TestMain(m *testing.M) { os.Exit(realnode.Main(m)) }

const (
	elfutilsAgent = "elfutils/0.188,Linux/x86_64,debian/12"
	symSrvAgent   = "Microsoft-Symbol-Server/10.1710.0.0"
)

// A relayRig has a real node with one large PDB, and relays to it.
type relayRig struct {
	t      *testing.T
	node   *realnode.Node
	key    string
	pdb    []byte
	misses string // the cache of elfutils
}

func newRelayRig(t *testing.T, n *realnode.Node) *relayRig {
	id := symid.DebugID{GUID: symid.GUID{'r'}, Age: 1}
	const randomBlocks = 100
	pdb := symfiletest.PDB{GUID: id.GUID, Age: id.Age, Unused: randomBlocks, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 40, Lines: true}}}.Bytes()
	rand.NewChaCha8([32]byte{}).Read(pdb[len(pdb)-randomBlocks*4096:])
	cfg := agent.DefaultConfig()
	cfg.Product, cfg.Version, cfg.Paths = "app", "1", []string{filepath.Join(t.TempDir(), "app.pdb")}
	os.WriteFile(cfg.Paths[0], pdb, 0o600)
	if _, err := agent.Push(t.Context(), cfg, []agent.Server{n.Client}, agent.NewLines(io.Discard, time.Now)); err != nil {
		t.Fatal(err)
	}
	return &relayRig{t: t, node: n, key: symid.PDBKey("app.pdb", id).Paths()[0], pdb: pdb, misses: t.TempDir()}
}

// start runs a relay that reaches the node through one proxy for each intercept.
func (g *relayRig) start(intercepts ...realnode.Intercept) *relay {
	var clients []*api.Client
	for _, intercept := range intercepts {
		clients = append(clients, g.node.NewClient(g.t, g.node.Proxy(g.t, intercept).URL))
	}
	listen := net.Listen
	if g.node.Host != nil {
		listen = realnode.Network.Listen
	}
	ln, err := listen("tcp", "127.0.0.1:0")
	if err != nil {
		g.t.Fatal(err)
	}
	to := newUplink(g.t.Context(), clients, nil)
	g.t.Cleanup(to.close)
	r := newRelay(to, ln.Addr(), "SECRET", debugenv.MissCache(g.misses))
	g.t.Cleanup(r.start(g.t.Context(), ln))
	return r
}

// request returns what a client receives. err says how the response has ended.
func (g *relayRig) request(method, url, agent string) (status int, body []byte, err error) {
	req, _ := http.NewRequest(method, url, nil)
	req.Header.Set("User-Agent", agent)
	resp, err := (&http.Transport{DialContext: g.node.Dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	return resp.StatusCode, body, err
}

func (g *relayRig) wantFile(r *relay) {
	g.t.Helper()
	if status, body, err := g.request(http.MethodGet, r.url+"/"+g.key, symSrvAgent); status != http.StatusOK || err != nil || !bytes.Equal(body, g.pdb) {
		g.t.Errorf("the relay sent status %d and %d bytes, then %v, want the file with %d", status, len(body), err, len(g.pdb))
	}
}

func passThrough(http.ResponseWriter, *http.Request) bool { return false }

// editFile returns an intercept that changes the uncompressed body of the node's responses for the file.
func (g *relayRig) editFile(write func(w http.ResponseWriter, r *http.Request, body []byte)) realnode.Intercept {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, g.key) {
			return false
		}
		r.Header.Set("Accept-Encoding", "identity")
		resp, err := g.node.RoundTrip(r)
		if err != nil {
			realnode.DropConnection()
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		maps.Copy(w.Header(), resp.Header)
		w.WriteHeader(resp.StatusCode)
		write(w, r, body)
		return true
	}
}

// failHalfway returns an intercept for a node that sends half of the file, and from then on responds with fail.
func (g *relayRig) failHalfway(fail func(*http.Request)) realnode.Intercept {
	var failed atomic.Bool
	half := g.editFile(func(w http.ResponseWriter, r *http.Request, body []byte) {
		w.Write(body[:len(body)/2])
		w.(http.Flusher).Flush()
		failed.Store(true)
		fail(r)
	})
	return func(w http.ResponseWriter, r *http.Request) bool {
		if failed.Load() {
			fail(r)
		}
		return half(w, r)
	}
}

func die(*http.Request) { realnode.DropConnection() }

func hang(r *http.Request) {
	<-r.Context().Done()
	realnode.DropConnection()
}

func TestRelay(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		g := newRelayRig(t, realnode.Simulate(t))
		g.wantFile(g.start(passThrough))
		for _, test := range []func(*relayRig){relayResumes, relayForwardsOnlyDownloads, relaySurvivesOutage, relayReportsRefusal} {
			test(g)
		}
	})
}

func relayResumes(g *relayRig) {
	for _, fail := range []func(*http.Request){die, hang} {
		var resumed atomic.Bool
		second := func(_ http.ResponseWriter, r *http.Request) bool {
			resumed.CompareAndSwap(false, r.Header.Get("Range") != "")
			return false
		}
		begun := time.Now()
		g.wantFile(g.start(g.failHalfway(fail), second))
		if took := time.Since(begun); !resumed.Load() || took > 6*time.Second {
			g.t.Errorf("the download took %v, and was resumed: %t, want a range from the second node within seconds", took, resumed.Load())
		}
	}
}

func relayForwardsOnlyDownloads(g *relayRig) {
	r := g.start(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/pingme.txt" && r.URL.Path != "/buildid/abcd/source/api/v1/packages" {
			g.t.Errorf("the relay has forwarded %s %s", r.Method, r.URL)
		}
		return false
	})
	r.journal.addKnownMisses([]symid.Key{symid.BuildIDKey("\xab\xcd", symid.Debuginfo, "libc.so.6")})
	for request, want := range map[string]int{
		"GET /WRONG/" + g.key:                                           http.StatusForbidden,
		"GET /" + g.key:                                                 http.StatusForbidden,
		"PUT /SECRET/" + g.key:                                          http.StatusMethodNotAllowed,
		"GET /SECRET/index2.txt":                                        http.StatusNotFound,
		"GET /SECRET/api/v1/packages":                                   http.StatusNotFound,
		"GET /SECRET/metadata?key=glob&value=*":                         http.StatusNotFound,
		"GET /SECRET/buildid/abcd/debuginfo":                            http.StatusNotFound,
		"GET /SECRET/buildid/abcd/source/../../../api/v1/packages":      http.StatusNotFound,
		"GET /SECRET/buildid/abcd/section/%2e%2e/../../api/v1/packages": http.StatusNotFound,
	} {
		method, path, _ := strings.Cut(request, " ")
		if status, _, err := g.request(method, strings.TrimSuffix(r.url, "/SECRET")+path, symSrvAgent); status != want {
			g.t.Errorf("%s = %d, %v, want %d", request, status, err, want)
		}
	}
}

// relaySurvivesOutage lets the network drop all packets after the first download.
func relaySurvivesOutage(g *relayRig) {
	var isDown atomic.Bool
	r := g.start(func(_ http.ResponseWriter, r *http.Request) bool {
		if isDown.Load() {
			hang(r)
		}
		return false
	})
	g.wantFile(r)
	isDown.Store(true)
	begun := time.Now()
	for range 50 {
		if status, _, err := g.request(http.MethodGet, r.url+"/buildid/abcd/debuginfo", elfutilsAgent); err == nil {
			g.t.Fatalf("during the outage, the status is %d, want a broken connection", status)
		}
	}
	if took := time.Since(begun); took > 7*time.Second {
		g.t.Errorf("50 requests took %v, want a few seconds", took)
	}
	miss := filepath.Join(g.misses, "abcd", "debuginfo") // after the 404 of another server
	os.Mkdir(filepath.Dir(miss), 0o700)
	os.WriteFile(miss, nil, 0o600)
	isDown.Store(false)
	time.Sleep(probeTimeout)
	g.wantFile(r)
	if _, err := os.Stat(miss); err == nil {
		g.t.Error("the miss that elfutils has cached is still there")
	}
}

func relayReportsRefusal(g *relayRig) {
	r := g.start(func(w http.ResponseWriter, r *http.Request) bool {
		isSource := strings.Contains(r.URL.Path, "/source/")
		if isSource {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return isSource
	})
	url := r.url + "/buildid/abcd/source/a.c"
	if status, _, err := g.request(http.MethodGet, url, elfutilsAgent); err == nil {
		g.t.Errorf("elfutils gets status %d, which it would cache or misreport", status)
	}
	if status, _, _ := g.request(http.MethodGet, url, symSrvAgent); status != http.StatusNotFound {
		g.t.Errorf("SymSrv gets status %d, want 404", status)
	}
	g.wantFile(r)
	var out bytes.Buffer
	s := sessionSummary{relay: r}
	s.env.Stderr = &out
	if s.print(context.Background()); !strings.Contains(out.String(), "refused /a.c") || !strings.Contains(out.String(), "symkeep login") {
		g.t.Errorf("the summary is %q, want the file and the remedy", &out)
	}
}

// This needs real sockets, to tell a reset from an orderly end.
func TestRelayWithholdsEndOfCorruptFile(t *testing.T) {
	g := newRelayRig(t, realnode.Shared(t))
	r := g.start(g.editFile(func(w http.ResponseWriter, _ *http.Request, body []byte) {
		body[len(body)/2]++
		w.Write(body)
	}))
	for agent, want := range map[string]error{elfutilsAgent: io.ErrUnexpectedEOF, symSrvAgent: syscall.ECONNRESET} {
		_, body, err := g.request(http.MethodGet, r.url+"/"+g.key, agent)
		isStreamed := len(body) > 0 || agent == symSrvAgent // a reset may discard what was sent
		if !errors.Is(err, want) || len(body) >= len(g.pdb) || !isStreamed {
			t.Errorf("%s receives %d of %d bytes, then %v, want some and %v", agent, len(body), len(g.pdb), err, want)
		}
	}
}

func FuzzParseDownload(f *testing.F) {
	f.Add("buildid/abcd/source/../%2e%2e/a.c")
	f.Add("a.pdb/3249D99D0C4049318610F4E4FB0B69361/a.pdb")
	f.Fuzz(func(t *testing.T, path string) {
		if _, route, ok := parseDownload(path); ok && strings.Contains("/"+route+"/", "/../") {
			t.Errorf("%q leads to %q", path, route)
		}
	})
}

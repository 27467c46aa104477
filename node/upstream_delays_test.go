package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/upstream"
)

// A patientClient is a debugger that gives up a request after a time. It follows redirects.
type patientClient struct {
	agent     string
	limit     time.Duration
	remembers bool // a miss
	proxied   bool // by a proxy that gives up after 20 s
}

var (
	gdbClient    = patientClient{agent: "elfutils/0.188,Linux/x86_64", limit: 90 * time.Second, remembers: true}
	symSrvClient = patientClient{agent: "Microsoft-Symbol-Server/10.0.0.0", limit: 30 * time.Second, remembers: true}
	dotnetClient = patientClient{limit: 4 * time.Minute}
	curlClient   = patientClient{agent: "curl/8", limit: 132 * time.Second, remembers: true}
)

// get returns the last status, or 0 after a reset. It fails the test if the node sends other bytes, or lets a time limit expire.
func (c patientClient) get(n *testNode, f content) int {
	web, limit := testNet.Client(), c.limit // on a used connection, it would retry after a reset
	defer web.CloseIdleConnections()
	header := http.Header{"User-Agent": {c.agent}}
	if c.proxied {
		header["X-Forwarded-For"], limit = []string{"192.0.2.1"}, 20*time.Second
	}
	for address := n.c.Base() + f.lookup(); ; {
		req, _ := http.NewRequestWithContext(n.t.Context(), http.MethodGet, address, nil)
		req.Header, req.Close = header, true
		began := time.Now()
		resp, err := web.Transport.RoundTrip(req)
		if time.Since(began) >= limit {
			n.t.Errorf("%+v waits %v for %s", c, time.Since(began), address)
		}
		if err != nil {
			return 0
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode == http.StatusOK && !bytes.Equal(body, f.bytes) {
			n.t.Errorf("%s has other bytes", f.path)
		}
		next, err := resp.Location()
		if err != nil {
			return resp.StatusCode
		}
		address = next.String()
	}
}

// outages are the ways in which a server can be dead.
var outages = map[string]http.HandlerFunc{
	"hangs":  hangs,
	"closes": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"503":    delayed(0, http.StatusServiceUnavailable, nil),
	"500":    delayed(20*time.Second, http.StatusInternalServerError, nil),
	"504":    delayed(10*time.Second, http.StatusGatewayTimeout, nil),
	"header": func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		hangs(w, r)
	},
}

func delayed(delay time.Duration, status int, body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		sleep.For(r.Context(), delay)
		w.WriteHeader(status)
		w.Write(body)
	}
}

// addNumberedVendor adds an upstream that is asked only for the results of file. The number has two digits.
func addNumberedVendor(t *testing.T, nodes []*testNode, number int) (v *vendor, file func(i int) content, remove func()) {
	t.Helper()
	v, remove = addVendor(t, nodes, catalog.Upstream{Name: fmt.Sprint("v", number), Protocol: catalog.ProtocolBreakpad, Only: []string{fmt.Sprintf("lib%d*", number)}})
	return v, func(i int) content { return breakpad(uint64(1000*number+i), 100) }, remove
}

// testDeadUpstreams expects that a dump with many modules costs one wait, whichever nodes the debugger asks.
func testDeadUpstreams(t *testing.T, nodes []*testNode) {
	var debuggers sync.WaitGroup
	number := 10
	for name, outage := range outages {
		number++
		v, file, remove := addNumberedVendor(t, nodes, number)
		defer remove()
		v.handle("", outage)
		debuggers.Go(func() {
			began := time.Now()
			for i := range 30 {
				symSrvClient.get(nodes[i%3], file(i))
			}
			if took := time.Since(began); took > symSrvClient.limit+4*time.Second { // each node gives three files a head start
				t.Errorf("outage %q: 30 modules take %v, want one wait", name, took)
			}
			time.Sleep(2 * time.Second)
			if st := v.state(); st.Health != upstream.HealthDown {
				t.Errorf("outage %q: state = %+v, want down", name, st)
			}
		})
	}
	debuggers.Wait()
}

// testPauseAndLateFailure expects that a pause for one file does not end the wait for another one, and that a client does not wait twice
// for the same failure.
func testPauseAndLateFailure(t *testing.T, nodes []*testNode) {
	v, file, remove := addNumberedVendor(t, nodes, 31)
	defer remove()
	v.handle(file(0).lookup(), delayed(13*time.Second, http.StatusInternalServerError, nil))
	if first, second := nodes[0].misses(file(0).lookup()), nodes[1].misses(file(0).lookup()); second > time.Second {
		t.Errorf("a late failure takes %v, and then %v again", first, second)
	}

	v.handle(file(1).lookup(), delayed(3*time.Second, http.StatusOK, file(1).bytes))
	v.handle("", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "60")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	var client sync.WaitGroup
	client.Go(func() { nodes[0].serves(file(1)) })
	time.Sleep(time.Second)
	for i := range 20 { // some have the same home node
		nodes[0].misses(file(2 + i).lookup())
	}
	client.Wait()

	v.handle("", http.NotFound)
	if _, err := nodes[0].upstreams.Test(t.Context(), v.Name); err != nil || v.state().Health != upstream.HealthOK {
		t.Errorf("state after a test during a pause = %+v, %v, want ok", v.state(), err)
	}
}

// TestRandomUpstreams checks the rule that a client gets a file through the cluster if it would get the file from the upstream.
func TestRandomUpstreams(t *testing.T) {
	for seed := range uint64(fulltest.Rounds(1, 2)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				nodes, rnd := startCluster(t, fulltest.Rounds(2, 3)), rand.New(rand.NewPCG(seed, 50))
				var clients sync.WaitGroup
				for i := range fulltest.Rounds(5, 10) {
					v, file, remove := addNumberedVendor(t, nodes, 10+i)
					defer remove()
					s := newRandomServer(v, rnd, []string{"", "hangs", "closes", "503", "504"}[i%5])
					for j := range fulltest.Rounds(6, 12) {
						visit := s.offer(file(j), rnd)
						clients.Go(func() { s.check(t.Context(), visit) })
					}
				}
				clients.Wait()
			})
		})
	}
}

// A randomServer needs a least time for each request, and may have one outage.
type randomServer struct {
	*vendor
	delay    time.Duration
	outage   string
	from, to time.Time
}

// A visit is the request of one client for a file of a randomServer.
type visit struct {
	file         content
	status       int
	delay, after time.Duration // of the answer, and of the request
	client       patientClient
	node         *testNode
}

// randomDelay returns up to 120 s, and more often a short time.
func randomDelay(rnd *rand.Rand) time.Duration {
	return time.Duration(rnd.Int64N(int64([]time.Duration{1, 4 * time.Second, 30 * time.Second, 120 * time.Second}[rnd.IntN(4)])))
}

func newRandomServer(v *vendor, rnd *rand.Rand, outage string) *randomServer {
	s := &randomServer{vendor: v, delay: randomDelay(rnd), outage: outage}
	if outage != "" {
		s.from = time.Now().Add(time.Duration(rnd.IntN(30)) * time.Second)
		s.to = s.from.Add(time.Duration(1+rnd.IntN(60)) * time.Second)
	}
	s.answer("", delayed(s.delay, http.StatusNotFound, nil))
	return s
}

func (s *randomServer) answer(path string, h http.HandlerFunc) {
	s.handle(path, func(w http.ResponseWriter, r *http.Request) {
		if now := time.Now(); !now.Before(s.from) && now.Before(s.to) {
			outages[s.outage](w, r)
		} else {
			h(w, r)
		}
	})
}

func (s *randomServer) offer(f content, rnd *rand.Rand) visit {
	v := visit{
		file: f, status: []int{200, 200, 200, 200, 200, 404, 500, 503}[rnd.IntN(8)],
		delay: max(s.delay, randomDelay(rnd)), after: time.Duration(rnd.IntN(150)) * time.Second,
		client: []patientClient{gdbClient, symSrvClient, dotnetClient, curlClient}[rnd.IntN(4)], node: s.nodes[rnd.IntN(len(s.nodes))],
	}
	v.client.proxied = rnd.IntN(3) == 0
	s.answer(f.lookup(), delayed(v.delay, v.status, f.bytes))
	return v
}

// check makes a visit, and compares its result with the answer of the server.
func (s *randomServer) check(ctx context.Context, v visit) {
	const (
		tolerance = 7 * time.Second  // until a probe begins, and for the answer to reach the client
		noticed   = 16 * time.Second // until a probe begins after an outage
	)
	sleep.For(ctx, v.after)
	began, recovered := time.Now(), s.to.Add(noticed+s.delay)
	status := v.client.get(v.node, v.file)
	fail := func(want string) {
		s.t.Errorf("%s (%d after %v) from a server with a delay of %v and the outage %q from %v to %v: %+v gets %d after %v, want %s",
			v.file.path, v.status, v.delay, s.delay, s.outage, s.from.Sub(began), s.to.Sub(began), v.client, status, time.Since(began), want)
	}
	disturbed := began.Before(recovered) && !time.Now().Before(s.from)
	longest := v.delay + time.Second
	if v.status == http.StatusServiceUnavailable && v.delay <= 5*time.Second { // the node tries once more
		longest += v.delay
	}
	switch {
	case v.status != http.StatusOK && status == http.StatusOK:
		fail("no file")
	case !disturbed && time.Since(began) > longest:
		fail("no longer wait than at the server")
	case v.status != http.StatusOK || status == http.StatusOK:
	case disturbed:
		sleep.For(ctx, time.Until(recovered))
		for status != http.StatusOK && time.Since(recovered) < upstream.GiveUp { // a lost request may look like a slow one
			status = dotnetClient.get(v.node, v.file)
			sleep.For(ctx, time.Second)
		}
		if status != http.StatusOK {
			fail("the file after the outage")
		}
	case v.delay+tolerance < v.client.limit:
		fail("the file")
	case v.client.remembers && status == http.StatusNotFound:
		fail("an answer that it does not remember")
	default:
		sleep.For(ctx, time.Until(began.Add(v.delay+time.Second)))
		if status = v.client.get(v.node, v.file); status != http.StatusOK || time.Since(began) > v.delay+2*time.Second {
			fail("that the fetch continues without a client")
		}
	}
}

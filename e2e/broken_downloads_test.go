//go:build linux && slow

package e2e

import (
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// breakPoints are the numbers of bytes that a client has received when its download is broken.
var breakPoints = []int64{8 << 10, 1 << 20, 12 << 20}

// A breakage is one way to break downloads.
type breakage struct {
	name string
	// route returns the URL for a client, and the valve on its way.
	route       func(t *testing.T, after int64) (string, *valve)
	behindProxy bool // the valve sees the connections of a proxy
	options     clientOptions
	fault       func(t *testing.T)
	// want has what each family of clients may have cached afterwards, besides the exact file. Other families don't take part.
	want map[clientFamily][]cacheState
}

// TestBrokenDownloads breaks the downloads of real clients, and inspects their caches. The corrupt files that it allows are listed
// under "Truncated downloads" in docs/reference/lookups.md.
func TestBrokenDownloads(t *testing.T) {
	t.Parallel()
	dir := diskDir(t)
	clients := debuginfodClients(t, dir)
	for name, optional := range map[string]func(*testing.T, string) (cachingClient, bool){
		"scripts/need.sh samply installs samply": samplyClient, "SYMKEEP_SYMSRV must be the path of symsrv.dll": symsrvClient,
	} {
		if client, ok := optional(t, dir); ok {
			clients = append(clients, client)
		} else {
			t.Run("missing client", func(t *testing.T) { t.Skip(name) })
		}
	}
	cert := writeCertificate(t, t.TempDir(), "broken")
	c := newCluster(t, 3, nil, "--tls-cert", cert.cert, "--tls-key", cert.key, "--cache-bytes", "0")
	os.Remove(filepath.Join(dir, "program"))
	mustPush(t, c.nodes[0].url(), "broken", dir, "--exclude", "stripped")
	n := c.nodes[0]

	to := func(scheme, addr string) func(*testing.T, int64) (string, *valve) {
		return func(t *testing.T, after int64) (string, *valve) {
			v := newValve(t, addr, after)
			return scheme + "://" + v.addr, v
		}
	}
	restart := func(*testing.T) {
		n.kill()
		n.start()
		c.waitHealthy(3)
	}
	stopAndStart := func(*testing.T) {
		n.stop()
		n.start()
		c.waitHealthy(3)
	}
	passthrough := startPassthrough(t, []*node{{name: "a", http: n.http}, {name: "b", http: n.http}, {name: "c", http: n.http}})
	b := startBalancer(t, c.nodes, &cert)
	b.setOthers(c.nodes[1:], "disable")
	failover := func(*testing.T) {
		b.setOthers(c.nodes[1:], "enable")
		n.kill()
		b.waitUp(2, "debuggers", "elfutils")
	}
	nothing, miss, corrupt := []cacheState{cachedNothing}, []cacheState{cachedMiss}, []cacheState{cachedNothing, cachedCorrupt}
	direct := map[clientFamily][]cacheState{elfutilsFamily: miss, llvmFamily: corrupt, breakpadFamily: nothing, symsrvFamily: nothing}
	proxied := map[clientFamily][]cacheState{elfutilsFamily: miss, llvmFamily: corrupt, breakpadFamily: nothing, symsrvFamily: corrupt}
	orderly := map[clientFamily][]cacheState{elfutilsFamily: miss}
	noRetry := map[clientFamily][]cacheState{elfutilsFamily: {cachedNothing, cachedMiss}}
	const retryLimit = "DEBUGINFOD_RETRY_LIMIT=0"

	for _, tt := range []breakage{
		{name: "kill", route: to("http", n.http), fault: restart, want: direct},
		{name: "kill over TLS", route: to("https", n.http), options: clientOptions{[]string{retryLimit}, &cert}, fault: restart, want: noRetry},
		{name: "restart over TLS", route: to("https", n.http), options: clientOptions{cert: &cert},
			fault: stopAndStart, want: orderly},
		{name: "restart behind TLS passthrough", route: to("https", passthrough.secure), options: clientOptions{cert: &cert},
			fault: stopAndStart, want: orderly},
		{name: "timeout of the client", route: to("http", n.http), options: clientOptions{env: []string{retryLimit, "DEBUGINFOD_TIMEOUT=5"}},
			fault: func(*testing.T) { time.Sleep(15 * time.Second) }, want: noRetry},
		{name: "HAProxy failover", route: to("http", b.addr), fault: failover, want: proxied},
		{name: "HAProxy failover with TLS", route: to("https", b.secure), options: clientOptions{cert: &cert}, fault: failover, want: orderly},
		{name: "nginx failover", behindProxy: true, fault: restart, want: proxied, route: func(t *testing.T, after int64) (string, *valve) {
			v := newValve(t, n.http, after) // behind nginx, which reads a cacheable file at full speed
			url, _ := startNginx(t, slices.Repeat([]*node{{http: v.addr}}, 3), nil)
			return url, v
		}},
		{name: "lost replicas", route: to("http", n.http), fault: func(t *testing.T) { truncateBlobs(t, c) }, want: direct},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.run(t, clients) })
		if n.cmd == nil {
			n.start()
			c.waitHealthy(3)
		}
		b.setOthers(c.nodes[1:], "disable")
		passthrough.waitUp(3, "nodes")
	}
}

// run starts a download for each client and break point, causes the fault, and then lets the downloads continue.
func (tt breakage) run(t *testing.T, clients []cachingClient) {
	type attempt struct {
		cachingClient
		after  int64
		cache  string
		valve  *valve
		output chan string
	}
	var attempts []attempt
	for _, client := range clients {
		if tt.want[client.family] == nil {
			continue
		}
		for _, after := range breakPoints {
			url, v := tt.route(t, after)
			a := attempt{client, after, diskDir(t), v, make(chan string, 1)}
			download := client.prepare(t, url, a.cache, tt.options)
			go func() { a.output <- download() }()
			attempts = append(attempts, a)
		}
	}
	for _, a := range attempts {
		select {
		case <-a.valve.reached:
		case out := <-a.output:
			t.Fatalf("%s ended before byte %d: %s", a.name, a.after, out)
		case <-time.After(hangLimit):
			t.Fatalf("%s does not reach byte %d", a.name, a.after)
		}
	}
	tt.fault(t)
	for _, a := range attempts {
		a.valve.open()
	}
	broken := 0
	for _, a := range attempts {
		output := <-a.output
		got := a.inspect(t, a.cache)
		t.Logf("%s, broken after %d bytes, has cached %s", a.name, a.after, got)
		// Whether a retry corrupts the file depends on where elfutils allocates its next handle, so no retry may happen at all.
		if a.family == elfutilsFamily && a.valve.connections.Load() > 1 && !tt.behindProxy {
			t.Errorf("%s has repeated its request:\n%s", a.name, output)
		}
		if got == cachedExact {
			continue
		}
		broken++
		if !slices.Contains(tt.want[a.family], got) {
			t.Errorf("%s has cached %s, want %q:\n%s", a.name, got, tt.want[a.family], output)
		}
	}
	if broken == 0 {
		t.Error("the fault has broken no download")
	}
}

// setOthers enables or disables nodes in the backends for debuggers, and waits until all enabled ones are up.
func (b *balancer) setOthers(nodes []*node, verb string) {
	b.t.Helper()
	var commands []string
	for _, n := range nodes {
		commands = append(commands, verb+" server debuggers/"+n.name, verb+" server elfutils/"+n.name)
	}
	conn, err := net.Dial("unix", b.socket)
	if err != nil {
		b.t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintln(conn, strings.Join(commands, ";"))
	io.Copy(io.Discard, conn)
	b.waitUp(map[string]int{"disable": 1, "enable": 3}[verb], "debuggers", "elfutils")
}

// truncateBlobs destroys every replica in a cluster.
func truncateBlobs(t *testing.T, c *cluster) {
	for _, n := range c.nodes {
		err := filepath.WalkDir(filepath.Join(n.dir, "blobs"), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			return os.Truncate(path, 0)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

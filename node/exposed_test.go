package node

import (
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
)

// statusFor returns the status of a request without a token that has one more header.
func (n *testNode) statusFor(path, header string) int {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), "GET", "http://"+n.httpAdvertised+path, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	switch name, value, _ := strings.Cut(header, ": "); name {
	case "":
	case "Host":
		req.Host = value
	default:
		req.Header.Set(name, value)
	}
	resp, err := n.web.Transport.RoundTrip(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

const (
	proxied      = "X-Forwarded-For: 192.0.2.7"
	absentSource = "/buildid/0123456789abcdef/source/app.c"
	absentSymbol = "/buildid/0123456789abcdef/debuginfo"
)

func (n *testNode) wantStatuses(header string, api, page, source int) {
	n.t.Helper()
	for path, want := range map[string]int{
		"/api/v1/packages": api, "/metrics": api, "/ui/packages": page, absentSource: source, absentSymbol: 404, "/readyz": 200,
	} {
		if got := n.statusFor(path, header); got != want {
			n.t.Errorf("GET %s with %q = %d, want %d", path, header, got, want)
		}
	}
}

// TestNodeWithoutKey expects that a node trusts only its own machine until it has a key, and nobody afterwards.
func TestNodeWithoutKey(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "single")
		restart := func() {
			if n.stop != nil {
				n.halt()
			}
			n.start()
			awaitHealthy(t, n)
		}
		restart()
		n.wantStatuses("", 200, 200, 404)
		n.wantStatuses("Host: localhost:8480", 200, 200, 404)
		machine, _ := os.Hostname()
		_, port, _ := net.SplitHostPort(n.httpAdvertised)
		n.wantStatuses("Host: "+net.JoinHostPort(machine, port), 200, 200, 404)
		for _, header := range []string{proxied, "Host: site.example.net", "Host: symbols", "Host: " + machine + ":1", "Forwarded: for=192.0.2.7", "Via: 1.1 proxy"} {
			n.wantStatuses(header, 403, 403, 401)
		}

		n.cfg.InsecureCluster = true
		restart()
		n.wantStatuses(proxied, 200, 200, 404)

		n.cfg.InsecureCluster, n.cfg.Secure = false, true
		restart()
		n.wantStatuses("", 401, 303, 401)
		if got := n.statusFor("/metadata?key=glob&value=*", ""); got != 401 {
			t.Errorf("the list of build IDs = %d, want 401", got)
		}

		set := func(r api.AccessRequest) {
			if _, err := n.tokenRegistry.SetAccess(t.Context(), r); err != nil {
				t.Fatal(err)
			}
			restart()
		}
		set(api.AccessRequest{Sources: api.AccessOpen})
		n.wantStatuses(proxied, 401, 303, 404)
		set(api.AccessRequest{API: api.AccessOpen})
		n.wantStatuses(proxied, 200, 200, 404)
		if _, err := n.tokenRegistry.SetAccess(t.Context(), api.AccessRequest{Debuggers: api.AccessToken}); err == nil {
			t.Error("debuggers need a token, although anyone can use the API")
		}
	})
}

// TestKeyDoesNotOpenAPI expects that a cluster stays closed to other machines between `cluster secure` and `cluster access`.
func TestKeyDoesNotOpenAPI(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		eventually(t, time.Minute, func() bool {
			p, err := nodes[0].memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: api.KeysSecure})
			return err == nil && p.Done
		}, func() string { return "the cluster has no key" })
		nodes[1].stay()
		nodes[1].halt()
		nodes[1].start()
		awaitHealthy(t, nodes...)
		for _, n := range nodes {
			n.wantStatuses("", 200, 200, 404)
			n.wantStatuses(proxied, 403, 403, 401)
		}
	})
}

// TestEmbeddedSourceNeedsToken also asks a node that has no replica of the files.
func TestEmbeddedSourceNeedsToken(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startClusterWithoutLines(t, 4)
		for i, tt := range []struct {
			stream string
			status int
		}{{"/src/files/app.c", 401}, {"sourcelink$1", 200}} {
			pdb := symfiletest.PDB{GUID: symid.GUID{1, byte(i)}, Age: 1, Named: []string{tt.stream}}
			nodes[0].push(tt.stream, content{"app.pdb", pdb.Bytes()})
			path := "/" + symid.PDBKey("app.pdb", symid.DebugID{GUID: pdb.GUID, Age: 1}).Paths()[0]
			for _, n := range nodes {
				for _, form := range []string{path, strings.TrimSuffix(path, "b") + "_"} {
					if own, other := n.statusFor(form, ""), n.statusFor(form, proxied); own != 200 || other != tt.status {
						t.Errorf("%s: GET %s = %d on the node's machine and %d elsewhere, want 200 and %d", n.name, form, own, other, tt.status)
					}
				}
			}
		}
	})
}

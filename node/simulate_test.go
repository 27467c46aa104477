package node

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/valyala/fasthttp"

	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/gossip/gossiptest"
)

// testNet connects the nodes, clients and servers of all tests in virtual time.
var testNet memnet.Network

// prepareSimulation runs once, before the first test.
func prepareSimulation() {
	// Webhooks, logins and http.Get use the default transport. A connection must not outlast the virtual time of its test.
	http.DefaultTransport = testNet.Client().Transport
	// The first header starts the goroutine in which fasthttp updates its date. It never ends, so no test may own it.
	new(fasthttp.ResponseHeader).Header()
}

// simulatedNetwork returns the sockets of a node on testNet. localAddr stands for the socket in its data directory.
func simulatedNetwork(host *memnet.Host, localAddr string) *network {
	return &network{
		listen: host.Listen, listenGossip: gossiptest.Listen(host), dial: host.DialContext,
		listenLocal: func(string) (net.Listener, error) { return testNet.Listen("tcp", localAddr) },
	}
}

// listen returns a listener on testNet that ends with the test.
func listen(t *testing.T) net.Listener {
	t.Helper()
	ln, err := testNet.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln
}

// deadAddr returns an address on testNet at which nobody listens.
func deadAddr(t *testing.T) string {
	t.Helper()
	ln := listen(t)
	defer ln.Close()
	return ln.Addr().String()
}

// startServer is httptest.NewServer on testNet.
func startServer(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	s := &httptest.Server{Listener: listen(t), Config: &http.Server{Handler: h}}
	s.Start()
	return s
}

package symhttp_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
)

// hangLimit is how long a test waits for an event. It only detects a hang, so it is generous.
const hangLimit = 2 * time.Minute

var (
	testNet   memnet.Network // connects the clients and servers of all tests in virtual time
	simulated sync.Map       // has the testing.TB of each test that runs in virtual time
)

// simulatedHost is the address of all servers on testNet. Servers on the real network use 127.0.0.1.
const simulatedHost = "127.0.0.2"

func TestMain(m *testing.M) {
	// The first header starts the goroutine in which fasthttp updates its date. It never ends, so no test may own it.
	new(fasthttp.ResponseHeader).Header()
	m.Run()
}

// simulate is memnet.Simulate for a test whose servers listen on testNet.
func simulate(t *testing.T, test func(*testing.T)) {
	memnet.Simulate(t, func(t *testing.T) {
		simulated.Store(t, true)
		test(t)
	})
}

// simulateAndRepeat is simulate for a test of how connections end. With the tag slow, it first runs the test alone on real sockets,
// so that testNet cannot hide a difference to the kernel.
func simulateAndRepeat(t *testing.T, test func(*testing.T)) {
	if fulltest.Timed() {
		t.Run("real time", test)
	}
	simulate(t, test)
}

func isSimulated(t testing.TB) bool {
	_, ok := simulated.Load(t)
	return ok
}

// listen returns a listener on a free port. For a test in virtual time, it is on testNet.
func listen(t testing.TB) net.Listener {
	t.Helper()
	listen, addr := net.Listen, "127.0.0.1:0"
	if isSimulated(t) {
		listen, addr = testNet.Listen, simulatedHost+":0"
	}
	ln, err := listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// connect connects to a listener of listen.
func connect(ctx context.Context, network, addr string) (net.Conn, error) {
	if strings.HasPrefix(addr, simulatedHost+":") {
		return testNet.DialContext(ctx, network, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

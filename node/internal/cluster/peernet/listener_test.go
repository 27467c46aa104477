package peernet_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster/peernet"
)

// A flaky listener fails once, as Linux does if a connection breaks before it is accepted.
type flaky struct {
	net.Listener
	failed atomic.Bool
}

func (f *flaky) Accept() (net.Conn, error) {
	if f.failed.CompareAndSwap(false, true) {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: syscall.EPROTO}
	}
	return f.Listener.Accept()
}

// TestPeerAddressAsServer expects a helpful error, and no retry, if a client uses the peer address as the server.
func TestPeerAddressAsServer(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	alone := func() catalog.ClusterID { return "" }
	keys, err := nodeauth.Load(t.TempDir(), "", alone)
	if err != nil {
		t.Fatal(err)
	}
	p := peernet.NewListener(peernet.Config{Listener: &flaky{Listener: ln}, Cluster: alone, Keys: keys, Logger: slog.New(slog.DiscardHandler)})
	go func() { ended <- p.Run(ctx) }()
	c, err := api.NewClient("http://" + ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Cluster(ctx); !errors.Is(err, api.ErrWrongServer) || !strings.Contains(errmsg.Line(err), ln.Addr().String()+" is a node's peer address") {
		t.Errorf("Cluster at the peer address = %v, want ErrWrongServer that says so", err)
	}
	stop()
	if err := <-ended; err != nil {
		t.Errorf("Run = %v", err)
	}
}

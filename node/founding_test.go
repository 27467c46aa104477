package node

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/datadir"
)

// newChosenFounder prepares a node that expects three nodes, and was killed just after it had been chosen to create the cluster.
func newChosenFounder(t *testing.T) *testNode {
	n := newTestNode(t, "n1")
	n.cfg.GossipAddr, n.cfg.BootstrapExpect = deadAddr(t), 3
	n.cfg.Join = []string{n.cfg.GossipAddr}
	id, err := datadir.Open(n.cfg.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := id.BeginFounding()
	if err := errors.Join(err, id.SetCluster(cluster)); err != nil {
		t.Fatal(err)
	}
	return n
}

// wantFounding expects that the node reports the missing nodes wherever an operator, an orchestrator or a build would look.
func (n *testNode) wantFounding() {
	n.t.Helper()
	const reason = "until the 3 nodes"
	n.holdsRollout(5*time.Second, "bootstrap")
	if status, body := n.get("/readyz?for=ingest"); status != http.StatusServiceUnavailable {
		n.t.Errorf("%s is ready for pushes:\n%s", n.cfg.Name, body)
	}
	_, err := n.ingester.OpenPackage(n.t.Context(), api.OpenRequest{IdempotencyKey: "early", Product: "app", Version: "1"})
	if !errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(errmsg.Line(err), reason) {
		n.t.Errorf("push to %s = %v, want ErrUnavailable with the reason", n.cfg.Name, err)
	}
	if st, err := n.reporter.ClusterStatus(n.t.Context()); err != nil || st.Healthy || !strings.Contains(fmt.Sprint(st.Reasons), reason) {
		n.t.Errorf("status from %s: healthy %t because %q, %v", n.cfg.Name, st.Healthy, st.Reasons, err)
	}
}

// TestNewClusterAwaitsNodes expects no pushes and no rollout until three nodes have joined, even after a restart, but never again later.
func TestNewClusterAwaitsNodes(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		first, second, third := newChosenFounder(t), newTestNode(t, "n2"), newTestNode(t, "n3")
		second.cfg.Join, third.cfg.Join = first.cfg.Join, first.cfg.Join
		first.start()
		first.wantFounding()
		first.stay()
		first.halt()
		first.start()
		second.start()
		first.wantFounding()
		second.wantFounding()

		third.cfg.GossipAddr = deadAddr(t)
		third.cfg.Advertise = strings.Replace(third.cfg.GossipAddr, ":", ":1,2,", 1) // only the gossip port is right
		third.start()
		first.wantFounding()
		if got := first.fsm.MemberCount(); got != 3 {
			t.Fatalf("the cluster has %d members, want 3", got)
		}
		third.halt()
		third.cfg.Advertise = ""
		third.start()
		awaitRollout(time.Minute, first, second, third)
		awaitHealthy(t, first, second, third)

		third.halt()
		first.halt()
		first.start()
		awaitRollout(time.Minute, first)
		first.push("later", breakpad(1, 100))
	})
}

// TestFounderWithFewerNodes expects that a lower --bootstrap-expect completes the cluster, and that the flag then has no effect.
func TestFounderWithFewerNodes(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newChosenFounder(t)
		for _, expect := range []int{1, 3} {
			n.cfg.BootstrapExpect = expect
			n.start()
			awaitRollout(time.Minute, n)
			n.halt()
		}
	})
}

func TestLocalPorts(t *testing.T) {
	for _, tt := range []struct{ advertise, peer, gossip, want string }{
		{"", "127.0.0.1:8481", "127.0.0.1:8482", ""},
		{"localhost", "127.0.0.1:8481", "127.0.0.1:8482", ""},
		{"sym-a", ":8481", "10.0.0.1:8482", ""},
		{"sym-a", "127.0.0.1:8481", "[::1]:8482", ""},
		{"10.0.0.1", ":8481", "localhost:8482", "it advertises 10.0.0.1, but other hosts cannot reach --gossip-addr localhost:8482"},
	} {
		n := &Node{cfg: Config{PeerAddr: tt.peer, GossipAddr: tt.gossip}}
		n.advertise.Host = tt.advertise
		if got := n.localPorts(); got != tt.want {
			t.Errorf("%+v: %q", tt, got)
		}
	}
}

package gossip_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/gossip"
)

func keysOf(t *testing.T, id catalog.NodeID, r nodeauth.Ring) *nodeauth.Keys {
	t.Helper()
	k, err := nodeauth.Load(filepath.Join(t.TempDir(), "security"), id, func() catalog.ClusterID { return clusterA })
	if err == nil {
		err = k.Change(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// patient leaves half a second for the answer to a ping.
const patient = time.Second

// TestSecure: nodes with one key find each other over UDP and TCP. A node with another key or none joins nobody, and is
// told why at once, also if it knows nothing of keys.
func TestSecure(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		ring := nodeauth.Single(nodeauth.NewKey())
		a := start(t, gossip.Config{Self: self(clusterA, nodeA), ProbeInterval: patient, Keys: keysOf(t, nodeA, ring)})
		b := start(t, gossip.Config{Self: self(clusterA, nodeB), ProbeInterval: patient, Keys: keysOf(t, nodeB, ring), Seeds: []string{a.Addr()}})
		a.await(t, "B alive", is(nodeB, gossip.Alive))
		b.await(t, "A alive", is(nodeA, gossip.Alive))
		if err := a.ReachUDP(t.Context(), nodeB, b.Addr()); err != nil {
			t.Errorf("ReachUDP = %v", err)
		}
		for name, keys := range map[string]*nodeauth.Keys{
			"another key": keysOf(t, nodeC, nodeauth.Single(nodeauth.NewKey())),
			"no key":      keysOf(t, nodeC, nodeauth.Single(nodeauth.Plain)),
			"old version": nil,
		} {
			c := start(t, gossip.Config{Self: self(clusterA, nodeC), Keys: keys})
			begun := time.Now()
			_, err := c.Join(t.Context(), []string{a.Addr()})
			if err == nil || !strings.Contains(errmsg.RemedyOf(err).Text, "copy security/cluster.key") || strings.Contains(err.Error(), ": ") {
				t.Errorf("Join with %s: error = %v, want one sentence, and the remedy to copy the key", name, err)
			}
			if isNew := keys == nil; strings.Contains(errmsg.Line(err), "--cluster-key-file") != isNew {
				t.Errorf("Join with %s: error = %s, want --cluster-key-file only for a node without a cluster", name, errmsg.Line(err))
			}
			if took := time.Since(begun); took > 2*time.Second {
				t.Errorf("Join with %s took %s", name, took)
			}
			if err := c.ReachUDP(t.Context(), nodeA, a.Addr()); err == nil {
				t.Errorf("ReachUDP with %s = nil, want an error", name)
			}
			c.stop()
		}
		if is(nodeC, gossip.Alive)(a.Peers()) {
			t.Errorf("A sees %+v, want no node without the key", a.Peers())
		}
	})
}

// TestSecureWhileRunning: nodes change from plain to a key without losing each other, and work with a node that knows
// nothing of keys until they refuse it.
func TestSecureWhileRunning(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		plain := nodeauth.Single(nodeauth.Plain)
		keys := []*nodeauth.Keys{keysOf(t, nodeA, plain), keysOf(t, nodeB, plain)}
		a := start(t, gossip.Config{Self: self(clusterA, nodeA), ProbeInterval: patient, Keys: keys[0]})
		b := start(t, gossip.Config{Self: self(clusterA, nodeB), ProbeInterval: patient, Keys: keys[1], Seeds: []string{a.Addr()}})
		old := start(t, gossip.Config{Self: self(clusterA, nodeC), Seeds: []string{a.Addr()}})
		old.await(t, "A alive", is(nodeA, gossip.Alive))
		b.await(t, "the old node alive", is(nodeC, gossip.Alive))
		old.stop()
		for {
			next, done, err := nodeauth.Next(keys[0].Ring(), []nodeauth.State{keys[1].Ring().State()}, nodeauth.Secure)
			if err != nil {
				t.Fatal(err)
			}
			if done {
				break
			}
			for i, k := range keys {
				if err := k.Change(next); err != nil {
					t.Fatal(err)
				}
				if err := a.ReachUDP(t.Context(), nodeB, b.Addr()); err != nil {
					t.Errorf("UDP after change %d to %s: %v", i, next, err)
				}
				if err := b.ReachTCP(t.Context(), a.Addr()); err != nil {
					t.Errorf("TCP after change %d to %s: %v", i, next, err)
				}
			}
		}
		if !is(nodeB, gossip.Alive)(a.Peers()) || !is(nodeA, gossip.Alive)(b.Peers()) {
			t.Errorf("A sees %+v, B sees %+v, want both alive", a.Peers(), b.Peers())
		}
	})
}

//go:build slow

package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/testenv/memnet"
)

// newFounders prepares k nodes with the same settings, whose join addresses are those of the first three.
func newFounders(t *testing.T, k int) (nodes []*testNode) {
	var addrs []string
	for i := range k {
		n := newTestNode(t, fmt.Sprint("pod-", i))
		n.cfg.GossipAddr, n.cfg.BootstrapExpect, n.cfg.ClusterKey = deadAddr(t), 3, strings.Repeat("17", 32)
		nodes, addrs = append(nodes, n), append(addrs, n.cfg.GossipAddr)
	}
	for _, n := range nodes {
		n.cfg.Join = addrs[:3]
	}
	return nodes
}

// startWithoutFounding starts nodes, and expects that they stay without a cluster.
func startWithoutFounding(t *testing.T, nodes ...*testNode) {
	t.Helper()
	for _, n := range nodes {
		n.start()
	}
	time.Sleep(30 * time.Second)
	for _, n := range nodes {
		if id := n.ClusterID(); id != "" {
			t.Fatalf("%s belongs to cluster %s, want none", n.cfg.Name, id)
		}
	}
}

func TestBootstrap(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := newFounders(t, 4)
		startWithoutFounding(t, nodes[0], nodes[1], nodes[3]) // three empty nodes, but a listed one is missing
		nodes[2].start()
		awaitRollout(40*time.Second, nodes...)
		awaitHealthy(t, nodes...)
		if !nodes[0].settings().Access.API {
			t.Error("the new cluster does not require tokens")
		}
		for _, n := range nodes[:3] {
			n.loseDisk()
		}
		startWithoutFounding(t, nodes[:3]...) // the only member left is not listed
	})
}

// TestBootstrapVariants expects one cluster, which the named node creates.
func TestBootstrapVariants(t *testing.T) {
	omitSelf := func(nodes []*testNode) {
		for _, n := range nodes {
			n.cfg.Join = slices.DeleteFunc(slices.Clone(n.cfg.Join), func(addr string) bool { return addr == n.cfg.GossipAddr })
		}
	}
	for _, tt := range []struct {
		name    string
		nodes   int
		prepare func([]*testNode)
		founder string
	}{
		{"lists omit the node itself", 3, omitSelf, "pod-0"},
		{"only one node has the flag", 3, func(nodes []*testNode) {
			omitSelf(nodes)
			nodes[0].cfg.BootstrapExpect, nodes[1].cfg.BootstrapExpect = 0, 0
		}, "pod-2"},
		{"an unlisted node sorts first", 4, func(nodes []*testNode) { nodes[3].cfg.Name = "extra" }, "pod-0"},
		{"the first node is replaced under another name", 3, func(nodes []*testNode) {
			startWithoutFounding(nodes[0].t, nodes[0], nodes[1])
			nodes[0].loseDisk()
			nodes[0].cfg.Name = "pod-9"
		}, "pod-1"},
		{"one node had --restore-from", 3, func(nodes []*testNode) {
			nodes[2].cfg.BootstrapRestore = true
			startWithoutFounding(nodes[0].t, nodes...)
			for _, n := range nodes {
				if _, body := n.get("/readyz"); !strings.Contains(string(body), "--restore-from") {
					n.t.Errorf("%s does not report the conflict:\n%s", n.cfg.Name, body)
				}
			}
			nodes[2].halt()
			nodes[2].cfg.BootstrapRestore = false
		}, "pod-0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				nodes := newFounders(t, tt.nodes)
				tt.prepare(nodes)
				for _, n := range nodes {
					if n.stop == nil {
						n.start()
					}
				}
				awaitRollout(time.Minute, nodes...)
				awaitHealthy(t, nodes...)
				for _, n := range nodes {
					if created := strings.Contains(n.log.tail(1<<20), "creating a cluster"); created != (n.cfg.Name == tt.founder) {
						t.Errorf("%s has created a cluster: %t", n.cfg.Name, created)
					}
				}
			})
		})
	}
}

func TestBootstrapRestore(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := newFounders(t, 3)
		for _, n := range nodes {
			n.cfg.BootstrapRestore = true
			n.start()
		}
		wantError(t, "the first node", nodes[0].ends(time.Minute), ErrRestoreNeeded)
		nodes[1].holdsRollout(35*time.Second, "member")
		nodes[2].holdsRollout(time.Second, "member")
	})
}

package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/testenv/memnet"
)

// TestReplicatingNeedsNoAttention looks at a cluster while the third replica of a file is missing. That is part of every push, and only
// becomes a problem if something keeps the replica from being copied.
func TestReplicatingNeedsNoAttention(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		leader, others, _ := byRole(t, nodes)
		wantAttention := func(when string, want bool) {
			t.Helper()
			st := leader.confirmed()
			if st.Healthy || st.Replicating == want {
				t.Errorf("%s: healthy %t, replicating %t: %q", when, st.Healthy, st.Replicating, st.Reasons)
			}
			_, cluster := leader.get("/ui/cluster")
			if got := strings.Contains(string(cluster), "needs attention"); got != want {
				t.Errorf("%s: the Cluster page asks for attention: %t, want %t", when, got, want)
			}
			_, overview := leader.get("/ui/")
			if got := strings.Contains(string(overview), `<h3><a href="/ui/cluster">`); got != want {
				t.Errorf("%s: the Overview page lists a cluster problem: %t, want %t", when, got, want)
			}
		}

		for _, n := range leader.confirmed().Nodes {
			if n.LastContact != 0 {
				t.Errorf("%s has just responded, but was last seen %d ms ago", n.Name, n.LastContact)
			}
		}

		f := breakpad(1, 500)
		order := leader.repl.Placement().Order(f.digest())
		late := slices.MaxFunc(others, func(a, b *testNode) int { return slices.Index(order, a.id.Node) - slices.Index(order, b.id.Node) })
		late.logDisk.stall(12 * time.Second) // it isn't asked for the second replica, and doesn't learn that it should fetch the third
		if err := leader.upload(leader.open("first", f), f); err != nil {
			t.Fatal(err)
		}
		eventually(t, time.Minute, func() bool { return leader.confirmed().Under == 1 }, func() string { return "the file is not recorded" })
		wantAttention("during a push", false)
		leader.setRepairPaused(true)
		time.Sleep(8 * time.Second) // the pages cache the status
		wantAttention("while repair is paused", true)
		leader.setRepairPaused(false)
		awaitHealthy(t, nodes...)
		late.halt()
		time.Sleep(10 * time.Second)
		wantAttention("while a node is down", true)
	})
}

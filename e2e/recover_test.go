//go:build linux && slow

package e2e

import (
	"fmt"
	"os"
	"testing"

	"symkeep/internal/api"
)

// TestRecoverLostQuorum loses two of three nodes, and the disk of one of them. It recovers the cluster from the third node,
// which lacks a package because it was down during that push. The node that still has its disk returns later with a
// different log, and must replace its catalog with the survivor's.
func TestRecoverLostQuorum(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	first := mustPush(t, urls(c.nodes...), "first", makePackage(t, c.dir, "first"))
	c.waitHealthy(3) // a push waits for two copies only, and the survivor needs its own
	survivor, back, gone := c.nodes[0], c.nodes[1], c.nodes[2]
	mustRun(t, 4, "in use", "cluster", "recover", "--data-dir", survivor.dir)
	survivor.kill()
	lost := mustPush(t, urls(back, gone), "lost", makePackage(t, c.dir, "lost")) // the survivor never hears of it
	gone.kill()
	back.kill()
	if err := os.RemoveAll(gone.dir); err != nil {
		t.Fatal(err)
	}
	mustRun(t, 2, "will become non-voters: n2 (", "cluster", "recover", "--data-dir", survivor.dir)
	var p api.RecoverPlan
	runJSON(t, 0, &p, "cluster", "recover", "--data-dir", survivor.dir, "--yes")
	if !p.Done || p.Name != "n1" || len(p.Voters) != 3 || p.GoesOn <= p.LastIndex {
		t.Errorf("cluster recover = %+v", p)
	}
	mustRun(t, 0, "", "fsck", "--data-dir", survivor.dir)
	survivor.start()
	eventually(t, "the survivor leads", func() error {
		st, err := survivor.status()
		if err == nil && st.Leader != p.Node {
			err = fmt.Errorf("leader %q: %v", st.Leader, st.Reasons)
		}
		return err
	})
	checkServed(t, keysOf(t, first), survivor)
	checkMiss(t, survivor) // although it has no other catalog to compare with

	back.start()
	eventually(t, "the other survivor has caught up", func() error {
		st, err := survivor.status()
		if err != nil {
			return err
		}
		for _, n := range st.Nodes {
			if n.Name == back.name && n.State == "alive" && n.AppliedIndex > p.GoesOn { // a second vote comes with the third member
				return nil
			}
		}
		return fmt.Errorf("nodes %+v", st.Nodes)
	})
	for path := range keysOf(t, lost) {
		for _, n := range []*node{survivor, back} { // one catalog, the survivor's
			if code, _ := get(t, n, path); code != 404 {
				t.Errorf("%s: GET %s of a package that was lost: status %d, want 404", n.name, path, code)
			}
		}
	}
	second := mustPush(t, urls(back), "second", makePackage(t, c.dir, "second"))
	checkServed(t, keysOf(t, first, second), survivor, back)
	eventually(t, "the lost member removed", func() error {
		r := symkeep(t, "cluster", "remove", gone.name, "--yes", "--force", "--server", survivor.url())
		if r.code != 0 {
			return fmt.Errorf("exit status %d: %s", r.code, r.stderr)
		}
		return nil
	})
	c.waitHealthy(2)
	survivor.stop()
	back.kill()
	back.start() // on what it was sent
	survivor.start()
	c.waitHealthy(2)
	checkServed(t, keysOf(t, first, second), survivor, back)
	noPanics(t, c)
}

//go:build linux && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestMembership(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	first := c.nodes[0]
	res := mustPush(t, urls(c.nodes...), "before", makePackage(t, c.dir, "before"))
	keys := keysOf(t, res)

	// A fresh node waits, answers no debugger, and joins when it is told to.
	fresh := c.add("n4", "--new-cluster=false")
	fresh.start()
	if err := wantReset(fresh); err != nil {
		t.Errorf("node without a cluster: %v", err)
	}
	mustRun(t, 4, "", "push", "--server", fresh.url(), "--timeout", "2s", "--product", "p", "--version", "1", filepath.Join(c.dir, "before"))
	mustRun(t, 0, "", "cluster", "join", first.gossip, "--server", fresh.url())
	c.waitHealthy(4)
	checkServed(t, keys, fresh)
	checkMiss(t, fresh)
	mustRun(t, 1, "belongs to cluster", "cluster", "join", first.gossip, "--server", fresh.url())

	// A name that belongs to a living member is refused.
	twin := c.add("n4", "--join", first.gossip)
	twin.dir += "-twin"
	twin.logPath += "-twin"
	twin.start()
	eventually(t, "the refusal in the twin's log", func() error {
		if log := twin.log(t); !strings.Contains(log, "which is alive") || !strings.Contains(log, `remedy="start the node with a different --name`) {
			return fmt.Errorf("log: %s", tail([]byte(log), 500))
		}
		return nil
	})
	twin.kill()

	// Removing a living member wants --force; leaving does not.
	mustRun(t, 2, "--yes", "cluster", "remove", "n4", "--server", first.url())
	mustRun(t, 1, "alive", "cluster", "remove", "n4", "--yes", "--server", first.url())
	if ok, err := first.isMember("n4"); !ok || err != nil {
		t.Errorf("n4 is a member: %v, %v, want it to be after a refused removal", ok, err)
	}
	mustRun(t, 0, "", "cluster", "leave", "--yes", "--server", fresh.url())
	eventually(t, "n4 gone", func() error {
		ok, err := first.isMember("n4")
		if err == nil && ok {
			err = fmt.Errorf("still a member")
		}
		return err
	})
	fresh.kill()
	c.waitHealthy(3)

	// A dead member can be removed, and comes back empty.
	gone := c.others(c.leader())[0]
	gone.kill()
	rest := c.running()
	eventually(t, gone.name+" found dead and removed", func() error {
		r := symkeep(t, "cluster", "remove", gone.name, "--yes", "--server", urls(rest...))
		if r.code != 0 {
			return fmt.Errorf("exit status %d: %s", r.code, r.stderr)
		}
		return nil
	})
	if err := os.RemoveAll(gone.dir); err != nil {
		t.Fatal(err)
	}
	gone.flags = []string{"--join", rest[0].gossip}
	gone.start()
	c.waitHealthy(3)
	checkServed(t, keys, gone)

	// The leader leaves: another one leads, nothing is lost.
	leader := c.leader()
	mustRun(t, 0, "", "cluster", "leave", "--yes", "--server", leader.url())
	leader.kill()
	c.waitHealthy(2)
	mustPush(t, urls(c.running()...), "after", makePackage(t, c.dir, "after"))
	checkServed(t, keys, c.running()...)
	noPanics(t, c)
}

// TestMovedNodes starts nodes again at other addresses.
func TestMovedNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	res := mustPush(t, urls(c.nodes...), "p", makePackage(t, c.dir, "moved"))
	move := func(n *node) {
		n.http, n.peer, n.gossip = freeAddr(t), freeAddr(t), freeAddr(t)
	}
	for _, n := range []*node{c.others(c.leader())[0], c.leader()} {
		n.kill()
		move(n)
		begun := time.Now()
		n.start()
		c.waitHealthy(3)
		// If the moved node wins the election, the cluster is healthy before the catalog has its new addresses.
		eventually(t, n.name+" is listed at its new addresses", func() error {
			st, err := c.others(n)[0].status()
			for _, s := range st.Nodes {
				if s.Name == n.name && (s.HTTPAddr != n.http || s.PeerAddr != n.peer || s.GossipAddr != n.gossip) {
					return fmt.Errorf("listed at %s %s %s, want %s %s %s", s.HTTPAddr, s.PeerAddr, s.GossipAddr, n.http, n.peer, n.gossip)
				}
			}
			return err
		})
		t.Logf("%s followed to its new addresses in %v", n.name, time.Since(begun).Round(10*time.Millisecond))
		checkServed(t, keysOf(t, res), c.nodes...)
	}
	mustPush(t, c.nodes[0].url(), "p", makePackage(t, c.dir, "moved2"))
}

//go:build linux && upgrade && slow

// This file is for scripts/upgrade-check.sh, which builds the previous release.

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"symkeep/raftfsm"
)

// TestRefusalToMix runs the previous release at level 19, which that release doesn't raise. This version must refuse to run next to it
// until an operator has raised the cluster.
func TestRefusalToMix(t *testing.T) {
	old := os.Getenv("SYMKEEP_OLD_BIN")
	if old == "" {
		t.Fatal("SYMKEEP_OLD_BIN is not set: run scripts/upgrade-check.sh")
	}
	if !inOwnNetwork(t) {
		return
	}
	const oldLevel = 19
	c := newReleasedCluster(t, releaseOf("7b5519f"))
	c.bin = old
	members := c.startMembers()
	others, upgraded := members[:2], members[2]
	c.waitLevel(upgraded, oldLevel)
	eventually(t, "the catalog has the new addresses", func() error { return c.listsAddresses(upgraded, members) })

	upgraded.stop()
	before := listFiles(t, upgraded.dir)
	upgraded.bin = bin
	upgraded.launch()
	wantRefusal(t, upgraded, "was left unchanged")
	if after := listFiles(t, upgraded.dir); after != before {
		t.Errorf("the data directory has changed from\n%s\nto\n%s", before, after)
	}

	joiner := c.add("n4", "--join", others[0].gossip, "--cluster-key-file", others[0].dir+"/security/cluster.key")
	joiner.bin = bin
	joiner.launch()
	wantRefusal(t, joiner, "an older version leads the cluster")

	// This time, the node starts while the others are down.
	for _, n := range others {
		n.stop()
	}
	upgraded.start()
	for _, n := range others {
		n.start()
	}
	wantRefusal(t, upgraded, "shutting down")

	upgraded.bin = old
	upgraded.start()
	c.verify(oldLevel, members...)
	if err := c.listsAddresses(upgraded, members); err != nil {
		t.Error(err)
	}

	// A node that has only missed the raise may be upgraded, and the cluster then stays at the previous level.
	upgraded.stop()
	lagging := upgraded.dir + "-lagging"
	mustCommand(t, "cp", "-a", upgraded.dir, lagging)
	upgraded.start()
	eventually(t, "the previous release raises the level", func() error {
		if r := command(t, old, "cluster", "feature", "raise", "--server", others[0].url()); r.code != 0 {
			return fmt.Errorf("exit status %d: %s", r.code, r.stderr)
		}
		return nil
	})
	upgraded.stop()
	c.pushNew(others[0]) // so there is a leader, and the raise is committed without the third node
	upgraded.dir, upgraded.bin = lagging, bin
	upgraded.start()
	c.verify(raftfsm.PreviousFeature, members...)
	c.stopAndCheck(members...)
}

// listsAddresses returns an error unless the catalog of a node has exactly these members, at their present addresses.
func (c *releasedCluster) listsAddresses(n *node, members []*node) error {
	table := c.run(n, "cluster", "members", "--json")
	for _, m := range members {
		if !strings.Contains(table, `"`+m.peer+`"`) {
			return fmt.Errorf("%s is not at %s: %s", m.name, m.peer, table)
		}
	}
	if count := strings.Count(table, `"peer_addr"`); count != len(members) {
		return fmt.Errorf("%d members, want %d", count, len(members))
	}
	return nil
}

// wantRefusal waits until a node exits, and empties its log.
func wantRefusal(t *testing.T, n *node, says string) {
	t.Helper()
	awaitProcess(t, n.name+" refuses to mix", []*node{n}, hasEnded)
	log, err := os.ReadFile(n.logPath)
	if err != nil {
		t.Fatal(err)
	}
	hasRemedy := strings.Contains(string(log), "at level 19\nhint: stop all nodes") && strings.Contains(string(log), "`symkeep cluster feature raise` to reach level 20")
	if status := n.cmd.ProcessState.ExitCode(); status != 1 || !hasRemedy || !strings.Contains(string(log), says) {
		t.Fatalf("%s exited with %d, want 1, the remedy and %q", n.name, status, says)
	}
	n.kill()
	if err := os.Truncate(n.logPath, 0); err != nil {
		t.Fatal(err)
	}
}

// listFiles describes everything below a directory, with the modes, times and contents.
func listFiles(t *testing.T, dir string) string {
	return mustCommand(t, "find", dir, "-printf", "%p %m %T@\n", "-type", "f", "-exec", "sha256sum", "{}", ";")
}

func mustCommand(t *testing.T, name string, args ...string) string {
	t.Helper()
	r := command(t, name, args...)
	if r.code != 0 {
		t.Fatalf("%s %q: exit status %d: %s", name, args, r.code, r.stderr)
	}
	return r.stdout
}

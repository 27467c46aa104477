//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/catalog"
)

// TestForeignCluster lets a node of another cluster gossip with this one.
func TestForeignCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	other := newCluster(t, 1, nil)
	foreign := other.nodes[0]
	theirs := mustPush(t, foreign.url(), "theirs", makePackage(t, other.dir, "theirs"))
	foreign.stop()
	foreign.name = "stranger"
	foreign.flags = []string{"--join", n.gossip}
	foreign.start()
	eventually(t, "the stranger leads its own cluster again", func() error {
		st, err := foreign.status()
		if err == nil && st.Leader == "" {
			err = fmt.Errorf("no leader: %v", st.Reasons)
		}
		return err
	})
	if ok, err := n.isMember("stranger"); ok || err != nil {
		t.Errorf("a node of another cluster is a member: %v, %v", ok, err)
	}
	mustRun(t, 1, "belongs to cluster", "cluster", "join", n.gossip, "--server", foreign.url())
	r := mustRun(t, 1, "but the push started in cluster", "push", "--server", urls(n, foreign), "--product", "p", "--version", "1", makePackage(t, c.dir, "both"))
	if strings.Contains(r.stdout, string(catalog.Good)) {
		t.Errorf("push to two clusters: %s", r.stdout)
	}
	ours := mustPush(t, n.url(), "ours", makePackage(t, c.dir, "ours"))
	checkServed(t, keysOf(t, ours), n)
	checkServed(t, keysOf(t, theirs), foreign)
	for path := range keysOf(t, theirs) {
		if code, _ := get(t, n, path); code != 404 {
			t.Errorf("GET %s of the other cluster's file: status %d, want 404", path, code)
		}
	}
	noPanics(t, c)
	noPanics(t, other)
}

// isMember reports whether a running node sees a member of that name.
func (n *node) isMember(name string) (bool, error) {
	st, err := n.status()
	for _, s := range st.Nodes {
		if s.Name == name {
			return true, err
		}
	}
	return false, err
}

//go:build linux && upgrade

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/tooltest"
)

// mixedPinsScript pins, checks and deletes, and uses everything that feature level 21 would store. $P makes the products unique. Old and
// new nodes refuse different requests, which the steps with "|| true" allow.
const mixedPinsScript = `
	job() { # commit, name, flags
		commit=$1 name=$2; shift 2
		echo "char *id = \"$P $commit $name\"; int f(void) { return 1; }" | gcc -g -shared -fPIC -Wl,--build-id -xc - -o $name-$commit.so
		id=$(symkeep push --quiet --json --product $P-$name --version 1.0 --label commit=$commit$commit$commit "$@" $name-$commit.so | jq -r .package)
	}
	job a engine; job b engine
	job a game; first=$id; symkeep release check $P-game 1.0 game-a.so engine-a.so
	job b game --tag 1.0; symkeep release check $P-game 1.0 game-a.so engine-a.so engine-b.so || true
	symkeep package unpin $id || true
	symkeep package purge $first --yes || true
	symkeep package unpin $first; symkeep package purge $first --yes
	job a tool --tag nightly; symkeep package delete $id || true
	job a shop --tag v1.0; tagged=$id; job b shop --tag latest; job c shop
	symkeep package pin $P-shop 1.0 --commit ccc
	symkeep package unpin $tagged; symkeep package pin $tagged
	job a till; symkeep package pin $P-till 1.0; symkeep package unpin $id
	git init -q; git -c user.name=dev -c user.email=dev@example.org commit -q --allow-empty -m one; git tag nightly; git tag v1.0
	job a desk; symkeep package unpin $id; symkeep package delete $id; symkeep package undelete $id
	echo "int $P;" | gcc -shared -fPIC -Wl,--build-id -xc - -o plain.so; symkeep push --product $P-plain --version 1.0 plain.so || true
	symkeep retention set --pin-tags '*, !*nightly*' || true
	symkeep retention set "product=$P-* days=30"
`

// TestRollingUpgradeOfPins lets each version lead a mixed cluster, sends requests to both, and compares the catalogs of all nodes.
func TestRollingUpgradeOfPins(t *testing.T) {
	tooltest.Need(t, "gcc")
	tooltest.Need(t, "jq")
	old := os.Getenv("SYMKEEP_OLD_BIN")
	c := &cluster{t: t, dir: diskDir(t)}
	first := c.add("n1")
	first.bin = old
	first.start()
	c.waitHealthy(1)
	second, third := c.add("n2", "--join", first.gossip), c.add("n3", "--join", first.gossip)
	second.start()
	third.start()
	c.waitHealthy(3)

	run := func(n *node, script string, texts ...string) {
		t.Helper()
		buildShell{t, t.TempDir(), n.url()}.want(0, "BIN="+cmp.Or(n.bin, bin)+"\n"+script, texts...)
	}
	run(first, "build kept 1 --tag kept-1")
	for i, leader := range []*node{first, second} {
		run(leader, "symkeep cluster transfer-leader "+leader.name)
		if c.leader() != leader {
			t.Fatalf("%s is not the leader", leader.name)
		}
		for j, entry := range []*node{first, second} {
			run(entry, fmt.Sprintf("P=p%d%d\n%s", i, j, mixedPinsScript))
		}
		c.wantSameCatalogs()
	}
	run(second, `build engine 1; build game 1 --tag v1; symkeep release check game 1 game-1.so engine-1.so
		symkeep package delete $(symkeep package list --product engine --json | jq -r .id) || echo status $?`, "symkeep package unpin", "status 1")
	run(second, "symkeep retention set --pin-tags 'release-*'; symkeep package show kept 1", "pinned by its tag kept-1")
	c.wantSameCatalogs()

	first.stop()
	first.bin = bin
	first.start()
	c.waitHealthy(3)
	run(first, "symkeep cluster feature raise; symkeep package show kept 1", "pinned by its tag kept-1")
	run(first, "symkeep retention set --unpin-other-tags || echo status $?", "would unpin", "kept-1", "status 2")
	run(first, "symkeep retention set --unpin-other-tags --yes >/dev/null; symkeep package show kept 1", "!pinned by")
	c.wantSameCatalogs()
}

// wantSameCatalogs restarts the last node, which makes all members compute a digest of their rows, and compares these.
func (c *cluster) wantSameCatalogs() {
	c.t.Helper()
	last := c.nodes[len(c.nodes)-1]
	status, err := c.leader().status()
	if err != nil {
		c.t.Fatal(err)
	}
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: func() catalog.ClusterID { return status.ClusterID }})
	before, err := peers.Status(c.t.Context(), c.leader().peer)
	if err != nil {
		c.t.Fatal(err)
	}
	last.stop()
	last.start()
	c.waitHealthy(len(c.nodes))
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) {
		var digests []peerapi.CatalogHash
		for _, n := range c.nodes {
			s, err := peers.Status(c.t.Context(), n.peer)
			if err == nil && len(s.Contents) > 0 && s.Contents[0].Index > before.AppliedIndex {
				digests = append(digests, s.Contents[0])
			}
		}
		isOtherIndex := func(d peerapi.CatalogHash) bool { return d.Index != digests[0].Index }
		if len(digests) < len(c.nodes) || slices.ContainsFunc(digests, isOtherIndex) {
			continue
		}
		if len(slices.Compact(digests)) > 1 {
			c.t.Fatalf("the catalogs differ: %v", digests)
		}
		return
	}
	c.t.Fatal("the nodes did not compute digests at the same log index")
}

//go:build linux

package e2e

import (
	"fmt"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
)

// packagesOf returns how many packages a status counts, and how many of them are
// good.
func packagesOf(st api.ClusterStatus) (all, good int) {
	for state, n := range st.Packages {
		all += n
		if state == string(catalog.StateGood) {
			good += n
		}
	}
	return all, good
}

func TestKillLeaderDuringPushes(t *testing.T) {
	t.Parallel()
	const pushes = 10
	c := newCluster(t, 3, nil)
	dirs, running := make([]string, pushes), make([]*pushing, pushes)
	for i := range dirs {
		dirs[i] = makePackage(t, c.dir, fmt.Sprintf("part%d", i))
	}
	leader := c.leader()
	rest := c.others(leader)
	g := newGate(t, rest[0].http)
	g.open(32 << 10) // stops the first push within its upload, so that at least one push runs when the leader dies
	for i := range running {
		servers := urls(rest[i%2], rest[1-i%2])
		if i == 0 {
			servers = g.url()
		}
		running[i] = startPush(t, servers, fmt.Sprintf("part%d", i), dirs[i])
	}
	judged := 0
	eventually(t, "some of the packages good", func() error {
		st, err := rest[0].status()
		if err != nil {
			return err
		}
		all, good := packagesOf(st)
		if judged = good; good < 2 {
			return fmt.Errorf("%d packages, %d good", all, good)
		}
		return nil
	})
	leader.kill()
	g.release()
	t.Logf("killed the leader %s with %d of %d packages judged", leader.name, judged, pushes)
	if judged == pushes {
		t.Errorf("every package was judged before the kill")
	}

	var results []api.Result
	first := 0
	for i, p := range running {
		r := p.wait(t)
		if r.code == 0 {
			first++
			results = append(results, good(t, r))
			continue
		}
		t.Logf("push %d: exit status %d: %s", i, r.code, tail([]byte(r.stderr), 300))
		results = append(results, mustPush(t, urls(rest...), fmt.Sprintf("part%d", i), dirs[i]))
	}
	keys := keysOf(t, results...)
	checkServed(t, keys, rest...)
	leader.start()
	c.waitHealthy(3)
	checkServed(t, keys, c.nodes...)
	t.Logf("%d pushes: %d good at the first try, %d after reruns; %d keys x %d nodes identical",
		pushes, first, len(results), len(keys), len(c.nodes))
}

func TestReadYourUpload(t *testing.T) {
	t.Parallel()
	pushes := fulltest.Rounds(6, 20)
	c := newCluster(t, 3, nil)
	for i := range pushes {
		name := fmt.Sprintf("read%d", i)
		made := makeSym(t, c.dir, name, 0)
		for _, n := range c.nodes { // leases on the miss of this very key, held by everyone
			checkMiss(t, n)
		}
		res := mustPush(t, c.nodes[i%3].url(), name, made.path)
		checkServed(t, keysOf(t, res), c.nodes...)
		if t.Failed() {
			t.Fatalf("push %d: good, but not served everywhere", i)
		}
	}
	t.Logf("%d pushes, each served by all nodes at the first try", pushes)
}

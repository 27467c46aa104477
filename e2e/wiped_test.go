//go:build linux && slow

package e2e

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/api"
)

func TestWipedFollower(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	var results []api.Result
	for i := range 5 {
		name := fmt.Sprintf("wipe%d", i)
		results = append(results, mustPush(t, urls(c.nodes[i%3]), name, makePackage(t, c.dir, name)))
	}
	large := int64(128 << 20)
	if long() {
		large = 2 << 30
	}
	dir, _ := makeIncompressible(t, c.dir, "wipe-large", large)
	results = append(results, mustPush(t, urls(c.nodes...), "wipe-large", dir))
	keys := keysOf(t, results...)
	c.waitHealthy(3)

	victim := c.others(c.leader())[0]
	rest := c.others(victim)
	victim.kill()
	if err := os.RemoveAll(victim.dir); err != nil {
		t.Fatal(err)
	}
	if long() {
		syscall.Sync() // so that earlier writes do not slow down the repair
	}
	wiped := time.Now()
	victim.flags = []string{"--join", rest[0].gossip + "," + rest[1].gossip}
	victim.start()
	steps := watchMissing(t, rest[0], victim)
	took := time.Since(wiped)
	c.waitHealthy(3)
	t.Logf("%s whole again %v after the wipe; bytes missing on the way: %v", victim.name, took.Round(10*time.Millisecond), steps)
	if len(steps) == 0 {
		t.Errorf("cluster status never told what %s misses", victim.name)
	}
	for _, n := range rest {
		n.kill()
	}
	checkServed(t, keys, victim)
	for range 3 {
		if err := wantReset(victim); err != nil {
			t.Errorf("%s without a quorum: %v", victim.name, err)
		}
	}
	checkServed(t, keys, victim) // the breaker of misses does not touch hits
	for _, n := range rest {
		n.start()
	}
	c.waitHealthy(3)
	for _, n := range c.nodes {
		checkMiss(t, n)
	}
	t.Logf("%d keys identical from %s alone", len(keys), victim.name)
}

// watchMissing waits until a node that came back empty holds everything and the
// cluster is healthy, and returns the bytes it missed, each time they were fewer.
func watchMissing(t testing.TB, asked, victim *node) (steps []int64) {
	t.Helper()
	eventually(t, victim.name+" is whole again", func() error {
		st, err := asked.status()
		if err != nil {
			return err
		}
		for _, s := range st.Nodes {
			if s.Name == victim.name && s.MissBytes > 0 && (len(steps) == 0 || s.MissBytes < steps[len(steps)-1]) {
				steps = append(steps, s.MissBytes)
			}
		}
		if !st.Healthy {
			return fmt.Errorf("%v", st.Reasons)
		}
		return nil
	})
	return steps
}

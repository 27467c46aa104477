//go:build linux && slow

package e2e

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"symkeep/internal/api"
)

func TestRestarts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	var results []api.Result
	for i := range 3 {
		name := fmt.Sprintf("restart%d", i)
		results = append(results, mustPush(t, urls(c.nodes[i]), name, makePackage(t, c.dir, name)))
	}
	keys := keysOf(t, results...)
	for i, n := range c.nodes {
		n.kill()
		name := fmt.Sprintf("away%d", i)
		r := mustPush(t, urls(c.running()...), name, makePackage(t, c.dir, name))
		maps.Copy(keys, keysOf(t, r))
		checkServed(t, keys, c.running()...)
		n.start()
		c.waitHealthy(3)
		checkServed(t, keys, n)
	}
	for _, n := range c.nodes {
		n.kill()
	}
	down := time.Now()
	for _, n := range c.nodes {
		n.start()
	}
	c.waitHealthy(3)
	t.Logf("healthy %v after all three were killed", time.Since(down).Round(10*time.Millisecond))
	checkServed(t, keys, c.nodes...)
	for _, n := range c.nodes {
		checkMiss(t, n)
	}
	for _, n := range c.nodes { // not waiting for the one before: for a while nobody may be able to vouch for a miss
		n.stop()
		n.start()
	}
	c.waitHealthy(3)
	checkServed(t, keys, c.nodes...)
	for _, n := range c.nodes {
		checkMiss(t, n)
	}
}

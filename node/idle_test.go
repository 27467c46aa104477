package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// TestIdleSingleNode expects that an idle node rarely writes, and that neither its clock nor a push can tell.
func TestIdleSingleNode(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		time.Sleep(10 * time.Second)
		n.setRepairPaused(false) // any command brings the clock up to date
		zero := time.Now().Add(-time.Duration(n.fsm.ClusterTime()) * time.Millisecond)
		wantClock := func(when string, clock catalog.ClusterTime, at time.Time, tolerance time.Duration) {
			t.Helper()
			if lag := at.Sub(zero) - time.Duration(clock)*time.Millisecond; lag.Abs() > tolerance {
				t.Errorf("%s, cluster time is %s behind, want at most %s", when, lag, tolerance)
			}
		}

		time.Sleep(10 * time.Second)
		const idleFor = 130
		firstIndex, probes := n.fsm.AppliedIndex(), 0
		for range idleFor {
			time.Sleep(time.Second)
			if n.removeDiskProbe() {
				probes++
			}
			wantClock("while the node is idle", n.fsm.ClusterTime(), time.Now(), 61*time.Second)
		}
		if commands := n.fsm.AppliedIndex() - firstIndex; commands > 3 || probes > 10 || probes == 0 {
			t.Errorf("%d commands and %d test writes in %d idle seconds, want at most 3, and 1 to 10", commands, probes, idleFor)
		}

		if n.get("/readyz?for=ingest"); !n.removeDiskProbe() {
			t.Error("the node reports that it is ready for a push without testing its disk")
		}
		f := breakpad(1, 500)
		id := n.open("first", f)
		p, err := n.fsm.Package(id)
		if err != nil {
			t.Fatal(err)
		}
		wantClock("in a new package", p.Lease-catalog.ClusterTime(catalog.PackageLease.Milliseconds()), time.Now(), time.Second)
		for range 20 { // a long upload sends no commands
			time.Sleep(1100 * time.Millisecond)
			wantClock("during a push", n.fsm.ClusterTime(), time.Now(), 2*time.Second)
			if !n.removeDiskProbe() {
				t.Fatal("the disk is not tested every second during a push")
			}
		}
		n.finish(id, f)

		time.Sleep(25 * time.Second)
		stopped := time.Now()
		n.halt()
		n.start()
		wantClock("after a restart", n.fsm.ClusterTime(), stopped, 2*time.Second)
	})
}

// removeDiskProbe reports whether the node has tested its disk since the last call.
func (n *testNode) removeDiskProbe() bool {
	return os.Remove(filepath.Join(n.raftDir(), "probe")) == nil
}

package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/health"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// TestNoStorage expects that all reports say that packages cannot be pushed, and why, if there is a leader but only one
// member can store copies.
func TestNoStorage(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		leader, others := leaderOf(t, nodes...)
		ready := func() string { return fmt.Sprint(leader.reporter.Ready(t.Context(), health.ForIngest)) }
		if got := ready(); strings.Contains(got, "cannot be pushed") {
			t.Fatalf("readiness of two nodes = %s", got)
		}
		others[0].halt()
		why := "only " + leader.cfg.Name + " can store them, because " + others[0].cfg.Name + " is "
		st, err := leader.reporter.ClusterStatus(t.Context())
		if got := strings.Join(st.Reasons, "\n"); err != nil || st.Leader == "" || !strings.Contains(got, why) {
			t.Errorf("status = %v, %s, want %q", err, got, why)
		}
		report, err := leader.reporter.CheckCluster(t.Context())
		if got := fmt.Sprint(report.Checks); err != nil || !strings.Contains(got, why) || strings.Contains(got, "package purge") {
			t.Errorf("check = %v, %s, want %q", err, got, why)
		}
		if got := ready(); !strings.Contains(got, why) {
			t.Errorf("readiness = %s, want %q", got, why)
		}
		f := breakpad(1, 100)
		why += "not responding; bring the other members back online"
		if err := leader.upload(leader.open("a", f), f); err == nil || !strings.HasSuffix(errmsg.Line(err), why) {
			t.Errorf("a push = %v, want %q", err, why)
		}
	})
}

// TestLostDeleted expects that a lost blob no longer makes the cluster unhealthy when the packages that need it are deleted.
func TestLostDeleted(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		f := breakpad(1, 100)
		id := n.push("lost", f)
		n.push("other", breakpad(2, 100))
		if err := n.blobs.Quarantine(f.digest(), "lost"); err != nil {
			t.Fatal(err)
		}
		if _, err := n.leader.Propose(t.Context(), raftfsm.DropHolders{Node: n.id.Node, Digests: []catalog.Digest{f.digest()}}); err != nil {
			t.Fatal(err)
		}
		isLost := func(when string) {
			t.Helper()
			eventually(t, 5*time.Second, func() bool {
				st := n.confirmed()
				return st.Lost == 1 && st.Under == 1 && !st.Healthy
			}, func() string { return fmt.Sprintf("%s: status = %+v, want one lost blob", when, n.confirmed()) })
		}
		isLost("a package needs the blob")
		if err := n.c.Delete(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		awaitHealthy(t, n)
		if r, err := n.reporter.CheckCluster(t.Context()); err != nil || slices.ContainsFunc(r.Checks, func(c api.CheckResult) bool { return c.Check == "copies" && c.Level == api.CheckError }) {
			t.Errorf("CheckCluster = %+v, %v, want no error about copies", r, err)
		}
		if err := n.c.Undelete(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		isLost("the package is back")
	})
}

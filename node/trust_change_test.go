package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
)

// TestSecureRunningCluster gives a running cluster a key, removes the key, adds a key for good, and replaces it. Meanwhile
// packages are pushed and requested. It expects that no push fails, and that no existing file is reported as missing.
func TestSecureRunningCluster(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes, joiner := startCluster(t, 3), newTestNode(t, "joiner")
		first := breakpad(500, 100)
		nodes[0].push("first", first)
		pause := time.Second // between two pushes; virtual time would stand still without it
		if fulltest.Enabled {
			pause /= 10
		}
		stop, load := make(chan struct{}), sync.WaitGroup{}
		end := sync.OnceFunc(func() { close(stop); load.Wait() })
		t.Cleanup(end)
		for i, n := range nodes[1:] { // the steps stop the first node from time to time
			load.Go(func() {
				for k := uint64(0); ; k++ {
					select {
					case <-stop:
						return
					case <-time.After(pause):
					}
					f := breakpad(1000*uint64(i+1)+k, 100)
					n.push(fmt.Sprint("load ", i, k), f)
					n.serves(f)
					n.serves(first)
				}
			})
		}
		inSteps(t, nodes, []step{
			{"undo", testUndoSecure},
			{"member away", testSecureWaits},
			{"rotate", func(t *testing.T, nodes []*testNode) { testRotate(t, nodes, joiner) }},
		})
		end() // a commit that has counted a copy on a removed member would have to be repeated
		if err := nodes[1].memberChanges.RemoveMember(t.Context(), api.NodeRequest{Node: joiner.cfg.Name, Force: true}); err != nil {
			t.Fatal(err)
		}
		joiner.halt()
		awaitHealthy(t, nodes...)
		for _, n := range nodes {
			n.serves(first)
		}
		testPlainRefused(t, nodes)
	})
}

// changeKeys repeats a request through one node after the other until the goal is reached.
func changeKeys(t *testing.T, nodes []*testNode, goal string) {
	t.Helper()
	var out api.KeysProgress
	var err error
	for end := time.Now().Add(60 * time.Second); !out.Done; time.Sleep(100 * time.Millisecond) {
		for _, n := range nodes {
			if out, err = n.memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: goal}); err != nil || out.Done {
				break
			}
			if goal == api.KeysRotate && len(out.Missing) == 0 {
				goal = api.KeysFinish
			}
		}
		if time.Now().After(end) || err != nil && !strings.Contains(errmsg.Line(err), "unavailable") {
			t.Fatalf("goal %s is not reached: %+v, %v", goal, out, err)
		}
	}
}

// testUndoSecure expects that a change to a cluster key can be undone while all members still accept plain connections.
func testUndoSecure(t *testing.T, nodes []*testNode) {
	eventually(t, 20*time.Second, func() bool {
		out, err := nodes[1].memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: api.KeysSecure})
		return err == nil && len(out.Missing) == 0 && nodes[1].keys.Ring().Secure()
	}, func() string { return "no node uses a key" })
	changeKeys(t, nodes, api.KeysUndo)
	for _, n := range nodes {
		if got := n.keys.Ring(); !got.State().Equal(nodeauth.Single(nodeauth.Plain).State()) {
			t.Errorf("%s connects %s after the change was undone, want plain", n.cfg.Name, got)
		}
	}
}

// testSecureWaits expects that a change waits for a member that is down, and names it. The change continues when the member
// is back, even if the leader changes meanwhile.
func testSecureWaits(t *testing.T, nodes []*testNode) {
	away := nodes[0]
	away.stay()
	away.halt()
	var out api.KeysProgress
	eventually(t, 20*time.Second, func() bool {
		var err error
		out, err = nodes[1].memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: api.KeysSecure})
		return err == nil && len(out.Missing) == 1
	}, func() string { return fmt.Sprintf("progress %+v, want one member missing", out) })
	if !strings.HasPrefix(out.Missing[0], away.cfg.Name+" ") {
		t.Errorf("missing %q, want %s", out.Missing, away.cfg.Name)
	}
	away.start()
	eventually(t, 30*time.Second, func() bool {
		_, _ = nodes[2].memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: api.KeysSecure})
		return len(nodes[2].keys.Ring().State().Keys) == 2
	}, func() string { return "the change does not go on" })
	leader, _ := leaderOf(t, nodes...)
	if err := leader.memberChanges.TransferLeader(t.Context(), api.NodeRequest{}); err != nil {
		t.Error(err)
	}
	changeKeys(t, nodes, api.KeysSecure)
	for _, n := range nodes {
		if r := n.keys.Ring(); !r.Strict() {
			t.Errorf("%s: %s, want it to refuse plain connections", n.cfg.Name, r)
		}
	}
	_, err := nodes[1].memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: api.KeysUndo})
	wantError(t, "undo of a secure cluster", err, catalog.ErrConflict)
}

// interruptStep makes the leader change its own keys, and lose leadership before it has sent them to another member.
func interruptStep(t *testing.T, nodes []*testNode, goal nodeauth.Goal) {
	t.Helper()
	leader, others := leaderOf(t, nodes...)
	var states []nodeauth.State
	for _, n := range others {
		states = append(states, n.keys.Ring().State())
	}
	own := leader.keys.Ring()
	next, done, err := nodeauth.Next(own, states, goal)
	if err != nil || done {
		t.Fatalf("step of the leader = %s, %t, %v, want other keys", next, done, err)
	}
	if err := leader.memberChanges.TakeKeys(t.Context(), peerapi.KeysChange{From: own.State(), Keys: next.Secret()}); err != nil {
		t.Fatal(err)
	}
	if err := leader.memberChanges.TransferLeader(t.Context(), api.NodeRequest{}); err != nil {
		t.Fatal(err)
	}
}

// testRotate expects that all members have a new key afterwards, including a node that joins meanwhile with a copy of the
// key file of a member. In each step the leader changes before the step is complete.
func testRotate(t *testing.T, nodes []*testNode, joiner *testNode) {
	old := nodes[1].keys.InUse()
	interruptStep(t, nodes, nodeauth.Rotate)
	eventually(t, 20*time.Second, func() bool {
		state := nodes[0].keys.Ring().State()
		begun := len(state.Keys) == 2 && !slices.ContainsFunc(nodes, func(n *testNode) bool { return !n.keys.Ring().State().Equal(state) })
		if !begun {
			_, _ = nodes[1].memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: api.KeysRotate})
		}
		return begun
	}, func() string { return "no rotation begins" })
	joiner.cfg.Join, joiner.cfg.ClusterKey = []string{nodes[1].gossip.Addr()}, nodes[1].keys.Ring().Secret()
	joiner.start()
	eventually(t, 30*time.Second, func() bool { return joiner.ClusterID() != "" }, func() string { return "nobody can join during a rotation" })
	all := append(nodes[:len(nodes):len(nodes)], joiner)
	awaitHealthy(t, all...)
	interruptStep(t, all, nodeauth.Finish)
	eventually(t, 20*time.Second, func() bool {
		out, err := nodes[1].memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: api.KeysFinish})
		return err == nil && len(out.Missing) == 0
	}, func() string { return "the next leader does not go on" })
	interruptStep(t, all, nodeauth.Finish)
	changeKeys(t, all, api.KeysFinish)
	for _, n := range all {
		if got := n.keys.Ring().State(); len(got.Keys) != 1 || got.Keys[0] == old || got.Keys[0] != nodes[1].keys.InUse() {
			t.Errorf("%s has %s, want only the new key", n.cfg.Name, got)
		}
	}
}

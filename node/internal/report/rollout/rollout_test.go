package rollout

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/leadertest"
	"symkeep/raftfsm"
	"symkeep/replication"
)

func failures(p *Probe) (names []string) {
	for _, c := range p.Checks() {
		if failed(c) {
			names = append(names, c.Name)
		}
	}
	return names
}

// startProbe runs a Probe. Its replicas count as missing until the test runs the replicator.
func startProbe(t *testing.T, n *leadertest.Node) (p *Probe, runReplicator func()) {
	store, err := blobstore.Open(blobstore.Config{Dir: clustertest.MemoryDir(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	replicator, err := replication.New(replication.Config{
		Self: clustertest.Self, Store: store, Catalog: n.FSM, Proposer: cluster.Copies{Client: n.Link}, Peers: n.Peers, PeerAddr: n.Link.PeerAddr,
		ConfirmApplied: n.Link.ConfirmApplied,
	})
	if err != nil {
		t.Fatal(err)
	}
	p = New(Config{Self: clustertest.Self, Members: n.Members, Leader: n.Link, Gossip: n.Gossip, Peers: n.Peers, Backlog: replicator.NewBacklog(), Logger: n.Log})
	if len(failures(p)) == 0 {
		t.Error("the probe passes before its first check")
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { p.Run(t.Context()) })
	return p, func() { running.Go(func() { replicator.Run(t.Context()) }) }
}

func TestLeaderWaitsForReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leadertest.New(t)
		n.Lead(raftfsm.MaxFeature)
		p, runReplicator := startProbe(t, n)
		want := func(when string, wait time.Duration, passed bool, failing ...string) {
			t.Helper()
			time.Sleep(wait)
			if p.Passed() != passed || !slices.Equal(failures(p), failing) {
				t.Errorf("%s: passed: %t, checks = %v, want %t and the failures %q", when, p.Passed(), p.Checks(), passed, failing)
			}
		}
		want("at first", outageLimit/2, false, "replicas")
		want("when no node has served clients for too long", outageLimit, false)
		runReplicator()
		want("with its replicas", time.Minute, true)
		n.Link.Raft().Shutdown()
		want("after the loss of the leader", time.Minute, true)
	})
}

func TestNodeWithoutLeaderNeverPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leadertest.New(t)
		n.StartRaft(clustertest.Self, "b", "c")
		p, _ := startProbe(t, n)
		time.Sleep(3 * outageLimit)
		if p.Passed() || !slices.Contains(failures(p), "catalog") {
			t.Errorf("passed: %t, checks = %v, want the catalog check to fail", p.Passed(), p.Checks())
		}
		if err := p.checkPeers(t.Context(), nil, []catalog.Member{{ID: "b"}}); err == nil {
			t.Error("a follower that reaches no member takes them all for down")
		}
	})
}

func TestQuorum(t *testing.T) {
	type ids = []catalog.NodeID
	const self = clustertest.Self
	for _, tt := range []struct {
		voters, responding, draining ids
		passes                       bool
	}{
		{ids{self, "b", "c"}, ids{"b"}, nil, true},
		{ids{self, "b", "c"}, nil, nil, false},
		{ids{self, "b", "c"}, ids{"d"}, nil, false},
		{ids{"b", "c", "d"}, ids{"b", "c"}, nil, true},
		{ids{"b"}, ids{"b"}, nil, true},           // two members have one voter
		{ids{"b"}, ids{"b", "c"}, nil, false},     // three members have three
		{ids{"b"}, ids{"b", "c"}, ids{"c"}, true}, // unless one is leaving
		{ids{self}, ids{"b", "c"}, nil, true},     // only the others wait for their votes
	} {
		synctest.Test(t, func(t *testing.T) {
			n := leadertest.New(t)
			n.StartRaft(tt.voters...)
			directory := members.New(self, "", clustertest.New(t).FSM, n.Gossip, n.Peers, time.Now())
			var responding []catalog.Member
			for _, id := range tt.responding {
				responding = append(responding, catalog.Member{ID: id, Draining: slices.Contains(tt.draining, id)})
			}
			if err := New(Config{Self: self, Members: directory, Leader: n.Link}).checkQuorum(responding); (err == nil) != tt.passes {
				t.Errorf("%+v: checkQuorum = %v", tt, err)
			}
		})
	}
}

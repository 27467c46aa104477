// Package leadertest provides a leader.Link with a real Raft instance in memory, for the parts that ask who leads or votes. Other members
// never respond. Use it in virtual time.
package leadertest

import (
	"io"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// A Node is the member clustertest.Self. It stops when its test ends.
type Node struct {
	FSM     *raftfsm.FSM
	Gossip  *gossip.Gossip
	Peers   *peerapi.Client
	Members *members.Directory
	Link    *leader.Link
	Log     *slog.Logger

	t *testing.T
}

// New returns a node with an empty catalog that is in no cluster.
func New(t *testing.T) *Node {
	t.Helper()
	fsm, err := raftfsm.Open(filepath.Join(clustertest.MemoryDir(t), "fsm.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		fsm.Close()
		time.Sleep(time.Minute) // until the goroutines of memberlist and Raft have seen their last timers
	})
	n := &Node{FSM: fsm, Gossip: clustertest.Gossip(t), Log: slog.New(slog.DiscardHandler), t: t}
	n.Peers = peerapi.NewClient(peerapi.Dialer{Cluster: fsm.ClusterID, DialContext: new(memnet.Network).DialContext})
	t.Cleanup(n.Peers.Close)
	n.Members = members.New(clustertest.Self, Member(clustertest.Self).PeerAddr, fsm, n.Gossip, n.Peers, time.Now())
	fine := func() error { return nil }
	n.Link = leader.New(leader.Config{
		Self: clustertest.Self, Name: string(clustertest.Self), Started: time.Now(), FSM: fsm, Members: n.Members, Peers: n.Peers,
		Excluded: fine, Stopping: fine, Incomplete: fine, Refuses: func(raftfsm.Command) error { return nil },
	})
	go func() { _ = n.Link.Suspended.Run(t.Context()) }() // it only returns nil
	return n
}

// Member returns the row of a member.
func Member(id catalog.NodeID) catalog.Member {
	return catalog.Member{ID: id, Name: string(id), PeerAddr: "127.0.0.1:1", HTTPAddr: "127.0.0.1:2", GossipAddr: "127.0.0.1:3"}
}

// StartRaft starts Raft with these voters, and waits for the end of an election. The node wins it only if it is the only voter.
func (n *Node) StartRaft(voters ...catalog.NodeID) {
	n.t.Helper()
	cfg := raft.DefaultConfig()
	cfg.LocalID, cfg.LogOutput = raft.ServerID(clustertest.Self), io.Discard
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	_, transport := raft.NewInmemTransport(raft.ServerAddress(clustertest.Self))
	var servers []raft.Server
	for _, id := range voters {
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	n.must(raft.BootstrapCluster(cfg, store, store, snapshots, transport, raft.Configuration{Servers: servers}))
	r, err := raft.NewRaft(cfg, n.FSM, store, store, snapshots, transport)
	n.must(err)
	n.t.Cleanup(func() { n.must(r.Shutdown().Error()) })
	n.Link.Start(r)
	time.Sleep(3 * cfg.ElectionTimeout)
}

// Lead makes the node the leader of a new cluster at a feature level, and its only member.
func (n *Node) Lead(level int) {
	n.t.Helper()
	n.StartRaft(clustertest.Self)
	n.Link.SetLeading(true)
	n.Commit(raftfsm.CreateCluster{ClusterID: clustertest.ClusterID, Settings: catalog.DefaultSettings()})
	n.Commit(raftfsm.RaiseFeature{Level: level})
	n.Commit(raftfsm.PutMember{Member: Member(clustertest.Self)})
	n.Link.SetReady(n.Link.Raft().CurrentTerm())
}

// Commit commits commands while the node leads. It fails the test if the catalog refuses one.
func (n *Node) Commit(cmds ...raftfsm.Command) {
	n.t.Helper()
	for _, cmd := range cmds {
		n.must(n.Link.ProposeHere(cmd))
	}
}

func (n *Node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

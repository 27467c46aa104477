package membership

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// newService returns the Service of a node that has run for the time up. The node knows other members only from the member
// table.
func newService(t *testing.T, c *clustertest.Cluster, up time.Duration) *Service {
	t.Helper()
	log, started := slog.New(slog.NewTextHandler(io.Discard, nil)), time.Now().Add(-up)
	id := func() catalog.ClusterID { return clustertest.ClusterID }
	g := clustertest.Gossip(t)
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: id})
	t.Cleanup(peers.Close)
	m := members.New(clustertest.Self, "127.0.0.1:1", c.FSM, g, peers, started)
	l := leader.New(leader.Config{Self: clustertest.Self, Started: started, FSM: c.FSM, Members: m, Peers: peers})
	return New(Config{
		Self:    catalog.Member{ID: clustertest.Self, Name: "self", PeerAddr: "127.0.0.1:1", HTTPAddr: "127.0.0.1:1"},
		Catalog: c.FSM, Members: m, Leader: l, Gossip: g, Peers: peers, Logger: log, ClusterID: id,
	})
}

func wantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: error = %v, want one that wraps %q", what, err, want)
	}
}

// TestServerAddr expects that messages to a replaced server do not reach its successor, which may listen at the same
// address.
func TestServerAddr(t *testing.T) {
	c := clustertest.New(t)
	s := newService(t, c, time.Hour)
	old, err := c.FSM.Member(clustertest.Away)
	if err != nil {
		t.Fatal(err)
	}
	if addr, err := s.ServerAddr("away"); err != nil || string(addr) != "away@"+old.PeerAddr {
		t.Errorf("ServerAddr of a member = %q, %v, want it at %q", addr, err, old.PeerAddr)
	}
	next := old
	next.ID = "next"
	c.Apply(raftfsm.PutMember{Member: next, Replaces: old.ID})
	if addr, err := s.ServerAddr("next"); err != nil || string(addr) != "next@"+old.PeerAddr {
		t.Errorf("ServerAddr of the successor = %q, %v, want %q", addr, err, old.PeerAddr)
	}
	addr, err := s.ServerAddr("away")
	if err != nil {
		t.Fatalf("ServerAddr of a replaced member = %v: Raft would use its old address", err)
	}
	if conn, err := net.Dial("tcp", string(addr)); err == nil {
		conn.Close()
		t.Errorf("ServerAddr of a replaced member = %q, which can be dialled", addr)
	}
	empty, err := raftfsm.Open(t.TempDir() + "/fsm.db")
	if err != nil {
		t.Fatal(err)
	}
	defer empty.Close()
	if addr, err := newService(t, &clustertest.Cluster{FSM: empty}, time.Hour).ServerAddr("away"); err == nil {
		t.Errorf("ServerAddr before any member is known = %q, want an error", addr)
	}
}

// TestZoneStays expects that a member that starts without --zone stays in its zone, because another zone would move copies.
func TestZoneStays(t *testing.T) {
	c := clustertest.New(t)
	s := newService(t, c, time.Hour)
	c.Apply(raftfsm.PutMember{Member: catalog.Member{ID: "self", Name: "self", PeerAddr: "a:0", HTTPAddr: "a:1", GossipAddr: "a:2", Zone: "rack-a"}})
	for given, want := range map[string]string{"": "rack-a", "rack-b": "rack-b", NoZone: ""} {
		if s.cfg.Self.Zone = given; s.Self().Zone != want {
			t.Errorf("with --zone %q the member is in zone %q, want %q", given, s.Self().Zone, want)
		}
	}
}

// TestReplacedDisk expects that a node that has lost its disk can join again with its old name, as soon as the other members
// know that the former node is dead.
func TestReplacedDisk(t *testing.T) {
	c := clustertest.New(t)
	fresh := catalog.Member{ID: "fresh", Name: "away"}
	_, err := newService(t, c, 0).replacedBy(t.Context(), fresh)
	wantError(t, "the member of that name died a moment ago", err, catalog.ErrUnavailable)
	if strings.Contains(errmsg.Line(err), "--name") || !strings.Contains(err.Error(), "this node will replace it") {
		t.Errorf("the member of that name died a moment ago: %v", err)
	}
	if id, err := newService(t, c, time.Hour).replacedBy(t.Context(), fresh); id != "away" || err != nil {
		t.Errorf("replacedBy = %q, %v, want the dead member", id, err)
	}
}

// TestCheckMajorityWithout expects that a vote is not removed if the other voters have no majority.
func TestCheckMajorityWithout(t *testing.T) {
	s := newService(t, clustertest.New(t), time.Hour) // a member that gossip has not seen is dead
	voter := func(id raft.ServerID) raft.Server { return raft.Server{ID: id, Suffrage: raft.Voter} }
	for _, tt := range []struct {
		name    string
		servers []raft.Server
		without catalog.NodeID
		want    error
	}{
		{"the dead one of two", []raft.Server{voter("self"), voter("dead")}, "dead", nil},
		{"a living one beside a dead one", []raft.Server{voter("self"), voter("alive"), voter("dead")}, "alive", catalog.ErrConflict},
		{"a non-voter", []raft.Server{voter("self"), {ID: "other", Suffrage: raft.Nonvoter}}, "other", nil},
		{"the last one", []raft.Server{voter("self")}, "self", catalog.ErrConflict},
	} {
		if err := s.checkMajorityWithout(tt.servers, tt.without); !errors.Is(err, tt.want) {
			t.Errorf("checkMajorityWithout of %s = %v, want %v", tt.name, err, tt.want)
		}
	}
}

func TestTargetVoters(t *testing.T) {
	for n, want := range []int{1, 1, 1, 3, 3, 5, 5, 5, 5} {
		if got := TargetVoters(n); got != want {
			t.Errorf("TargetVoters(%d) = %d, want %d", n, got, want)
		}
	}
}

// TestCountCopies expects that a copy counts for a blob only if it stays, and that a blob is lost only if no member has a
// copy.
func TestCountCopies(t *testing.T) {
	c := clustertest.New(t)
	young, old := newService(t, c, 0), newService(t, c, time.Hour) // the other members count as alive for young, and as dead for old
	c.Apply(raftfsm.PutMember{Member: catalog.Member{ID: "third", Name: "third", PeerAddr: clustertest.UnusedAddr(t), HTTPAddr: "a:1", GossipAddr: "a:2"}})
	c.OpenBlob("a.sym", catalog.Digest{1, 1}) // on self and away
	expect := func(what string, s *Service, want copyCount, ids ...catalog.NodeID) {
		t.Helper()
		if got, err := s.countCopies(t.Context(), ids...); err != nil || got != want {
			t.Errorf("%s: countCopies(%q) = %+v, %v, want %+v", what, ids, got, err, want)
		}
	}
	expect("nobody drains", young, copyCount{blobs: 1, bytes: 5, needed: 1, neededBytes: 5, want: 2}, "self")
	expect("nobody drains", young, copyCount{want: 2}, "third")
	expect("two at once", young, copyCount{blobs: 1, bytes: 5, needed: 1, neededBytes: 5, onlyBlobs: 1, onlyBytes: 5, want: 1}, "self", "away")
	c.Apply(raftfsm.SetDraining{Node: "away", Draining: true})
	expect("the other drains", young, copyCount{blobs: 1, bytes: 5, needed: 1, neededBytes: 5, want: 1}, "self")
	c.Apply(raftfsm.SetDraining{Node: "self", Draining: true})
	expect("both drain", young, copyCount{blobs: 1, bytes: 5, needed: 1, neededBytes: 5, want: 1}, "self")
	b, err := c.FSM.Blob(catalog.Digest{1, 1})
	if err != nil {
		t.Fatal(err)
	}
	c.Apply(raftfsm.PutReceipts{Receipts: []catalog.Receipt{{Digest: b.Digest, RawSize: b.RawSize, Holders: []catalog.NodeID{"third"}, Packed: b.Packed}}})
	expect("both drain and the third has it", young, copyCount{blobs: 1, bytes: 5, want: 1}, "self")
	expect("the others are dead", old, copyCount{blobs: 1, bytes: 5, needed: 1, neededBytes: 5, onlyBlobs: 1, onlyBytes: 5, want: 1}, "self")
}

// TestLastKeeper expects that the last member that stores copies cannot be drained.
func TestLastKeeper(t *testing.T) {
	c := clustertest.New(t)
	s := newService(t, c, time.Hour)
	c.Apply(raftfsm.SetDraining{Node: "away", Draining: true})
	wantError(t, "drain of the last member that keeps copies", s.DrainMember(t.Context(), api.NodeRequest{Node: "self"}), catalog.ErrConflict)
}

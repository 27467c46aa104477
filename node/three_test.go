package node

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/serve/lookup"
	"symkeep/raftfsm"
)

// missPath is a key that nobody has.
const missPath = "/none.pdb/0123456789ABCDEF0123456789ABCDEF1/none.pdb"

// TestThreeNodes: what is pushed through any node is served by all, the leader may
// go, and a node that comes back at other addresses is a member like before. Then a
// node leaves for good, and a wiped one comes back.
func TestThreeNodes(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		inSteps(t, nodes, []step{
			{"serve", testServe},
			{"symbolicate", testSymbolicate},
			{"tidings", testTidings},
			{"mending", testMending},
			{"no leader", testLeaderStops},
			{"next leader", testNextLeader},
			{"any successor", testAnySuccessor},
			{"copied", testCopied},
			{"wiped", testWiped},
			{"leave", testLeave},
		})
	})
}

func testServe(t *testing.T, nodes []*testNode) {
	st, err := nodes[2].reporter.ClusterStatus(t.Context())
	if err != nil || st.Tolerates != 1 {
		t.Fatalf("three healthy nodes tolerate %d, %v, want 1", st.Tolerates, err)
	}
	f := breakpad(1, 100)
	_, others := leaderOf(t, nodes...)
	others[0].push("a", f)
	for _, n := range nodes {
		n.serves(f)
		if status, _ := n.get(missPath); status != 404 {
			t.Errorf("miss from %s = %d, want 404", n.cfg.Name, status)
		}
	}
}

// testLeaderStops: the others go on without the leader, which comes back on other
// ports.
func testLeaderStops(t *testing.T, nodes []*testNode) {
	leader, others := leaderOf(t, nodes...)
	leader.halt()
	f := breakpad(2, 100)
	others[1].push("b", f)
	others[0].serves(f)
	if st, err := others[0].reporter.ClusterStatus(t.Context()); err != nil || st.Healthy || st.Tolerates != 0 {
		t.Errorf("status with a node away = healthy %t, tolerates %d, %v, want neither", st.Healthy, st.Tolerates, err)
	}
	leader.start()
	awaitHealthy(t, nodes...)
	leader.serves(breakpad(1, 100))
	leader.serves(f)
}

// testTidings: the status that any node gives comprises what was acknowledged before.
func testTidings(t *testing.T, nodes []*testNode) {
	leader, others := leaderOf(t, nodes...)
	for i := range 10 {
		paused := i%2 == 0
		if _, err := leader.leader.Propose(t.Context(), raftfsm.ChangeSettings{RepairPaused: &paused}); err != nil {
			t.Fatal(err)
		}
		if st := others[i%len(others)].confirmed(); st.Paused != paused {
			t.Errorf("repair is paused: %t, want %t", st.Paused, paused)
		}
	}
	for i := range int64(10) {
		planned := (i + 1) % 2 * 3_600_000
		if _, err := leader.leader.Propose(t.Context(), raftfsm.SetMaintenance{Node: leader.id.Node, Millis: planned}); err != nil {
			t.Fatal(err)
		}
		for _, s := range others[0].confirmed().Nodes {
			if s.ID == leader.id.Node && (s.Maintenance > 0) != (planned > 0) {
				t.Errorf("maintenance for another %d ms, want %d", s.Maintenance, planned)
			}
		}
	}
}

// testNextLeader: whoever waits for the answer of a leader that hangs asks the next one.
func testNextLeader(t *testing.T, nodes []*testNode) {
	leader, others := leaderOf(t, nodes...)
	var asked []string
	err := others[0].leader.Ask(t.Context(), "answer", nil, func(ctx context.Context, addr string) error {
		if asked = append(asked, addr); len(asked) > 1 {
			return nil
		}
		if err := leader.memberChanges.TransferLeader(t.Context(), api.NodeRequest{Node: others[1].cfg.Name}); err != nil {
			return err
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if want := []string{leader.addr(), others[1].addr()}; err != nil || !slices.Equal(asked, want) {
		t.Errorf("asked were %v, with %v, want %v", asked, err, want)
	}
}

// testAnySuccessor: a leader that stops hands over to the voter that runs, although the rows of that one are unconfirmed and raft
// prefers one that is away.
func testAnySuccessor(t *testing.T, nodes []*testNode) {
	leader, _ := leaderOf(t, nodes...)
	c := leader.consensus()
	voters := slices.DeleteFunc(slices.Clone(c.Raft.GetConfiguration().Configuration().Servers), func(s raft.Server) bool {
		return s.ID == raft.ServerID(leader.id.Node)
	}) // in the order in which Raft tries them
	byID := func(id raft.ServerID) *testNode {
		i := slices.IndexFunc(nodes, func(n *testNode) bool { return raft.ServerID(n.id.Node) == id })
		return nodes[i]
	}
	away, there := byID(voters[0].ID), byID(voters[1].ID)
	away.halt()
	there.rows.Begin(false)
	said := len(leader.log.String())
	if err := leader.memberChanges.GiveUpLeadership(t.Context()); err != nil {
		t.Errorf("GiveUpLeadership = %v, want the voter that is there to lead", err)
	}
	if want := "\"transferring leadership\" node=" + leader.cfg.Name + " peer=" + string(there.id.Node); !strings.Contains(leader.log.String()[said:], want) {
		t.Errorf("the log of the leader lacks %s", want)
	}
	there.rows.Begin(true) // it need not hand the leadership back
	away.start()
	awaitHealthy(t, nodes...)
}

// testMending: a raft configuration and a member table that a crash left apart come
// together again, in either direction.
func testMending(t *testing.T, nodes []*testNode) {
	leader, others := leaderOf(t, nodes...)
	c := leader.consensus()
	stranger := raft.ServerID("9d0e1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e")
	if err := c.Raft.AddNonvoter(stranger, "127.0.0.1:1", 0, time.Second).Error(); err != nil {
		t.Fatal(err)
	}
	lost := others[0].id.Node
	if err := c.Raft.RemoveServer(raft.ServerID(lost), 0, 5*time.Second).Error(); err != nil {
		t.Fatal(err)
	}
	eventually(t, 10*time.Second, func() bool {
		roles := serverRoles(c)
		return len(roles) == 3 && roles[lost] == "voter" && roles[catalog.NodeID(stranger)] == ""
	}, func() string { return fmt.Sprintf("servers are %v, want the three members as voters", serverRoles(c)) })
}

// testCopied: of two nodes on copies of one data directory the member goes on, and the other
// ends: before it takes part in anything if the member is where the copy has it, else as soon
// as the leader hears of it.
func testCopied(t *testing.T, nodes []*testNode) {
	_, others := leaderOf(t, nodes...)
	n := others[0]
	for _, tt := range []struct{ addr, says string }{
		{n.peerAdvertised, "and node " + n.cfg.Name + ", which is running at"},
		{"127.0.0.1:0", "(node "}, // it has moved since
	} {
		n.halt()
		twin := newTestNode(t, "twin")
		os.Remove(filepath.Join(n.cfg.DataDir, "security", "local.sock")) // CopyFS refuses sockets
		if err := os.CopyFS(twin.cfg.DataDir, os.DirFS(n.cfg.DataDir)); err != nil {
			t.Fatal(err)
		}
		n.cfg.PeerAddr = tt.addr
		n.start()
		awaitHealthy(t, nodes...)
		twin.start()
		err := twin.ends(15 * time.Second)
		wantError(t, "Run on a copy", err, api.ErrElsewhere)
		if err == nil || !strings.Contains(errmsg.Line(err), tt.says) {
			t.Errorf("Run on a copy = %v, want %q in it", err, tt.says)
		}
		if row, err := n.fsm.Member(n.id.Node); err != nil || row.PeerAddr != n.peerAdvertised {
			t.Errorf("the member is at %s, %v, want %s as before", row.PeerAddr, err, n.peerAdvertised)
		}
	}
	awaitHealthy(t, nodes...)
}

// testWiped: a node that lost its data comes back under its name, in the place of
// what it was; while that lives, it is refused.
func testWiped(t *testing.T, nodes []*testNode) {
	_, others := leaderOf(t, nodes...)
	n := others[0]
	old := n.id.Node
	n.halt()
	if err := os.RemoveAll(n.cfg.DataDir); err != nil {
		t.Fatal(err)
	}
	n.cfg.Join = nil
	for _, o := range nodes {
		if o != n {
			n.cfg.Join = append(n.cfg.Join, o.gossip.Addr())
		}
	}
	n.start()
	eventually(t, 20*time.Second, func() bool { // it replaces the old one once that is found dead
		_, err := n.fsm.Member(n.id.Node)
		return err == nil
	}, func() string { return fmt.Sprint("the wiped node is no member: ", n.memberChanges.Refused()) })
	awaitHealthy(t, nodes...)
	if _, err := nodes[0].fsm.Member(old); err == nil {
		t.Errorf("member %s is still there although %s took its place", old, n.id.Node)
	}
	n.serves(breakpad(1, 100))
}

// testLeave: the leader leaves for good; what it leaves behind is a healthy cluster
// of two, the last of which does not go.
func testLeave(t *testing.T, nodes []*testNode) {
	leader, others := leaderOf(t, nodes...)
	if err := leader.c.ClusterLeave(t.Context(), leader.cfg.Name); err != nil {
		t.Fatalf("leave: %v", err)
	}
	awaitHealthy(t, others...)
	others[0].push("after leaving", breakpad(3, 100))
	if err := leader.ends(10 * time.Second); err != nil {
		t.Errorf("Run of a node that left = %v, want nil", err)
	}
	leader.start() // with the data of a member
	eventually(t, 10*time.Second, func() bool { return leader.memberChanges.Refused() != nil },
		func() string { return "a node that left does not say that it is no member" })
	wantError(t, "announcement of a node that left", leader.memberChanges.Refused(), catalog.ErrConflict)
	if ms := others[0].members.All(); len(ms) != 2 {
		t.Errorf("members after one left = %v, want two", ms)
	}
	leader.halt()

	leader, others = leaderOf(t, others...)
	others[0].halt()
	err := leader.memberChanges.RemoveMember(t.Context(), api.NodeRequest{Node: others[0].cfg.Name})
	wantError(t, "removal of a silent member that gossip has not found dead", err, catalog.ErrUnavailable)
}

// TestNoMajority: without a quorum nothing is promised. A push is refused as
// unavailable, and a miss is no 404.
func TestNoMajority(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		f := breakpad(1, 100)
		nodes[0].push("a", f)
		leader, others := leaderOf(t, nodes...)
		var stopping sync.WaitGroup
		for _, n := range others {
			stopping.Go(n.halt)
		}
		stopping.Wait()
		eventually(t, 10*time.Second, func() bool { return !leader.leader.Leads() && !leader.locator.StillMissing(leader.locator.Version()) },
			func() string { return "the last of three nodes still leads" })
		if status, _ := leader.get(missPath); status != 0 {
			t.Errorf("miss without a quorum = %d, want a reset connection", status)
		}
		if status, body := leader.get(f.lookup()); status != 200 || !bytes.Equal(body, f.bytes) {
			t.Errorf("hit without a quorum = %d, want 200", status)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := leader.ingester.OpenPackage(ctx, api.OpenRequest{IdempotencyKey: "b", Product: "p", Version: "1"})
		wantError(t, "open without a quorum", err, catalog.ErrUnavailable)
		begun := time.Now()
		if status, _ := leader.get(missPath); status != 0 {
			t.Errorf("another miss without a quorum = %d, want a reset connection", status)
		}
		if took := time.Since(begun); took > lookup.Timeout+time.Second {
			t.Errorf("a miss without a quorum took %s, want at most %s", took, lookup.Timeout)
		}
		testLeaderless(t, leader)
	})
}

// testLeaderless: a node that has heard of no leader for a while says so at once to
// an agent, which can ask another node.
func testLeaderless(t *testing.T, n *testNode) {
	t.Helper()
	eventually(t, 15*time.Second, func() bool { return n.leader.LeaderMissing() != nil }, func() string { return "a node without a leader hopes for one" })
	for what, call := range map[string]func() error{
		"open": func() error {
			_, err := n.ingester.OpenPackage(t.Context(), api.OpenRequest{IdempotencyKey: "c", Product: "p", Version: "1"})
			return err
		},
		"add files": func() error {
			_, err := n.ingester.AddFiles(t.Context(), "01", api.AddFilesRequest{Files: []api.FileEntry{breakpad(2, 100).entry()}})
			return err
		},
		"renew":  func() error { return n.ingester.RenewLease(t.Context(), "01") },
		"commit": func() error { _, err := n.ingester.CommitPackage(t.Context(), "01", api.CommitRequest{}); return err },
	} {
		begun := time.Now()
		wantError(t, what+" without a leader", call(), catalog.ErrUnavailable)
		if took := time.Since(begun); took > 2*time.Second {
			t.Errorf("%s without a leader took %s, want an answer at once", what, took)
		}
	}
}

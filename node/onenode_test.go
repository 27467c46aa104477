package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/api/health"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/founding"
	"symkeep/node/internal/serve/lookup"
	"symkeep/raftfsm"
)

// TestOneNode runs what concerns a single node on one, since each takes a while to
// elect itself.
func TestOneNode(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		for _, tt := range []struct {
			name string
			run  func(*testing.T, *testNode)
		}{
			{"push", testPush},
			{"miss now", testMissNow},
			{"gate", testGate},
			{"peer port", testPeerPort},
			{"living name", testLivingName},
			{"slow senders", testSlowSenders},
			{"file keys", testFileKeys},
			{"stuck", testStuck},
			{"refused", testRefused},
			{"API description", testDescription},
			{"transferring leadership", testHanding},
		} {
			t.Log("step:", tt.name)
			tt.run(t, n)
		}
		testRestart(t, n) // last: it has the packages of the others
	})
}

func testPush(t *testing.T, n *testNode) {
	a, b := breakpad(1, 100), breakpad(2, 1<<20+1)
	n.push("push", a, b)
	n.serves(a)
	n.serves(b)
	if status, body := n.get("/none.pdb/0123456789ABCDEF0123456789ABCDEF1/none.pdb"); status != http.StatusNotFound || len(body) > 0 {
		t.Errorf("miss = %d with %d bytes, want 404 with none", status, len(body))
	}
	if checks := n.reporter.Ready(t.Context(), "ingest"); slices.ContainsFunc(checks, func(c health.Check) bool { return c.Err != nil }) {
		t.Errorf("Ready for ingest = %v, want no error", checks)
	}
}

// errCut is why a body ends early.
var errCut = errors.New("cut by the test")

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

// testPeerPort: other clusters and strangers get nothing from the peer address, and
// one that belongs to none may only ask to join.
func testPeerPort(t *testing.T, n *testNode) {
	ask := func(cluster catalog.ClusterID) error {
		c := peerapi.NewClient(peerapi.Dialer{DialContext: testNet.DialContext, Cluster: func() catalog.ClusterID { return cluster }})
		defer c.Close()
		_, err := c.Status(t.Context(), n.peerAdvertised)
		return err
	}
	if err := ask(n.ClusterID()); err != nil {
		t.Errorf("status asked by a member = %v, want nil", err)
	}
	err := ask("7f2b1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e")
	wantError(t, "status asked from another cluster", err, catalog.ErrUnavailable)
	eventually(t, 5*time.Second, func() bool { return strings.Contains(n.log.String(), "rejected peer connection") },
		func() string { return "the log says nothing of the other cluster" })
	wantError(t, "status asked by a joiner", ask(""), catalog.ErrNotFound)

	raft, err := peerapi.Dialer{DialContext: testNet.DialContext, Cluster: func() catalog.ClusterID { return "" }}.Dial(t.Context(), n.peerAdvertised, peerapi.KindRaft)
	if err != nil {
		t.Fatal(err)
	}
	defer raft.Close()
	wantClosed(t, "a raft connection of a joiner", raft)
	stranger, err := testNet.DialContext(t.Context(), "tcp", n.peerAdvertised)
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	fmt.Fprint(stranger, "SSH-2.0-OpenSSH_9.2p1 Debian-2+deb12u3\r\n")
	wantClosed(t, "a connection of another protocol", stranger)
}

func wantClosed(t *testing.T, what string, conn net.Conn) {
	t.Helper()
	conn.SetReadDeadline(time.Now().Add(3 * time.Second))
	var timeout net.Error
	if k, err := conn.Read(make([]byte, 1)); err == nil || errors.As(err, &timeout) && timeout.Timeout() {
		t.Errorf("%s: Read = %d, %v, want it closed", what, k, err)
	}
}

// testLivingName: nobody takes over the name or the address of a member that lives.
func testLivingName(t *testing.T, n *testNode) {
	c := peerapi.NewClient(peerapi.Dialer{DialContext: testNet.DialContext, Cluster: func() catalog.ClusterID { return "" }})
	defer c.Close()
	m := catalog.Member{ID: "5b1f8d5e-27ab-4b53-9b7a-0d1f6f3f3a11", Name: n.cfg.Name, PeerAddr: "127.0.0.1:1", HTTPAddr: "127.0.0.1:2", GossipAddr: "127.0.0.1:3"}
	_, err := c.Join(t.Context(), n.peerAdvertised, peerapi.JoinRequest{Member: m, Fresh: true, Feature: raftfsm.MaxFeature})
	wantError(t, "join under the name of a living member", err, catalog.ErrConflict)
	m.Name, m.PeerAddr = "other", n.peerAdvertised
	_, err = c.Join(t.Context(), n.peerAdvertised, peerapi.JoinRequest{Member: m, Fresh: true, Feature: raftfsm.MaxFeature})
	wantError(t, "join at the address of a living member", err, catalog.ErrConflict)
	m.PeerAddr = "127.0.0.1:1"
	_, err = c.Join(t.Context(), n.peerAdvertised, peerapi.JoinRequest{Member: m, Feature: raftfsm.MaxFeature})
	wantError(t, "a node that says it was a member", err, catalog.ErrConflict)
	m.HTTPAddr = ""
	_, err = c.Join(t.Context(), n.peerAdvertised, peerapi.JoinRequest{Member: m, Fresh: true, Feature: raftfsm.MaxFeature})
	wantError(t, "join without an address", err, catalog.ErrInvalid)
	if ms := n.members.All(); len(ms) != 1 || len(serverRoles(n.consensus())) != 1 {
		t.Errorf("members = %v, servers = %v after refused joins, want this node alone", ms, serverRoles(n.consensus()))
	}
}

// testStuck: a package on which three validators in a row die is set aside, which
// is no verdict; a retry validates it again.
func testStuck(t *testing.T, n *testNode) {
	n.setMood("exit")
	defer n.setMood("fine")
	f := breakpad(13, 100)
	id := n.open("stuck", f)
	n.commit(id, f)
	st := n.await(id)
	if st.State != catalog.StateStuck || st.Attempts != 3 || !strings.Contains(st.Reason, "the last one on member "+n.cfg.Name+": check its log") {
		t.Fatalf("package is %s after %d attempts (%s), want stuck after 3, and on which node", st.State, st.Attempts, st.Reason)
	}
	if status, _ := n.get(f.lookup()); status != http.StatusNotFound {
		t.Errorf("key of a stuck package = %d, want 404", status)
	}
	if !strings.Contains(n.log.String(), "no mood for this") {
		t.Error("the log does not show what the validator said last")
	}
	n.setMood("fine")
	if err := n.c.Retry(t.Context(), id); err != nil {
		t.Fatalf("retry: %v", err)
	}
	if st := n.await(id); st.State != catalog.StateGood {
		t.Errorf("package is %s after the retry, want good", st.State)
	}
	n.serves(f)
}

// testRefused: a validator that lives and cannot judge uses up attempts as well, so
// that a person is told.
func testRefused(t *testing.T, n *testNode) {
	n.setMood("refuse")
	defer n.setMood("fine")
	f := breakpad(14, 100)
	id := n.open("refused", f)
	n.commit(id, f)
	if st := n.await(id); st.State != catalog.StateStuck || st.Attempts != 3 {
		t.Errorf("package is %s after %d attempts, want stuck after 3", st.State, st.Attempts)
	}
	if !strings.Contains(n.log.String(), "not today") {
		t.Error("the log does not show what the validator said")
	}
}

// testHanding: while leadership is handed over a leader takes no commands, its own or
// forwarded ones, since raft looks at a hand-over between two writes of its log only.
func testHanding(t *testing.T, n *testNode) {
	b, err := raftfsm.Encode(raftfsm.CheckContents{})
	if err != nil {
		t.Fatal(err)
	}
	propose := func() error {
		err := n.leader.ProposeHere(raftfsm.CheckContents{})
		_, ferr := n.leaderServer.Propose(t.Context(), b, "")
		if (err == nil) != (ferr == nil) {
			t.Errorf("the command ends with %v, a forwarded one with %v", err, ferr)
		}
		return err
	}
	err = n.leader.HandOver(func() raft.Future {
		wantError(t, "a command during the hand-over", propose(), api.ErrNotLeader)
		return n.leader.Raft().VerifyLeader()
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := propose(); err != nil {
		t.Errorf("a command after the hand-over = %v, want nil", err)
	}
}

// testRestart: everything is there after a restart, also at other addresses; the
// committed settings rule over a flag, which the log says.
func testRestart(t *testing.T, n *testNode) {
	before := n.ClusterID()
	n.halt()
	n.cfg.Settings.Replicas, n.cfg.SettingsGiven = 5, []string{"replicas"}
	n.cfg.NewCluster = Yes
	n.start()
	awaitHealthy(t, n)
	if got := n.ClusterID(); got != before {
		t.Errorf("cluster after a restart = %s, want %s", got, before)
	}
	n.serves(breakpad(1, 100))
	n.serves(breakpad(2, 1<<20+1))
	eventually(t, 5*time.Second, func() bool {
		return strings.Contains(n.log.String(), "flag that differs from the cluster setting")
	}, func() string { return "the log does not say that --replicas differs" })
	if got := n.settings().Replicas; got != 3 {
		t.Errorf("replicas = %d after a restart with another flag, want 3", got)
	}
	n.push("after restart", breakpad(14, 100))
}

// TestFoundedOver: a member that lost its disk and was started with --new-cluster does not say that
// nothing is known. One that has packages stays, whoever knocks.
func TestFoundedOver(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		knock := func(n *testNode) {
			c := peerapi.NewClient(peerapi.Dialer{DialContext: testNet.DialContext, Cluster: func() catalog.ClusterID { return "7f2b1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e" }})
			defer c.Close()
			_, err := c.Status(t.Context(), n.peerAdvertised)
			wantError(t, "status asked from another cluster", err, catalog.ErrUnavailable)
		}
		n, old := newTestNode(t, "n1"), newTestNode(t, "old")
		old.start()
		awaitHealthy(t, old)
		old.push("a", breakpad(1, 100))
		old.halt()
		for _, n := range []*testNode{n, old} {
			n.cfg.NewCluster = Yes
			n.start()
			awaitHealthy(t, n)
		}
		for _, n := range []*testNode{n, old} {
			knock(n)
			if err := n.end.failed(); err != nil {
				t.Errorf("%s after one call: %v, want it to run on", n.name, err)
			}
			if err := n.leader.ConfirmComplete(t.Context()); (err == nil) != (n == old) {
				t.Errorf("%s vouches for misses after one call: %v, want that of the one with a package alone", n.name, err)
			}
			time.Sleep(founding.ForeignAfter)
			knock(n)
		}
		if err := n.ends(10 * time.Second); !errors.Is(err, catalog.ErrConflict) || !strings.Contains(errmsg.Line(err), "--join") {
			t.Errorf("Run of a second cluster = %v, want ErrConflict that says what to do", err)
		}
		if _, err := New(n.cfg); !errors.Is(err, catalog.ErrConflict) {
			t.Errorf("New after that = %v, want ErrConflict", err)
		}
		old.serves(breakpad(1, 100))
	})
}

// TestFoundedJustNow: members of another cluster have time to call before a new one answers for misses.
func TestFoundedJustNow(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "n1")
		n.cfg.NewCluster = Yes
		node, err := New(n.cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		if err := node.begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := node.vouch(t.Context(), node.leader); !errors.Is(err, lookup.ErrUndecided) {
			t.Errorf("vouch after the start = %v, want lookup.ErrUndecided", err)
		}
		time.Sleep(founding.ForeignFirst)
		if err := node.founding.Mistaken(); err != nil {
			t.Errorf("mistaken after %s = %v, want nil", founding.ForeignFirst, err)
		}
	})
}

// TestFirstStart: a node that is not to found a cluster and has nobody to join
// waits, answers, and stops when told to.
func TestFirstStart(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "alone")
		n.cfg.NewCluster = No
		n.start()
		_, err := n.c.Open(t.Context(), api.OpenRequest{IdempotencyKey: "k", Product: "p", Version: "1"})
		wantError(t, "open without a cluster", err, catalog.ErrUnavailable)
		if status, _ := n.get("/readyz"); status != http.StatusServiceUnavailable {
			t.Errorf("/readyz without a cluster = %d, want 503", status)
		}
		if err := n.c.UseToken(access.NewSecret(access.API)); err != nil { // of the cluster to join
			t.Fatal(err)
		}
		if _, err := n.c.Cluster(t.Context()); err != nil {
			t.Errorf("a node without a cluster refuses a token: %v", err)
		}
		if status, _ := n.get("/t/" + access.NewSecret(access.Debugger) + "/a.pdb/497B72F6390A44FC878E5A2D63B6CC4B1/a.pdb"); status != 0 {
			t.Errorf("a debugger with a token gets %d from a node without a cluster, want a reset", status)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := n.c.ClusterJoin(ctx, api.ClusterJoinRequest{Addrs: []string{deadAddr(t)}}); err == nil {
			t.Error("join at an address where nobody is succeeded")
		}
		n.halt()
		if err := n.Close(); err != nil {
			t.Errorf("Close after Run = %v, want nil", err)
		}
		if _, err := n.reporter.PeerStatus(t.Context()); err == nil {
			t.Error("PeerStatus of a closed node succeeded")
		}
	})
}

package node

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/raftfsm"
)

// TestWatches: what raft and a catalog cannot mend themselves ends a node of a real
// cluster with a reason, and the next start goes on, or says what to do.
func TestWatches(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		inSteps(t, nodes, []step{
			{"snapshot loop", testSnapshotLoop},
			{"hand-over stuck", testTransferStuck},
			{"diverged", testDiverged},
		})
	})
}

// tick commits k commands through a node.
func (n *testNode) tick(k int) {
	n.t.Helper()
	var failed atomic.Pointer[error]
	var left atomic.Int64
	left.Store(int64(k))
	var all sync.WaitGroup
	for range 64 {
		all.Go(func() {
			for left.Add(-1) >= 0 {
				if _, err := n.leader.Propose(n.t.Context(), raftfsm.Tick{Millis: 1}); err != nil {
					failed.Store(&err)
				}
			}
		})
	}
	all.Wait()
	if err := failed.Load(); err != nil {
		n.t.Fatalf("tick through %s: %v", n.cfg.Name, *err)
	}
}

// testSnapshotLoop makes a follower whose log ends in entries that were never
// committed, and a leader that has only a snapshot for it: raft sends that again and
// again. The watch ends the follower, and its next start drops the entries.
func testSnapshotLoop(t *testing.T, nodes []*testNode) {
	follower, others := leaderOf(t, nodes...) // it becomes one below
	follower.stay()
	follower.halt()
	leader, rest := leaderOf(t, others...)
	leader.tick(50)
	before := leader.consensus().Raft.CurrentTerm()
	if err := leader.memberChanges.GiveUpLeadership(t.Context()); err != nil {
		t.Fatal(err)
	}
	eventually(t, 10*time.Second, func() bool {
		leader, rest = leaderOf(t, others...)
		return leader.consensus().Raft.CurrentTerm() > before
	}, func() string { return "no other term began" })
	leader.tick(50)
	c := leader.consensus()
	reload := c.Raft.ReloadableConfig()
	reload.TrailingLogs = 1
	if err := c.Raft.ReloadConfig(reload); err != nil {
		t.Fatal(err)
	}
	if err := c.Raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	first := forgeSuffix(t, follower, before, c.Raft.LastIndex()+500)

	follower.start()
	err := follower.ends(30 * time.Second)
	if err == nil || !strings.Contains(err.Error(), "snapshots in a row, but applied nothing") {
		t.Fatalf("Run of a follower in a snapshot loop = %v, want that said", err)
	}
	follower.start()
	eventually(t, 10*time.Second, func() bool { return standing(leader, follower, catalog.AlarmSnapshotLoop) != "" },
		func() string { return "the cluster knows nothing of the snapshot loop" })
	clearAlarms(t, leader)
	awaitHealthy(t, nodes...)
	if !strings.Contains(follower.log.String(), "discarded a Raft log that ended in uncommitted entries") {
		t.Errorf("the log of the follower says nothing of the entries from %d on that it dropped", first)
	}
	follower.push("after the loop", breakpad(21, 100))
	rest[0].serves(breakpad(21, 100))
}

// forgeSuffix appends entries of a term to the log of a halted node, up to an index,
// as a leader does that is cut off. It returns the first one's index.
func forgeSuffix(t *testing.T, n *testNode, term, last uint64) (first uint64) {
	t.Helper()
	store, err := raftstore.Open(filepath.Join(n.cfg.DataDir, "raft"), n.cfg.Logger)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	end, err := store.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	b, err := raftfsm.Encode(raftfsm.Tick{Millis: 1})
	if err != nil {
		t.Fatal(err)
	}
	var forged []*raft.Log
	for i := end + 1; i <= last; i++ {
		forged = append(forged, &raft.Log{Index: i, Term: term, Type: raft.LogCommand, Data: b})
	}
	if err := store.StoreLogs(forged); err != nil {
		t.Fatal(err)
	}
	return end + 1
}

// standing returns the text of an alarm about a node as another one knows it.
func standing(asked, about *testNode, code catalog.AlarmCode) string {
	for _, a := range asked.fsm.Alarms() {
		if a.Node == about.id.Node && a.Code == code {
			return a.Text
		}
	}
	return ""
}

// testTransferStuck sets the flag that Raft leaves set if a hand-over meets a step-down. Raft then refuses every command
// while the node leads. The node must end with that reason, whether it leads already or is elected later.
func testTransferStuck(t *testing.T, nodes []*testNode) {
	for _, leads := range []bool{true, false} {
		victim, others := leaderOf(t, nodes...)
		if !leads {
			victim = others[0]
		}
		victim.stay()
		state := reflect.ValueOf(victim.consensus().Raft).Elem().FieldByName("leaderState")
		atomic.StoreInt32((*int32)(unsafe.Pointer(state.FieldByName("leadershipTransferInProgress").UnsafeAddr())), 1)
		eventually(t, 30*time.Second, func() bool {
			for _, n := range nodes {
				if n != victim && n.leader.Leads() && victim.end.failed() == nil {
					r := n.consensus().Raft
					_ = r.LeadershipTransferToServer(raft.ServerID(victim.id.Node), raft.ServerAddress(victim.addr())).Error() // the next round retries
				}
			}
			return victim.end.failed() != nil
		}, func() string { return fmt.Sprintf("a stuck leader keeps running (it led before: %t)", leads) })
		if err := victim.ends(15 * time.Second); err == nil || !strings.Contains(err.Error(), "leadership transfer has been stuck") {
			t.Fatalf("Run of a leader stuck in a hand-over = %v, want that said", err)
		}
		victim.start()
		eventually(t, 20*time.Second, func() bool { return standing(nodes[0], victim, catalog.AlarmStuck) != "" },
			func() string { return "the cluster knows nothing of the hand-over" })
		clearAlarms(t, victim)
		awaitHealthy(t, nodes...)
	}
}

// clearAlarms ends every alarm, as an operator does.
func clearAlarms(t *testing.T, n *testNode) {
	t.Helper()
	if err := n.reporter.ClearAlarms(t.Context(), api.AlarmRequest{}); err != nil {
		t.Fatal(err)
	}
}

// TestCopiesOutOfReach: a file whose only copies are on dead members can be pushed
// again.
func TestCopiesOutOfReach(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		var nodes []*testNode
		for i := range 3 {
			n := newTestNode(t, fmt.Sprint("n", i))
			n.cfg.Settings.Replicas = 1
			if i > 0 {
				n.cfg.Join = []string{nodes[0].gossip.Addr()}
			}
			n.start()
			nodes = append(nodes, n)
		}
		awaitHealthy(t, nodes...)
		f := breakpad(61, 1000)
		nodes[0].push("first", f)
		var row catalog.Blob
		var copies int
		owner := nodes[0].repl.Owners(f.digest())
		eventually(t, 20*time.Second, func() bool { // the node that took the push has the only copy at first, which the owner fetches
			copies = 0
			for _, n := range nodes {
				if n.blobs.Has(f.digest()) {
					copies++
				}
			}
			var err error
			row, err = nodes[0].fsm.Blob(f.digest())
			return err == nil && slices.Equal(row.Holders, owner) && copies == 1
		}, func() string {
			return fmt.Sprintf("the blob is held by %v, with %d copies, want one on %v", row.Holders, copies, owner)
		})
		var living []*testNode
		for _, n := range nodes {
			if slices.Contains(row.Holders, n.id.Node) {
				n.halt()
			} else {
				living = append(living, n)
			}
		}
		for _, n := range living { // gossip has never seen the holder then, as after a recovery
			n.halt()
		}
		living[0].start()
		living[1].cfg.Join = []string{living[0].gossip.Addr()} // each start takes other ports
		living[1].start()
		eventually(t, 30*time.Second, func() bool { return !living[0].members.Alive(owner[0]) && !living[1].members.Alive(owner[0]) },
			func() string { return "the holder does not count as dead" })
		leader, _ := leaderOf(t, living...)
		id := leader.open("second", f)
		r, err := leader.c.Commit(t.Context(), id, api.CommitRequest{Files: 1})
		if err != nil || !slices.Equal(r.Lacking, []catalog.Digest{f.digest()}) {
			t.Fatalf("commit while the only copy is out of reach = %+v, %v, want the blob asked for again", r, err)
		}
		leader.commit(id, f)
		if st := leader.await(id); st.State != catalog.StateGood {
			t.Errorf("package is %s, want good", st.State)
		}
		for _, n := range living {
			n.serves(f)
		}
	})
}

// testDiverged removes a row from the catalog of a node that is down. After its start the node notices that, and stops.
func testDiverged(t *testing.T, nodes []*testNode) {
	f := breakpad(22, 100)
	nodes[0].push("to be lost", f)
	awaitHealthy(t, nodes...)
	leaderBefore, others := leaderOf(t, nodes...)
	victim := others[0]
	victim.stay()
	victim.halt()
	d := f.digest()
	loseRow(t, victim, "blobs", d[:])
	victim.start()
	err := victim.ends(30 * time.Second)
	if !errors.Is(err, catalog.ErrConflict) || !strings.Contains(err.Error(), "2 of 3 members") {
		t.Fatalf("Run of a node whose catalog diverged = %v, want it contradicted by 2 of 3 members", err)
	}
	leader, _ := leaderOf(t, others[1], leaderBefore)
	eventually(t, 10*time.Second, func() bool { return standing(leader, victim, catalog.AlarmDiverged) != "" },
		func() string { return "the others know nothing of the node that diverged" })
	_, err = New(victim.cfg)
	if !errors.Is(err, catalog.ErrConflict) || !strings.Contains(errmsg.Line(err), "--join") {
		t.Errorf("start of a node that diverged = %v, want it refused and told what to do", err)
	}
	leader.push("goes on", breakpad(23, 100))
}

// TestHangAfterFailure: a disk that fails first and then hangs must not keep the
// process from ending, and the first reason stands.
func TestHangAfterFailure(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, _ := newLedgerNode(t)
		var err error
		for _, ln := range []*net.Listener{&n.httpLn, &n.peerLn} {
			if *ln, err = testNet.Listen("tcp", "127.0.0.1:0"); err != nil {
				t.Fatal(err)
			}
		}
		failed := errors.New("the disk fails")
		n.fail(failed)
		n.hang(errors.New("disk hangs"))
		n.hang(errors.New("disk hangs still"))
		n.stragglers.Wait()
		select {
		case <-n.end.hung:
		default:
			t.Error("Run waits for a disk that hangs after it has failed")
		}
		if got := n.end.failed(); !errors.Is(got, failed) || got.Error() != failed.Error() {
			t.Errorf("the node ends with %v, want %v", got, failed)
		}
		if _, err := testNet.DialContext(t.Context(), "tcp", n.peerLn.Addr().String()); err == nil {
			t.Error("a node whose disk hangs still listens")
		}
	})
}

package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// TestRowCheck expects that members with the same rows report the same digest. If the disk of a member has changed a row
// that no command reads, the member stops soon after its start. Until then it does not report a key as missing that the
// other members have.
func TestRowCheck(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		file := breakpad(71, 100)
		nodes[0].push("app", file)
		awaitHealthy(t, nodes...)

		leader, others := leaderOf(t, nodes...)
		before := leader.fsm.AppliedIndex()
		others[0].rows.NoteMissing()
		var told []string
		eventually(t, 40*time.Second, func() bool {
			told = nil
			for _, n := range nodes {
				if hs := n.rows.Digests(); len(hs) > 0 && hs[0].Index > before {
					told = append(told, fmt.Sprint(hs[0].Index, " ", hs[0].Hash))
				}
			}
			return len(told) == 3 && told[0] == told[1] && told[0] == told[2]
		}, func() string { return fmt.Sprintf("after a member noticed a missing row, the digests are %q", told) })
		if as := leader.fsm.Alarms(); len(as) != 0 {
			t.Errorf("alarms of a whole cluster = %+v", as)
		}

		victim := others[0]
		victim.stay()
		victim.halt()
		flipVisible(t, victim)
		victim.start()
		served := map[int]int{} // answers by status
		eventually(t, 40*time.Second, func() bool {
			status, _ := victim.get(file.lookup())
			served[status]++
			return victim.stopping.Load()
		}, func() string { return "a node with a flipped bit goes on" })
		if served[http.StatusNotFound] > 0 || served[http.StatusOK] == 0 {
			t.Errorf("a node that has lost the row of a key answers it with %v, by status, until it ends; want what the others have", served)
		}
		err := victim.ends(40 * time.Second)
		if !errors.Is(err, catalog.ErrConflict) || !strings.Contains(err.Error(), "this node's catalog differs") || !strings.Contains(err.Error(), "2 of 3 members") {
			t.Fatalf("Run of a node with a flipped bit = %v, want it contradicted by 2 of 3 members", err)
		}
		eventually(t, 10*time.Second, func() bool { return standing(leader, victim, catalog.AlarmDiverged) != "" },
			func() string { return "the others know nothing of the node with a flipped bit" })
		if _, err := New(victim.cfg); !errors.Is(err, catalog.ErrConflict) || !strings.Contains(errmsg.Line(err), "--join") {
			t.Errorf("second start of it = %v, want it refused and told what to do", err)
		}
	})
}

// TestUnconfirmedLeader expects that a node that lost a row while it was stopped accepts no client command, even if it leads
// and no majority has shown the difference yet. When a majority has, the node stops, and the other members answer as before.
func TestUnconfirmedLeader(t *testing.T) {
	t.Parallel()
	for bucket, key := range map[string]func(n *testNode) string{
		"idempotency": func(*testNode) string { return "the-key" },
		"members":     func(n *testNode) string { return string(n.id.Node) }, // the node still counts three members, because Raft's configuration lists them, too
	} {
		t.Run(bucket, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				nodes := startCluster(t, 3)
				opened := nodes[0].open("the-key", breakpad(81, 100))
				awaitHealthy(t, nodes...)
				for _, n := range nodes {
					n.stay()
					n.halt()
				}
				one, third, victim := nodes[0], nodes[1], nodes[2]
				loseRow(t, victim, bucket, []byte(key(third)))
				one.start()
				victim.start()
				testRefusesCommands(t, victim, one, api.OpenRequest{IdempotencyKey: "the-key", Product: "app", Version: "1"})
				third.start()
				if err := victim.ends(60 * time.Second); !errors.Is(err, catalog.ErrConflict) || !strings.Contains(err.Error(), "2 of 3 members") {
					t.Errorf("Run of a node that has lost a row = %v, want it contradicted by 2 of 3 members", err)
				}
				if got := one.open("the-key", breakpad(81, 100)); got != opened {
					t.Errorf("opened with the same key afterwards: %s, want %s", got, opened)
				}
			})
		})
	}
}

// testRefusesCommands makes a node with unconfirmed rows the leader. It expects that the node refuses client commands and changes of the
// membership, and that cluster time advances.
func testRefusesCommands(t *testing.T, victim, other *testNode, r api.OpenRequest) {
	t.Helper()
	eventually(t, 30*time.Second, func() bool {
		leader, _ := leaderOf(t, victim, other)
		return leader == victim || leader.transferTo(victim) == nil // HandOver refuses a node with unconfirmed rows
	}, func() string { return "leadership does not move to the node that has lost a row" })
	leaderOf(t, victim)
	before, refused := victim.fsm.ClusterTime(), map[string]bool{}
	for until := time.Now().Add(3 * time.Second); time.Now().Before(until); time.Sleep(20 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		_, open := victim.ingester.OpenPackage(ctx, r)
		_, admit := victim.memberChanges.AdmitMember(ctx, peerapi.JoinRequest{Member: other.memberChanges.Self(), Feature: raftfsm.MaxFeature})
		for what, err := range map[string]error{
			"OpenPackage": open, "AdmitMember": admit,
			"MemberLeaves": victim.memberChanges.MemberLeaves(ctx, peerapi.Departure{Node: other.id.Node}),
			"RaiseLevel":   victim.memberChanges.RaiseLevel(ctx, raftfsm.MaxFeature),
		} {
			if err == nil {
				t.Fatalf("%s of a leader with unconfirmed rows = nil, want it refused", what)
			}
			refused[what] = refused[what] || errors.Is(err, catalog.ErrUnavailable) && strings.Contains(err.Error(), "has not yet compared its catalog")
		}
		cancel()
	}
	for what, told := range refused {
		if !told {
			t.Errorf("%s of a leader with unconfirmed rows never says why it is refused", what)
		}
	}
	eventually(t, 5*time.Second, func() bool { return victim.fsm.ClusterTime() > before },
		func() string {
			return fmt.Sprintf("time stands still at %d under a leader with unconfirmed rows", before)
		})
}

// TestUnconfirmedLeaderHandsOver: a leader with unconfirmed rows makes a node with confirmed rows the leader, which accepts
// commands.
func TestUnconfirmedLeaderHandsOver(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		nodes[0].open("the-key", breakpad(82, 100))
		awaitHealthy(t, nodes...)
		sure, others := leaderOf(t, nodes...)
		again := others[0]
		for _, n := range others {
			n.stay()
			n.halt()
		}
		loseRow(t, again, "idempotency", []byte("the-key")) // with only two members, no majority can show which rows are right
		again.start()
		eventually(t, 30*time.Second, func() bool {
			return again.consensus() != nil && sure.leader.Leads() && sure.transferTo(again) == nil
		}, func() string { return "leadership does not move to the node that was started again" })
		eventually(t, 15*time.Second, sure.leader.Leads, func() string { return "the node that was started again still leads" })
		for i := range 10 {
			again.open(fmt.Sprint("key ", i))
		}
		if again.rows.Confirmed() || !sure.leader.Leads() {
			t.Errorf("rows of the node that was started again are confirmed: %t, the other leads: %t, want false and true", again.rows.Confirmed(), sure.leader.Leads())
		}
	})
}

// TestTwoMembers expects that both of two members continue after a restart without a comparison, because it could not show
// whose rows are right.
func TestTwoMembers(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		awaitHealthy(t, nodes...)
		for _, n := range nodes {
			n.stay()
			n.halt()
		}
		nodes[0].start()
		eventually(t, 5*time.Second, nodes[0].rows.Confirmed, func() string { return "one of two members waits for a comparison" })
		nodes[1].start()
		awaitHealthy(t, nodes...)
	})
}

// transferTo makes Raft transfer leadership to another node, even if that node is not fit to lead.
func (n *testNode) transferTo(to *testNode) error {
	return n.consensus().Raft.LeadershipTransferToServer(raft.ServerID(to.id.Node), raft.ServerAddress(to.peerAdvertised)).Error()
}

// flipVisible changes a bit in the catalog of a stopped node, in the row that makes a package visible.
func flipVisible(t *testing.T, n *testNode) {
	t.Helper()
	changeBucket(t, n.catalogFile(), "visible", func(b *bolt.Bucket) error {
		k, v := b.Cursor().First()
		if len(v) != 16 {
			return fmt.Errorf("visible row %q = %q", k, v)
		}
		k, v = bytes.Clone(k), bytes.Clone(v)
		v[7] ^= 1
		return b.Put(k, v)
	})
}

// loseRow deletes a row from the catalog of a stopped node.
func loseRow(t *testing.T, n *testNode, bucket string, key []byte) {
	t.Helper()
	changeBucket(t, n.catalogFile(), bucket, func(b *bolt.Bucket) error {
		if b.Get(key) == nil {
			return fmt.Errorf("bucket %s has no row %q", bucket, key)
		}
		return b.Delete(key)
	})
}

func (n *testNode) catalogFile() string { return filepath.Join(n.cfg.DataDir, "fsm.db") }

// changeBucket changes a bucket in a bbolt file that no process has open.
func changeBucket(t *testing.T, path, bucket string, change func(*bolt.Bucket) error) {
	t.Helper()
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error { return change(tx.Bucket([]byte(bucket))) })
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

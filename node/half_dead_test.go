package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// A faultyCluster is three nodes whose peer ports and disks can fail while their gossip works.
type faultyCluster struct {
	t         *testing.T
	nodes     []*testNode
	in, out   map[*testNode]*memnet.Host // own the listeners and the outgoing connections
	syncDelay map[*testNode]*atomic.Int64
	pushes    uint64
	lowMTU    atomic.Pointer[testNode] // loses large packets on all peer connections
}

func startFaultyCluster(t *testing.T) *faultyCluster {
	c := &faultyCluster{t: t, in: map[*testNode]*memnet.Host{}, out: map[*testNode]*memnet.Host{}, syncDelay: map[*testNode]*atomic.Int64{}}
	for i := range 3 {
		n, delay := newTestNode(t, fmt.Sprint("n", i+1)), new(atomic.Int64)
		c.in[n], c.out[n], c.syncDelay[n] = testNet.NewHost(), testNet.NewHost(), delay
		n.cfg.network.listen, n.cfg.network.dial = c.in[n].Listen, c.dialer(n)
		n.cfg.syncProbe = func(*os.File) error {
			time.Sleep(time.Duration(delay.Load()))
			return nil
		}
		if i > 0 {
			n.cfg.Join = []string{c.nodes[0].gossip.Addr()}
		}
		n.start()
		c.nodes = append(c.nodes, n)
	}
	byRole(t, c.nodes)
	return c
}

func (c *faultyCluster) dialer(from *testNode) api.DialFunc {
	host := c.out[from]
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := host.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &lossyConn{Conn: conn, losesLarge: func() bool {
			n := c.lowMTU.Load()
			return n != nil && (n == from || n.peerAdvertised == addr)
		}}, nil
	}
}

// A lossyConn sends nothing more after a large packet was lost, as TCP does.
type lossyConn struct {
	net.Conn
	losesLarge func() bool
	stuck      bool
}

func (c *lossyConn) Write(p []byte) (int, error) {
	if c.stuck = c.stuck || len(p) > 1400 && c.losesLarge(); c.stuck {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// block drops the packets of all connections from some nodes to the peer ports of others.
func (c *faultyCluster) block(from, to []*testNode) (heal func()) {
	var dialers, listeners []*memnet.Host
	for _, n := range from {
		dialers = append(dialers, c.out[n])
	}
	for _, n := range to {
		listeners = append(listeners, c.in[n])
	}
	return testNet.Partition(dialers, listeners)
}

// push pushes new files. It returns how long the upload and the commit took, and how long the verdict.
func (c *faultyCluster) push(through *testNode) (files []content, upload, verdict time.Duration) {
	for range 4 {
		c.pushes++
		files = append(files, breakpad(c.pushes, 200))
	}
	id := through.open(fmt.Sprint("push ", c.pushes), files...)
	begun := time.Now()
	through.commit(id, files...)
	upload = time.Since(begun)
	if st := through.await(id); st.State != catalog.StateGood {
		c.t.Fatalf("package %s is %s, want good", id, st.State)
	}
	return files, upload, time.Since(begun) - upload
}

// wantQuickPushes expects that no timeout delays a push, and that each file is stored twice. Only polling takes virtual time.
func (c *faultyCluster) wantQuickPushes(through ...*testNode) {
	c.t.Helper()
	for _, n := range through {
		limit := 250 * time.Millisecond // the shortest timeout
		if !n.leader.Leads() {
			limit = 400 * time.Millisecond // Raft takes up to 100 ms to tell a follower of a commit, and it may wait for four
		}
		files, upload, verdict := c.push(n)
		if upload >= limit || verdict >= time.Second {
			c.t.Errorf("through %s, the upload took %s and the verdict %s, want no wait for a hung member", n.cfg.Name, upload, verdict)
		}
		for _, f := range files {
			if row, err := n.fsm.Blob(f.digest()); len(row.Holders) < 2 {
				c.t.Errorf("%s was acknowledged with the replicas %v (%v), want two", f.path, row.Holders, err)
			}
		}
	}
}

// awaitAlarms waits until a node's catalog has exactly the wanted alarms, each written as "NODE CODE". It returns their texts.
func (n *testNode) awaitAlarms(limit time.Duration, want ...string) (texts string) {
	n.t.Helper()
	var got []string
	eventually(n.t, limit, func() bool {
		got, texts = nil, ""
		for _, a := range n.fsm.Alarms() {
			got, texts = append(got, n.members.NameOf(a.Node)+" "+string(a.Code)), texts+a.Text
		}
		return slices.Equal(got, want)
	}, func() string { return fmt.Sprintf("alarms = %q (%s), want %q", got, texts, want) })
	return texts
}

func (n *testNode) wantReady(query string, want bool) {
	n.t.Helper()
	if status, body := n.get("/readyz" + query); (status == http.StatusOK) != want {
		n.t.Errorf("/readyz%s on %s = %d %s, want ready: %t", query, n.cfg.Name, status, body, want)
	}
}

func (c *faultyCluster) term() uint64 { return c.nodes[0].leader.Raft().CurrentTerm() }

func TestUnreachableLeader(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startFaultyCluster(t)
		old, others := leaderOf(t, c.nodes...)
		heal, blocked := c.block(others, []*testNode{old}), time.Now()
		lead, _ := leaderOf(t, others...)
		files, _, _ := c.push(others[0])
		if took := time.Since(blocked); took > 20*time.Second {
			t.Errorf("the first push ended %s after the leader's peer port was blocked, want at most 20 s", took)
		}
		old.neverMisses(files[0])
		time.Sleep(time.Until(blocked.Add(20 * time.Second)))
		c.wantQuickPushes(others...)
		text := lead.awaitAlarms(20*time.Second, old.cfg.Name+" node-unreachable")
		if !strings.Contains(text, "peer port "+old.peerAdvertised) {
			t.Errorf("alarm %q does not name the port %s", text, old.peerAdvertised)
		}
		if st, err := old.reporter.ClusterStatus(t.Context()); err != nil || len(st.Alarms) != 1 || !strings.Contains(st.Reasons[0], "no heartbeats") {
			t.Errorf("status of the unreachable node: alarms %v, reasons %q (%v), want the alarm and the cause", st.Alarms, st.Reasons, err)
		}

		if err := old.memberChanges.TransferLeader(t.Context(), api.NodeRequest{}); err != nil || lead.leader.Leads() {
			t.Errorf("TransferLeader through the node that gets no heartbeats = %v, want nil and another leader", err)
		}
		heal()
		others[0].awaitAlarms(20 * time.Second)
	})
}

// TestUnreachableLeaderWithBestDisk expects that lagging disks don't keep the other voters from taking over.
func TestUnreachableLeaderWithBestDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startFaultyCluster(t)
		old, others := leaderOf(t, c.nodes...)
		for _, n := range others {
			c.syncDelay[n].Store(int64(200 * time.Millisecond))
		}
		eventually(t, time.Minute, func() bool { return len(old.fsm.Alarms()) == 2 }, func() string { return "the followers have no alarms" })
		defer c.block(others, []*testNode{old})()
		leaderOf(t, others...)
	})
}

// TestLeaderLosesLargePackets has a leader whose heartbeats arrive, but not its larger log entries.
func TestLeaderLosesLargePackets(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startFaultyCluster(t)
		old, others := leaderOf(t, c.nodes...)
		c.lowMTU.Store(old)
		large := raftfsm.RaiseAlarm{Alarm: catalog.Alarm{Node: old.id.Node, Code: catalog.AlarmClock, Text: strings.Repeat("x", 2000)}}
		var proposing sync.WaitGroup
		defer proposing.Wait()
		defer c.lowMTU.Store(nil) // otherwise the proposal never ends after a failure
		proposing.Go(func() { old.leader.ProposeHere(large) })
		time.Sleep(20 * time.Second)
		if !others[0].leader.Leads() && !others[1].leader.Leads() {
			t.Error("no other node leads after 20 seconds")
		}
		c.wantQuickPushes(others...)
		others[0].awaitAlarms(20*time.Second, old.cfg.Name+" node-unreachable")
		c.lowMTU.Store(nil)
		others[0].awaitAlarms(20 * time.Second)
	})
}

// TestHungFollower blocks a follower's peer port, and then its outgoing connections.
func TestHungFollower(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startFaultyCluster(t)
		lead, followers := leaderOf(t, c.nodes...)
		hung, healthy, term := followers[:1], []*testNode{lead, followers[1]}, c.term()
		for _, outgoing := range []bool{false, true} {
			from, to := healthy, hung
			if outgoing {
				from, to = hung, healthy
			}
			heal := c.block(from, to)
			time.Sleep(20 * time.Second)
			c.wantQuickPushes(healthy...)
			lead.awaitAlarms(0)
			hung[0].wantReady("", !outgoing)
			lead.wantReady("?for=ingest", true)

			text := lead.awaitAlarms(20*time.Second, hung[0].cfg.Name+" node-unreachable")
			if !strings.Contains(text, to[0].peerAdvertised) {
				t.Errorf("alarm %q does not name the port %s", text, to[0].peerAdvertised)
			}
			if lead.confirmed().Healthy || len(lead.members.DeadForLong()) > 0 || !lead.members.Alive(hung[0].id.Node) {
				t.Error("want an unhealthy cluster in which the member is not dead")
			}
			heal()
			lead.awaitAlarms(20 * time.Second)
			awaitHealthy(t, c.nodes...)
			hung[0].wantReady("", true)
			eventually(t, 10*time.Second, func() bool { return followers[1].members.Works(hung[0].id.Node) },
				func() string { return "the member is not used again" })
		}
		if c.term() != term {
			t.Errorf("term = %d, want %d: a broken follower has unseated the leader", c.term(), term)
		}

		defer c.block(c.nodes, c.nodes)()
		time.Sleep(20 * time.Second)
		for _, n := range c.nodes { // no node could do better
			n.wantReady("", true)
		}
	})
}

// TestVerdictAwaitsLeaseOfSuspect has a follower that only one node can't reach. It still gets leases from the leader.
func TestVerdictAwaitsLeaseOfSuspect(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startFaultyCluster(t)
		_, followers := leaderOf(t, c.nodes...)
		through, suspect := followers[0], followers[1]
		defer c.block(followers[:1], followers[1:])()
		c.push(through)
		eventually(t, 10*time.Second, func() bool { return !through.members.Works(suspect.id.Node) },
			func() string { return "a slow request has not led to a suspicion" })
		f := breakpad(100, 200)
		if status, _ := suspect.get(f.lookup()); status != http.StatusNotFound {
			t.Fatalf("a miss before the push = %d, want 404", status)
		}
		suspect.logDisk.stall(2 * time.Second)
		through.push("leased", f)
		suspect.neverMisses(f)
	})
}

func TestLeaderWithSlowDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startFaultyCluster(t)
		old, others := leaderOf(t, c.nodes...)
		c.syncDelay[old].Store(int64(500 * time.Millisecond))
		c.syncDelay[others[0]].Store(int64(110 * time.Millisecond))
		time.Sleep(30 * time.Second)
		if !old.leader.Leads() {
			t.Fatal("the leader has handed over within 30 seconds")
		}
		if lead, _ := leaderOf(t, others...); lead != others[1] {
			t.Fatalf("the new leader is %s, want the voter with the fastest disk", lead.cfg.Name)
		}
		c.syncDelay[others[0]].Store(0)
		old.awaitAlarms(time.Minute, old.cfg.Name+" "+string(catalog.AlarmDiskSlow))
		old.wantReady("?for=ingest", true)
		c.push(old)

		term := c.term()
		c.syncDelay[old].Store(0)
		c.syncDelay[others[1]].Store(int64(500 * time.Millisecond))
		old.awaitAlarms(time.Minute, others[1].cfg.Name+" "+string(catalog.AlarmDiskSlow))
		time.Sleep(5 * time.Second)
		if c.term() != term {
			t.Error("leadership has moved twice within ten minutes")
		}
	})
}

func TestFollowerCannotReachLeader(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startFaultyCluster(t)
		leader, followers := leaderOf(t, c.nodes...)
		heal := c.block(followers[:1], []*testNode{leader})
		time.Sleep(15 * time.Second)
		begun := time.Now()
		_, err := followers[0].c.Open(t.Context(), api.OpenRequest{IdempotencyKey: "cut off", Product: "app", Version: "1"})
		if took := time.Since(begun); took > time.Second || !strings.Contains(fmt.Sprint(err), "cannot reach the peer port of the leader") {
			t.Errorf("a push failed after %v with %v, want the cause at once", took, err)
		}
		heal()
		c.push(followers[0])
	})
}

package report

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/node/internal/cluster/founding"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/cluster/membership"
	"symkeep/node/internal/datadir"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// newReporter returns the Reporter of a node whose other members are dead.
func newReporter(t *testing.T, c *clustertest.Cluster) *Reporter {
	t.Helper()
	log, started := slog.New(slog.NewTextHandler(io.Discard, nil)), time.Now().Add(-time.Hour)
	id := func() catalog.ClusterID { return clustertest.ClusterID }
	g := clustertest.Gossip(t)
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: id})
	t.Cleanup(peers.Close)
	m := members.New(clustertest.Self, "127.0.0.1:1", c.FSM, g, peers, started)
	l := leader.New(leader.Config{Self: clustertest.Self, Started: started, FSM: c.FSM, Members: m, Peers: peers})
	changes := membership.New(membership.Config{Self: catalog.Member{ID: clustertest.Self}, Catalog: c.FSM, Members: m, Leader: l, Gossip: g, Peers: peers, Logger: log})
	founded := founding.New(founding.Config{Catalog: c.FSM, Members: m, Gossip: g, Logger: log})
	return New(Config{Self: clustertest.Self, Catalog: c.FSM, Members: m, Leader: l, Membership: changes, Peers: peers, Founding: founded, Logger: log})
}

// newAlarms returns the Alarms of the node self.
func newAlarms(t *testing.T) (*Alarms, *clustertest.Cluster) {
	t.Helper()
	c := clustertest.NewAt(t, raftfsm.MaxFeature)
	return NewAlarms(AlarmConfig{
		Self: clustertest.Self, Name: "self", DataDir: t.TempDir(), Catalog: c.FSM, Cluster: c,
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Complete: func(context.Context) bool { return true },
	}), c
}

// codes returns the codes of the alarms in the catalog.
func codes(c *clustertest.Cluster) (out []string) {
	for _, a := range c.FSM.Alarms() {
		out = append(out, string(a.Node)+" "+string(a.Code))
	}
	slices.Sort(out)
	return out
}

func wantCodes(t *testing.T, when string, c *clustertest.Cluster, want ...string) {
	t.Helper()
	if got := codes(c); !slices.Equal(got, want) {
		t.Errorf("alarms %s = %q, want %q", when, got, want)
	}
}

// TestDamageAlarms expects that two damaged copies make a disk suspect, and that a cleared alarm is not raised again for the
// same copies.
func TestDamageAlarms(t *testing.T) {
	a, c := newAlarms(t)
	a.Damaged(catalog.Digest{}, "flipped\nbits")
	a.raiseDamage(t.Context())
	wantCodes(t, "after one damaged copy", c, "self bit-rot")
	a.Damaged(catalog.Digest{}, "more of them")
	a.raiseDamage(t.Context())
	wantCodes(t, "after two", c, "self bit-rot", "self suspect-disk")
	c.Apply(raftfsm.ClearAlarm{})
	a.raiseDamage(t.Context())
	wantCodes(t, "after they were cleared", c)
	a.Damaged(catalog.Digest{}, "a third")
	a.raiseDamage(t.Context())
	a.EndRepaired(t.Context(), time.Now())
	wantCodes(t, "a moment after a third copy", c, "self bit-rot", "self suspect-disk")
	a.EndRepaired(t.Context(), time.Now().Add(2*repairedEvery))
	wantCodes(t, "when all copies are replaced", c, "self suspect-disk")
}

// TestSavedAlarm expects that a process raises the alarm that the previous process has saved, and removes a file without a
// valid alarm.
func TestSavedAlarm(t *testing.T) {
	a, c := newAlarms(t)
	path := filepath.Join(a.DataDir, datadir.AlarmFile)
	for text, want := range map[string][]string{
		string(catalog.AlarmStuck) + " a hand-over has not ended\n": {"self " + string(catalog.AlarmStuck)},
		strings.Repeat("x", 2000) + " text\n":                       nil,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		a.raiseSavedAlarm(t.Context())
		wantCodes(t, "of the last process", c, want...)
		if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the file of the last alarm: %v, want it removed", err)
		}
		c.Apply(raftfsm.ClearAlarm{})
	}
}

// TestClockAlarms expects that an alarm begins when a clock differs a lot, and ends when the difference is clearly smaller.
// There is no alarm about the leader.
func TestClockAlarms(t *testing.T) {
	a, c := newAlarms(t)
	view := memberView{member: catalog.Member{ID: "away", Name: "away"}, answered: true, skewError: time.Millisecond}
	for _, tt := range []struct {
		skew time.Duration
		want []string
	}{{25 * time.Second, nil}, {-time.Hour, []string{"away clock-skew"}}, {25 * time.Second, []string{"away clock-skew"}}, {0, nil}} {
		view.skew = tt.skew
		a.updateClockAlarms(t.Context(), []memberView{view})
		wantCodes(t, fmt.Sprintf("with a clock off by %s", tt.skew), c, tt.want...)
	}
	c.Apply(raftfsm.RaiseAlarm{Alarm: NewAlarm(clustertest.Self, catalog.AlarmClock, "differs")}) // a former leader has raised this alarm
	a.updateClockAlarms(t.Context(), []memberView{{member: catalog.Member{ID: clustertest.Self}, answered: true}})
	wantCodes(t, "about the leader itself", c)
}

// TestDamageLog expects that old damage does not count.
func TestDamageLog(t *testing.T) {
	l, start := newDamageLog(), time.Now()
	want := func(at time.Duration, day, minute int) {
		t.Helper()
		d, _, _ := l.within(damageWindow, start.Add(at))
		if m, _, _ := l.within(time.Minute, start.Add(at)); d != day || m != minute {
			t.Errorf("after %s: %d damages within a day, %d within a minute, want %d, %d", at, d, m, day, minute)
		}
	}
	want(0, 0, 0)
	l.add("a", start)
	want(time.Second, 1, 1)
	l.add("a", start.Add(time.Hour))
	want(time.Hour, 2, 1)
	want(24*time.Hour+time.Minute, 1, 0)
	want(72*time.Hour, 0, 0)
}

// TestAlarmText expects that an alarm is one line of limited length, whatever the error contains.
func TestAlarmText(t *testing.T) {
	for in, want := range map[string]string{"a\nb": "a; b", "a\x1b[1m\r\x7fb\xff": "a [1m  b"} {
		if got := standing(in); got != want {
			t.Errorf("standing(%q) = %q, want %q", in, got, want)
		}
	}
	long := standing(strings.Repeat("é", maxAlarmText))
	if err := catalog.CheckText("alarm", long, maxAlarmText); err != nil || len(long) < maxAlarmText-2 {
		t.Errorf("alarmText of a long text: %d bytes, %v", len(long), err)
	}
}

func TestFullness(t *testing.T) {
	for _, tt := range []struct {
		d    api.DiskStatus
		want string
	}{
		{api.DiskStatus{Used: 90, Avail: 10, Share: 0.9}, "90% full"},
		{api.DiskStatus{Used: 90, Avail: 10, Share: 1.34}, "90% full, and 44% is reserved for uploads in progress"},
		{api.DiskStatus{Share: 1}, "100% full"}, // the file system does not answer
	} {
		if got := fullness(tt.d); got != tt.want {
			t.Errorf("fullness(%+v) = %q, want %q", tt.d, got, tt.want)
		}
	}
}

func TestCheckTokens(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	token := func(label string, age, left, unused time.Duration) catalog.Token {
		return catalog.Token{Hash: access.Hash(label), Label: label, Grant: catalog.Grant{Role: catalog.RolePusher}, Created: now.Add(-age), Expires: now.Add(left), Used: now.Add(-unused)}
	}
	in := inspection{now: now, tokens: []catalog.Token{
		token("fresh", day, 89*day, 0), token("young", day, 9*day, 0), token("idle", 80*day, 10*day, 30*day), token("over", 90*day, -day, 2*day), token("job", 50*time.Minute, 10*time.Minute, 0),
	}}
	look := func() string { return fmt.Sprint(results(in.report(), "tokens")) }
	if got := look(); got != "[]" {
		t.Errorf("check = %s, want nothing", got)
	}
	in.status.Access = api.ClusterAccess{API: api.AccessOpen, Debuggers: api.AccessToken}
	if got := look(); !strings.Contains(got, "the API is open") {
		t.Errorf("check = %s, want a warning about the open API", got)
	}
	in.status.Access.API, in.settings.Access.API = api.AccessToken, true
	in.tokens = append(in.tokens, token("nightly", 80*day, 10*day, day), token("weekly", 80*day, 9*day, 6*day))
	if got := look(); !strings.Contains(got, "no operator has a valid token") || !strings.Contains(got, "2 tokens in use expire soon, starting with") || !strings.Contains(got, "(weekly)") {
		t.Errorf("check = %s, want the two that builds use, and that no operator has one", got)
	}
}

// TestLostInStatus expects that files that no running node has make the cluster unhealthy, and are an error in the check.
func TestLostInStatus(t *testing.T) {
	r := newReporter(t, clustertest.New(t))
	st := api.ClusterStatus{Lost: 1, Blobs: 5}
	r.computeHealth(&st, nil, 0)
	in := wellInspection()
	in.status.Lost = 1
	want := "1 of 5 blobs have no replica on a running node: `symkeep package list --lost`"
	if got := fmt.Sprint(st.Reasons); st.Healthy || !strings.Contains(got, want) {
		t.Errorf("healthy %t, reasons %s, want %q", st.Healthy, got, want)
	}
	if found := in.report(); found.OK || !strings.Contains(fmt.Sprint(found.Checks), "1 of 5 blobs have no replica") {
		t.Errorf("check = %+v, want an error about lost blobs", found)
	}
}

// TestStorageTolerance expects that members with a full disk do not count as replacements for a member that fails.
func TestStorageTolerance(t *testing.T) {
	c := clustertest.New(t)
	r := newReporter(t, c)
	c.Apply(raftfsm.PutMember{Member: catalog.Member{ID: "third", Name: "third", PeerAddr: clustertest.UnusedAddr(t), HTTPAddr: "a:1", GossipAddr: "a:2"}})
	st := api.ClusterStatus{Leader: "self", Replicas: 3}
	roles := map[catalog.NodeID]string{}
	for _, id := range []catalog.NodeID{"self", "away", "third"} {
		roles[id] = "voter"
		st.Nodes = append(st.Nodes, api.NodeStatus{ID: id, Name: string(id), Role: "voter", State: "alive", Synced: true, Disk: api.DiskStatus{Level: "ok"}})
	}
	for i, want := range []int{1, 0, 0} {
		r.computeHealth(&st, roles, 0)
		if short := strings.Contains(fmt.Sprint(st.Reasons), "cannot be pushed"); st.Tolerates != want || short != (i == 2) {
			t.Errorf("%d full disks: tolerates %d, want %d; %q", i, st.Tolerates, want, st.Reasons)
		}
		st.Nodes[i].Disk.Level = "no-ingest"
	}
}

// TestDifferentRows expects a text about two members with different rows, even if no majority decides which rows are right.
func TestDifferentRows(t *testing.T) {
	said := func(name string, digests ...peerapi.CatalogHash) peerapi.Status {
		return peerapi.Status{Name: name, Contents: digests}
	}
	a := peerapi.CatalogHash{Index: 7, Hash: "x"}
	b := peerapi.CatalogHash{Index: 7, Hash: "y"}
	later := peerapi.CatalogHash{Index: 8, Hash: "y"}
	for _, tt := range []struct {
		said []peerapi.Status
		want string
	}{
		{nil, ""},
		{[]peerapi.Status{said("a", a), said("b", a), said("c", later)}, ""},
		{[]peerapi.Status{said("a", a), {}, said("c", later, b)}, "nodes a and c differ at log index 7"},
	} {
		if got := differentRows(tt.said); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("differentRows(%+v) = %q, want %q", tt.said, got, tt.want)
		}
	}
}

// TestHealthAfterRemoval expects that the copies of a removed member never count, because an operator who reads that all
// blobs have enough copies may stop the next node.
func TestHealthAfterRemoval(t *testing.T) {
	c := clustertest.New(t)
	r := newReporter(t, c)
	c.Commit("bin/app.pdb") // one blob, on self and away
	judge := func(want int, reason string) {
		t.Helper()
		st := api.ClusterStatus{Blobs: 1}
		r.computeHealth(&st, nil, 0)
		if got := strings.Join(st.Reasons, "\n"); st.Under != want || !strings.Contains(got, reason) {
			t.Errorf("%d under-replicated, want %d; reasons:\n%s\nwant %q", st.Under, want, got, reason)
		}
	}
	judge(0, "")
	c.Apply(raftfsm.RemoveMember{ID: "away"})
	c.Apply(raftfsm.PutMember{Member: catalog.Member{ID: "new", Name: "new", PeerAddr: clustertest.UnusedAddr(t), HTTPAddr: "a:1", GossipAddr: "a:2"}})
	judge(1, "up to 1 of 1 blobs have fewer than 2 replicas: a node was removed")
	c.Apply(raftfsm.Sweep{Limit: 100})
	judge(1, "1 of 1 blobs have fewer than 2 replicas")
}

// results returns the results of a check that report a problem.
func results(r api.CheckReport, check string) (found []string) {
	for _, c := range r.Checks {
		if c.Check == check && c.Level != api.CheckOK {
			found = append(found, fmt.Sprintf("%s %s: %s", c.Level, c.Node, c.Found))
		}
	}
	return found
}

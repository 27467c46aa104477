package node

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/notifications"
	"symkeep/raftfsm"
)

// TestOperators tries what operators ask of a cluster on one of three nodes, while
// it is healthy and once a node is dead.
func TestOperators(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		inSteps(t, nodes, []step{
			{"status", testStatus},
			{"check", testCheckHealthy},
			{"transfer", testTransfer},
			{"maintenance", testMaintenance},
			{"layout", testLayout},
			{"repl", testRepl},
			{"feature", testFeature},
			{"policy", testPolicy},
			{"mail", testMail},
			{"notify", testNotify},
			{"tokens", testTokens},
			{"jobs", testJobs},
			{"alarms", testAlarms},
			{"damages", testDamages},
			{"dead", testDeadMember},
		})
	})
}

func testStatus(t *testing.T, nodes []*testNode) {
	nodes[0].push("status", breakpad(1, 100))
	awaitHealthy(t, nodes...)
	st, err := nodes[1].c.Cluster(t.Context())
	if err != nil || st.Feature != raftfsm.MaxFeature || st.Layout == 0 || st.Moving != 0 || st.Paused || st.Alarms == nil {
		t.Errorf("status = %+v, %v, want the highest feature level, a layout, nothing on the move", st, err)
	}
	for _, s := range st.Nodes {
		if s.Weight != catalog.DefaultWeight || s.Feature != raftfsm.MaxFeature || s.Holds != 1 || s.HoldsBytes == 0 || s.Disk.Level == "" || s.Disk.Avail == 0 ||
			time.Duration(s.Clock)*time.Millisecond > time.Second || s.Lag > 100 || s.Drain != nil || s.Maintenance != 0 {
			t.Errorf("status of %s = %+v, want its one blob, disk and clock", s.Name, s)
		}
	}
}

// results picks those of a check that are not fine.
func results(r api.CheckReport, check string) (found []string) {
	for _, c := range r.Checks {
		if c.Check == check && c.Level != api.CheckOK {
			found = append(found, fmt.Sprintf("%s %s: %s", c.Level, c.Node, c.Found))
		}
	}
	return found
}

func testCheckHealthy(t *testing.T, nodes []*testNode) {
	if err := nodes[0].c.BackupSaved(t.Context()); err != nil {
		t.Fatal(err)
	}
	r, err := nodes[2].c.Check(t.Context())
	if err != nil || len(r.Checks) < 12 {
		t.Fatalf("check = %+v, %v, want a result of each check", r, err)
	}
	for _, c := range r.Checks {
		if c.Level != api.CheckOK && c.Check != "fsync" && c.Check != "disk" && c.Check != "mail" { // the first two depend on the machine, and nobody gets mail
			t.Errorf("check of a healthy cluster: %+v", c)
		}
		if c.Check == "ports" && c.Found != "all responding nodes can reach each other, 18 connections checked" {
			t.Errorf("check of ports = %+v, want three ways from each of three nodes to two others", c)
		}
	}
}

func testTransfer(t *testing.T, nodes []*testNode) {
	leader, others := leaderOf(t, nodes...)
	hopeless := hopelessAtStepDown(t, leader)
	if err := others[0].c.TransferLeader(t.Context(), api.NodeRequest{Node: others[1].cfg.Name}); err != nil {
		t.Fatalf("transfer to %s: %v", others[1].cfg.Name, err)
	}
	if now, _ := leaderOf(t, nodes...); now != others[1] {
		t.Errorf("%s leads after the transfer, want %s", now.cfg.Name, others[1].cfg.Name)
	}
	if hopeless() {
		t.Error("a leader that steps down tells agents that there has been no leader for long")
	}
	if err := others[1].c.TransferLeader(t.Context(), api.NodeRequest{Node: others[1].cfg.Name}); err != nil {
		t.Errorf("transfer to the node that leads: %v", err)
	}
	if err := leader.c.TransferLeader(t.Context(), api.NodeRequest{}); err != nil {
		t.Errorf("transfer to any: %v", err)
	}
	if now, _ := leaderOf(t, nodes...); now == others[1] {
		t.Errorf("%s still leads after a transfer to any other", now.cfg.Name)
	}
	wantError(t, "transfer to nobody", leader.c.TransferLeader(t.Context(), api.NodeRequest{Node: "nobody"}), catalog.ErrNotFound)
	awaitHealthy(t, nodes...)
}

// hopelessAtStepDown asks a leader that has run for longer than leader.Patience whether it is
// leaderless in the moment in which raft makes it a follower: no new leader is known then.
// What it returns says, afterwards, whether it was.
func hopelessAtStepDown(t *testing.T, n *testNode) func() bool {
	time.Sleep(time.Until(n.started.Add(leader.Patience)))
	c, said := n.consensus(), make(chan bool, 1)
	o := raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if o.Data == raft.Follower {
			select {
			case said <- n.leader.LeaderMissing() != nil:
			default: // it stepped down before
			}
		}
		return false
	})
	c.Raft.RegisterObserver(o)
	return func() bool {
		t.Helper()
		c.Raft.DeregisterObserver(o)
		select {
		case hopeless := <-said:
			return hopeless
		default:
			t.Error("raft was not seen to make the leader a follower")
			return false
		}
	}
}

func testMaintenance(t *testing.T, nodes []*testNode) {
	n, ctx := nodes[0], t.Context()
	left := func() time.Duration {
		m, err := n.members.Named("n2")
		if err != nil {
			t.Fatal(err)
		}
		return n.members.PlannedAbsence(m)
	}
	if err := n.c.Maintenance(ctx, api.NodeRequest{Node: "n2"}); err != nil || left() < 59*time.Minute || left() > time.Hour {
		t.Errorf("maintenance for the default = %v, %s left, want an hour", err, left())
	}
	if err := n.c.Maintenance(ctx, api.NodeRequest{Node: "n2", For: 5 * time.Minute.Milliseconds()}); err != nil || left() > 5*time.Minute {
		t.Errorf("maintenance for 5 minutes = %v, %s left", err, left())
	}
	wantError(t, "maintenance for 8 days", n.c.Maintenance(ctx, api.NodeRequest{Node: "n2", For: 8 * 24 * time.Hour.Milliseconds()}), catalog.ErrInvalid)
	if st := n.confirmed(); !st.Healthy {
		t.Errorf("maintenance of a node that is there: healthy %t, %v", st.Healthy, st.Reasons)
	}
	if err := n.c.Maintenance(ctx, api.NodeRequest{Node: "n2", Undo: true}); err != nil || left() != 0 {
		t.Errorf("end of maintenance = %v, %s left", err, left())
	}
}

func testLayout(t *testing.T, nodes []*testNode) {
	n, ctx := nodes[1], t.Context()
	now, err := n.c.Layout(ctx)
	if err != nil || now.Base == 0 || len(now.Nodes) != 3 || now.MoveBlobs != 0 || now.Partitions != 0 || now.Blobs != 1 || now.Nodes[0].Share == 0 {
		t.Fatalf("layout = %+v, %v, want three nodes and nothing to move", now, err)
	}
	change := api.LayoutRequest{Weights: map[string]int{"n3": 25}, Replicas: 2, Base: now.Base}
	plan, err := n.c.PlanLayout(ctx, change)
	if err != nil || plan.Base != now.Base || plan.Partitions == 0 || plan.Nodes[2].NewWeight != 25 || plan.Nodes[2].Weight != 100 || plan.Nodes[2].NewShare >= plan.Nodes[0].NewShare {
		t.Errorf("plan = %+v, %v, want a smaller share for n3", plan, err)
	}
	for what, r := range map[string]api.LayoutRequest{
		"no weight":      {Weights: map[string]int{"n3": 0}},
		"17 replicas":    {Replicas: 17},
		"one twice":      {Weights: map[string]int{"n3": 1, string(nodes[2].id.Node): 2}},
		"nobody left":    {Drain: []string{"n1", "n2", "n3"}},
		"weight removed": {Remove: []string{"n1"}, Drain: []string{"n1"}, Add: []api.LayoutAdd{{Name: ""}}},
	} {
		_, err := n.c.PlanLayout(ctx, r)
		wantError(t, "plan of "+what, err, catalog.ErrInvalid)
	}
	_, err = n.c.PlanLayout(ctx, api.LayoutRequest{Weights: map[string]int{"n9": 1}})
	wantError(t, "plan for nobody", err, catalog.ErrNotFound)
	if p, err := n.c.PlanLayout(ctx, api.LayoutRequest{Remove: []string{"n1"}, Add: []api.LayoutAdd{{Name: "n4", Zone: "z"}}}); err != nil || len(p.Nodes) != 4 || p.Nodes[3].ID != "" || p.Nodes[3].InBytes != p.Bytes || p.LostBlobs != 0 {
		t.Errorf("plan with another node = %+v, %v, want a copy of all on it", p, err)
	}

	_, err = n.c.ApplyLayout(ctx, api.LayoutRequest{Drain: []string{"n1"}, Base: now.Base})
	wantError(t, "apply of a drain", err, catalog.ErrInvalid)
	_, err = n.c.ApplyLayout(ctx, api.LayoutRequest{Base: now.Base})
	wantError(t, "apply of nothing", err, catalog.ErrInvalid)
	applied, err := n.c.ApplyLayout(ctx, change)
	if err != nil || applied.Base != now.Base+1 || n.fsm.Settings().Replicas != 2 {
		t.Fatalf("apply = base %d, %v, want %d", applied.Base, err, now.Base+1)
	}
	_, err = n.c.ApplyLayout(ctx, change)
	wantError(t, "apply on a layout that has passed", err, catalog.ErrConflict)
	awaitHealthy(t, nodes...)
	if _, err := n.c.ApplyLayout(ctx, api.LayoutRequest{Weights: map[string]int{"n3": 100}, Replicas: 3, Base: applied.Base}); err != nil {
		t.Fatalf("apply of the way back: %v", err)
	}
	awaitHealthy(t, nodes...)
}

func testRepl(t *testing.T, nodes []*testNode) {
	n, ctx := nodes[2], t.Context()
	yes, no, rate, delay := true, false, int64(1<<20), int64(60_000)
	r, err := n.c.SetRepl(ctx, api.ReplRequest{Paused: &yes, RepairRate: &rate, ScrubRate: &rate, Delay: &delay, Scrub: true, Nodes: []string{"n1", "n3"}})
	if err != nil || !r.Paused || r.RepairRate != rate || r.ScrubRate != rate || r.Delay != delay || len(r.Nodes) != 3 || r.Nodes[0].Name != "n1" {
		t.Errorf("repl = %+v, %v, want what was set", r, err)
	}
	eventually(t, 10*time.Second, func() bool {
		r, err := n.c.Repl(ctx)
		return err == nil && r.Nodes[0].Paused && r.Nodes[0].Scrub.FinishedMS > 0 && r.Nodes[2].Scrub.FinishedMS > 0
	}, func() string {
		r, err := n.c.Repl(ctx)
		return fmt.Sprintf("n1 does not pause, or scrubs do not end: %+v, %v", r, err)
	})
	zero := int64(0)
	if r, err := n.c.SetRepl(ctx, api.ReplRequest{Paused: &no, RepairRate: &zero, ScrubRate: &zero, Delay: &zero}); err != nil || r.Paused || r.Delay != catalog.DefaultRepairDelay.Milliseconds() {
		t.Errorf("repl = %+v, %v, want the defaults", r, err)
	}
	minus := int64(-1)
	_, err = n.c.SetRepl(ctx, api.ReplRequest{RepairRate: &minus})
	wantError(t, "a negative rate", err, catalog.ErrInvalid)
	_, err = n.c.SetRepl(ctx, api.ReplRequest{Paused: &yes, Nodes: []string{"n1"}})
	wantError(t, "pausing one node", err, catalog.ErrInvalid)
	_, err = n.c.SetRepl(ctx, api.ReplRequest{Scrub: true, Nodes: []string{"n9"}})
	wantError(t, "a scrub of nobody", err, catalog.ErrNotFound)
}

func testFeature(t *testing.T, nodes []*testNode) {
	n, ctx := nodes[0], t.Context()
	st, err := n.c.Feature(ctx)
	if err != nil || st.Level != raftfsm.MaxFeature || st.Highest != raftfsm.MaxFeature || len(st.Nodes) != 3 || st.Nodes["n2"] != raftfsm.MaxFeature {
		t.Errorf("feature = %+v, %v", st, err)
	}
	_, err = n.c.RaiseFeature(ctx, api.FeatureRequest{Level: raftfsm.MaxFeature + 1})
	wantError(t, "raise above what the build knows", err, catalog.ErrInvalid)
	for _, level := range []int{0, raftfsm.PreviousFeature, raftfsm.MaxFeature} {
		if st, err := n.c.RaiseFeature(ctx, api.FeatureRequest{Level: level}); err != nil || st.Level != raftfsm.MaxFeature {
			t.Errorf("raise to level %d at the highest level = %+v, %v", level, st, err)
		}
	}
	old := n.memberChanges.Self()
	old.ID, old.Name, old.PeerAddr = "9d0e1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e", "old", "127.0.0.1:1"
	_, err = n.memberChanges.AdmitMember(ctx, peerapi.JoinRequest{Member: old, Fresh: true})
	wantError(t, "a joiner of the former version", err, catalog.ErrConflict)
}

func testMail(t *testing.T, nodes []*testNode) {
	c, ctx := nodes[1].c, t.Context()
	from, to := "symkeep@corp.example", []string{"dev@corp.example", "QA <qa@corp.example>"}
	_, err := c.SetMail(ctx, api.MailRequest{To: &to})
	wantError(t, "receivers without a sender", err, catalog.ErrInvalid)
	_, err = c.SetMail(ctx, api.MailRequest{From: &from, To: &[]string{"dev at corp"}})
	wantError(t, "no address", err, catalog.ErrInvalid)
	if m, err := c.SetMail(ctx, api.MailRequest{From: &from, To: &to}); err != nil || m.From != from || !slices.Equal(m.To, to) {
		t.Errorf("set mail = %+v, %v", m, err)
	}
	if m, err := c.SetMail(ctx, api.MailRequest{To: &[]string{}}); err != nil || m.From != from || len(m.To) != 0 {
		t.Errorf("end mail = %+v, %v, want the sender alone", m, err)
	}
	if m, err := c.Mail(ctx); err != nil || m.From != from || m.To == nil {
		t.Errorf("mail = %+v, %v", m, err)
	}
	url := "https://symbols.example.org/"
	if m, err := c.SetMail(ctx, api.MailRequest{URL: &url}); err != nil || m.URL != "https://symbols.example.org" || m.From != from {
		t.Errorf("set the address = %+v, %v, want it without the last slash", m, err)
	}
	url = "https://ann:secret@symbols.example.org"
	_, err = c.SetMail(ctx, api.MailRequest{URL: &url})
	wantError(t, "address with a password", err, catalog.ErrInvalid)
	url = ""
	if m, err := c.SetMail(ctx, api.MailRequest{URL: &url}); err != nil || m.URL != "" {
		t.Errorf("remove the address = %+v, %v", m, err)
	}
}

func testAlarms(t *testing.T, nodes []*testNode) {
	n, ctx := nodes[1], t.Context()
	codes := func() (out []string) {
		st, err := nodes[0].reporter.ClusterStatus(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for _, a := range st.Alarms {
			if a.Node == n.id.Node {
				out = append(out, string(a.Code))
			}
		}
		slices.Sort(out)
		return out
	}
	await := func(want ...string) {
		t.Helper()
		eventually(t, 10*time.Second, func() bool { return slices.Equal(codes(), want) }, func() string { return fmt.Sprintf("alarms are %q, want %q", codes(), want) })
	}
	// Earlier steps briefly set receivers and a rule that the nodes cannot serve. If a node has noticed that, its alarm stands
	// until its next check of the setup.
	var earlier []catalog.Alarm
	eventually(t, 2*notifications.SetupPoll, func() bool {
		earlier = nodes[0].confirmed().Alarms
		return len(earlier) == 0
	}, func() string { return fmt.Sprintf("alarms of earlier steps are %+v, want none", earlier) })
	n.alarms.Damaged(catalog.Digest{}, "flipped\nbits")
	await("bit-rot")
	if st := nodes[0].confirmed(); !st.Healthy {
		t.Errorf("one mended copy: healthy %t, %v", st.Healthy, st.Reasons)
	}
	n.alarms.Damaged(catalog.Digest{}, "more of them")
	await("bit-rot", "suspect-disk")
	if st := nodes[0].confirmed(); st.Healthy || !strings.Contains(fmt.Sprint(st.Reasons), "suspect-disk on n2") {
		t.Errorf("a suspect disk: healthy %t, %v", st.Healthy, st.Reasons)
	}
	r, err := nodes[0].c.Check(ctx)
	if err != nil || len(results(r, "alarms")) != 2 {
		t.Errorf("check of alarms = %q, %v, want both", results(r, "alarms"), err)
	}
	wantError(t, "clearing for nobody", nodes[0].c.ClearAlarms(ctx, api.AlarmRequest{Node: "n9"}), catalog.ErrNotFound)
	if err := nodes[0].c.ClearAlarms(ctx, api.AlarmRequest{Node: "n2", Code: catalog.AlarmSuspectDisk}); err != nil {
		t.Fatal(err)
	}
	await("bit-rot")
	if err := nodes[0].c.ClearAlarms(ctx, api.AlarmRequest{Node: string(n.id.Node)}); err != nil {
		t.Fatal(err)
	}
	await()
	awaitHealthy(t, nodes...)
}

// testDamages damages copies on the disk of one node. The alarms say how many, and that of
// bit rot ends when all are whole again.
func testDamages(t *testing.T, nodes []*testNode) {
	n, ctx := nodes[1], t.Context()
	var files []content
	for i := range 5 {
		files = append(files, breakpad(uint64(700+i), 20_000))
	}
	nodes[0].push("damaged", files...)
	awaitHealthy(t, nodes...)
	const before = 2 // of testAlarms
	for _, f := range files {
		path := n.blobs.Path(f.digest())
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		b[len(b)/2] ^= 1
		if err := os.WriteFile(path, b, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := nodes[0].c.SetRepl(ctx, api.ReplRequest{Scrub: true, Nodes: []string{"n2"}}); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("node n2: corrupt replicas found in the last 24 hours: %d; the most recent is blob ", before+len(files))
	says := func(code catalog.AlarmCode) string {
		a, _ := nodes[0].alarms.Standing(n.id.Node, code)
		return a.Text
	}
	eventually(t, 30*time.Second, func() bool {
		return strings.HasPrefix(says(catalog.AlarmBitRot), want) && strings.HasPrefix(says(catalog.AlarmSuspectDisk), want)
	}, func() string {
		return fmt.Sprintf("alarms say %q and %q, want %q", says(catalog.AlarmBitRot), says(catalog.AlarmSuspectDisk), want)
	})
	n.alarms.EndRepaired(ctx, time.Now())
	if says(catalog.AlarmBitRot) == "" {
		t.Error("the alarm of bit rot ends at once")
	}
	for _, f := range files {
		eventually(t, 30*time.Second, func() bool { return n.blobs.Has(f.digest()) }, func() string { return f.path + " is not made anew" })
	}
	eventually(t, 10*time.Second, func() bool {
		n.alarms.EndRepaired(ctx, time.Now().Add(time.Minute))
		return says(catalog.AlarmBitRot) == ""
	}, func() string { return "an alarm stands although all is mended: " + says(catalog.AlarmBitRot) })
	if err := nodes[0].c.ClearAlarms(ctx, api.AlarmRequest{Node: "n2"}); err != nil {
		t.Fatal(err)
	}
	awaitHealthy(t, nodes...)
}

// testDeadMember: one of three is gone for good.
func testDeadMember(t *testing.T, nodes []*testNode) {
	leader, others := leaderOf(t, nodes...)
	dead, n, ctx := others[1], others[0], t.Context()
	name := dead.cfg.Name
	if err := n.c.Maintenance(ctx, api.NodeRequest{Node: name}); err != nil {
		t.Fatal(err)
	}
	dead.halt()
	eventually(t, 20*time.Second, func() bool { return !n.members.Alive(dead.id.Node) && !leader.members.Alive(dead.id.Node) }, func() string { return name + " is not found dead" })
	st, err := n.c.Cluster(ctx)
	if err != nil || st.Healthy || st.Tolerates != 0 || !strings.Contains(fmt.Sprint(st.Reasons), "node "+name+" is dead as planned") {
		t.Errorf("status = healthy %t, tolerates %d, %v, %v, want the planned absence as reason", st.Healthy, st.Tolerates, st.Reasons, err)
	}
	r, err := n.c.Check(ctx)
	if got := results(r, "members"); err != nil || r.OK || len(got) != 1 || !strings.HasPrefix(got[0], "warning "+name+": dead, in maintenance") {
		t.Errorf("check of members = %q, %v, want %s", got, err, name)
	}
	if got := results(r, "quorum"); len(got) != 1 || !strings.Contains(got[0], "if one more fails, nothing can be pushed") {
		t.Errorf("check of the quorum = %q, want that none may fail", got)
	}
	if got := results(r, "ports"); len(got) != 0 {
		t.Errorf("check of ports = %q, want none about the dead node", got)
	}
	if fs, err := n.c.Feature(ctx); err != nil || fs.Nodes[name] != 0 {
		t.Errorf("feature = %+v, %v, want 0 for %s", fs, err, name)
	}
	if rs, err := n.c.Repl(ctx); err != nil || !slices.ContainsFunc(rs.Nodes, func(s api.ReplStatus) bool { return s.Name == name && s.Err != "" }) {
		t.Errorf("repl = %+v, %v, want that %s does not answer", rs, err, name)
	}
	if rs, err := n.c.SetRepl(ctx, api.ReplRequest{Scrub: true}); err != nil || len(rs.Unasked) != 1 || rs.Unasked[name] == "" {
		t.Errorf("a scrub of all with one dead = %+v, %v, want that %s alone was not told", rs.Unasked, err, name)
	}
	_, err = n.c.SetRepl(ctx, api.ReplRequest{Scrub: true, Nodes: []string{name}})
	wantError(t, "a scrub of the dead", err, catalog.ErrUnavailable)
	wantError(t, "transfer to the dead", n.c.TransferLeader(ctx, api.NodeRequest{Node: name}), catalog.ErrConflict)
	wantError(t, "leaving while another is dead", n.c.ClusterLeave(ctx, n.cfg.Name), catalog.ErrConflict)
	if _, err := n.c.Layout(ctx); err != nil {
		t.Errorf("layout: %v", err)
	}
	if err := n.c.ClusterRemove(ctx, api.NodeRequest{Node: name}); err != nil { // its blobs are elsewhere
		t.Fatalf("removal of the dead: %v", err)
	}
	awaitHealthy(t, leader, n)
	r, err = n.c.Check(ctx)
	if got := fmt.Sprint(results(r, "quorum"), results(r, "layout")); err != nil || !strings.Contains(got, "2 voters tolerate no more failures than 1") || !strings.Contains(got, "each blob should have 3 replicas, but only 2 nodes can store them") {
		t.Errorf("check of two nodes = %s, %v, want the even voters and the copies", got, err)
	}
}

// TestPreviousLevel: a cluster at the previous level stays there until an operator raises it, and says so where that matters.
func TestPreviousLevel(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, ctx := startClusterAt(t, 1, raftfsm.PreviousFeature)[0], t.Context()
		n.halt()
		n.cfg.firstLevel = 0
		n.start()
		leaderOf(t, n)
		if level := n.fsm.FeatureLevel(); level != raftfsm.PreviousFeature {
			t.Fatalf("feature level after a restart = %d, want %d", level, raftfsm.PreviousFeature)
		}
		r, err := n.c.Check(ctx)
		if got := results(r, "versions"); err != nil || len(got) != 1 || !strings.Contains(got[0], "the cluster uses 20") {
			t.Errorf("check of versions = %q, %v, want that the level can be raised", got, err)
		}
		if st, err := n.c.RaiseFeature(ctx, api.FeatureRequest{}); err != nil || st.Level != raftfsm.MaxFeature {
			t.Fatalf("raise = %+v, %v, want level %d", st, err, raftfsm.MaxFeature)
		}
	})
}

package report

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
)

// wellInspection returns the input of the checks for three healthy nodes.
func wellInspection() *inspection {
	in := &inspection{
		self: "a", settings: catalog.DefaultSettings(), now: time.Unix(1_000_000, 0), fewest: 3, anyBlob: true,
		status: api.ClusterStatus{Leader: "a", Feature: 2, Blobs: 5},
		layout: catalog.Layout{Version: 4, Replicas: 3}, checks: map[catalog.NodeID]memberCheck{},
	}
	in.settings.MailTo, in.status.FolderBackup.Completed = []string{"ops@example.org"}, in.now.Add(-time.Hour)
	for _, id := range []catalog.NodeID{"a", "b", "c"} {
		m := catalog.Member{ID: id, Name: "n-" + string(id), LayoutSynced: 4}
		in.views = append(in.views, memberView{member: m, state: "alive", answered: true, skewError: time.Millisecond, status: peerapi.Status{
			ID: id, Name: m.Name, Version: "1.0", Feature: 2, Disk: api.DiskStatus{Level: "ok", Share: 0.2},
		}})
		in.status.Nodes = append(in.status.Nodes, api.NodeStatus{ID: id, Name: m.Name, Role: "voter", State: "alive"})
		in.layout.Nodes = append(in.layout.Nodes, catalog.LayoutNode{ID: id, Weight: 100})
		reaches := map[string]string{}
		for _, to := range []catalog.NodeID{"a", "b", "c"} {
			if to != id {
				reaches[peerapi.ReachKey(peerapi.PortPeer, to)], reaches[peerapi.ReachKey(peerapi.PortGossipTCP, to)], reaches[peerapi.ReachKey(peerapi.PortGossipUDP, to)] = "", "", ""
			}
		}
		in.checks[id] = memberCheck{Check: peerapi.Check{SyncMS: 3, Reaches: reaches}}
	}
	return in
}

// TestCheck expects that each problem is reported by the right check, at the right level, and by no other check.
func TestCheck(t *testing.T) {
	for _, tt := range []struct {
		name  string
		spoil func(*inspection)
		want  string // check, level, node and part of the text; empty: no problem
	}{
		{"well", func(*inspection) {}, ""},
		{"clock", func(in *inspection) { in.views[1].skew = -2 * time.Second }, "clock warning n-b: differs by -2s"},
		{"clock far off", func(in *inspection) { in.views[2].skew = time.Hour }, "clock error n-c: differs by 1h0m0s"},
		{"clock not known well", func(in *inspection) { in.views[2].skew, in.views[2].skewError = 2*time.Second, 1500*time.Millisecond }, ""},
		{"slow disk", func(in *inspection) { c := in.checks["b"]; c.SyncMS = 150; in.checks["b"] = c }, "fsync warning n-b: 150ms"},
		{"very slow disk", func(in *inspection) { c := in.checks["b"]; c.SyncMS = 1500; in.checks["b"] = c }, "fsync error n-b: 1.5s"},
		{"peer port", func(in *inspection) { in.checks["a"].Reaches[peerapi.ReachKey(peerapi.PortPeer, "c")] = "refused" }, "ports error n-a: cannot reach the TCP peer port of n-c: refused"},
		{"gossip port", func(in *inspection) { in.checks["a"].Reaches[peerapi.ReachKey(peerapi.PortGossipTCP, "c")] = "refused" }, "ports error n-a: TCP gossip port of n-c"},
		{"UDP", func(in *inspection) {
			in.checks["c"].Reaches[peerapi.ReachKey(peerapi.PortGossipUDP, "b")] = "no answer"
		}, "ports warning n-c: UDP gossip port of n-b: no answer"},
		{"a member that cannot look", func(in *inspection) { in.checks["c"] = memberCheck{err: errors.New("cut")} }, "ports error n-c: cut"},
		{"ports on loopback", func(in *inspection) {
			c := in.checks["b"]
			c.LocalPorts = "--peer-addr"
			in.checks["b"] = c
		}, "ports warning n-b: --peer-addr"},
		{"waiting for the expected nodes", func(in *inspection) { in.founding = errors.New("5 nodes") }, "members error : 5 nodes"},
		{"versions", func(in *inspection) { in.views[1].status.Version = "1.1" }, "versions warning : 1.0 on n-a, n-c; 1.1 on n-b"},
		{"levels", func(in *inspection) { in.views[1].status.Feature = 1; in.status.Feature = 1 }, "versions warning : feature level on n-b is 1, but other nodes support up to 2"},
		{"raise", func(in *inspection) { in.status.Feature = 1 }, "versions warning : all nodes support feature level 2, but the cluster uses 1"},
		{"disk", func(in *inspection) { in.views[0].status.Disk = api.DiskStatus{Level: "warn", Share: 0.83} }, "disk warning n-a: 83% full"},
		{"full disk", func(in *inspection) { in.views[0].status.Disk = api.DiskStatus{Level: "read-only", Share: 0.98} }, "disk error n-a: rejects pushes"},
		{"replicas", func(in *inspection) { in.settings.Replicas = 5 }, "layout warning : each blob should have 5 replicas, but only 3 nodes can store them"},
		{"weights", func(in *inspection) { in.layout.Nodes[1].Weight = 5 }, "layout warning : weights range from 5 to 100"},
		{"zones", func(in *inspection) {
			in.layout.Nodes[0].Zone, in.layout.Nodes[1].Zone, in.layout.Nodes[2].Zone = "x", "x", "y"
		}, "layout warning : 2 zones"},
		{"moving", func(in *inspection) { in.status.Moving = 2; in.views[1].member.LayoutSynced = 3 }, "layout warning : 2 previous layouts remain in use until replication finishes on n-b for layout 4"},
		{"dead", func(in *inspection) { in.views[1].answered = false; in.views[1].state = "dead" }, "members error n-b: dead and not responding"},
		{"behind", func(in *inspection) { in.status.Nodes[1].Lag = 20_000 }, "members warning n-b: 20000 log entries behind"},
		{"a voter away", func(in *inspection) { in.status.Nodes[1].State = "dead" }, "quorum warning : 2 of 3 voters are alive, and 2 are needed"},
		{"two voters away", func(in *inspection) { in.status.Nodes[1].State, in.status.Nodes[2].State = "dead", "dead" }, "quorum error : 1 of 3 voters are alive"},
		{"no leader", func(in *inspection) { in.status.Leader = "" }, "quorum error : nothing can be pushed"},
		{"voters in a zone", func(in *inspection) {
			in.status.Nodes[0].Zone, in.status.Nodes[1].Zone, in.status.Nodes[2].Zone = "x", "x", "y"
		}, `quorum warning : 2 of 3 voters are in zone "x"`},
		{"paused", func(in *inspection) { in.status.Paused = true }, "copies warning : repair is paused"},
		{"invalid tag pattern", func(in *inspection) {
			in.status.RetentionPaused, in.status.InvalidPinTags = true, []string{"[0-9]*"}
		}, "retention warning : no Git tag can match `[0-9]*`"},
		{"kept from the rules", func(in *inspection) {
			in.retention.kept = &api.KeptPackages{Packages: 20, Causes: []api.KeptCause{{Kind: api.KeptByInheritedChecks, Packages: 20, Product: "app", Version: "1"}}}
		}, "retention warning : the checks that app 1 inherited"},
		{"frozen", func(in *inspection) { in.status.Frozen = 60_000 }, "copies warning : another 1m0s"},
		{"lost", func(in *inspection) { in.fewest = 0; in.status.Under = 1 }, "copies error : have no replicas"},
		{"single", func(in *inspection) { in.fewest = 1; in.status.Under = 2 }, "copies error : have only one replica"},
		{"under", func(in *inspection) { in.fewest = 2; in.status.Under = 2 }, "copies warning : 2 of 5 blobs have fewer than 3 replicas"},
		{"missing", func(in *inspection) { in.status.Nodes[2].Missing = 7 }, "copies warning n-c: is missing 7 of its assigned blobs"},
		{"draining", func(in *inspection) { in.status.Nodes[2].Drain = &api.DrainProgress{Needed: 7} }, "copies warning n-c: is draining: 7 blobs"},
		{"drained", func(in *inspection) { in.status.Nodes[2].Drain = &api.DrainProgress{Finished: true} }, ""},
		{"catalogs", func(in *inspection) {
			for i := range in.views {
				in.views[i].status.Contents = []peerapi.CatalogHash{{Index: 9, Hash: fmt.Sprint("digest ", i/2)}}
			}
		}, "catalog error : differ at log index 9"},
		{"no recipient", func(in *inspection) { in.settings.MailTo = nil }, "mail warning : no one is notified about alarms"},
		{"no relay", func(in *inspection) { in.cannotNotify = "no relay" }, "mail warning : not configured to send"},
		{"useless limit of a rule", func(in *inspection) {
			in.rules = map[string]catalog.JobRule{"r": {Grant: catalog.Grant{Role: catalog.RoleReader, Products: []string{"shop"}}}}
		}, "tokens warning : rule r: "},
		{"no backup", func(in *inspection) { in.status.FolderBackup = api.FolderBackup{} }, "backup warning : no backup has been recorded"},
		{"backup without blobs", func(in *inspection) { in.status.FolderBackup = api.FolderBackup{Begun: in.now} }, "backup warning : no backup is confirmed to include all blobs"},
		{"old backup", func(in *inspection) { in.now = in.now.Add(9 * 24 * time.Hour) }, "backup warning : was saved 9d"},
		{"new mail", func(in *inspection) { in.mail = []catalog.Notice{{At: in.now}} }, ""},
		{"mail refused", func(in *inspection) {
			in.status.MailQueue, in.mail = 4, []catalog.Notice{{At: in.now.Add(-time.Minute), Error: "451"}}
		}, "mail warning : 4 notifications queued, the oldest for 1m0s: 451"},
		{"mail never tried", func(in *inspection) { in.status.MailQueue, in.mail = 4, []catalog.Notice{{At: in.now.Add(-time.Hour)}} }, "mail warning : 4 notifications queued, the oldest for 1h0m0s"},
		{"alarm", func(in *inspection) {
			in.status.Alarms = []catalog.Alarm{{Node: "b", Code: catalog.AlarmBitRot, Text: "x"}}
		}, "alarms warning n-b: bit-rot: x"},
		{"grave alarm", func(in *inspection) {
			in.status.Alarms = []catalog.Alarm{{Node: "gone", Code: catalog.AlarmSuspectDisk, Text: "x"}}
		}, "alarms error gone: suspect-disk: x"},
	} {
		in := wellInspection()
		tt.spoil(in)
		r := in.report()
		bad := slices.DeleteFunc(slices.Clone(r.Checks), func(c api.CheckResult) bool { return c.Level == api.CheckOK })
		if r.OK != (tt.want == "") || len(bad) > 1 || len(bad) == 1 && tt.want == "" {
			t.Errorf("%s: check = ok %t, %+v, want %q alone", tt.name, r.OK, bad, tt.want)
			continue
		}
		if tt.want == "" {
			continue
		}
		head, text, _ := strings.Cut(tt.want, ": ")
		if len(bad) == 0 || bad[0].Check+" "+bad[0].Level+" "+bad[0].Node != head || !strings.Contains(bad[0].Found, text) || bad[0].Do == "" && bad[0].Check != "catalog" {
			t.Errorf("%s: check = %+v, want %q and what to do", tt.name, bad, tt.want)
		}
	}
}

// TestCheckAdvice expects advice that can be followed in the state of the cluster, and that solves the problem.
func TestCheckAdvice(t *testing.T) {
	lacks := func(level string, used int64) func(*inspection) {
		return func(in *inspection) {
			s := &in.status.Nodes[2]
			s.Missing, s.MissBytes, s.Disk = 7, 50, api.DiskStatus{Level: level, Used: used, Avail: 1000 - used}
		}
	}
	alarm := func(node catalog.NodeID, code catalog.AlarmCode) func(*inspection) {
		return func(in *inspection) { in.status.Alarms = []catalog.Alarm{{Node: node, Code: code, Text: "x"}} }
	}
	unheard := func(in *inspection, ways ...string) {
		in.views[1].answered = false
		delete(in.checks, "b")
		for _, c := range in.checks {
			for _, way := range ways {
				c.Reaches[peerapi.ReachKey(way, "b")] = "timeout"
			}
		}
	}
	dead := func(in *inspection) { unheard(in, peerapi.PortPeer, peerapi.PortGossipTCP, peerapi.PortGossipUDP) }
	for _, tt := range []struct {
		name       string
		spoil      func(*inspection)
		want, wont string // text that the advice must have, and text that it must not have; wont may be empty
	}{
		{"dead", dead, "`symkeep cluster remove n-b`", ""},
		{"dead, or cut off", dead, "check the network if it is already running", ""},
		{"dead without a leader", func(in *inspection) { dead(in); in.status.Leader = "" }, "once the cluster has a leader", "cluster remove"},
		{"peer port shut", func(in *inspection) { unheard(in, peerapi.PortPeer) }, "allow", "start it"},
		{"copies to come", lacks("ok", 500), "wait for replication", "too full"},
		{"copies that do not fit", lacks("warn", 870), "the disk on n-c is too full: add disk space or another node", "wait for replication"},
		{"copies that are missed and fit", func(in *inspection) { lacks("warn", 860)(in); in.status.Under = 7 }, "wait for replication", "too full"},
		{"copies for a full disk", lacks("no-ingest", 930), "the disk on n-c is too full", "wait for replication"},
		{"full disk, as many nodes as copies", func(in *inspection) { in.views[0].status.Disk.Level = "no-ingest" }, "another node", "weight"},
		{"full disk, more nodes", func(in *inspection) { in.views[0].status.Disk.Level, in.settings.Replicas = "no-ingest", 2 }, "reduce the node's weight", ""},
		{"alarm", alarm("b", catalog.AlarmBitRot), "alarms clear", ""},
		{"alarm that passes", alarm("b", catalog.AlarmDiskFull), "clears automatically", "alarms clear"},
		{"alarm of a clock", alarm("b", catalog.AlarmClock), "clears automatically", "alarms clear"},
		{"alarm of a removed node", alarm("gone", catalog.AlarmDiskFull), "alarms clear", ""},
	} {
		in := wellInspection()
		tt.spoil(in)
		said := 0
		for _, c := range in.report().Checks {
			if c.Level == api.CheckOK || c.Check == "quorum" {
				continue
			}
			said++
			if !strings.Contains(c.Do, tt.want) || tt.wont != "" && strings.Contains(c.Do, tt.wont) {
				t.Errorf("%s: %s says to %q, want %q, not %q", tt.name, c.Check, c.Do, tt.want, tt.wont)
			}
		}
		if said == 0 {
			t.Errorf("%s: no check found anything", tt.name)
		}
	}
}

// TestCheckSingleServer expects no warning about the lack of other nodes, and no claim that the blobs are replicated.
func TestCheckSingleServer(t *testing.T) {
	in := wellInspection()
	in.views, in.status.Nodes, in.layout.Nodes, in.fewest = in.views[:1], in.status.Nodes[:1], in.layout.Nodes[:1], 1
	for _, c := range in.report().Checks {
		if c.Level != api.CheckOK || strings.Contains(c.Found, "fully replicated") {
			t.Errorf("%s: %s: %s", c.Check, c.Level, c.Found)
		}
	}
}

// TestCheckCutOff expects that a node that reaches no other node does not report all ports as open.
func TestCheckCutOff(t *testing.T) {
	in := wellInspection()
	for _, i := range []int{1, 2} {
		in.views[i].answered = false
		delete(in.checks, in.views[i].member.ID)
		for way := range in.checks["a"].Reaches {
			in.checks["a"].Reaches[way] = "timeout"
		}
	}
	for _, c := range in.report().Checks {
		if c.Check == "ports" && !strings.Contains(c.Found, "no other node is responding") {
			t.Errorf("ports = %q, want that nobody could be tried", c.Found)
		}
	}
}

func TestUnfinishedRetentionCheckIsLeftOut(t *testing.T) {
	in := wellInspection()
	in.settings.Retention = []catalog.RetentionRule{{Days: 30}}
	for _, in.retention.timedOut = range []bool{false, true} {
		listed := slices.ContainsFunc(in.report().Checks, func(r api.CheckResult) bool { return r.Check == "retention" })
		if listed == in.retention.timedOut {
			t.Errorf("timed out: %v, listed: %v, want a result only if the check has finished", in.retention.timedOut, listed)
		}
	}
}

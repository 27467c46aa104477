package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/offline"
)

// damage overwrites the files in the data directory that match a pattern, or removes them.
func (n *testNode) damage(pattern string, remove bool) {
	n.t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.cfg.DataDir, pattern))
	for _, path := range paths {
		if remove {
			err = errors.Join(err, os.RemoveAll(path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte(strings.Repeat("junk", 5000)), 0o600))
		}
	}
	if err != nil || len(paths) == 0 {
		n.t.Fatalf("damage to %s: %d files, %v", pattern, len(paths), err)
	}
}

// wantRefusedStart expects that the node stops at once, and names the command that helps.
func (n *testNode) wantRefusedStart() {
	n.t.Helper()
	n.start()
	if err := n.ends(time.Second); !errors.Is(err, raftstore.ErrDamaged) || !strings.Contains(errmsg.Line(err), "fsck --repair --data-dir") {
		n.t.Errorf("Run = %v, want raftstore.ErrDamaged and the command", err)
	}
}

// TestDamagedFilesRefuseStart damages a single server whose log no longer begins with the first entry. Package offline tests more
// faults and their repairs.
func TestDamagedFilesRefuseStart(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, f := startCluster(t, 1)[0], breakpad(1, 200)
		n.push("first", f)
		config := n.leader.Raft().ReloadableConfig()
		config.TrailingLogs = 2
		if err := errors.Join(n.leader.Raft().ReloadConfig(config), n.leader.Raft().Snapshot().Error()); err != nil {
			t.Fatal(err)
		}
		n.stay()
		n.halt()
		for _, fault := range []func(){
			func() { n.damage("raft/snapshots/*/meta.json", false) },
			func() { n.damage("raft/snapshots", true) },
			func() { n.damage("raft/raft.db", false) },
			func() { n.damage("raft/raft.db", true) },
			func() { n.damage("raft", true) },
			func() { n.damage("fsm.db", true); n.damage("raft/raft.db", true) },
		} {
			fault()
			n.wantRefusedStart()
			if _, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: n.cfg.DataDir, Do: true}); err != nil {
				t.Fatal(err)
			}
			n.start()
			awaitHealthy(t, n)
			n.serves(f)
			n.halt()
		}
		n.damage("fsm.db", true)
		n.damage("raft", true)
		n.wantRefusedStart()
	})
}

// TestEmptiedMajority replaces the disks of two of three nodes.
func TestEmptiedMajority(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		byRole(t, nodes)
		survivor := nodes[2]
		for _, n := range nodes[:2] {
			n.stay()
			n.halt()
			n.damage("*", true)
			n.cfg.Join = []string{survivor.gossip.Addr()}
		}
		nodes[0].start()
		nodes[1].start()
		time.Sleep(20 * time.Second)

		const want = "symkeep cluster recover --data-dir "
		if _, body := nodes[0].get("/readyz"); !strings.Contains(string(body), want) || !strings.Contains(string(body), "disk is empty") {
			t.Errorf("/readyz of an empty node = %s, want the cause and the command", body)
		}
		if _, err := nodes[0].reporter.CheckCluster(t.Context()); err == nil || !strings.Contains(errmsg.Line(err), want) {
			t.Errorf("CheckCluster on an empty node = %v, want the command", err)
		}
		report, err := survivor.reporter.CheckCluster(t.Context())
		if err != nil || !strings.Contains(report.Checks[0].Do, want) || !strings.Contains(report.Checks[0].Found, "empty data directory") {
			t.Fatalf("CheckCluster = %+v, %v, want the command first", report, err)
		}
		for _, c := range report.Checks {
			if strings.Contains(c.Do, "allow") {
				t.Errorf("a check blames the firewall: %+v", c)
			}
		}
	})
}

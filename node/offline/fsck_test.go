package offline_test

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/datadir"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/machinetest"
	"symkeep/node/offline"
	"symkeep/raftfsm/schema"
)

// compactLog takes a snapshot and drops the entries before it, as a node does after some hours.
func compactLog(n *machinetest.Machine) {
	n.T.Helper()
	r := n.Leader.Raft()
	config := r.ReloadableConfig()
	config.TrailingLogs = 2
	if err := errors.Join(r.ReloadConfig(config), r.Snapshot().Error()); err != nil {
		n.T.Fatal(err)
	}
}

// damage overwrites the files in the data directory that match a pattern, or removes them.
func damage(n *machinetest.Machine, pattern string, remove bool) {
	n.T.Helper()
	paths, err := filepath.Glob(n.Path(pattern))
	for _, path := range paths {
		if remove {
			err = errors.Join(err, os.RemoveAll(path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte(strings.Repeat("junk", 5000)), 0o600))
		}
	}
	if err != nil || len(paths) == 0 {
		n.T.Fatalf("damage to %s: %d files, %v", pattern, len(paths), err)
	}
}

// repair runs fsck --repair, and returns the advice for the problems that remain.
func repair(n *machinetest.Machine) (r api.FsckReport, advice string) {
	n.T.Helper()
	r, err := offline.Fsck(n.T.Context(), offline.FsckConfig{DataDir: n.DataDir, Repair: true})
	if err != nil {
		n.T.Fatal(err)
	}
	for _, p := range r.Problems {
		if !p.Repaired {
			advice += p.Do + "\n"
		}
	}
	return r, advice
}

// TestRepairAfterCompaction damages the files of a single server whose log no longer begins with the first entry.
func TestRepairAfterCompaction(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, files := machinetest.Start(t), []machinetest.File{machinetest.NewFile(1, 200), machinetest.NewFile(2, 200)}
		n.Push("before the snapshot", files[0])
		compactLog(n)
		n.Push("after the snapshot", files[1])
		for _, tt := range []struct {
			pattern           string
			remove            bool
			kept, wantAdvised string
		}{
			{pattern: "fsm.db", kept: "fsm.db.damaged-*"},
			{pattern: "raft/snapshots/*/state.bin", kept: "raft/*.damaged-*/state.bin"},
			{pattern: "fsm.db", remove: true}, // needs the new snapshot
			{pattern: "raft/snapshots/*/meta.json"},
			{pattern: "raft/snapshots", remove: true},
			{pattern: "local.db", kept: "local.db.damaged-*"},
			{pattern: "raft/raft.db", kept: "raft/raft.db.damaged-*", wantAdvised: "cluster recover --yes"},
			{pattern: "raft", remove: true, wantAdvised: "cluster recover --yes"},
		} {
			t.Log("damaging", tt.pattern)
			n.Halt()
			damage(n, tt.pattern, tt.remove)
			r, advice := repair(n)
			if len(r.Problems) != 1 || r.OK != (tt.wantAdvised == "") || !strings.Contains(advice, tt.wantAdvised) || strings.Contains(advice, "backup") {
				t.Fatalf("Fsck = %+v, want one problem, with the advice %q if it remains", r, tt.wantAdvised)
			}
			if !r.OK {
				plan, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: n.DataDir, Do: true})
				if err != nil || !strings.Contains(plan.Lost, "none of which was acknowledged") {
					t.Fatalf("Recover = %+v, %v, want no loss of acknowledged changes", plan, err)
				}
			}
			if kept, _ := filepath.Glob(n.Path(tt.kept)); len(kept) != 1 {
				t.Errorf("files that match %s: %q, want one", tt.kept, kept)
			}
			if r, _ := repair(n); len(r.Problems) > 0 {
				t.Fatalf("after the repair, Fsck = %+v", r)
			}
			n.Boot()
			n.Serves(files[0])
			n.Serves(files[1])
		}

		n.Push("after the last snapshot", machinetest.NewFile(3, 200))
		n.Halt()
		damage(n, "fsm.db", true)
		damage(n, "raft/raft.db", true)
		if _, advice := repair(n); !strings.Contains(advice, "including acknowledged pushes") {
			t.Errorf("advice with only a snapshot = %q, want one that names the loss", advice)
		}
		damage(n, "raft", true)
		if _, advice := repair(n); !strings.Contains(advice, "backup restore") {
			t.Errorf("advice without any copy of the catalog = %q, want a restore", advice)
		}
		_, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: n.DataDir, Do: true})
		wantError(t, "Recover without any copy of the catalog", err, catalog.ErrConflict)
	})
}

// TestRepairFlippedValue flips a bit that leaves the catalog consistent in itself, but makes a blob look like the wrong file.
func TestRepairFlippedValue(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, f := machinetest.Start(t), machinetest.NewFile(1, 200)
		n.Push("first", f)
		n.Halt()
		editCatalog(n, func(tx *bolt.Tx) error {
			b, d := tx.Bucket([]byte("blobs")), f.Digest
			row := schema.MustBlob(b.Get(d[:]))
			row.Packed.SHA256[0] ^= 1
			return b.Put(d[:], row.Encode())
		})
		if r, _ := repair(n); !r.OK || len(r.Problems) != 1 || r.Problems[0].Check != "catalog" {
			t.Fatalf("Fsck = %+v, want a repaired catalog", r)
		}
		n.Boot()
		n.Serves(f)
	})
}

// TestRecountWarnsMember expects a warning, because a member that is repaired alone shuts down as diverged.
func TestRecountWarnsMember(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := machinetest.Start(t)
		n.HaltWithMember()
		miscount(n)
		if r, _ := repair(n); !r.OK || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "all other members") {
			t.Errorf("Fsck = %+v, want a repair and a warning", r)
		}
	})
}

// TestMemberInventsNoLog also expects that a catalog from before the other members joined doesn't make fsck believe that the node is alone.
func TestMemberInventsNoLog(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, f := machinetest.Start(t), machinetest.NewFile(1, 200)
		n.Halt()
		stale, err := os.ReadFile(n.Path("fsm.db"))
		if err != nil {
			t.Fatal(err)
		}
		n.Boot()
		n.Push("first", f)
		n.HaltWithMember()
		other := n.CopyWith(n.Server)

		damage(n, "fsm.db", false)
		if r, advice := repair(n); r.OK || !strings.HasPrefix(advice, "move the data directory aside and start the node with --join") {
			t.Errorf("advice for a member with a corrupt catalog = %q, want to rejoin", advice)
		}
		if plan, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: n.DataDir, Do: true}); err != nil || len(plan.Kept) != 1 {
			t.Fatalf("Recover with a corrupt catalog = %+v, %v", plan, err)
		}
		n.Boot()
		n.Serves(f)
		n.Halt()

		if err := os.WriteFile(n.Path("fsm.db"), stale, 0o600); err != nil {
			t.Fatal(err)
		}
		damage(n, "raft", true)
		damage(other, "raft/raft.db", true)
		for _, member := range []*machinetest.Machine{n, other} {
			r, advice := repair(member)
			if _, err := os.Stat(member.Path("raft/raft.db")); err == nil || r.OK || !strings.Contains(advice, "--join") {
				t.Errorf("a member has a new log (%t), or no advice to rejoin: %q", err == nil, advice)
			}
		}
	})
}

// editCatalog changes the catalog of a stopped machine.
func editCatalog(m *machinetest.Machine, change func(*bolt.Tx) error) {
	m.T.Helper()
	db, err := bolt.Open(m.Path("fsm.db"), 0o600, nil)
	m.Check(err)
	m.Check(errors.Join(db.Update(change), db.Close()))
}

// miscount makes a counter of the catalog disagree with its rows.
func miscount(m *machinetest.Machine) {
	editCatalog(m, func(tx *bolt.Tx) error {
		meta := tx.Bucket(schema.BucketMeta)
		var head schema.Head
		if err := json.Unmarshal(meta.Get(schema.KeyHead), &head); err != nil {
			return err
		}
		head.States[catalog.StateOpen]++
		return meta.Put(schema.KeyHead, schema.MustJSON(head))
	})
}

// contentsOf returns the content of each file in the data directory, by its path.
func contentsOf(m *machinetest.Machine) map[string]string {
	m.T.Helper()
	contents := map[string]string{}
	m.Check(filepath.WalkDir(m.DataDir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		contents[path] = string(data)
		return err
	}))
	return contents
}

// TestFsckChangesOnlyWhatItMay expects each fault to be reported, and files to change only in a repair that can succeed.
func TestFsckChangesOnlyWhatItMay(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		origin, f := machinetest.Start(t), machinetest.NewFile(1, 300)
		origin.Push("first", f)
		compactLog(origin)
		origin.Halt()
		time.Sleep(time.Second) // a new snapshot needs another name
		blob := func(m *machinetest.Machine) string { return blobstore.PathIn(m.Path("blobs"), f.Digest) }
		ofOtherCluster := func(m *machinetest.Machine) {
			m.Check(datadir.Write(m.DataDir, origin.ID.Node, clustertest.ClusterID))
		}
		for name, tt := range map[string]struct {
			fault      func(*machinetest.Machine)
			repairable bool
		}{
			"corrupt blob":    {func(m *machinetest.Machine) { m.Spoil(blob(m)) }, true},
			"corrupt catalog": {func(m *machinetest.Machine) { damage(m, "fsm.db", false) }, true},
			"wrong counter":   {miscount, true},
			"foreign file":    {fault: func(m *machinetest.Machine) { m.Check(os.WriteFile(blob(m)+".mine", nil, 0o600)) }},
			"outdated term": {fault: func(m *machinetest.Machine) {
				store, err := raftstore.Open(m.Path("raft"), machinetest.Logger)
				m.Check(err)
				m.Check(errors.Join(store.SetUint64([]byte("CurrentTerm"), 1), store.Close()))
			}},
			"another cluster": {fault: ofOtherCluster},
			"wrong counter in another cluster": {fault: func(m *machinetest.Machine) {
				miscount(m)
				ofOtherCluster(m)
			}},
			"wrong counter without a log": {fault: func(m *machinetest.Machine) {
				miscount(m)
				damage(m, "raft/raft.db", true)
			}},
			"corrupt catalog and snapshot": {fault: func(m *machinetest.Machine) {
				damage(m, "fsm.db", false)
				damage(m, "raft/snapshots/*/state.bin", false)
			}},
			"corrupt snapshot without a log": {fault: func(m *machinetest.Machine) {
				damage(m, "raft/snapshots/*/state.bin", false)
				damage(m, "raft/raft.db", true)
			}},
		} {
			m := origin.CopyWith(origin.Server)
			tt.fault(m)
			before := contentsOf(m)
			if r, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: m.DataDir}); err != nil || r.OK || !maps.Equal(contentsOf(m), before) {
				t.Errorf("%s: Fsck = %+v, %v, want a problem and no change", name, r, err)
			}
			r, _ := repair(m)
			if changed := !maps.Equal(contentsOf(m), before); r.OK != tt.repairable || changed != tt.repairable {
				t.Errorf("%s: repair = %+v, and it has changed files: %t", name, r, changed)
			}
		}

		origin.Check(os.Remove(blob(origin)))
		if r, _ := repair(origin); r.OK || r.Missing != 1 {
			t.Errorf("repair without the only replica = %+v, want a missing blob", r)
		}
	})
}

// The metadata of a snapshot has no checksum.
func TestFsckChecksSnapshotMetadata(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		origin := machinetest.Start(t)
		compactLog(origin)
		origin.Halt()
		for name, change := range map[string]func(*raft.SnapshotMeta){
			"intact":              func(*raft.SnapshotMeta) {},
			"index":               func(s *raft.SnapshotMeta) { s.Index++ },
			"term":                func(s *raft.SnapshotMeta) { s.Term++ },
			"size":                func(s *raft.SnapshotMeta) { s.Size++ },
			"configuration index": func(s *raft.SnapshotMeta) { s.ConfigurationIndex = s.Index + 1 },
			"no server":           func(s *raft.SnapshotMeta) { s.Configuration.Servers = nil },
			"another server":      func(s *raft.SnapshotMeta) { s.Configuration.Servers[0].ID = "other" },
		} {
			m := origin.CopyWith(origin.Server)
			paths, err := filepath.Glob(m.Path("raft/snapshots/*/meta.json"))
			m.Check(err)
			var meta struct {
				raft.SnapshotMeta
				CRC []byte
			}
			m.Check(json.Unmarshal([]byte(contentsOf(m)[paths[0]]), &meta))
			change(&meta.SnapshotMeta)
			m.Check(os.WriteFile(paths[0], schema.MustJSON(meta), 0o600))
			if r, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: m.DataDir}); err != nil || r.OK != (name == "intact") {
				t.Errorf("%s: Fsck = %+v, %v", name, r, err)
			}
		}
	})
}

// A repair must not replace a corrupt catalog with another corrupt one, and then call it repaired.
func TestRepairWithSnapshotOfCorruptCatalog(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.Start(t)
		m.Push("first", machinetest.NewFile(1, 300))
		m.Halt()
		editCatalog(m, dropCandidate)
		compactLog(m.Boot())
		m.Halt()
		before := contentsOf(m)[m.Path("fsm.db")]
		if r, advice := repair(m); r.OK || !strings.Contains(advice, "backup restore") || contentsOf(m)[m.Path("fsm.db")] != before {
			t.Errorf("repair = %+v, want the catalog unchanged, and a restore advised", r)
		}
	})
}

func TestRepairOfCountersCanBeInterrupted(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.Start(t)
		m.Halt()
		m.Check(os.WriteFile(m.Path("recounting"), nil, 0o600))
		for _, want := range []int{1, 0} {
			if r, _ := repair(m); !r.OK || len(r.Problems) != want {
				t.Errorf("repair = %+v, want %d repaired problems", r, want)
			}
		}
	})
}

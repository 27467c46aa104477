package offline_test

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/durable"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/datadir"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/machinetest"
	"symkeep/node/offline"
	"symkeep/raftfsm"
)

// leapOver makes a log that goes on behind the newest snapshot with entries missing before, as
// after one that a leader sent.
func leapOver(t *testing.T, dir string) {
	t.Helper()
	plan, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	store, err := raftstore.Open(filepath.Join(dir, "raft"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(store.DeleteRange(4, plan.Snapshot), store.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestRecover lets a node go on alone, also after a recovery that was interrupted,
// and from a snapshot when its catalog is gone.
func TestRecover(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := machinetest.Start(t)
		a := machinetest.NewFile(211, 3000)
		n.Push("a", a)
		if _, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: n.DataDir, Do: true}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("Recover under a running node = %v, want ErrUnavailable", err)
		}
		if _, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: n.DataDir}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("Fsck under a running node = %v, want ErrUnavailable", err)
		}
		if err := n.Leader.Raft().Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		b := machinetest.NewFile(212, 3000)
		n.Push("b", b)
		n.Halt()
		index := n.FSM.AppliedIndex()
		leapOver(t, n.DataDir)

		// The catalog is lost: the snapshot and the log behind it make it anew.
		if err := os.Remove(n.Path("fsm.db")); err != nil {
			t.Fatal(err)
		}
		plan, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: n.DataDir})
		if err != nil || plan.Done || plan.Pending == 0 || plan.Snapshot == 0 || plan.LastIndex < index || len(plan.Voters) != 1 || !plan.Voters[0].Self {
			t.Fatalf("plan = %+v, %v", plan, err)
		}
		if plan, err = offline.Recover(t.Context(), offline.RecoverConfig{DataDir: n.DataDir, Do: true}); err != nil || !plan.Done {
			t.Fatalf("Recover = %+v, %v", plan, err)
		}
		n.Boot()
		n.Serves(a)
		n.Serves(b)
		if n.FSM.AppliedIndex() < plan.GoesOn || n.FSM.FrozenFor() == 0 {
			t.Errorf("applied index %d, frozen for %d; want it past %d", n.FSM.AppliedIndex(), n.FSM.FrozenFor(), plan.GoesOn)
		}
		n.Push("c", machinetest.NewFile(213, 100))
		n.Halt()

		// A recovery that ended between the catalog and the snapshot.
		chosen := n.FSM.AppliedIndex() + 1<<32
		if err := durable.WriteFile(n.DataDir, "recovering", strconv.AppendUint(nil, chosen, 10)); err != nil {
			t.Fatal(err)
		}
		fsm, err := raftfsm.Open(n.Path("fsm.db"))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(fsm.AdvanceIndex(chosen, 50, 0), fsm.Close()); err != nil {
			t.Fatal(err)
		}
		store, err := raftstore.Open(n.Path("raft"), machinetest.Logger)
		n.Check(err)
		_, err = store.CanReplay(raftfsm.Info{AppliedIndex: chosen, AppliedTerm: 50})
		wantError(t, "start after an interrupted recovery", err, catalog.ErrConflict)
		n.Check(store.Close())
		if plan, err = offline.Recover(t.Context(), offline.RecoverConfig{DataDir: n.DataDir, Do: true}); err != nil || plan.GoesOn != chosen {
			t.Fatalf("Recover = %+v, %v, want it to go on at %d", plan, err, chosen)
		}
		n.Boot()
		n.Serves(b)
		n.Push("d", machinetest.NewFile(214, 100))
		n.Halt()
		if r, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: n.DataDir}); err != nil || !r.OK {
			t.Errorf("Fsck = %+v, %v, want no problem", r, err)
		}
	})
}

// TestRecoveryPausesRetention expects a pause only if the recovery may lose changes.
func TestRecoveryPausesRetention(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		for name, stop := range map[string]func(*machinetest.Machine){
			"alone":  (*machinetest.Machine).Halt,
			"member": (*machinetest.Machine).HaltWithMember,
			"only a snapshot": func(m *machinetest.Machine) {
				compactLog(m)
				m.Halt()
				damage(m, "fsm.db", true)
				damage(m, "raft/raft.db", true)
			},
		} {
			m := machinetest.Start(t)
			_, err := m.Retention.SetRetention(t.Context(), api.RetentionRequest{Rules: &[]string{"last=1"}})
			m.Check(err)
			stop(m)
			plan, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: m.DataDir, Do: true})
			if want := name != "alone"; err != nil || plan.RetentionPaused != want {
				t.Errorf("%s: Recover = %+v, %v, want retention to be paused: %t", name, plan, err, want)
			}
		}
	})
}

func TestRecoverChangesNothingUnasked(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.Start(t)
		m.HaltWithMember()
		before := contentsOf(m)
		plan, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: m.DataDir})
		if err != nil || plan.Done || len(plan.Voters) != 2 || plan.Lost != "" || !maps.Equal(contentsOf(m), before) {
			t.Errorf("plan = %+v, %v, want two servers, no promise about the loss, and no change", plan, err)
		}

		m.Check(datadir.Write(m.DataDir, m.ID.Node, clustertest.ClusterID))
		_, err = offline.Recover(t.Context(), offline.RecoverConfig{DataDir: m.DataDir, Do: true})
		wantError(t, "Recover with the catalog of another cluster", err, catalog.ErrConflict)
	})
}

// An old copy of the catalog opens without an error, but the snapshot is newer.
func TestRecoverPrefersNewestState(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.Start(t), machinetest.NewFile(1, 300)
		old := m.Snapshot()
		m.Push("first", f)
		compactLog(m)
		m.Halt()
		for name, fault := range map[string]func(*machinetest.Machine){
			"old catalog":      func(m *machinetest.Machine) { m.Check(os.Rename(old.Path("fsm.db"), m.Path("fsm.db"))) },
			"corrupt snapshot": func(m *machinetest.Machine) { damage(m, "raft/snapshots/*/state.bin", false) },
		} {
			survivor := m.CopyWith(m.Server)
			fault(survivor)
			plan, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: survivor.DataDir, Do: true})
			if err != nil || len(plan.Kept) != len(plan.Damage) {
				t.Errorf("%s: Recover = %+v, %v, want every corrupt file kept", name, plan, err)
			}
			survivor.Boot().Serves(f)
		}
	})
}

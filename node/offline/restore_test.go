package offline_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/datadir"
	"symkeep/node/nodetest/machinetest"
	"symkeep/node/offline"
	"symkeep/raftfsm"
)

// wantError expects an error of a kind.
func wantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: error = %v, want one that wraps %q", what, err, want)
	}
}

// TestRestore makes a new cluster of a backup and an old data directory, of which
// one blob is damaged and one is gone, after a first try that was interrupted.
func TestRestore(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := machinetest.Start(t)
		whole, damaged, gone, late := machinetest.NewFile(201, 3000), machinetest.NewFile(202, 3000), machinetest.NewFile(203, 3000), machinetest.NewFile(204, 3000)
		id := n.Push("whole", whole)
		n.Push("damaged", damaged)
		n.Push("gone", gone)
		n.Open("open", nil, late)
		file := filepath.Join(t.TempDir(), "symkeep.bak")
		n.SaveBackup(file)
		other := filepath.Join(t.TempDir(), "other.bak")
		time.Sleep(time.Second)
		n.SaveBackup(other)
		before := n.FSM.Info()
		n.Halt()
		n.Spoil(n.Store.Path(damaged.Digest))
		if err := os.Remove(n.Store.Path(gone.Digest)); err != nil {
			t.Fatal(err)
		}

		r := machinetest.New(t, n.Server)
		dir := r.DataDir
		cfg := api.RestoreRequest{Source: file, DataDir: dir, Blobs: []string{t.TempDir(), n.DataDir}}
		stopped, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := offline.Restore(stopped, cfg, nil); !errors.Is(err, context.Canceled) {
			t.Fatalf("Restore that is stopped = %v", err)
		}
		_, err := datadir.Open(dir)
		wantError(t, "start on a directory whose restore was interrupted", err, catalog.ErrConflict)
		if _, err := offline.Restore(t.Context(), api.RestoreRequest{Source: other, DataDir: dir}, nil); !errors.Is(err, catalog.ErrConflict) {
			t.Errorf("Restore of another file over an interrupted one = %v, want ErrConflict", err)
		}
		wrong := api.RestoreRequest{Source: file, DataDir: dir, Blobs: []string{t.TempDir()}}
		if _, err := offline.Restore(t.Context(), wrong, nil); !errors.Is(err, catalog.ErrNotFound) || !strings.Contains(errmsg.Line(err), wrong.Blobs[0]) {
			t.Errorf("Restore with a directory without blobs = %v, want ErrNotFound and its name", err)
		}
		got, err := offline.Restore(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		if b := got.Blobs; b.Wanted != 3 || b.Linked+b.Copied != 1 || b.Damaged != 1 || b.Missing != 1 || len(b.Lost) != 2 {
			t.Errorf("blobs restored: %+v, want one of three", b)
		}
		if got.From != before.ClusterID || got.ClusterID == got.From || got.Index == 0 || got.Index > before.AppliedIndex ||
			got.Packages != 3 || got.Servable != 1 || len(got.Lacking) != 2 || got.Expired != 1 {
			t.Errorf("Restore = %+v", got)
		}
		if _, err := offline.Restore(t.Context(), cfg, nil); !errors.Is(err, catalog.ErrConflict) {
			t.Errorf("Restore into a node's directory = %v, want ErrConflict", err)
		}

		stored, err := raftfsm.OpenReadOnly(filepath.Join(dir, "fsm.db"))
		if err != nil {
			t.Fatal(err)
		}
		if lost, _ := stored.UnderReplicated(1, 0); lost != 2 {
			t.Errorf("%d blobs have no holder before the first start, want only the damaged and the missing one", lost)
		}
		stored.Close()

		r.Boot()
		r.Serves(whole)
		if n.ID.Node == r.ID.Node || r.FSM.ClusterID() != got.ClusterID || r.FSM.FrozenFor() == 0 || r.FSM.FeatureLevel() != raftfsm.MaxFeature {
			t.Errorf("node %s of cluster %s, level %d, frozen for %d", r.ID.Node, r.FSM.ClusterID(), r.FSM.FeatureLevel(), r.FSM.FrozenFor())
		}
		st, err := r.FSM.Package(id)
		if err != nil || st.State != catalog.StateGood {
			t.Errorf("package = %+v, %v, want good", st, err)
		}
		r.Push("again", gone) // the cluster lacks it: it is sent again
		r.Serves(gone)
		r.Halt()
		r.Boot()
		r.Serves(whole)
		r.Serves(gone)
	})
}

func TestRestoreNeedsUnusedDirectory(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		m.Push("first", f)
		m.BackUp()
		m.Halt()
		_, err := offline.Restore(t.Context(), m.RestoreRequest(), nil)
		wantError(t, "restore into a node's directory", err, catalog.ErrConflict)
		wantError(t, "PrepareUnused of a member", offline.PrepareUnused(m.DataDir), catalog.ErrConflict)
		m.Check(offline.AbandonRestore(m.DataDir)) // has nothing to discard
		m.Boot().Serves(f)

		unused := machinetest.New(t, m.Server)
		_, err = datadir.Open(unused.DataDir)
		m.Check(errors.Join(err, offline.PrepareUnused(unused.DataDir)))
		_, err = datadir.Open(unused.DataDir)
		wantError(t, "start before the restore", err, catalog.ErrConflict)
		m.Check(offline.AbandonRestore(unused.DataDir))
		_, err = datadir.Open(unused.DataDir)
		m.Check(errors.Join(err, offline.PrepareUnused(unused.DataDir)))

		request := unused.RestoreRequest()
		var second sync.Once
		request.Progress = func(string) {
			if _, err := os.Stat(unused.Path("fsm.db")); err == nil && runtime.GOOS != "windows" { // Windows cannot lock a directory
				second.Do(func() {
					_, err := offline.Restore(t.Context(), unused.RestoreRequest(), nil)
					wantError(t, "a second restore at the same time", err, catalog.ErrConflict)
				})
			}
		}
		_, err = offline.Restore(t.Context(), request, nil)
		m.Check(err)
		unused.Boot().Serves(f)
	})
}

func TestRestoreUsesOtherPackedForm(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, other, f := machinetest.Start(t), machinetest.Start(t), machinetest.NewFile(1, 300)
		m.Push("first", f)
		file := filepath.Join(t.TempDir(), "symkeep.bak")
		m.SaveBackup(file)
		renamed := f
		renamed.Name = "renamed.pdb"
		other.Push("first", renamed)
		fresh, _, err := m.RestoreWith(func(r *api.RestoreRequest) {
			r.Source, r.Blobs = file, []string{other.DataDir}
			m.Check(os.MkdirAll(filepath.Join(r.DataDir, "lost+found"), 0o700)) // a new disk counts as empty
		})
		m.Check(err)
		fresh.Boot().Serves(f)
	})
}

package upgrade

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/node/internal/datadir"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/leadertest"
	"symkeep/raftfsm"
)

const legacyLevel = raftfsm.PreviousFeature - 1

func newGate(t *testing.T, n *leadertest.Node) *Gate {
	return NewGate(Config{
		Self: clustertest.Self, Catalog: n.FSM, Members: n.Members, Leader: n.Link, Peers: n.Peers, Logger: n.Log,
		Fail: func(err error) { t.Errorf("the node is stopped: %v", err) },
	})
}

// TestOnlyLegacyCatalogsAreRaised has a member that is down, which must not delay the raise.
func TestOnlyLegacyCatalogsAreRaised(t *testing.T) {
	for before, after := range map[int]int{legacyLevel: raftfsm.MaxFeature, raftfsm.PreviousFeature: raftfsm.PreviousFeature} {
		synctest.Test(t, func(t *testing.T) {
			n := leadertest.New(t)
			g := newGate(t, n)
			if err := g.Admit(t.Context()); err != nil {
				t.Errorf("without a cluster: Admit = %v, want that it can be told to join one", err)
			}
			n.Lead(before)
			n.Commit(raftfsm.PutMember{Member: catalog.Member{ID: "z", Name: "z", PeerAddr: "z:1", HTTPAddr: "z:2", GossipAddr: "z:3"}})
			if err := g.Admit(t.Context()); errors.Is(err, catalog.ErrUnavailable) != (before == legacyLevel) {
				t.Errorf("level %d: Admit = %v", before, err)
			}
			admitted := make(chan error)
			go func() { admitted <- g.Admit(t.Context()) }()
			synctest.Wait()
			if err := errors.Join(g.Raise(t.Context()), <-admitted); err != nil || n.FSM.FeatureLevel() != after {
				t.Errorf("level %d: error = %v, and the level is %d, want %d and the waiting client admitted", before, err, n.FSM.FeatureLevel(), after)
			}
		})
	}
}

func TestNoRaiseWithoutAskingMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leadertest.New(t)
		n.Lead(legacyLevel)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		g := newGate(t, n)
		if err := g.Raise(ctx); !errors.Is(err, context.Canceled) || !n.FSM.IsLegacy() || g.Wait(ctx) {
			t.Errorf("Raise = %v, and the level is %d, want it unchanged", err, n.FSM.FeatureLevel())
		}
	})
}

func TestOnlyRunningOlderMembersCount(t *testing.T) {
	levels := map[catalog.NodeID]int{"old": raftfsm.PreviousFeature, "new": raftfsm.MaxFeature}
	old := outdated(t.Context(), []catalog.Member{{ID: "old"}, {ID: "new"}, {ID: "down"}}, func(_ context.Context, m catalog.Member) (peerapi.Status, error) {
		if m.ID == "down" {
			return peerapi.Status{}, catalog.ErrUnavailable
		}
		return peerapi.Status{Feature: levels[m.ID]}, nil
	})
	if len(old) != 1 || old[0].ID != "old" {
		t.Errorf("outdated = %+v, want only the old member", old)
	}
}

// dataAt returns the data directory of a single node at a feature level.
func dataAt(t *testing.T, level int) string {
	dir := clustertest.MemoryDir(t)
	id, idErr := datadir.Open(dir)
	fsm, fsmErr := raftfsm.Open(filepath.Join(dir, "fsm.db"))
	if err := errors.Join(idErr, fsmErr); err != nil {
		t.Fatal(err)
	}
	defer fsm.Close()
	for i, cmd := range []raftfsm.Command{
		raftfsm.CreateCluster{ClusterID: clustertest.ClusterID, Settings: catalog.DefaultSettings()},
		raftfsm.RaiseFeature{Level: level}, raftfsm.PutMember{Member: leadertest.Member(id.Node)},
	} {
		data, _ := raftfsm.Encode(cmd)
		if err := fsm.Apply(&raft.Log{Index: uint64(i + 1), Term: 1, Data: data}).(raftfsm.Result).AsError(); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestRaiseNeedsSpaceOnBothDisks(t *testing.T) {
	legacy, current := dataAt(t, legacyLevel), dataAt(t, raftfsm.PreviousFeature)
	for _, tt := range []struct {
		dir       string
		data, log int64 // free bytes
		want      error
	}{
		{legacy, 2 * spareBytes, spareBytes, nil},
		{legacy, spareBytes, spareBytes, catalog.ErrFull},
		{legacy, 2 * spareBytes, spareBytes - 1, catalog.ErrFull},
		{current, 0, 0, nil},
		{t.TempDir(), 0, 0, nil},
	} {
		usage := func(path string) (used, avail int64, err error) {
			if path == tt.dir {
				return 0, tt.data, nil
			}
			return 0, tt.log, nil
		}
		if err := CheckStart(t.Context(), Start{DataDir: tt.dir, Usage: usage, Logger: slog.New(slog.DiscardHandler)}); !errors.Is(err, tt.want) {
			t.Errorf("%+v: CheckStart = %v", tt, err)
		}
	}
}

package founding

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/gossip/bootstrap"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/datadir"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/leadertest"
	"symkeep/raftfsm"
)

// A founder is a Service with an empty data directory.
type founder struct {
	*Service
	node    *leadertest.Node
	failure error
}

func newFounder(t *testing.T, expect int) *founder {
	dir := clustertest.MemoryDir(t)
	id, err := datadir.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	f, settings := &founder{node: leadertest.New(t)}, bootstrap.Settings{Expect: expect}
	f.Service = New(Config{
		Identity: id, PeerAddr: "127.0.0.1:1", DataDir: dir, RaftDir: filepath.Join(dir, "raft"), Started: time.Now(), NewCluster: true, Bootstrap: settings,
		Catalog: f.node.FSM, Members: f.node.Members, Gossip: f.node.Gossip, Logger: f.node.Log,
		ClusterID: func() catalog.ClusterID { return id.Cluster }, SetCluster: id.SetCluster, Enter: func(catalog.ClusterID) error { return nil },
		Fail: func(err error) { f.failure = err }, Stopping: func() error { return f.failure },
	})
	if err := f.Found(); err != nil {
		t.Fatal(err)
	}
	var announced gossip.Meta
	if err := errors.Join(Announce(id, settings, &announced), f.node.Gossip.SetMeta(func(m *gossip.Meta) { m.Bootstrap = announced.Bootstrap })); err != nil {
		t.Fatal(err)
	}
	return f
}

var unreachable = raftfsm.PutMember{Member: catalog.Member{ID: "z", Name: "z", PeerAddr: "z:1", HTTPAddr: "z:2", GossipAddr: "z:3"}}

// TestPushesWaitForWorkingMembers expects that a member whose peer port doesn't respond is not one of the expected nodes.
func TestPushesWaitForWorkingMembers(t *testing.T) {
	for expect, want := range map[int]error{0: nil, 1: nil, 2: catalog.ErrUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			f := newFounder(t, expect)
			f.node.Lead(raftfsm.MaxFeature)
			f.node.Commit(unreachable)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			if err := errors.Join(f.RunCompletion(ctx), raftstore.CheckExists(f.cfg.RaftDir)); err != nil {
				t.Fatal(err)
			}
			isFounding, _ := f.cfg.Identity.IsFounding()
			if err := f.RefusesPushes(); !errors.Is(err, want) || isFounding != (want != nil) {
				t.Errorf("%d expected: RefusesPushes = %v, still founding: %t, want %v", expect, err, isFounding, want)
			}
		})
	}
}

func TestOnlyEmptyNodesTakePartInBootstrap(t *testing.T) {
	for _, tt := range []struct {
		cluster catalog.ClusterID
		expect  int
		want    bool
	}{{"", 3, true}, {"", 0, false}, {clustertest.ClusterID, 3, false}} {
		id, err := datadir.Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		id.Cluster = tt.cluster
		var m gossip.Meta
		err = Announce(id, bootstrap.Settings{Expect: tt.expect}, &m)
		if err != nil || (m.Flags&gossip.Bootstrapping != 0) != tt.want || (m.Bootstrap.Expect > 0) != tt.want {
			t.Errorf("%+v: announces %+v, %v", tt, m, err)
		}
	}
}

func TestFoundedByMistake(t *testing.T) {
	foreign := errors.New("a member of another cluster has called")
	push := raftfsm.OpenPackage{ID: catalog.NewPackageID(time.Now()), IdempotencyKey: "a", Product: "app", Version: "1", LeaseMillis: 1000}
	for name, tt := range map[string]struct {
		prepare func(*founder)
		pause   time.Duration // between two calls
		doubts  bool
		stops   bool
	}{
		"empty cluster":       {func(*founder) {}, ForeignAfter, true, true},
		"brief calls":         {func(*founder) {}, ForeignAfter - time.Second, true, false},
		"unrelated calls":     {func(*founder) {}, foreignPause + time.Second, true, false},
		"with a package":      {func(f *founder) { f.node.Commit(push) }, ForeignAfter, false, false},
		"with another member": {func(f *founder) { f.node.Commit(unreachable) }, ForeignAfter, false, false},
		"no --new-cluster":    {func(f *founder) { f.cfg.NewCluster = false }, ForeignAfter, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFounder(t, 0)
			if err := f.Mistaken(); !errors.Is(err, catalog.ErrUnavailable) {
				t.Errorf("at the start: Mistaken = %v, want ErrUnavailable", err)
			}
			time.Sleep(ForeignFirst)
			f.node.Lead(raftfsm.MaxFeature)
			if err := f.Mistaken(); err != nil {
				t.Errorf("without any call: Mistaken = %v", err)
			}
			tt.prepare(f)
			f.FoundedOver(foreign)
			time.Sleep(tt.pause)
			f.FoundedOver(foreign)
			doubts, marked := f.Mistaken() != nil, datadir.CheckDiverged(f.cfg.DataDir) != nil
			if doubts != tt.doubts || marked != tt.stops || (f.failure != nil) != tt.stops {
				t.Errorf("%s: doubts: %t, marked: %t, failure = %v", name, doubts, marked, f.failure)
			}
		})
	}
}

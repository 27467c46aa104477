package raftfsm_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// peer is a raft node with its catalog.
type peer struct {
	id    raft.ServerID
	path  string
	fsm   *raftfsm.FSM
	raft  *raft.Raft
	logs  *raft.InmemStore
	snaps raft.SnapshotStore
	trans *raft.InmemTransport
}

func newPeer(t *testing.T, n int) *peer {
	t.Helper()
	dir := t.TempDir()
	snaps, err := raft.NewFileSnapshotStore(dir, 1, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	p := &peer{id: raft.ServerID(fmt.Sprintf("n%d", n)), path: filepath.Join(dir, "fsm.db"), logs: raft.NewInmemStore(), snaps: snaps}
	_, p.trans = raft.NewInmemTransport(raft.ServerAddress(p.id))
	return p
}

// start runs raft over what the peer's disk holds. Raft replays its log, because the catalog is never behind the newest snapshot.
func (p *peer) start(t *testing.T) {
	t.Helper()
	fsm, err := raftfsm.Open(p.path)
	if err != nil {
		t.Fatal(err)
	}
	raftfsm.NoSync(fsm)
	conf := raft.DefaultConfig()
	conf.LocalID, conf.LogOutput = p.id, io.Discard
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = 100*time.Millisecond, 100*time.Millisecond, 50*time.Millisecond
	conf.TrailingLogs, conf.NoSnapshotRestoreOnStart = 5, true
	r, err := raft.NewRaft(conf, fsm, p.logs, p.logs, p.snaps, p.trans)
	if err != nil {
		t.Fatal(err)
	}
	p.fsm, p.raft = fsm, r
}

func (p *peer) stop(t *testing.T) {
	t.Helper()
	if err := p.raft.Shutdown().Error(); err != nil {
		t.Error(err)
	}
	if err := p.fsm.Close(); err != nil {
		t.Error(err)
	}
}

func (p *peer) propose(t *testing.T, c raftfsm.Command) raftfsm.Result {
	t.Helper()
	b, err := raftfsm.Encode(c)
	if err != nil {
		t.Fatal(err)
	}
	f := p.raft.Apply(b, time.Minute)
	if err := f.Error(); err != nil {
		t.Fatal(err)
	}
	return f.Response().(raftfsm.Result)
}

func (p *peer) push(t *testing.T, from, to int) uint64 {
	t.Helper()
	var r raftfsm.Result
	for n := from; n < to; n++ {
		r = p.propose(t, open(n))
		if err := r.AsError(); err != nil {
			t.Fatal(err)
		}
	}
	return r.Index
}

// TestUnderRaft runs the catalog under raft: a second node receives it as a
// snapshot, both agree on the hash, and a restart replays instead of restoring.
func TestUnderRaft(t *testing.T) {
	a, b := newPeer(t, 1), newPeer(t, 2)
	a.trans.Connect("n2", b.trans)
	b.trans.Connect("n1", a.trans)
	a.start(t)
	boot := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}}}
	if err := a.raft.BootstrapCluster(boot).Error(); err != nil {
		t.Fatal(err)
	}
	<-a.raft.LeaderCh()
	for _, c := range []raftfsm.Command{
		raftfsm.CreateCluster{ClusterID: cluster, Settings: catalog.DefaultSettings(), At: at},
		raftfsm.PutMember{Member: memberRow(node1, "n1")},
	} {
		if err := a.propose(t, c).AsError(); err != nil {
			t.Fatal(err)
		}
	}
	a.push(t, 0, 50)
	if err := a.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	a.push(t, 50, 60)
	b.start(t)
	if err := a.raft.AddNonvoter("n2", "n2", 0, time.Minute).Error(); err != nil {
		t.Fatal(err)
	}
	index := a.push(t, 60, 70)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := b.fsm.WaitApplied(ctx, index); err != nil {
		t.Fatal(err)
	}
	if l, err := b.logs.FirstIndex(); err != nil || l < 10 {
		t.Errorf("the log of the second node begins at %d, %v: it was not sent a snapshot", l, err)
	}
	wantAt, wantHash := a.fsm.Hash()
	if gotAt, got := b.fsm.Hash(); gotAt != wantAt || got != wantHash {
		t.Errorf("hash of the second node = %s at %d, want %s at %d", got, gotAt, wantHash, wantAt)
	}
	if conf, at, err := b.fsm.Configuration(); err != nil || at == 0 || len(conf.Servers) != 2 {
		t.Errorf("Configuration = %+v at %d, %v, want two servers", conf, at, err)
	}
	before := fingerprint(a.fsm)
	b.stop(t)
	a.stop(t)
	_, a.trans = raft.NewInmemTransport("n1")
	a.start(t)
	if got := fingerprint(a.fsm); got != before {
		t.Errorf("after a restart = %s, want %s", got, before)
	}
	a.stop(t)
}

func TestWaitApplied(t *testing.T) {
	w := newCluster(t)
	now := w.fsm.AppliedIndex()
	if err := w.fsm.WaitApplied(context.Background(), now); err != nil {
		t.Errorf("WaitApplied for the present = %v", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := w.fsm.WaitApplied(ctx, now+1); !errors.Is(err, context.Canceled) {
		t.Errorf("WaitApplied for the future = %v, want context.Canceled", err)
	}
	done := make(chan error, 1)
	go func() { done <- w.fsm.WaitApplied(context.Background(), now+2) }()
	w.ok(raftfsm.Tick{Millis: 1})
	w.ok(raftfsm.Tick{Millis: 1})
	if err := <-done; err != nil {
		t.Errorf("WaitApplied = %v", err)
	}
}

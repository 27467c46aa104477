package duties

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/node/internal/cluster/membership"
	"symkeep/node/internal/cluster/rowcheck"
	"symkeep/node/internal/cluster/upgrade"
	"symkeep/node/internal/datadir"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/leadertest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// newOffice returns the Office of a node whose data directory has these key settings. isMember means that it was a single node before.
func newOffice(t *testing.T, n *leadertest.Node, keyConfig datadir.KeyConfig, isMember bool) *Office {
	t.Helper()
	clusterID := func() catalog.ClusterID { return clustertest.ClusterID }
	keyConfig.DataDir, keyConfig.Founds = t.TempDir(), true
	keyConfig.HTTPAddr, keyConfig.PeerAddr, keyConfig.GossipAddr = "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"
	keys, confinement, err := datadir.OpenKeys(keyConfig, datadir.KeyUser{ID: clustertest.Self, Cluster: clusterID, Member: isMember, Single: isMember}, n.Log)
	if err != nil {
		t.Fatal(err)
	}
	o := &Office{
		Catalog: n.FSM, Members: n.Members, Leader: n.Link, Keys: keys, Confinement: confinement, Logger: n.Log,
		ClusterID: clusterID, NewSettings: catalog.DefaultSettings(), WantsKey: keyConfig.WantsKey(),
		Membership: membership.New(membership.Config{Self: leadertest.Member(clustertest.Self), Catalog: n.FSM, Gossip: n.Gossip}),
		Rows:       rowcheck.New(rowcheck.Config{Catalog: n.FSM, Members: n.Members, Leader: n.Link}),
		Upgrade:    upgrade.NewGate(upgrade.Config{Self: clustertest.Self, Catalog: n.FSM, Members: n.Members, Leader: n.Link, Logger: n.Log}),
	}
	o.Rows.Begin(true)
	return o
}

func takeOffice(t *testing.T, o *Office) {
	t.Helper()
	o.Leader.SetLeading(true)
	if err := o.takeOffice(t.Context(), o.Leader.Raft().CurrentTerm()); err != nil {
		t.Fatal(err)
	}
}

func TestNewClusterNeedsTokensIfItHasKey(t *testing.T) {
	for _, secure := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := leadertest.New(t)
			n.StartRaft(clustertest.Self)
			o := newOffice(t, n, datadir.KeyConfig{Secure: secure}, false)
			takeOffice(t, o)
			if _, err := n.Link.Ready(); err != nil || !n.FSM.Raised() || n.FSM.MemberCount() != 1 || n.FSM.Access().API != secure {
				t.Errorf("secure: %t: ready = %v, level %d, %d members, access = %+v", secure, err, n.FSM.FeatureLevel(), n.FSM.MemberCount(), n.FSM.Access())
			}
			n.Commit(raftfsm.ChangeSettings{Access: &catalog.Access{}})
			if takeOffice(t, o); n.FSM.Access().API {
				t.Error("a new term closes an API that an operator has opened")
			}
		})
	}
}

func TestNewKeyClosesOnlySingleNode(t *testing.T) {
	for _, tt := range []struct{ wantsKey, hasPeer, closes bool }{{true, false, true}, {true, true, false}, {false, false, false}} {
		synctest.Test(t, func(t *testing.T) {
			n := leadertest.New(t)
			n.Lead(raftfsm.MaxFeature)
			o := newOffice(t, n, datadir.KeyConfig{Secure: true}, true)
			o.WantsKey = tt.wantsKey // otherwise `cluster secure` has created the key
			if tt.hasPeer {
				n.Commit(raftfsm.PutMember{Member: catalog.Member{ID: "z", Name: "z", PeerAddr: "z:1", HTTPAddr: "z:2", GossipAddr: "z:3"}})
			}
			if takeOffice(t, o); n.FSM.Access().API != tt.closes {
				t.Errorf("%+v: access = %+v", tt, n.FSM.Access())
			}
		})
	}
}

// open opens a package with one stored file.
func open(n *leadertest.Node, id catalog.PackageID, d catalog.Digest) {
	n.Commit(
		raftfsm.OpenPackage{ID: id, IdempotencyKey: string(id), Product: "app", Version: "1", LeaseMillis: catalog.PackageLease.Milliseconds()},
		raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: "a.pdb", Size: 10, SHA256: d}}},
		raftfsm.PutReceipts{Receipts: []catalog.Receipt{{Digest: d, RawSize: 10, Holders: memberIDs(n), Packed: catalog.Packed{SHA256: d, Size: 5, Container: catalog.ContainerCab}}}},
		raftfsm.CommitPackage{Package: id, Files: 1},
	)
}

func memberIDs(n *leadertest.Node) (ids []catalog.NodeID) {
	for _, m := range n.FSM.Members() {
		ids = append(ids, m.ID)
	}
	return ids
}

func TestBlobsAreRetiredAfterGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leadertest.New(t)
		n.Lead(raftfsm.MaxFeature)
		o := newOffice(t, n, datadir.KeyConfig{}, true)
		used, unused, trashed := catalog.Digest{1}, catalog.Digest{2}, catalog.NewPackageID(time.Now())
		open(n, catalog.NewPackageID(time.Now()), used)
		open(n, trashed, unused)
		n.Commit(raftfsm.ClaimValidation{Package: trashed, Node: clustertest.Self})
		token := n.FSM.AppliedIndex()
		n.Commit(
			raftfsm.AddKeys{Package: trashed, Token: token, Reports: []catalog.FileReport{{Kind: catalog.KindPDB}}},
			raftfsm.RecordVerdict{Package: trashed, Token: token, Files: 1}, raftfsm.DeletePackage{Package: trashed},
		)
		passAndCheck := func(d time.Duration, wantRetired bool) {
			t.Helper()
			for left := d.Milliseconds(); left > 0; left -= raftfsm.MaxTick {
				n.Commit(raftfsm.Tick{Millis: min(left, raftfsm.MaxTick)})
			}
			if err := errors.Join(o.sweep(t.Context()), o.retire(t.Context())); err != nil {
				t.Fatal(err)
			}
			for d, want := range map[catalog.Digest]bool{used: false, unused: wantRetired} {
				if b, err := n.FSM.Blob(d); err != nil || b.IsErased() != want {
					t.Errorf("blob = %+v, %v, want it retired: %t", b, err, want)
				}
			}
		}
		passAndCheck(schema.KeepTrashed*time.Millisecond+time.Minute, false)
		n.Commit(raftfsm.ExpirePackage{Package: trashed})
		passAndCheck(0, false)
		passAndCheck(RetireGrace-time.Minute, false)
		passAndCheck(2*time.Minute, true)
	})
}

// TestClaimOfUnseenValidatorStays expects that only a removal releases the claim of a member that gossip has never seen.
func TestClaimOfUnseenValidatorStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leadertest.New(t)
		n.Lead(raftfsm.MaxFeature)
		o, id := newOffice(t, n, datadir.KeyConfig{}, true), catalog.NewPackageID(time.Now())
		n.Commit(raftfsm.PutMember{Member: catalog.Member{ID: "z", Name: "z", PeerAddr: "z:1", HTTPAddr: "z:2", GossipAddr: "z:3"}})
		open(n, id, catalog.Digest{1})
		n.Commit(raftfsm.ClaimValidation{Package: id, Node: "z"})
		for _, isMember := range []bool{true, false} {
			if !isMember {
				n.Commit(raftfsm.RemoveMember{ID: "z"})
			}
			o.releaseDeadClaims(t.Context())
			if p, err := n.FSM.Package(id); err != nil || (p.Claim != nil) != isMember {
				t.Errorf("a member: %t: claim = %+v, %v", isMember, p.Claim, err)
			}
		}
	})
}

func TestUnfit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leadertest.New(t)
		n.Lead(raftfsm.MaxFeature)
		o := newOffice(t, n, datadir.KeyConfig{}, true)
		var stopping, disk error
		f := &Fitness{
			Catalog: n.FSM, Members: n.Members, Leader: n.Link, Membership: o.Membership, Rows: o.Rows,
			Stopping: func() error { return stopping }, DiskError: func() error { return disk },
		}
		for _, tt := range []struct{ stopping, disk, want error }{{}, {nil, catalog.ErrFull, catalog.ErrFull}, {context.Canceled, catalog.ErrFull, context.Canceled}} {
			stopping, disk = tt.stopping, tt.disk
			if err := f.Unfit(); !errors.Is(err, tt.want) {
				t.Errorf("Unfit = %v, want %v", err, tt.want)
			}
		}
		stopping, disk = nil, nil
		f.Rows = rowcheck.New(rowcheck.Config{})
		if f.Unfit() == nil {
			t.Error("a node that has not compared its rows is fit to lead")
		}
	})
}

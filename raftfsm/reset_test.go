package raftfsm_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// TestResetForNewCluster checks that good packages stay, uploads and validations end, and no blob has a copy.
func TestResetForNewCluster(t *testing.T) {
	w := filled(t) // 1 good, 2 failed, 3 open, 4 being validated
	other := catalog.ClusterID("new-cluster")
	did, err := w.fsm.ResetForNewCluster(other, 7*day)
	if err != nil || did != (raftfsm.ResetResult{Expired: 1, Requeued: 1, Dropped: 2}) {
		t.Errorf("ResetForNewCluster = %+v, %v", did, err)
	}
	w.check()
	w.wantState(pkg(1), catalog.StateGood)
	w.wantState(pkg(2), catalog.StateFailed)
	w.wantState(pkg(3), catalog.StateExpired)
	w.wantState(pkg(4), catalog.StateCommitted)
	if p, err := w.fsm.Package(pkg(4)); err != nil || p.Claim != nil || p.Attempts != 0 {
		t.Errorf("package 4 = %+v, %v, want it without a claim", p, err)
	}
	if got := w.served(key("a.pdb", 1)); got != "1" {
		t.Errorf("served = %q, want package 1", got)
	}
	if b := w.blob(1); len(b.Holders) != 0 || b.Refs != 2 {
		t.Errorf("blob 1 = %+v, want it without holders", b)
	}
	if w.fsm.ClusterID() != other || len(w.fsm.Members()) != 0 || w.fsm.FeatureLevel() != raftfsm.MinFeature || w.fsm.FrozenFor() != 7*day {
		t.Errorf("cluster %s, %d members, level %d, frozen for %d", w.fsm.ClusterID(), len(w.fsm.Members()), w.fsm.FeatureLevel(), w.fsm.FrozenFor())
	}
	if due, err := w.fsm.DueNotices(10, nil); err != nil || len(due) != 0 {
		t.Errorf("DueNotices = %v, %v, want none", due, err)
	}
	if did, err = w.fsm.ResetForNewCluster(other, 7*day); err != nil || did != (raftfsm.ResetResult{}) { // repeated, as after a crash
		t.Errorf("second ResetForNewCluster = %+v, %v", did, err)
	}
	all := func(catalog.Digest) bool { return true }
	if s, err := w.fsm.Servable(context.Background(), all); err != nil || s.Good != 1 || s.Whole != 1 {
		t.Errorf("Servable = %+v, %v, want one package", s, err)
	}
	s, err := w.fsm.Servable(context.Background(), func(d catalog.Digest) bool { return d != dig(1) })
	if err != nil || s.Good != 1 || s.Whole != 0 || !slices.Equal(s.Lacking, []catalog.PackageID{pkg(1)}) {
		t.Errorf("Servable without blob 1 = %+v, %v", s, err)
	}
	w.ok(raftfsm.PutMember{Member: memberRow(node4, "fresh")})
	w.ok(raftfsm.PutReceipts{Receipts: []catalog.Receipt{receipt(1, node4), receipt(4, node4)}})
	if b := w.blob(1); !slices.Equal(b.Holders, []catalog.NodeID{node4}) {
		t.Errorf("blob 1 = %+v, want the new member to hold it", b)
	}
	w.judge4(node4)
	w.sweep(100)
	w.check()
}

// judge4 validates package 4 on a node.
func (w *world) judge4(node catalog.NodeID) {
	w.t.Helper()
	token := w.claim(4, node)
	w.ok(raftfsm.AddKeys{Package: pkg(4), Token: token, Reports: []catalog.FileReport{report(0, 5, key("d.pdb", 1))}})
	w.ok(raftfsm.RecordVerdict{Package: pkg(4), Token: token, Files: 1, At: at})
	w.wantState(pkg(4), catalog.StateGood)
}

// TestAdvanceIndex raises the applied index. The next log entry has a higher index.
func TestAdvanceIndex(t *testing.T) {
	w := newCluster(t)
	old := w.fsm.AppliedIndex()
	if err := w.fsm.AdvanceIndex(old+1000, 7, day); err != nil {
		t.Fatal(err)
	}
	if i := w.fsm.Info(); i.AppliedIndex != old+1000 || i.AppliedTerm != 7 || w.fsm.FrozenFor() != day {
		t.Errorf("info = %+v, frozen for %d", i, w.fsm.FrozenFor())
	}
	w.check()
	w.do(raftfsm.FreezeRetiring{})
	if i := w.fsm.AppliedIndex(); i != old+1000 || w.fsm.FrozenFor() == 0 {
		t.Errorf("an entry below the index was applied: index %d, frozen for %d", i, w.fsm.FrozenFor())
	}
	if err := w.fsm.AdvanceIndex(old, 7, 0); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("AdvanceIndex backwards = %v, want ErrInvalid", err)
	}
}

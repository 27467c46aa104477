package raftfsm_test

import (
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

var samplesUnfinished = []raftfsm.Command{
	raftfsm.OpenPackage{ID: pkg(1), IdempotencyKey: "key", Product: "app", Version: "1.0", LeaseMillis: 1000, At: at, Incoming: true},
	raftfsm.AddFiles{Package: pkg(1), Files: []raftfsm.FileEntry{binaryFile(0, 0).entry}, NoBinary: true},
	raftfsm.MarkIncoming{Package: pkg(1), Incoming: true},
	raftfsm.DiscardPackage{Package: pkg(1), By: "ann", Reason: "wrong version"},
}

func TestBlankPackage(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	files := func(first int, noBinary bool) raftfsm.Command {
		return raftfsm.AddFiles{Package: pkg(1), First: first, Files: []raftfsm.FileEntry{binaryFile(first, 0).entry}, NoBinary: noBinary}
	}
	for i, step := range []struct {
		command raftfsm.Command
		blank   bool
	}{
		{open(1), true},
		{raftfsm.MarkIncoming{Package: pkg(1), Incoming: true}, false},
		{raftfsm.MarkIncoming{Package: pkg(1)}, true},
		{files(0, true), true},
		{files(1, false), false},
		{files(2, true), false},
		{files(0, true), false}, // a repeated request
		{raftfsm.DiscardPackage{Package: pkg(1)}, true},
		{raftfsm.DiscardPackage{Package: pkg(1)}, true},
	} {
		w.ok(step.command)
		if p, err := w.fsm.Package(pkg(1)); err != nil || p.IsBlank() != step.blank {
			t.Fatalf("after step %d, IsBlank = %t, %v, want %t", i, p.IsBlank(), err, step.blank)
		}
	}
	w.wantState(pkg(1), catalog.StateExpired)
	w.refuse(files(3, false), catalog.ErrConflict)
	w.pushFiles(appAdmin, 2, binaryFile(0, 0))
	w.refuse(raftfsm.DiscardPackage{Package: pkg(2)}, catalog.ErrConflict)
	w.sweep(raftfsm.MaxSweep)
	w.check()
}

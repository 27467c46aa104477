package raftfsm_test

import (
	"errors"
	"slices"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"symkeep/internal/testenv/syncfault"
	"symkeep/raftfsm"
)

// TestFailedCommitIsAppliedOnce fails each sync of a commit, and passes the entry again, before and after a restart.
func TestFailedCommitIsAppliedOnce(t *testing.T) {
	clean := newCluster(t)
	clean.ok(open(1))
	setup, last := clean.log[:len(clean.log)-1], clean.log[len(clean.log)-1]
	for sync := 1; sync <= 2; sync++ {
		w := newWorld(t)
		w.fsm.ApplyBatch(setup)
		w.close()
		var err error
		if w.fsm, err = raftfsm.Open(w.path); err != nil { // with syncs
			t.Fatal(err)
		}
		apply := func() { w.fsm.Apply(last) }
		var failure any
		syncfault.Run(t, syncfault.FailNth("fsm.db", sync, syscall.ENOSPC), func() { failure = panicOf(apply) })
		if err, _ := failure.(error); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("sync %d: Apply panics with %v, want ENOSPC", sync, failure)
		}
		if again := panicOf(apply); sync == 1 && again != nil {
			t.Errorf("Apply after a commit that had no effect panics with %v", again)
		}
		w.close()
		w.open()
		apply()
		if got, want := fingerprint(w.fsm), fingerprint(clean.fsm); got != want {
			t.Errorf("sync %d: the catalog is %s, want %s", sync, got, want)
		}
		w.check()
	}
}

// TestRepairCounters applies random batches twice, as earlier versions could. The repair has to restore every invariant, and must
// not change another row.
func TestRepairCounters(t *testing.T) {
	t.Parallel()
	repaired := 0
	rapid.Check(t, func(rt *rapid.T) {
		c := &chance{world: newCluster(t), rt: rt, tokens: map[int]uint64{}}
		for range rapid.IntRange(10, 40).Draw(rt, "steps") {
			c.step()
		}
		if err := c.fsm.CheckCounters(t.Context()); err != nil {
			rt.Fatalf("CheckCounters of an intact catalog = %v", err)
		}
		w := newWorld(t)
		defer w.close()
		for _, batch := range batchesAround(rt, c.log) {
			if rapid.Bool().Draw(rt, "twice") {
				raftfsm.ApplyAndForget(w.fsm, batch)
			}
			if panicOf(func() { w.fsm.ApplyBatch(batch) }) != nil { // the node crashed, and found the first commit after its restart
				w.close()
				w.open()
			}
		}
		before := raftfsm.Dump(w.fsm)
		if err := w.fsm.CheckCounters(t.Context()); errors.Is(err, raftfsm.ErrMiscounted) {
			repaired++
		}
		if err := errors.Join(w.fsm.RepairCounters(t.Context()), w.fsm.CheckCounters(t.Context())); err != nil {
			rt.Fatal(err)
		}
		for _, broken := range raftfsm.CheckInvariants(w.fsm) {
			rt.Fatalf("after the repair: %s", broken)
		}
		if raftfsm.Dump(w.fsm) != before {
			rt.Fatal("the repair has changed other rows")
		}
	})
	if repaired == 0 {
		t.Error("no history has produced wrong counters")
	}
}

// batchesAround splits a log into short batches, but keeps the thousands of ticks of a long pause together.
func batchesAround(rt *rapid.T, log []*raft.Log) (batches [][]*raft.Log) {
	for len(log) > 0 {
		n := min(rapid.IntRange(1, 6).Draw(rt, "batch"), len(log))
		for n < len(log) && slices.Equal(log[n].Data, log[n-1].Data) {
			n++
		}
		batches, log = append(batches, log[:n]), log[n:]
	}
	return batches
}

// panicOf returns the value with which f panics, or nil.
func panicOf(f func()) (value any) {
	defer func() { value = recover() }()
	f()
	return nil
}

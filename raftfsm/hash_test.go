package raftfsm_test

import (
	"errors"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// TestHashAtInBatches checks that a recorded hash covers the entries below the step, whatever the size of the
// transactions is.
func TestHashAtInBatches(t *testing.T) {
	single, batched := newCluster(t), newCluster(t)
	for range 2500 {
		single.ok(raftfsm.Tick{Millis: 1})
	}
	for rest := single.log[len(batched.log):]; len(rest) > 0; {
		n := min(len(rest), 256)
		batched.fsm.ApplyBatch(rest[:n])
		rest = rest[n:]
	}
	for _, index := range []uint64{1000, 2000} {
		one, err := single.fsm.HashAt(index)
		two, err2 := batched.fsm.HashAt(index)
		if err = errors.Join(err, err2); err != nil || one != two {
			t.Errorf("HashAt(%d) = %s entry by entry, %s in batches, %v, want the same", index, one, two, err)
		}
	}
}

func TestHashAt(t *testing.T) {
	w, other := newCluster(t), newCluster(t)
	for range 2500 {
		w.ok(raftfsm.Tick{Millis: 1})
		other.ok(raftfsm.Tick{Millis: 1})
	}
	one, err := w.fsm.HashAt(2000)
	two, err2 := other.fsm.HashAt(2000)
	if err = errors.Join(err, err2); err != nil || one != two || one.IsZero() {
		t.Errorf("HashAt(2000) = %s and %s, %v, want the same", one, two, err)
	}
	for _, index := range []uint64{0, 500, 3000} {
		if _, err := w.fsm.HashAt(index); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("HashAt(%d) = %v, want ErrNotFound", index, err)
		}
	}
	at, before := w.fsm.Hash()
	w.ok(raftfsm.Tick{Millis: 1})
	other.ok(raftfsm.Tick{Millis: 2})
	at2, after := w.fsm.Hash()
	if _, differs := other.fsm.Hash(); at2 != at+1 || after == before || after == differs {
		t.Errorf("hashes %s at %d, %s at %d, other log %s", before, at, after, at2, differs)
	}
}

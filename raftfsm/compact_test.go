package raftfsm_test

import (
	"io"
	"log/slog"
	"math"
	"os"
	"testing"

	"symkeep/raftfsm"
)

// TestCompact checks that the file shrinks after packages were deleted, and that it has the same rows.
func TestCompact(t *testing.T) {
	w := newCluster(t)
	for n := 1; n <= 400; n++ {
		w.good(n, n, 1, key("a.pdb", uint32(n)))
	}
	log := slog.New(slog.DiscardHandler)
	size := func() int64 {
		t.Helper()
		st, err := os.Stat(w.path)
		if err != nil {
			t.Fatal(err)
		}
		return st.Size()
	}
	// compact compacts the closed catalog, and compares the rows.
	compact := func(least, avail int64) (before, after int64) {
		t.Helper()
		want := fingerprint(w.fsm)
		w.close()
		before = size()
		if err := raftfsm.CompactFrom(w.path, least, avail, log); err != nil {
			t.Fatal(err)
		}
		after = size()
		if _, err := os.Stat(w.path + ".new"); err == nil {
			t.Error("the new file is left behind")
		}
		w.open()
		if got := fingerprint(w.fsm); got != want {
			t.Errorf("the catalog is %s, was %s", got, want)
		}
		w.check()
		return before, after
	}
	if before, after := compact(0, math.MaxInt64); after != before {
		t.Errorf("a full file of %d bytes has %d, want it left alone", before, after)
	}

	for n := 1; n <= 390; n++ {
		w.ok(raftfsm.DeletePackage{Package: pkg(n), At: at})
	}
	w.pass(22 * day)
	w.sweep(1000)
	if before, after := compact(1<<40, math.MaxInt64); after != before {
		t.Errorf("a small file of %d bytes has %d, want it left alone", before, after)
	}
	if before, after := compact(0, 1000); after != before {
		t.Errorf("without room %d bytes became %d, want the file left alone", before, after)
	}
	if err := os.WriteFile(w.path+".new", []byte("left by a crash"), 0o600); err != nil {
		t.Fatal(err)
	}
	if before, after := compact(0, math.MaxInt64); after > before/2 {
		t.Errorf("%d bytes became %d, want less than half", before, after)
	}
	w.good(500, 500, 1, key("b.pdb", 1)) // it can be written
	w.check()
}

// TestCompactDamaged checks that a file that cannot be read does not change, so that Open can report it.
func TestCompactDamaged(t *testing.T) {
	path := t.TempDir() + "/fsm.db"
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	if err := raftfsm.CompactFrom(path, 0, 1<<40, log); err != nil {
		t.Errorf("without a catalog: %v", err)
	}
	if err := os.WriteFile(path, make([]byte, 1<<16), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := raftfsm.CompactFrom(path, 0, 1<<40, log); err == nil {
		t.Error("a file of zeros is compacted")
	}
	if st, err := os.Stat(path); err != nil || st.Size() != 1<<16 {
		t.Errorf("the damaged file has changed: %v", err)
	}
}

package raftfsm_test

import (
	"fmt"
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// carriers returns "path package" of each carrier.
func (w *world) carriers(name string, limit int) []string {
	w.t.Helper()
	found, err := w.fsm.Carriers(name, limit)
	if err != nil {
		w.t.Fatal(err)
	}
	list := []string{}
	for _, c := range found {
		k, err := symid.ParseIndexKey(c.Key)
		if err != nil {
			w.t.Fatal(err)
		}
		list = append(list, fmt.Sprintf("%s %s", k.Paths()[0], c.Package.Version))
	}
	return list
}

// pdbPath is the lookup path of key(name, age).
func pdbPath(name string, age uint32) string { return key(name, age).Paths()[0] }

// TestCarriers lists ids of a name, those of the newest package first, whatever
// became of the package.
func TestCarriers(t *testing.T) {
	w := newCluster(t)
	w.good(1, 1, 5, key("app.pdb", 1))
	w.good(2, 2, 5, key("App.PDB", 2))
	w.good(3, 1, 5, key("app.pdb", 1)) // the same file again
	w.commit(4, 4)
	w.judge(4, failing, report(0, 5, key("app.pdb", 4)))
	w.good(5, 5, 5, key("app.pdb.x", 1))
	w.check()
	want := []string{pdbPath("app.pdb", 4) + " 1.4", pdbPath("app.pdb", 1) + " 1.3", pdbPath("app.pdb", 2) + " 1.2"}
	if got := w.carriers("APP.pdb", 9); !slices.Equal(got, want) {
		t.Errorf("Carriers = %q, want %q", got, want)
	}
	if got := w.carriers("app.pdb", 2); !slices.Equal(got, want[:2]) {
		t.Errorf("Carriers of 2 = %q, want %q", got, want[:2])
	}
	for _, name := range []string{"", "app", "app.pdb.", "a\x00b", "zzz"} {
		if got := w.carriers(name, 9); len(got) != 0 {
			t.Errorf("Carriers(%q) = %q, want none", name, got)
		}
		if has, err := w.fsm.HasName(name); has || err != nil {
			t.Errorf("HasName(%q) = %t, %v, want false", name, has, err)
		}
	}
	if has, err := w.fsm.HasName("zzz", "APP.pdb"); !has || err != nil {
		t.Errorf("HasName of two names = %t, %v, want true", has, err)
	}
	w.ok(raftfsm.DeletePackage{Package: pkg(3)})
	w.pass(15 * day)
	w.sweep(2)
	w.check()
	want = []string{pdbPath("app.pdb", 2) + " 1.2", pdbPath("app.pdb", 1) + " 1.1"}
	if got := w.carriers("app.pdb", 9); !slices.Equal(got, want) {
		t.Errorf("Carriers after the purge = %q, want %q", got, want)
	}
}

// TestCarriersWithoutNames finds build ids by the name of the file that has them.
func TestCarriersWithoutNames(t *testing.T) {
	w := newCluster(t)
	id := symid.BuildID("\x0a\x0b")
	w.commit(1, 1, 2)
	w.judge(1, nil, report(0, 5, symid.BuildIDKey(id, symid.Executable, "f0.pdb"), key("f0.pdb", 1)),
		report(1, 5, symid.BuildIDKey(id, symid.Debuginfo, "f1.pdb")))
	w.check()
	want := []string{"buildid/0a0b/executable 1.1", pdbPath("f0.pdb", 1) + " 1.1"}
	if got := w.carriers("F0.pdb.debug", 9); !slices.Equal(got, want) {
		t.Errorf("Carriers of f0.pdb = %q, want %q", got, want)
	}
	if got, want := w.carriers("f1.pdb", 9), []string{"buildid/0a0b/debuginfo 1.1"}; !slices.Equal(got, want) {
		t.Errorf("Carriers of f1.pdb = %q, want %q", got, want)
	}
}

func TestWithID(t *testing.T) {
	w := newCluster(t)
	for i, name := range []string{"a.pdb", "a.pdb", "lib.pdb", "other-name.pdb"} {
		w.good(1+i, 1+i, 5, key(name, uint32(1+i)))
	}
	w.good(9, 9, 5, symid.BreakpadKey("a.pdb", symid.DebugID{GUID: symid.GUID{1, 2, 3, 4}, Age: 1}))
	guid := symid.GUID{1, 2, 3, 4}
	got := []string{}
	keys, err := w.fsm.WithID(symid.KindPDB, string(guid[:]), 9)
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range keys {
		k, err := symid.ParseIndexKey(x)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, k.Paths()[0])
	}
	want := []string{pdbPath("a.pdb", 1), pdbPath("a.pdb", 2), pdbPath("lib.pdb", 3), pdbPath("other-name.pdb", 4)}
	if !slices.Equal(got, want) {
		t.Errorf("WithID = %q, want %q", got, want)
	}
	if some, err := w.fsm.WithID(symid.KindPDB, string(guid[:]), 3); err != nil || len(some) != 3 {
		t.Errorf("WithID of 3 = %q, %v", some, err)
	}
	for _, prefix := range []string{"\x01\x03", string(guid[:]) + "\x00\x00\x00\x09", "\xff\xff"} {
		if none, err := w.fsm.WithID(symid.KindPDB, prefix, 9); err != nil || len(none) != 0 {
			t.Errorf("WithID(%x) = %q, %v, want none", prefix, none, err)
		}
	}
}

// TestWithIDOfHighDigest expects each key once, even if its rank is 0 and the digest of the file begins with 0xff.
func TestWithIDOfHighDigest(t *testing.T) {
	const blob = 166
	if first := dig(blob)[0]; first != 0xff {
		t.Fatalf("the digest begins with %#x, want 0xff", first)
	}
	w := newCluster(t)
	w.good(1, blob, 0, key("a.pdb", 1))
	guid := symid.GUID{1, 2, 3, 4}
	if keys, err := w.fsm.WithID(symid.KindPDB, string(guid[:]), 9); err != nil || len(keys) != 1 {
		t.Errorf("WithID = %q, %v, want one key", keys, err)
	}
	if keys, err := w.fsm.Keys([]symid.Kind{symid.KindPDB}, "", 9); err != nil || len(keys) != 1 {
		t.Errorf("Keys = %q, %v, want one key", keys, err)
	}
}

// TestWaiting finds files by name in packages that have no verdict.
func TestWaiting(t *testing.T) {
	w := newCluster(t)
	w.upload(1, 1)
	w.commit(2, 2)
	w.commit(3, 3)
	w.claim(3, node1)
	w.stick(4)
	w.good(5, 5, 1, key("f0.pdb", 1))
	got := map[catalog.State]int{}
	found, err := w.fsm.Waiting(map[string]bool{"f0.pdb": true}, 9)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found {
		got[f.Package.State]++
	}
	if len(found) != 4 || got[catalog.StateOpen] != 1 || got[catalog.StateCommitted] != 2 || got[catalog.StateStuck] != 1 {
		t.Errorf("Waiting = %v, want an open, two committed and a stuck package", got)
	}
	if some, err := w.fsm.Waiting(map[string]bool{"f0.pdb": true}, 2); err != nil || len(some) != 2 {
		t.Errorf("Waiting of 2 = %v, %v", some, err)
	}
	if none, err := w.fsm.Waiting(map[string]bool{"g.pdb": true}, 9); err != nil || len(none) != 0 {
		t.Errorf("Waiting for another name = %v, %v", none, err)
	}
}

func TestRemoval(t *testing.T) {
	w := newCluster(t)
	w.good(1, 1, 1, key("a.pdb", 1))
	if _, err := w.fsm.Removal(pkg(1)); err == nil {
		t.Error("Removal of a good package succeeded")
	}
	w.ok(raftfsm.DeletePackage{Package: pkg(1), By: "eve"})
	w.pass(2 * day)
	if got, err := w.fsm.Removal(pkg(1)); err != nil || got != (view.Removal{AgoMillis: 2 * day, KeptMillis: 12 * day}) {
		t.Errorf("Removal after two days = %+v, %v", got, err)
	}
	w.pass(13 * day)
	w.sweep(100)
	if got, err := w.fsm.Removal(pkg(1)); err != nil || got != (view.Removal{AgoMillis: 15 * day}) {
		t.Errorf("Removal after the purge = %+v, %v", got, err)
	}
}

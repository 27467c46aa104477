package raftfsm_test

import (
	"bytes"
	"errors"
	"testing"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// TestMissingRowIsCorruption removes the rows of one table, as a flipped bit in their keys would. No query may say "not found" then.
func TestMissingRowIsCorruption(t *testing.T) {
	k, id := key("app.pdb", 1), pkg(1)
	scope := catalog.Scope{Products: catalog.Limit{open(1).Product}}
	queries := map[string]func(*raftfsm.FSM) error{
		"Package":        func(f *raftfsm.FSM) error { _, err := f.Package(id); return err },
		"scoped Package": func(f *raftfsm.FSM) error { _, err := f.Within(scope).Package(id); return err },
		"File":           func(f *raftfsm.FSM) error { _, err := f.File(id, 0); return err },
		"Files":          func(f *raftfsm.FSM) error { _, err := f.Files(id, -1, 10); return err },
		"PathOf":         func(f *raftfsm.FSM) error { _, err := f.PathOf(catalog.Candidate{Package: id}); return err },
		"Blob":           func(f *raftfsm.FSM) error { _, err := f.Blob(dig(1)); return err },
		"NeededBy":       func(f *raftfsm.FSM) error { _, err := f.NeededBy(dig(1), 1); return err },
		"Carriers":       func(f *raftfsm.FSM) error { _, err := f.Carriers("app.pdb", 1); return err },
		"Lookup":         func(f *raftfsm.FSM) error { _, err := f.Lookup(k.Index()); return err },
		"Find":           func(f *raftfsm.FSM) error { _, _, err := f.Find([]symid.Key{k}); return err },
		"scoped Find":    func(f *raftfsm.FSM) error { _, _, err := f.FindWithin(scope, []symid.Key{k}); return err },
	}
	for table, affected := range map[string][]string{
		"packages": {"Package", "scoped Package", "File", "Files", "NeededBy", "Carriers"},
		"files":    {"File", "Files", "PathOf"},
		"blobs":    {"Blob"},
		"visible":  {"Lookup", "Find", "scoped Find"},
		"products": {"scoped Package", "scoped Find"},
	} {
		w := newCluster(t)
		w.good(1, 1, 1, k)
		raftfsm.EditFile(w.fsm, func(tx *bolt.Tx) error {
			first, _ := tx.Bucket([]byte(table)).Cursor().First()
			return tx.Bucket([]byte(table)).Delete(bytes.Clone(first))
		})
		for _, name := range affected {
			doubts := w.fsm.Doubts()
			err := queries[name](w.fsm)
			isCorruption := errors.Is(err, schema.ErrDamaged) && errors.Is(err, catalog.ErrUnavailable) && !errors.Is(err, catalog.ErrNotFound)
			if !isCorruption || w.fsm.Doubts() == doubts {
				t.Errorf("%s without its row in %s = %v, want corruption and a doubt", name, table, err)
			}
		}
		w.close()
	}
}

func TestPurgedAndHiddenRowsAreNotFound(t *testing.T) {
	w := newCluster(t)
	w.good(1, 1, 1, key("app.pdb", 1))
	w.good(2, 2, 1, key("lib.pdb", 1))
	w.ok(raftfsm.DeletePackage{Package: pkg(1)})
	w.pass(schema.KeepTrashed + 1)
	w.sweep(1000)
	w.wantState(pkg(1), catalog.StatePurged)

	other := w.fsm.Within(catalog.Scope{Products: catalog.Limit{"other"}})
	for name, query := range map[string]func() error{
		"a purged file":         func() error { _, err := w.fsm.File(pkg(1), 0); return err },
		"a file after the last": func() error { _, err := w.fsm.File(pkg(2), 1); return err },
		"a hidden package":      func() error { _, err := other.Package(pkg(2)); return err },
		"an unknown package":    func() error { _, err := w.fsm.Package(pkg(3)); return err },
		"the start of an ID":    func() error { _, err := w.fsm.Package(pkg(2)[:10]); return err },
		"an unknown blob":       func() error { _, err := w.fsm.Blob(dig(3)); return err },
	} {
		if err := query(); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("%s: error = %v, want ErrNotFound", name, err)
		}
	}
}

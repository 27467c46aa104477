package view

import (
	"fmt"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

func TestSearchPackages(t *testing.T) {
	row := schema.MustJSON(schema.PackageRow{Package: catalog.Package{
		ID: "01JD3Z8QGQ4T6V2W8XN5RAYE7B", Product: "Über<Terminal>", Version: "v2.4.48", State: catalog.StateGood, Comment: "hotfix",
		Labels: map[string]string{"branch": "release/Blue", "commit": "4f2a91c7d0e5b3a6", "state": "x", "team": "branch\": office"},
	}})
	for search, want := range map[string]bool{
		"term": true, "üBER<t": true, "2.4": true, "TERMINAL  2.4.48": true, "blue": true, "4F2A91C": true, "01jd3z": true, " ": true, "branch": true, `branch":`: true,
		"terminal 2.5": false, "2a91c": false, "RAYE7B": false, "hotfix": false, "state": false, "term*": false, "\xff": false,
	} {
		if got := newMatcher(PackageFilter{Search: search}).match(row) != nil; got != want {
			t.Errorf("search for %q matches: %t, want %t", search, got, want)
		}
	}
}

func TestSearchInTooManyNames(t *testing.T) {
	db, err := bolt.Open(filepath.Join(t.TempDir(), "fsm.db"), 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bolt.Tx) error {
		names, err := tx.CreateBucket(schema.BucketNames)
		for i := 0; i <= schema.MaxScan && err == nil; i++ {
			row := schema.NameRow{Name: fmt.Sprintf("lib%05d.so", i), Pkg: "01JD3Z8QGQ4T6V2W8XN5RAYE7B", ID: "id"}
			err = names.Put(row.Encode(), nil)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	views := New(db.View, func() *schema.Head { return &schema.Head{} })
	for _, tt := range []struct {
		text      string
		found     int
		isPartial bool
	}{
		{"49999.so", 1, true},
		{"50000.so", 0, true},
		{"lib50000", 1, true},
		{".so", 9, false}, // the caller's limit was reached first
	} {
		if names, isPartial, err := views.NamesWith(tt.text, 9); err != nil || len(names) != tt.found || isPartial != tt.isPartial {
			t.Errorf("NamesWith(%q) = %q, %t, %v, want %d names, %t", tt.text, names, isPartial, err, tt.found, tt.isPartial)
		}
	}
}

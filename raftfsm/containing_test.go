package raftfsm_test

import (
	"fmt"
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/sys/rowcount"
	"symkeep/internal/testenv/fulltest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

var unchangedLibrary, signedLibrary = binaryFile(0, 0), binaryFile(3, 0)

// releasedCatalog has two libraries in many builds. Builds 1 to 6 are pinned, each in another way, and 7 and 8 are not.
func releasedCatalog(t *testing.T, builds int) *world {
	w := newCluster(t)
	start := w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	for n := range builds {
		commands := w.pushCommands(appAdmin, n, []buildFile{unchangedLibrary, signedLibrary.withContent(n, 5)})
		opened := commands[0].(raftfsm.OpenPackage)
		switch n {
		case 1, 3, 4: // the tag of one build pins the earlier and later ones
			opened.Version = "2.0"
		case 8:
			opened.Version, opened.Labels[catalog.LabelChange] = "2.0", "7"
		}
		if n == 2 || n == 3 || n == 7 {
			opened.Labels[catalog.LabelTag] = "v" + opened.Version
		}
		commands[0] = opened
		for _, c := range commands {
			w.entry(c)
		}
	}
	w.fsm.ApplyBatch(w.log[start:])
	w.ok(raftfsm.PinPackage{Package: pkg(5), Pinned: true})
	w.ok(raftfsm.PinRelease{Product: "app", Version: "1.6"})
	w.ok(raftfsm.PinPackage{Package: pkg(7)})
	w.ok(raftfsm.DeletePackage{Package: pkg(9), At: at})
	return w
}

func (w *world) containing(views view.Views, filter view.PackageFilter, limit int) (ids []catalog.PackageID) {
	w.t.Helper()
	page, _, err := views.Packages(filter, "", limit)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, p := range page {
		ids = append(ids, p.ID)
	}
	return ids
}

var libraryMatches = map[string]*view.FileMatch{
	"key":            {Keys: []symid.IndexKey{unchangedLibrary.key().Index()}},
	"SHA-256":        {Digest: unchangedLibrary.entry.SHA256},
	"key, re-signed": {Keys: []symid.IndexKey{signedLibrary.key().Index()}},
}

// wantReleases returns the rows that each query has read.
func (w *world) wantReleases(builds int) map[string]int {
	w.t.Helper()
	rows, all := map[string]int{}, w.fsm.Within(catalog.Scope{})
	want := []catalog.PackageID{pkg(6), pkg(5), pkg(4), pkg(3), pkg(2), pkg(1)}
	for name, match := range libraryMatches {
		rows["releases by "+name] = rowcount.During(func() {
			if got := w.containing(all, view.PackageFilter{Contains: match, State: catalog.StateGood, Pinned: true}, builds); !slices.Equal(got, want) {
				w.t.Errorf("releases by %s = %v, want %v", name, got, want)
			}
		})
		rows["count by "+name] = rowcount.During(func() {
			if got, err := all.CountContaining(match, catalog.StateGood); got != builds-1 || err != nil {
				w.t.Errorf("count by %s = %d, %v, want %d", name, got, err, builds-1)
			}
		})
		rows["page by "+name] = rowcount.During(func() {
			if got := w.containing(all, view.PackageFilter{Contains: match}, 2); !slices.Equal(got, []catalog.PackageID{pkg(builds - 1), pkg(builds - 2)}) {
				w.t.Errorf("newest by %s = %v", name, got)
			}
		})
		rows["file by "+name] = rowcount.During(func() {
			if file, err := all.MatchIn(match, pkg(2)); err != nil || file.Package != pkg(2) {
				w.t.Errorf("MatchIn by %s = %+v, %v", name, file, err)
			}
		})
		if got := w.containing(w.fsm.Within(catalog.Scope{Products: otherTeam.limit}), view.PackageFilter{Contains: match}, 9); got != nil {
			w.t.Errorf("another product's token finds %v by %s", got, name)
		}
	}
	rows["distinct files"] = rowcount.During(func() {
		if got, err := all.DistinctFiles(signedLibrary.key().Index(), 8); len(got) != 8 || err != nil {
			w.t.Errorf("DistinctFiles = %d, %v, want 8", len(got), err)
		}
	})
	return rows
}

func TestReleasesWithAndWithoutIndex(t *testing.T) {
	const builds = 80
	w := releasedCatalog(t, builds)
	w.wantReleases(builds)
	dropIndex(w)
	w.wantReleases(builds)
	indexStep(w, 1<<30)
	if !raftfsm.HasIndex(w.fsm) {
		t.Fatal("the index was not rebuilt")
	}
	w.wantReleases(builds)
}

// TestRowsForReleases must not run in parallel with other tests, because the counter is global.
func TestRowsForReleases(t *testing.T) {
	short, long := 80, fulltest.Rounds(400, 10_000) // their last blocks are equally full
	before, after := releasedCatalog(t, short).wantReleases(short), releasedCatalog(t, long).wantReleases(long)
	for name, rows := range after {
		t.Logf("%s: %d rows for %d builds, %d for %d", name, before[name], short, rows, long)
		if rowcount.Grew(before[name], rows) {
			t.Errorf("%s reads more rows after more builds", name)
		}
	}
}

func TestSourcesAreHiddenFromHashSearch(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	w.pushFiles(appAdmin, 1, unchangedLibrary, sourceFile(0, 0))
	match, err := w.fsm.MatchFiles(fmt.Sprint(sourceFile(0, 0).entry.SHA256))
	if err != nil {
		t.Fatal(err)
	}
	for noSources, want := range map[bool]int{false: 1, true: 0} {
		if got := w.containing(w.fsm.Within(catalog.Scope{NoSources: noSources}), view.PackageFilter{Contains: match}, 9); len(got) != want {
			t.Errorf("with NoSources %t, the hash finds %v", noSources, got)
		}
	}
}

package releases

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// wantCommands checks that a version has one gap, whose advice contains exactly these commands.
func (w *world) wantCommands(t *testing.T, product, version string, want ...string) {
	t.Helper()
	r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: product, Version: version})
	if err != nil || len(r.Gaps) != 1 {
		t.Fatalf("gaps = %+v, %v, want one", r.Gaps, err)
	}
	var got []string
	for part := range strings.SplitSeq(r.Gaps[0].Next, "`") {
		if command, ok := strings.CutPrefix(part, "symkeep "); ok {
			got = append(got, command)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("suggested commands = %q, want %q", got, want)
	}
}

func TestAdviceOnPinnedFailure(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	w.inCI = true
	failed := w.push("app", "1 failed a test tag=v1")
	good := w.push("app", "1 good a")
	id := string(failed)
	w.wantCommands(t, "app", "1", "package show "+id, "package unpin "+id, "package delete "+id, "package unpin app 1")
	w.Apply(raftfsm.PinPackage{Package: failed})
	w.Apply(raftfsm.DeletePackage{Package: failed})
	r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: "app", Version: "1"})
	if err != nil || !r.Complete || !slices.Equal(r.Pinned, []catalog.PackageID{good}) {
		t.Errorf("check = %+v, %v, want a complete and pinned release", r, err)
	}
}

func TestAdviceOnDeletedVersion(t *testing.T) {
	w := newWorldAt(t, raftfsm.MaxFeature)
	only := w.push("app", "1 good a")
	w.Apply(raftfsm.DeletePackage{Package: only})
	w.wantCommands(t, "app", "1", "package undelete "+string(only))
}

func TestAdviceOnDeletedDependency(t *testing.T) {
	w := newWorldAt(t, raftfsm.MaxFeature)
	libraries := []catalog.File{w.elf("libengine.so"), w.elf("libsound.so")}
	engine := w.addPackage("engine", "101", "good", nil, []catalog.File{asDebugFile(libraries[0]), asDebugFile(libraries[1])})
	for version, shipped := range map[string][]catalog.File{"1": libraries[:1], "2": libraries} {
		w.push("my game", version+" good game")
		if _, err := w.RecordDependencies(t.Context(), api.ReleaseRequest{Product: "my game", Version: version, Shipped: shipped}); err != nil {
			t.Fatal(err)
		}
	}
	listed, err := w.ListDependencies(t.Context(), api.DependenciesRequest{Product: "my game", Version: "1"})
	if err != nil {
		t.Fatal(err)
	}
	undelete := "package undelete " + string(engine)
	withdraw := "release dependencies 'my game' 1 --withdraw " + listed.Dependencies[0].ID
	w.Apply(raftfsm.DeletePackage{Package: engine})
	w.wantCommands(t, "my game", "1", undelete, withdraw)
	w.wantCommands(t, "my game", "2", undelete, "release dependencies 'my game' 2")
	w.Apply(raftfsm.PurgePackage{Package: engine})
	w.wantCommands(t, "my game", "1", withdraw)
}

func TestChangedCopyWithoutID(t *testing.T) {
	w := newWorld(t)
	pushed := w.elf("vendor/lic.so-?")
	w.pushFiles("app", "1", pushed)
	w.play(t, "app", "accept vendor/")
	shipped := pushed
	shipped.Path = "bin/lic.so"
	want := func(what, gaps string) {
		t.Helper()
		if got := w.gaps(t, api.ReleaseRequest{Product: "app", Version: "1", Shipped: []catalog.File{shipped}}); got != gaps {
			t.Errorf("gaps for %s = %q, want %q", what, got, gaps)
		}
	}
	want("an identical copy", "")
	shipped.SHA256[0]++
	want("a changed copy", "no-id[bin/lic.so]")
	w.play(t, "app", "accept lic.so")
	want("an accepted name", "")
}

// A shipped file whose push has failed must not be reported as never pushed, or `release accept --all` would waive it in later versions.
func TestShippedFileOfIncompletePush(t *testing.T) {
	for state, kind := range map[string]api.GapKind{"failed": api.GapFailed, "expired": api.GapFailed, "open": api.GapUnfinished} {
		w := newWorld(t)
		w.push("app", "1 good a")
		id := w.push("app", "1 "+state+" b")
		q := api.ReleaseRequest{Product: "app", Version: "1", Shipped: []catalog.File{w.elf("b"), w.elf("c")}}
		if got, want := w.gaps(t, q), "+"+string(kind)+"[b]not-pushed[c]"; got != want {
			t.Errorf("%s: gaps = %q, want %q", state, got, want)
		}
		q.Ignore = []string{string(id)}
		if got, want := w.gaps(t, q), "not-pushed[b c]"; got != want {
			t.Errorf("%s: gaps if the push is ignored = %q, want %q", state, got, want)
		}
	}
}

package releases

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/raftfsm"
)

func gapsText(r api.Release) (text string) {
	for _, g := range r.Gaps {
		text += fmt.Sprint(g.Kind, g.Files)
	}
	return text
}

func (w *world) mustCheck(t *testing.T, q api.ReleaseRequest) api.Release {
	t.Helper()
	r, err := w.CheckRelease(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestOnlyMembersCount lists after each history which of its pushes the pin protects, and the gaps of version 1.
func TestOnlyMembersCount(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	w.inCI = true
	const release, later = " tag=v1 commit=aaaaaaa", " branch=main commit=bbbbbbb"
	for _, tt := range []struct{ pushes, pinned, gaps string }{
		{"1 good a-" + release + ", 1 good a" + later, "yn", "no-lines[a]"},
		{"1 failed a" + release + ", 1 good a" + later, "yn", "push-failed[a]"},
		{"1 good a" + release + ", 1 failed a" + later + ", 1 good b-" + later + ", 1 open c" + later, "ynnn", ""},
		{"1 good a-" + release + ", 1 good b release-ignore=a" + later, "yn", "no-lines[a]"},
		{"1 failed a" + release + ", 1 good a commit=aaaaaaa", "yy", ""},
		{"1 good a-" + release + ", 1 good a tag=v1 commit=bbbbbbb", "yy", ""},
		{"1 good a" + release + ", 1 expired b commit=aaaaaaa, 1 expired c" + later, "ynn", "push-failed[b]"},
		{"1 good a- commit=aaaaaaa, 1 good a" + later, "nn", ""},
		{"1 good a-" + release + ", 1 good a", "yy", ""},

		// An inferred commit leaves nothing out, but such a push does not count.
		{"1 good a- tag=v1 HEAD=aaaaaaa, 1 good a HEAD=bbbbbbb, 1 good a" + later, "yyy", "no-lines[a]"},
		{"1 good a" + release + ", 1 failed a HEAD=bbbbbbb", "yy", ""},
		{"1 failed a tag=v1 HEAD=aaaaaaa, 1 good a HEAD=bbbbbbb", "yy", "push-failed[a]"},
		{"1 good lib- HEAD=bbbbbbb, 1 good a tag=v1 HEAD=aaaaaaa, 1 failed tool commit=ccccccc", "yyy", ""},
		{"1 good a- tag=v1 HEAD=aaaaaaa, 1 good a b HEAD=bbbbbbb release-ignore=a", "yy", "no-lines[a]"},
		{"1 failed a tag=v1 HEAD=aaaaaaa, 1 good a b HEAD=bbbbbbb", "yy", "push-failed[a]"},
		{"0 good a b, 1 good a tag=v1 HEAD=aaaaaaa, 1 good b HEAD=bbbbbbb", "nyy", "not-pushed[b]"},
		{"0 good a tag=v0 HEAD=aaaaaaa, 0 good a tests HEAD=bbbbbbb, 1 good a tag=v1 HEAD=ccccccc", "yyy", ""},
		{"1 good x tag=v1 HEAD=aaaaaaa, 1 open a HEAD=bbbbbbb, 1 good a HEAD=aaaaaaa", "yyy", ""},
		{"1 good x tag=v1 HEAD=aaaaaaa, 1 deleted a HEAD=aaaaaaa, 1 good a HEAD=bbbbbbb", "yyy", "deleted[a]"},

		// A member in the trash.
		{"1 good a" + release + ", 1 deleted b", "yy", "deleted[b]"},
		{"1 good a" + release + ", 1 deleted b, 1 good b", "yyy", ""},
		{"1 deleted b, 1 good a" + release, "ny", ""},
		{"1 good a, 1 deleted b", "nn", ""},
	} {
		var ids []catalog.PackageID
		for text := range strings.SplitSeq(tt.pushes, ", ") {
			ids = append(ids, w.push(tt.pushes, text))
			w.mustCheck(t, api.ReleaseRequest{Product: tt.pushes, Version: text[:1]}) // so that the index is updated step by step
		}
		pinned := ""
		for _, id := range ids {
			row, _ := w.FSM.Package(id)
			pin, _ := w.pins().Of(row)
			pinned += map[bool]string{true: "y", false: "n"}[pin != ""]
		}
		updated := gapsText(w.mustCheck(t, api.ReleaseRequest{Product: tt.pushes, Version: "1"}))
		w.index.products = nil
		rebuilt := gapsText(w.mustCheck(t, api.ReleaseRequest{Product: tt.pushes, Version: "1"}))
		if pinned != tt.pinned || updated != tt.gaps || rebuilt != tt.gaps {
			t.Errorf("after %s: pinned %s with the gaps %q, and %q after a restart, want %s with %q", tt.pushes, pinned, updated, rebuilt, tt.pinned, tt.gaps)
		}
	}
}

// pushBuild pushes one new binary, and returns it.
func (w *world) pushBuild(product, version, name string, labels ...string) catalog.File {
	w.at = w.at.Add(time.Second)
	binary := w.elf(name)
	files := []catalog.File{binary}
	if !strings.HasSuffix(name, "-") {
		files = append(files, asDebugFile(binary))
	}
	byName := map[string]string{}
	for _, label := range labels {
		key, value, _ := strings.Cut(label, "=")
		byName[key] = value
	}
	w.addPackage(product, version, "good", byName, files)
	return binary
}

func (w *world) record(t *testing.T, q api.ReleaseRequest) (files []string) {
	t.Helper()
	if _, err := w.RecordDependencies(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	listed, _ := w.ListDependencies(t.Context(), api.DependenciesRequest{Product: q.Product, Version: q.Version})
	for _, d := range listed.Dependencies {
		files = append(files, d.File)
	}
	slices.Sort(files)
	return files
}

func TestComponentFromEarlierCommit(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	w.push("shop", "0 good shop libpay.so")
	library := w.pushBuild("shop", "1", "libpay.so", "commit=aaaaaaa")
	program := w.pushBuild("shop", "1", "shop", "commit=bbbbbbb", "tag=v1")
	plain := api.ReleaseRequest{Product: "shop", Version: "1"}
	if got := gapsText(w.mustCheck(t, plain)); got != "not-pushed[libpay.so]" {
		t.Errorf("gaps while nothing protects the library = %q", got)
	}
	shipped := api.ReleaseRequest{Product: "shop", Version: "1", Shipped: []catalog.File{program, library}}
	if got := w.record(t, shipped); !slices.Equal(got, []string{"libpay.so"}) {
		t.Errorf("dependencies = %q, want the library", got)
	}
	for _, q := range []api.ReleaseRequest{plain, shipped} {
		if r := w.mustCheck(t, q); !r.Complete || r.OtherBuild != "" {
			t.Errorf("with %d shipped files: gaps %q, other build %q", len(q.Shipped), gapsText(r), r.OtherBuild)
		}
	}
}

func TestCheckOfLaterBuild(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	w.pushBuild("game", "1", "game-", "commit=aaaaaaa", "tag=v1")
	engine := w.pushBuild("engine", "101", "libengine.so")
	later := w.pushBuild("game", "1", "game", "commit=bbbbbbb")
	q := api.ReleaseRequest{Product: "game", Version: "1", Shipped: []catalog.File{later, engine}}
	if r := w.mustCheck(t, q); !r.Complete || r.OtherBuild == "" || len(r.Dependencies) != 2 { // one is its own, until it is recorded
		t.Errorf("check of the later build: gaps %q, other build %q, dependencies %v", gapsText(r), r.OtherBuild, r.Dependencies)
	}
	if got := w.record(t, q); got != nil {
		t.Errorf("the later build has recorded %q for the release", got)
	}

	unpushed := q
	unpushed.Shipped = []catalog.File{w.elf("bin/game"), engine}
	if got := w.record(t, unpushed); got != nil {
		t.Errorf("a build that was never pushed has recorded %q", got)
	}

	q.Commit = "AAAAAAA123"
	if r := w.mustCheck(t, q); gapsText(r) != "no-lines[game]other-build[game]" || r.OtherBuild != "" {
		t.Errorf("check for the release's commit: gaps %q, other build %q", gapsText(r), r.OtherBuild)
	}
}

func TestPinnedReleaseUsesFilesWithItsIDs(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	binary := w.pushBuild("app", "1", "a-", "commit=aaaaaaa", "tag=v1")
	w.at = w.at.Add(time.Second)
	w.addPackage("app", "1", "good", map[string]string{catalog.LabelChange: "7"}, []catalog.File{asDebugFile(binary)})
	if r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "1"}); !r.Complete {
		t.Errorf("gaps = %q, although a pull request has pushed the debug file", gapsText(r))
	}
}

func TestUploadsWithoutCommitStayPinned(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	w.push("app", "1 good a tag=v1 commit=aaaaaaa")
	for range catalog.LargeRelease + 1 {
		w.push("app", "1 good a "+catalog.LabelClient+"=sentry-cli")
	}
	r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "1"})
	warnings, err := w.LargeReleases(t.Context())
	if len(r.Pinned) != 52 || err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "app 1 has grown to 52 packages") {
		t.Errorf("%d packages are pinned, with the warnings %q, %v", len(r.Pinned), warnings, err)
	}
}

func TestReleaseWithoutOwnBuild(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	tagged := w.push("app", "1 good a tag=v1 HEAD=aaaaaaa")
	later := w.push("app", "1 good a HEAD=bbbbbbb")
	w.Apply(raftfsm.PinPackage{Package: tagged})
	q := api.ReleaseRequest{Product: "app", Version: "1"}
	if r := w.mustCheck(t, q); r.Complete || !r.PinnedRelease || !slices.Equal(r.Pinned, []catalog.PackageID{later}) {
		t.Errorf("complete = %t with the pinned packages %q, want an incomplete release that keeps the later build", r.Complete, r.Pinned)
	}
	w.Apply(raftfsm.PinCommit{Package: later})
	if r := w.mustCheck(t, q); !r.Complete {
		t.Errorf("gaps after adding the commit = %q", gapsText(r))
	}
}

// pushAndRecord makes a list of pushes, and records the gaps after each. OWN and OTHER stand for two commits from the source.
func (w *world) pushAndRecord(t *testing.T, source, pushes string) {
	t.Helper()
	pushes = strings.NewReplacer("OWN", source+"=aaaaaaa", "OTHER", source+"=bbbbbbb").Replace(pushes)
	for text := range strings.SplitSeq(pushes, ", ") {
		w.push("app", text)
		if err := w.recordGaps(t.Context(), "app", ""); err != nil {
			t.Fatal(err)
		}
	}
}

// TestBaselineWithoutGoodOwnBuild gives version 2 a baseline that is good only because of pushes from another commit.
func TestBaselineWithoutGoodOwnBuild(t *testing.T) {
	for _, source := range []string{"HEAD", "commit"} {
		for _, tt := range []struct{ pushes, compared, gaps string }{
			{"0 good a b, 1 failed a b tag=v1 OWN, 1 good a b OTHER, 2 good a", "[0]", "not-pushed[b]"},
			{"0 good a, 1 failed a tag=v1 OWN, 1 good a tests OTHER, 2 good a", "[0]", ""},
			{"0 good a b, 1 good a b OTHER, 2 good a b OTHER, 1 failed a b tag=v1 OWN, 2 good a tag=v2 OWN", "[0]", "not-pushed[b]"},
			{"0 good a b, 1 failed a tag=v1 OWN, 1 good a OTHER, 1.1 failed a tag=v1.1 OWN, 1.1 good a OTHER, 2 good a", "[0]", "not-pushed[b]"},
			{"0 good a, 1 failed a tag=v1 OWN, 1 good a OTHER, 2 good a, 1 good a b OWN", "[1]", "not-pushed[b]"},
			{"1 failed a tag=v1 OWN, 1 good a b OTHER, 2 good a", "[]", ""},
		} {
			w := newWorldWithPins(t, raftfsm.MaxFeature)
			w.pushAndRecord(t, source, tt.pushes)
			r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "2"})
			if fmt.Sprint(r.Compared) != tt.compared || len(r.ComparedDeleted) > 0 || gapsText(r) != tt.gaps {
				t.Errorf("%s: after %s: compared with %v, of which %v are deleted, with the gaps %q, want %s with %q",
					source, tt.pushes, r.Compared, r.ComparedDeleted, gapsText(r), tt.compared, tt.gaps)
			}
		}
	}
}

// TestBaselineChangesLater changes which pushes count for version 1 after the gaps of version 3 were recorded.
func TestBaselineChangesLater(t *testing.T) {
	for _, between := range []string{"2 good a", "2 failed a tag=v2 OWN, 2 good a OTHER"} {
		for _, tt := range []struct{ before, change, gaps string }{
			{"0 good a b, 1 good a b c OTHER", "1 failed a tag=v1 OWN", "not-pushed[b]"},
			{"0 good a, 1 failed a tag=v1 OWN, 1 good a OTHER", "1 good a b OWN", "not-pushed[b]"},
			{"0 good a, 1 good a c OTHER", "1 good a tag=v1 OWN", ""},
			{"0 good a, 1 good a b c OTHER", "1 good a b tag=v1 OWN", "not-pushed[b]"},
			{"0 good a b, 1 good a b c OTHER", "1 good a tag=v1 OWN", "not-pushed[b]"},
		} {
			w := newWorldWithPins(t, raftfsm.MaxFeature)
			pushes := strings.Join([]string{tt.before, between, "3 good a", tt.change, "4 good a"}, ", ")
			w.pushAndRecord(t, "HEAD", pushes)
			for _, version := range []string{"3", "4"} {
				if r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: version}); gapsText(r) != tt.gaps {
					t.Errorf("after %s: version %s has the gaps %q, want %q", pushes, version, gapsText(r), tt.gaps)
				}
			}
		}
	}
}

// TestLaterTagKeepsGapsOfDeletedPackages deletes a package that is needed to find a gap again, before version 1 is tagged.
func TestLaterTagKeepsGapsOfDeletedPackages(t *testing.T) {
	pushes := []string{"0 good a", "1 good a HEAD=bbbbbbb", "1 good b HEAD=aaaaaaa", "2 good a", "3 good a"}
	for _, deleted := range pushes[2:4] {
		w := newWorldWithPins(t, raftfsm.MaxFeature)
		ids := map[string]catalog.PackageID{}
		for _, text := range pushes {
			ids[text] = w.push("app", text)
		}
		if _, err := w.Deleter().Propose(t.Context(), raftfsm.DeletePackage{Package: ids[deleted]}); err != nil {
			t.Fatal(err)
		}
		w.push("app", "1 good a tag=v1 HEAD=aaaaaaa")
		w.pushAndRecord(t, "HEAD", "3 good a")
		if r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "3"}); gapsText(r) != "not-pushed[b]" {
			t.Errorf("gaps without the push %q = %q, want not-pushed[b]", deleted, gapsText(r))
		}
	}
}

func TestCheckNamesOtherCommits(t *testing.T) {
	for _, source := range []string{"HEAD", "commit"} {
		w := newWorldWithPins(t, raftfsm.MaxFeature)
		w.push("app", "0 good a b")
		needed := w.push("app", "1 good b "+source+"=aaaaaaa")
		w.push("app", "1 good a tag=v1 "+source+"=bbbbbbb")
		unrelated := w.push("app", "1 good a- "+source+"=ccccccc")
		wantNamed := func(id catalog.PackageID, commit, gaps string) {
			t.Helper()
			r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "1"})
			command := "`symkeep package pin app 1 --commit " + commit + "`"
			isNamed := func(n api.ReleaseGap) bool { return n.Package == id && strings.Contains(n.Text, command) }
			if gapsText(r) != gaps || !slices.ContainsFunc(r.Notes, isNamed) {
				t.Errorf("%s: gaps %q with the notes %+v, want %q and %s", source, gapsText(r), r.Notes, gaps, command)
			}
		}
		wantNamed(needed, "aaaaaaa", "not-pushed[b]")
		w.Apply(raftfsm.PinCommit{Package: needed})
		wantNamed(unrelated, "ccccccc", "")
	}
}

// TestAddedCommitLeavesNothingOut adds a commit label to a release that has only a commit from Git.
func TestAddedCommitLeavesNothingOut(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	w.push("app", "1 good a tag=v1 HEAD=aaaaaaa")
	w.Apply(raftfsm.PinCommit{Package: w.push("app", "1 good b commit=bbbbbbb")})
	w.push("app", "1 good c commit=ccccccc")
	if r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "1"}); len(r.Pinned) != 3 || len(r.Packages) != 2 {
		t.Errorf("%d packages are kept and %d count, want 3 and 2", len(r.Pinned), len(r.Packages))
	}
}

// describeIndex lists everything that checks and alerts take from the index.
func (w *world) describeIndex(t *testing.T) string {
	var text strings.Builder
	ids := func(pushes []*push) (all []string) {
		for _, e := range pushes {
			all = append(all, fmt.Sprint(e.id, " ", e.state, e.pin, e.verdict))
		}
		return all
	}
	err := w.withProduct(t.Context(), "app", func(p *product) {
		for _, v := range p.versions {
			fmt.Fprintln(&text, v.name, v.release.IsPinned(), v.release.Commits, v.hasNoOwnBuild, "all", ids(v.all), "kept", ids(v.kept), "counted", ids(v.pushes))
		}
		for _, v := range w.index.timelineOf("app").byRank {
			fmt.Fprintln(&text, "timeline", v.name, v.track(), v.firstGood())
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestUpdatedIndexEqualsRebuiltOne(t *testing.T) {
	for seed := range uint64(fulltest.Rounds(4, 200)) {
		rnd := rand.New(rand.NewPCG(seed, 19))
		pick := func(choices ...string) string { return choices[rnd.IntN(len(choices))] }
		w := newWorldWithPins(t, raftfsm.PreviousFeature+int(seed%2))
		rebuilt := &world{Service: New(w.FSM, w.Cluster, nil, w.log, w.Service.behind)}
		var ids []catalog.PackageID
		for step := range 40 {
			if len(ids) == 0 || rnd.IntN(2) == 0 {
				ids = append(ids, w.push("app", strings.Join([]string{
					pick("1", "v1", "2"), pick("good", "good", "good", "failed", "open", "expired"), pick("a", "b", "a b"),
					pick("", "HEAD=aaaaaaa", "HEAD=bbbbbbb", "commit=aaaaaaa", "commit=ccccccc"), pick("", "", "pr=7", "branch=topic", "repo=lib"),
				}, " ")))
			}
			if rnd.IntN(8) == 0 {
				ids = append(ids, w.push("app", pick("1", "2")+" good a tag=v1 "+pick("", "HEAD=aaaaaaa", "commit=bbbbbbb", "pr=7")))
			}
			id := ids[rnd.IntN(len(ids))]
			changes := []raftfsm.Command{
				raftfsm.PinPackage{Package: id}, raftfsm.PinPackage{Package: id}, raftfsm.PinPackage{Package: id, Pinned: true}, raftfsm.PinCommit{Package: id},
				raftfsm.DeletePackage{Package: id}, raftfsm.UndeletePackage{Package: id}, raftfsm.PurgePackage{Package: id}, raftfsm.RetryPackage{Package: id},
				raftfsm.PinRelease{Product: "app", Version: pick("1", "2", "3", "3")},
			}
			w.Propose(t.Context(), changes[rnd.IntN(len(changes))]) // many are rejected
			rebuilt.index.products = nil
			if got, want := w.describeIndex(t), rebuilt.describeIndex(t); got != want {
				t.Fatalf("seed %d, step %d: the updated index is\n%swant\n%s", seed, step, got, want)
			}
		}
	}
}

package releases

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/raftfsm"
)

// gaps describes the gaps of a version. + marks a new one.
func (w *world) gaps(t *testing.T, q api.ReleaseRequest) (text string) {
	t.Helper()
	r, err := w.CheckRelease(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range r.Gaps {
		text += map[bool]string{true: "+"}[g.New] + fmt.Sprint(g.Kind, g.Files)
	}
	return text
}

// play runs steps, which are separated by commas. A step is a text for push, or one of these:
//
//	VERSION = GAPS                   asserts the gaps
//	VERSION < BASELINES              asserts what the version is compared with
//	purge N, expire N                deletes the Nth push, manually or by retention
//	accept PATTERN, all VERSION      accepts gaps
//	withdraw PATTERN
//	record, restart, upgrade
func (w *world) play(t *testing.T, product, steps string) {
	t.Helper()
	var pushed []catalog.PackageID
	for step := range strings.SplitSeq(steps, ", ") {
		var err error
		switch verb, rest, _ := strings.Cut(step, " "); {
		case rest != "" && rest[0] == '=':
			if got := w.gaps(t, api.ReleaseRequest{Product: product, Version: verb}); got != strings.TrimSpace(rest[1:]) {
				t.Errorf("%s\n%q: got %q", steps, step, got)
			}
		case rest != "" && rest[0] == '<':
			var r api.Release
			r, err = w.CheckRelease(t.Context(), api.ReleaseRequest{Product: product, Version: verb})
			if !slices.Equal(r.Compared, strings.Fields(rest[1:])) {
				t.Errorf("%s\n%q: got %q", steps, step, r.Compared)
			}
		case verb == "expire":
			w.expire(t, pushed[rest[0]-'1'])
		case verb == "restart":
			w.Service = New(w.FSM, w.Cluster, nil, slog.New(slog.DiscardHandler), w.Service.behind)
		case verb == "upgrade":
			w.Apply(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
		case verb == "purge":
			_, err = w.Deleter().Propose(t.Context(), raftfsm.PurgePackage{Package: pushed[rest[0]-'1']})
		case verb == "record" && w.FSM.IsLegacy(): // the leader records nothing before the raise
		case verb == "record":
			err = w.recordGaps(t.Context(), product, "")
		case verb == "accept":
			_, err = w.AcceptGaps(t.Context(), api.AcceptRequest{Product: product, Patterns: []string{rest}})
		case verb == "withdraw":
			_, err = w.WithdrawAcceptances(t.Context(), api.WithdrawRequest{Product: product, Patterns: []string{rest}})
		case verb == "all":
			r, _ := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: product, Version: rest})
			q := api.AcceptRequest{Product: product, Version: rest}
			q.AddGaps(r.Gaps)
			if w.FSM.FeatureLevel() < 19 { // old versions stored names without paths
				byName, _ := requestedAcceptances(q)
				err = w.proposeAcceptances(t.Context(), raftfsm.ChangeAcceptances{Product: product}, byName)
			} else {
				_, err = w.AcceptGaps(t.Context(), q)
			}
		default:
			pushed = append(pushed, w.push(product, step))
		}
		if err != nil {
			t.Fatalf("%s\n%q: %v", steps, step, err)
		}
	}
}

// expire deletes a package as retention does, and empties the trash.
func (w *world) expire(t *testing.T, id catalog.PackageID) {
	t.Helper()
	_, err := w.Deleter().Propose(t.Context(), raftfsm.DeletePackage{Package: id, Rules: w.FSM.Settings().RetentionSum()})
	if err != nil {
		t.Fatal(err)
	}
	w.Apply(raftfsm.PurgePackage{Package: id})
}

func TestHistories(t *testing.T) {
	t.Parallel()
	testHistories(t, newWorld(t))
}

func testHistories(t *testing.T, w *world) {
	w.inCI = true
	for i, steps := range []string{
		"1 good a b, 2 good a, 3 good a c-, 2 = +not-pushed[b], 3 = +no-lines[c]not-pushed[b], 4 good a b c-, 4 = no-lines[c]",
		"1 good a b, 2 good a, purge 1, 2 = not-pushed[b], purge 2, 3 good a, 3 = not-pushed[b], record, 3 good b, 3 =",
		"1 good pro/a free/a, 2 good free/a, purge 1, 3 good free/a, 3 = not-pushed[a], 4 good free/a pro/a, 4 =",
		"1 good a b, 2 good a, 2 good b, purge 3, 3 good a, 3 = not-pushed[b]",
		"1 good a b branch=topic, 2 good a branch=main, 3 good a branch=main, 3 =",
		"1 good a b, 2 good a release-ignore=b, 3 good a, 2 =, 3 = not-pushed[b]",
		"1 good a%98, 2 good a%60, 3 good a%1, 4 good a%1, 2 =, 3 = +fewer-lines[a], purge 2, 4 = fewer-lines[a], 5 good a%55, 5 =",
		"1.0 good a, v1.0 good b, 1.1 good a, v1.0 =, v1.1 = +not-pushed[b]",
		"1 good a.debug, 1 = +no-executable[a.debug]",
		"1 good a libcoreclr.so-, 2 good a, 1 =, 2 =, 3 good a createdump, 4 good a, 4 = +not-pushed[createdump]",

		"1 good a- JOB=rhel, 1 good a JOB=ubuntu, 1 = +no-lines[a], 1 good a JOB=rhel, 1 =, 2 good a JOB=ubuntu, 2 = +not-pushed[a]",
		"1 failed a JOB=rhel, 1 good a JOB=ubuntu, 1 = +push-failed[a]",
		"1 good a- JOB=matrix/1, 1 good a JOB=matrix/1, 1 = +no-lines[a], 1 good a JOB=matrix/2, 1 =, 2 good a JOB=matrix/3, 2 = +not-pushed[a]",

		"1 good a x/vendor/b-, accept vendor/, 2 good a x/vendor/b- x/vendor/y/c-, 2 =, withdraw Vendor/, 1 = +no-lines[b]",
		"1 good a, 1 failed b, accept b, accept Linux, 1 = +push-failed[b]",
		"1 good a z-1.so-, all 1, 2 good a z-2.so-, 2 =, 3 good a-, 3 = +no-lines[a]+not-pushed[z-2.so]",
		"1 good a b, 2 good a, all 2, 3 good a, 3 =, 4 good a b, 5 good a, 5 = +not-pushed[b]",
		"1 good a-, all 1, 2 good a, 3 good a-, 4 good a-, 4 = no-lines[a], all 4, 4 =",
		"1 good a%98, 2 good a%40, all 2, 3 good a%40, 3 =, 4 good a%1, 4 = +fewer-lines[a]",
		"1 good a.so-, all 1, 2 good a.so- a-, 2 = +no-lines[a]",
		"1 good z-1.so-, all 1, 2 good z-1.so- z-2.so-, 2 = +no-lines[z-2.so]",
		"1 good a venv/a-, all 1, 1 =, 2 good a moved/a-, 2 =, 1 good a-, 1 = +no-lines[a]",
		"1.0 good a, 2.0 good a, 3.0 good a-, all 3.0, 3.0 =, 1.1 good a-, 1.1 = +no-lines[a]",
		"1.2 good py- py12.so, all 1.2, 1.3 good py- py13.so-, record, 1.3 = +no-lines[py13.so], 1.3 good py13.so, 1.3 =",
		"1 good x1.5/a x1.5/venv/a-, all 1, 2 good x2.6/venv/a- x2.6/a, 2 =",
		"3 good a-, all 3, 1 good a, 2 good a-, 2 = +no-lines[a]",
		"1 good a- b?, all 1, 2 good a? b-, 2 = +no-id[a], 3 good a? b-, 3 = no-id[a]",
		"1 good a, 1 failed a os=android, 2 failed a os=android, 2 good a, record, purge 2, purge 3, 2 =",
		"1 good a, 1 failed a os=android, 2 good a, record, 2 failed a os=android, record, purge 2, purge 4, 2 =",
		"1 good a, 1 failed a os=android, 2 good a, 3 good a, 3 = not-pushed[a]",
		"1.0 good a b, 1.1-dev1 good a, all 1.1-dev1, 1.1-dev2 good a, 1.1-dev2 =, 1.1 good a, 1.1 = +not-pushed[b]",
	} {
		w.play(t, fmt.Sprint("p", i), steps)
	}
	w.play(t, catalog.SystemProduct, "1 good a- b-, 2 good a-, 2 =")
}

func TestShippedWithDebugFileOfOtherProduct(t *testing.T) {
	w := newWorld(t)
	w.play(t, "app", "1 good a")
	w.play(t, "lib", "1 good b.debug")
	image := w.elf("b.debug")
	image.Path, image.Keys[0].Artifact = "b", symid.Executable
	if got := w.gaps(t, api.ReleaseRequest{Product: "app", Version: "1", Shipped: []catalog.File{image}}); got != "+no-executable[b.debug]" {
		t.Errorf("gaps = %q, want the missing program", got)
	}
}

func TestGapsBeforeUpgrade(t *testing.T) {
	w := newWorldAt(t, 13)
	w.play(t, "app", "1 good a b c, 2 good a b, upgrade, record, 2 = +not-pushed[c]")
	w.play(t, "app", "3 good a, 4 good a, 4 = not-pushed[b]")
}

// TestLastingInAnyOrder pushes, records and restarts at random. Without fixed baselines, a version lacks
// exactly the programs that only lower versions have.
func TestLastingInAnyOrder(t *testing.T) {
	t.Parallel()
	w, random := newWorldAt(t, 14), rand.New(rand.NewPCG(1, 2))
	var has [12][]string
	for _, v := range random.Perm(len(has)) { // versions from before the upgrade have no fixed baselines
		has[v] = []string{"a"}
		w.play(t, "app", fmt.Sprint(v, " good a"))
	}
	w.play(t, "app", "upgrade")
	for range 40 {
		v, name := random.IntN(len(has)), string(rune('a'+random.IntN(8)))
		has[v] = append(has[v], name)
		w.play(t, "app", fmt.Sprint(v, " good ", name, []string{"", "", ", record"}[random.IntN(3)]))
		if random.IntN(5) == 0 {
			w.Service = New(w.FSM, w.Cluster, nil, slog.New(slog.DiscardHandler), w.Service.behind)
		}
		for v := range has {
			want := slices.DeleteFunc(slices.Concat(has[:v]...), func(name string) bool { return slices.Contains(has[v], name) })
			r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: "app", Version: fmt.Sprint(v)})
			var got []string
			for _, g := range r.Gaps {
				got = append(got, g.Files...)
			}
			slices.Sort(got)
			if slices.Sort(want); err != nil || !slices.Equal(got, slices.Compact(want)) {
				t.Fatalf("version %d of %q lacks %q, %v, want %q", v, has, got, err, want)
			}
		}
	}
}

func TestPatterns(t *testing.T) {
	s := newGapFile(gap{platform: platform{linux, "x64"}, folder: "shop/lib/Vendor"}, "maps.so")
	for want, patterns := range map[bool]string{
		true:  `vendor vendor/ vendor/* ./lib/ lib\vendor */vendor/* vendor/*.so shop/ linux-x64/vendor/ linux*/vendor/* linux linux-x64/maps.so`,
		false: `shop lib* endor/ vendor/*.dll maps.so/ linux-arm64/vendor/ windows-x64/vendor/*`,
	} {
		for text := range strings.FieldsSeq(patterns) {
			if got := newPattern(text).matches(s, map[string]bool{"shop": true}); got != want {
				t.Errorf("%s matches: %t, want %t", text, got, want)
			}
		}
	}
}

func TestLaunchers(t *testing.T) {
	needs := []catalog.Finding{{Code: "ELF-DLINK-MISSING", Message: `Shop: needs "apphost.dbg" with build id 6a49`}}
	programs := newContent(catalog.Package{}, []catalog.File{
		{Path: "pip/_vendor/distlib/t64-arm.exe", Kind: catalog.KindPE, Arch: "arm64"},
		{Path: "Shop", Kind: catalog.KindELF, Arch: "x64", Findings: needs},
		{Path: "System.Linq.dll", Kind: catalog.KindPE, Arch: "x64"},
		{Path: "cli.exe", Kind: catalog.KindPE, Arch: "x64"},
		{Path: "system.dll", Kind: catalog.KindPE, Arch: "x64"},
	}).programs()
	for i, g := range programs {
		if g.isRuntime() != (i < 3) {
			t.Errorf("isRuntime(%s) = %t", g.main.path, g.isRuntime())
		}
	}
	if got := platformsOf(programs[:2]); !slices.Equal(got, []string{"Linux x64"}) {
		t.Errorf("platforms = %q, want none from the launcher of pip", got)
	}
}

func TestPyInstallerLauncherWithoutID(t *testing.T) {
	programs := newContent(catalog.Package{ID: "pushed"}, []catalog.File{
		{Path: "app/app", Kind: catalog.KindELF, Arch: "x64"},
		{Path: "app/_internal/libpython3.13.so.1.0", Kind: catalog.KindELF, Arch: "x64"},
	}).programs()
	if !programs[0].isRuntime() || programs[1].isRuntime() {
		t.Errorf("isRuntime = %t and %t, want only the launcher", programs[0].isRuntime(), programs[1].isRuntime())
	}
}

func TestLatestAndScopes(t *testing.T) {
	w := newWorld(t)
	w.play(t, "old", "1 good a-, 2 good a-")
	w.play(t, "new", "1 good a, 2 good a-")
	w.play(t, "accepted", "1 good a-, accept a")
	if got, err := w.UnfixedFailures(t.Context()); err != nil || len(got.Releases) != 2 || got.Releases[0].Product != "new" {
		t.Errorf("UnfixedFailures = %+v, %v, want the products new and old", got, err)
	}
	limited := access.WithScope(t.Context(), catalog.Scope{Products: []string{"old"}})
	if got, err := w.Acceptances(limited, "accepted"); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("Acceptances of a hidden product = %+v, %v, want ErrNotFound", got, err)
	}
	for _, kind := range []api.GapKind{api.GapLost, api.GapOtherBuild, api.GapFailed} {
		q := api.AcceptRequest{Product: "new", Version: "2", Gaps: []api.ReleaseGap{{Kind: kind, Files: []string{"a"}}}}
		if _, err := w.AcceptGaps(t.Context(), q); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("AcceptGaps(%s) = %v, want ErrInvalid", kind, err)
		}
	}
	if got := w.gaps(t, api.ReleaseRequest{Product: "accepted", Version: "1", Shipped: []catalog.File{w.elf("x/a")}}); got != "+other-build[x/a]" {
		t.Errorf("gaps for another build of an accepted file = %q", got)
	}
}

func TestAcceptedInstaller(t *testing.T) {
	w := newWorld(t)
	w.play(t, "app", "1.0 good a, 1.1 good a")
	gaps := []api.ReleaseGap{{Kind: api.GapUnchecked, Files: []string{"dist/Setup 1.0.exe"}, Paths: []string{"dist/Setup 1.0.exe"}}}
	if _, err := w.AcceptGaps(t.Context(), api.AcceptRequest{Product: "app", Version: "1.0", Gaps: gaps}); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"Setup 1.1.exe": "", "app.dmg": "not-checked[app.dmg]"} {
		f := catalog.File{Path: name, Findings: []catalog.Finding{{Code: "GEN-CONTAINER", Severity: catalog.Error}}}
		if got := w.gaps(t, api.ReleaseRequest{Product: "app", Version: "1.1", Shipped: []catalog.File{f}}); got != want {
			t.Errorf("gaps for %s = %q, want %q", name, got, want)
		}
	}
}

// fixedUpstreams has one result for all keys.
type fixedUpstreams struct{ upstream.Result }

func (u fixedUpstreams) Explain(context.Context, symid.Lookup) upstream.Result { return u.Result }

func (u fixedUpstreams) FinderWithin(catalog.Scope, symid.Key) upstream.Finder {
	return func(string, upstream.Wait) upstream.Result { return u.Result }
}

func TestUpstreams(t *testing.T) {
	w := newWorld(t)
	w.Apply(raftfsm.AddUpstream{Upstream: catalog.Upstream{Name: "maps", URL: "https://127.0.0.1:1", Protocol: "debuginfod"}})
	w.push("app", "1 good a-")
	for want, result := range map[string]upstream.Result{
		"complete true, behind false":  {File: &upstream.File{Upstream: "maps"}},
		"complete false, behind false": {Answers: []upstream.Answer{{Outcome: upstream.Missed}}},
		"complete false, behind true":  {Answers: []upstream.Answer{{Outcome: upstream.Downloading}}},
	} {
		w.upstreams = fixedUpstreams{result}
		r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: "app", Version: "1", Shipped: []catalog.File{w.elf("b-")}})
		if got := fmt.Sprintf("complete %t, behind %t", r.Complete, r.Behind != ""); err != nil || got != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}

// TestUselessBaselines expects an error for a comparison that could never find a gap.
func TestUselessBaselines(t *testing.T) {
	w := newWorld(t)
	w.play(t, "app", "1 failed a, 2 good a")
	for previous, want := range map[string]string{"1": "no good package", "2": "with itself", "v2": "with itself"} {
		_, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: "app", Version: "2", Previous: previous})
		if !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("CheckRelease against version %s = %v, want ErrInvalid with %q", previous, err, want)
		}
	}
}

package releases

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/raftfsm"
)

// pushNow is push for tests in virtual time.
func (w *world) pushNow(product, text string) catalog.PackageID {
	time.Sleep(time.Second)
	w.at = time.Now().Add(-time.Second)
	return w.push(product, text)
}

// red returns the versions of a product that the Overview page shows in red.
func (w *world) red(t *testing.T, product string) (versions []string) {
	t.Helper()
	got, err := w.UnfixedFailures(access.WithScope(t.Context(), catalog.Scope{Products: []string{product}}))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range got.Packages {
		if p.NeedsAction {
			versions = append(versions, p.Version)
		}
	}
	for _, r := range got.Releases {
		if r.NeedsAction {
			versions = append(versions, r.Version)
		}
	}
	slices.Sort(versions)
	versions = slices.Compact(versions)
	if count, err := w.CountRed(access.WithScope(t.Context(), catalog.Scope{Products: []string{product}})); count != len(versions) || err != nil {
		t.Errorf("CountRed = %d, %v, but %q are red", count, err, versions)
	}
	return versions
}

// TestWhatTurnsRed plays histories in which "7h" lets time pass, and "= VERSIONS" expects what is red.
func TestWhatTurnsRed(t *testing.T) {
	const first = "1 good a branch=main, 1 good b branch=main, "
	for _, history := range []string{
		first + "2 good a branch=main, =, 5h, =, 2 good b branch=main, 7h, =",
		first + "2 good a branch=main, 7h, = 2, 3 good a branch=main, = 3, 3 good b branch=main, =",
		first + "2 good a branch=main, 7h, 3 good a b branch=topic, = 2, 3 good a b pr=1, = 2, 900h, = 2",
		first + "2 good a branch=main, 3 good a branch=main, =, 3 good b branch=main, 7h, =",
		first + "2 good a branch=main, 4h, 3 good a branch=main, 3h, 4 good a branch=main, = 4",
		first + "2 good a branch=main, 2 good b- branch=main, = 2, 3 good a branch=main, = 3, 3 good b branch=main, =",
		first + "2 good a b- branch=main, 3 good a b- branch=main, 900h, = 3",
		first + "2 failed a branch=main, = 2, 2 good a branch=topic, 2 good a branch=main pr=4, = 2, 900h, = 2, 3 good a branch=main, =",
		first + "2 failed a branch=topic, 3 failed a branch=main pr=4, 4 good a- branch=topic, 7h, =",
		first + "1 good a- branch=topic, 7h, =",
		first + "2 expired a branch=main, 2 good b branch=main, =, 7h, = 2",
		"1 good a branch=release/1.x, 2 failed a branch=release/1.x, 3 good a branch=main, = 2",

		"1.0 good a tag=v1.0, 1.0.1 failed a tag=v1.0.1, = 1.0.1, 2.0 good a tag=v2.0, 9000h, = 1.0.1, 1.0.1 good a tag=v1.0.1, =",
		"1.0 good a b tag=v1.0, 1.1 good a tag=v1.1, =, 7h, 1.2 good a b tag=v1.2, 9000h, = 1.1",
		"1.0 good a- tag=v1.0 commit=aaaaaaa, = 1.0, 1.0 good a branch=main commit=bbbbbbb, = 1.0",
		"1.0 good a tag=v1.0 commit=aaaaaaa, 1.0 good a- branch=main commit=bbbbbbb, = 1.0, 1.0 good a branch=main commit=ccccccc, =",
		"1.0 good a tag=v1.0 commit=aaaaaaa, 1.0 failed a branch=main commit=bbbbbbb, = 1.0, 1.0 good a branch=main commit=ccccccc, =",
		"1.0 good a tag=v1.0, 1.0 deleted b, = 1.0",
		"1.0 good a tag=v1.0 HEAD=aaaaaaa, 1.0 failed a b branch=topic HEAD=bbbbbbb, 7h, =",

		// Main is known by its name, or from the CI system.
		"1 failed a branch=support-arm64, 2 failed a branch=release-notes, 3 failed a branch=python3.12, 4 failed a BRANCH=topic, =",
		"1 failed a branch=devel DEFAULT=devel, 2 failed b branch=3.1.x DEFAULT=devel, 3 failed c branch=topic DEFAULT=devel, = 1 2",
		"1 failed a PROPOSED=1, =, 2 failed a, = 2, 3 good a PROPOSED=1, = 2, 4 good a, =",
		"1 failed a branch=main, 2 good a branch=main PROPOSED=1, = 1",
		"1.0 good a tag=v1.0, 1.0 good b- PROPOSED=1, 1.0 failed c PROPOSED=1, 7h, =",
		"1.0 failed a tag=v1.0, 1.0 good a PROPOSED=1, = 1.0",

		// A complete release ends earlier alerts.
		"2.0-rc.1 failed a tag=v2.0-rc.1, 2.0-rc.2 good a- tag=v2.0-rc.2, 57 failed a branch=release/2.0, = 2.0-rc.1 2.0-rc.2 57, 2.0 good a tag=v2.0, 7h, =",
		"2.0-rc.1 failed a tag=v2.0-rc.1, 2.0 good a- tag=v2.0, = 2.0 2.0-rc.1, 2.0 good a tag=v2.0, =",
		"2.0-beta.1 good a- branch=release/2.0, = 2.0-beta.1, 2.0 good a tag=v2.0, =, 2.0.1-beta.1 failed a branch=release/2.0, = 2.0.1-beta.1",
		"2.1-rc.1 failed a tag=v2.1-rc.1, 2.1-beta.1 failed b branch=2.x, 2.0 good a tag=v2.0, = 2.1-beta.1 2.1-rc.1",
		"2.0.0 failed a tag=v2.0.0 branch=release/2.0, 2.0.1 good a tag=v2.0.1, = 2.0.0",

		// The alerts for gaps on main are off.
		first + "off, 2 good a branch=main, 7h, 3 good b- branch=main, 7h, =, on, = 3",
		first + "off, 2 failed a branch=main, = 2",
		"1.0 good a b tag=v1.0, off, 1.1 good a tag=v1.1, 7h, = 1.1",
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorldWithPins(t, raftfsm.MaxFeature)
			w.inCI = true
			for i, step := range strings.Split(history, ", ") {
				if pause, err := time.ParseDuration(step); err == nil {
					time.Sleep(pause)
					continue
				}
				if step == "on" || step == "off" {
					w.SetAlerts(t.Context(), api.ReleaseAlerts{Product: "app", IgnoreMainGaps: step == "off"})
					continue
				}
				if !strings.HasPrefix(step, "=") {
					w.pushNow("app", step)
					continue
				}
				if got := w.red(t, "app"); !slices.Equal(got, strings.Fields(step)[1:]) {
					t.Errorf("%s: red at step %d = %q, want %q", history, i, got, step)
				}
			}
		})
	}
}

func TestListsAgreeWithOverview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldWithPins(t, raftfsm.MaxFeature)
		for _, text := range []string{"1 good a b", "2 failed a b tag=v2", "3 good a- b", "4 good a", "5 failed a branch=topic pr=8"} {
			w.pushNow("app", text)
		}
		page, err := w.Releases(t.Context(), api.ReleasesQuery{Product: "app"})
		var got []string
		for _, r := range page.Releases {
			got = append(got, fmt.Sprintf("%s%s red=%t running=%t pinned=%t", r.Version, r.Branch, r.NeedsAction, r.InProgress, r.Pins.Release))
		}
		want := []string{
			"5topic red=false running=false pinned=false", "4 red=false running=true pinned=false", "3 red=false running=false pinned=false",
			"2 red=true running=false pinned=true", "1 red=false running=false pinned=false",
		}
		if err != nil || !slices.Equal(got, want) || !slices.Equal(w.red(t, "app"), []string{"2"}) {
			t.Errorf("rows = %q, %v, want %q", got, err, want)
		}
	})
}

func TestPullRequestsDoNotCrowdOutRed(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	w.push("app", "1 failed a branch=main")
	for i := range maxFailures + 5 {
		w.push("app", fmt.Sprintf("%d failed a branch=topic-%[1]d pr=%[1]d", i+2))
	}
	if got := w.red(t, "app"); !slices.Equal(got, []string{"1"}) {
		t.Errorf("red = %q, want the build of main", got)
	}
}

// A ciMonth simulates a team whose builds have three jobs, which push in any order and up to an hour apart.
type ciMonth struct {
	*world
	t     *testing.T
	rnd   *rand.Rand
	run   int
	fault string // the version that has to be red; "main" for any build of main
}

var ciJobs = []string{"shop", "till", "tool"}

func (m *ciMonth) push(text string) {
	m.t.Helper()
	time.Sleep(time.Duration(m.rnd.IntN(30)) * time.Minute)
	m.pushNow("app", text)
	m.verify(text)
}

func (m *ciMonth) verify(after string) {
	m.t.Helper()
	red := m.red(m.t, "app")
	isRight := slices.Equal(red, strings.Fields(m.fault)) || (m.fault == "main" && len(red) > 0)
	if !isRight {
		m.t.Fatalf("on %s, after %q: red = %q, want %q", time.Now().Format(time.DateTime), after, red, m.fault)
	}
}

func (m *ciMonth) nextVersion() string {
	m.run++
	return fmt.Sprint(m.run)
}

func (m *ciMonth) build(version, labels string, jobs ...string) {
	for _, i := range m.rnd.Perm(len(jobs)) {
		m.push(fmt.Sprintf("%s good %s part=%[2]s %s", version, jobs[i], labels))
	}
}

func (m *ciMonth) normalDay(day int) {
	m.build(m.nextVersion(), "branch=main", ciJobs...)
	m.build(m.nextVersion(), fmt.Sprint("branch=topic-", day), ciJobs[0])
	m.push(fmt.Sprintf("%s failed till part=till branch=fix-%d pr=%[2]d", m.nextVersion(), day))
	if day%3 == 0 { // a newer commit cancels a build
		m.build(m.nextVersion(), "branch=main", ciJobs[:1]...)
		m.build(m.nextVersion(), "branch=main", ciJobs...)
	}
	if day%7 == 0 {
		m.build(fmt.Sprint("1.", day), fmt.Sprint("tag=v1.", day), ciJobs...)
	}
	time.Sleep(16 * time.Hour)
	m.verify("a night")
}

// plant makes the till job of a build faulty, lets the team work on, and then fixes it.
func (m *ciMonth) plant(version, labels, till string) {
	m.build(version, labels, "shop", "tool")
	m.fault = version
	if labels == "branch=main" {
		m.fault = "main"
	}
	if till != "" {
		m.push(version + " " + till + " part=till " + labels)
	}
	time.Sleep(jobPatience + time.Minute)
	m.verify("the other jobs have ended")
	if m.fault == "main" {
		m.build(m.nextVersion(), "branch=topic", ciJobs...)
		version = m.nextVersion()
		m.build(version, labels, "shop", "tool")
	} else {
		m.normalDay(1)
	}
	m.fault = ""
	m.build(version, labels, "till")
}

func TestMonthOfCI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &ciMonth{world: newWorldWithPins(t, raftfsm.MaxFeature), t: t, rnd: rand.New(rand.NewPCG(1, 2))}
		m.inCI = true
		for day := 1; day <= fulltest.Rounds(8, 30); day++ {
			m.normalDay(day)
		}
		for i, till := range []string{"failed till", "good till-", ""} {
			m.plant(m.nextVersion(), "branch=main", till)
			m.plant(fmt.Sprint("2.", i), fmt.Sprint("tag=v2.", i), till)
		}
	})
}

func TestOnlyItsOwnVersionFixesARelease(t *testing.T) {
	for _, givenUp := range []bool{false, true} {
		w := newWorldWithPins(t, raftfsm.MaxFeature)
		w.inCI = true
		hotfix := w.push("app", "1.3.1 failed a tag=v1.3.1")
		if givenUp {
			w.Apply(raftfsm.PinPackage{Package: hotfix})
			w.Apply(raftfsm.DeletePackage{Package: hotfix})
		}
		for _, tt := range []struct {
			version string
			fixes   bool
		}{{"2.0.0", false}, {"1.3.1", !givenUp}} {
			p, _ := w.FSM.Package(w.push("app", tt.version+" good a tag=v"+tt.version))
			if got, err := w.FixedFailure(t.Context(), p); (got.Package != "") != tt.fixes || err != nil {
				t.Errorf("given up: %t: FixedFailure(%s) = %+v, %v", givenUp, tt.version, got, err)
			}
		}
	}
}

func TestFailureStatesInLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldWithPins(t, raftfsm.MaxFeature)
		want := map[catalog.PackageID]catalog.FailureState{}
		fixed := w.pushNow("shop", "1 failed a branch=main")
		want[fixed] = catalog.FailureState{FixedBy: w.pushNow("shop", "2 good a branch=main")}
		want[w.pushNow("shop", "3 failed a branch=main pr=4")] = catalog.FailureState{}
		want[w.pushNow("game", "1 failed a branch=main")] = catalog.FailureState{NeedsAction: true}
		var list []catalog.Package
		for id := range want {
			p, err := w.fsm.Package(id)
			if err != nil {
				t.Fatal(err)
			}
			list = append(list, p)
		}
		if err := w.DescribeFailures(t.Context(), list); err != nil {
			t.Fatal(err)
		}
		for _, p := range list {
			if p.Failure != want[p.ID] {
				t.Errorf("%s %s: failure = %+v, want %+v", p.Product, p.Version, p.Failure, want[p.ID])
			}
		}
	})
}

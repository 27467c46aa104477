package deletion_test

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/node/internal/packages/deletion"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

const (
	trashTime  = schema.KeepTrashed*time.Millisecond + time.Minute
	aFewRounds = 5 * time.Second
)

// An expiry is a world with a running Expirer.
type expiry struct {
	*world
	alarm atomic.Pointer[string]
}

func testExpiry(t *testing.T, test func(*testing.T, *expiry)) {
	synctest.Test(t, func(t *testing.T) {
		e := &expiry{world: newWorld(t)}
		expirer := &deletion.Expirer{Catalog: e.FSM, Cluster: e.Cluster, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}
		expirer.SetAlarm = func(_ catalog.AlarmCode, text string) { e.alarm.Store(&text) }
		var running sync.WaitGroup
		running.Go(func() { expirer.Run(t.Context()) })
		t.Cleanup(running.Wait)
		test(t, e)
	})
}

// want lets the Expirer run, and checks the alarm and whether packages still have their files.
func (e *expiry) want(when string, hasAlarm, haveFiles bool, ids ...catalog.PackageID) {
	e.t.Helper()
	for range 2 {
		e.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
		time.Sleep(aFewRounds)
	}
	for i, id := range ids {
		if got, err := e.FSM.HasFiles(id); err != nil || got != haveFiles {
			e.t.Errorf("%s: package %d has files: %t, %v, want %t", when, i, got, err, haveFiles)
		}
	}
	if alarm := *e.alarm.Load(); (alarm != "") != hasAlarm {
		e.t.Errorf("%s: alarm = %q, want one: %t", when, alarm, hasAlarm)
	}
}

func TestOnlyOverduePackagesExpire(t *testing.T) {
	testExpiry(t, func(_ *testing.T, e *expiry) {
		good, trashed, failed := e.push(program), e.push(library), e.pushFailed(laterBuild)
		e.Apply(raftfsm.DeletePackage{Package: trashed})
		e.Pass(trashTime - time.Hour)
		e.want("an hour early", false, true, good, trashed, failed)
		recent := e.pushAs("app", "2", debugFile)
		e.Apply(raftfsm.DeletePackage{Package: recent})
		e.Pass(time.Hour)
		e.want("overdue", false, false, trashed, failed)
		e.want("overdue", false, true, good, recent)
	})
}

// TestExpiryAfterLostEvents makes a package overdue while the Expirer's subscription is full.
func TestExpiryAfterLostEvents(t *testing.T) {
	testExpiry(t, func(_ *testing.T, e *expiry) {
		trashed := e.push(library)
		e.Apply(raftfsm.DeletePackage{Package: trashed})
		e.want("before it is overdue", false, true, trashed)
		e.Pass(trashTime)
		synctest.Wait()
		e.storeManyBlobs()
		e.want("overdue", false, false, trashed)
	})
}

func TestExpiryKeepsWhatReleasesNeed(t *testing.T) {
	testExpiry(t, func(_ *testing.T, e *expiry) {
		e.push(program, tag, "v1")
		failed := e.pushFailed(laterBuild)
		e.Pass(trashTime)
		e.want("a failed member", false, true, failed)

		for _, tt := range []struct {
			b       binary
			version string
		}{{library, "1"}, {debugFile, "nightly"}} { // a member, and a file that a member needs
			trashed := e.pushAs("app", tt.version, tt.b)
			e.Apply(raftfsm.DeletePackage{Package: trashed})
			e.Pass(trashTime)
			e.want(tt.b.name+" in the trash", true, true, trashed)
			e.pushAs("app", tt.version, tt.b)
			e.want(tt.b.name+" pushed again", false, false, trashed)
		}
	})
}

func TestExpiryFollowsUnpin(t *testing.T) {
	testExpiry(t, func(_ *testing.T, e *expiry) {
		release, needed := e.push(program, tag, "v1"), e.pushAs("app", "nightly", debugFile)
		e.Apply(raftfsm.DeletePackage{Package: needed})
		e.Apply(raftfsm.PinPackage{Package: needed, Removable: true})
		e.Pass(trashTime)
		e.want("a timer is no removal by ID", true, true, needed)
		e.Apply(raftfsm.PinPackage{Package: release})
		e.want("without the release", false, false, needed)
	})
}

func TestNewReleaseRaisesAlarm(t *testing.T) {
	testExpiry(t, func(_ *testing.T, e *expiry) {
		needed := e.pushAs("app", "nightly", debugFile)
		e.Apply(raftfsm.DeletePackage{Package: needed})
		id, token := e.validate("app", "1", program, tag, "v1")
		time.Sleep(aFewRounds)
		e.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
		e.want("after the verdict", true, true, needed)
	})
}

// TestNothingExpiresWhilePaused pauses retention as a restore does, which may have lost pins.
func TestNothingExpiresWhilePaused(t *testing.T) {
	testExpiry(t, func(_ *testing.T, e *expiry) {
		trashed := e.push(library)
		e.Apply(raftfsm.DeletePackage{Package: trashed})
		var paused catalog.RetentionRounds
		paused.Pause()
		e.Apply(raftfsm.PutRounds{Rounds: paused})
		e.Pass(trashTime)
		e.want("during the pause", false, true, trashed)
		e.Apply(raftfsm.PutRounds{})
		e.want("after the pause", false, false, trashed)
	})
}

// TestRecordsLastAsLongAsTheLibrary checks a build that ships a library, and purges the build and then the library.
func TestRecordsLastAsLongAsTheLibrary(t *testing.T) {
	testExpiry(t, func(t *testing.T, e *expiry) {
		shipped, build := e.pushAs("engine", "7", library), e.push(program, commit, "aaaaaaa")
		dependency := catalog.Dependency{Name: library.name, Keys: []symid.Key{library.key()}}
		e.Apply(raftfsm.RecordDependencies{Product: "app", Version: "1", Dependencies: []catalog.Dependency{dependency}, Builds: []string{"aaaaaaa"}})
		wantChecks := func(when string, count int, detached bool) {
			t.Helper()
			time.Sleep(aFewRounds)
			checks, err := e.FSM.Checks("app", "1")
			if err != nil || len(checks) != count || count > 0 && checks[0].Detached != detached {
				t.Errorf("%s: checks = %+v, %v, want %d, detached: %t", when, checks, err, count, detached)
			}
		}
		e.Apply(raftfsm.DeletePackage{Package: build})
		wantChecks("with the build in the trash", 1, false)
		e.Apply(raftfsm.PurgePackage{Package: build})
		wantChecks("without the build", 1, true)
		e.Apply(raftfsm.DeletePackage{Package: shipped})
		wantChecks("with the library in the trash", 1, true)
		e.Apply(raftfsm.PurgePackage{Package: shipped})
		wantChecks("without the library", 0, false)
	})
}

func TestPurgeForgetsOnlyUnusedRecords(t *testing.T) {
	w := newWorld(t)
	w.pushAs("engine", "7", library)
	builds := []catalog.PackageID{w.push(program), w.push(laterBuild)}
	w.recordDependency(library)
	for i, id := range builds {
		purged, _ := w.FSM.Package(id)
		w.Apply(raftfsm.PurgePackage{Package: id})
		if err := deletion.ForgetDependenciesOf(t.Context(), w.FSM, w.Cluster, purged); err != nil {
			t.Fatal(err)
		}
		if records, err := w.FSM.DependenciesOfChecks("app", "1", ""); err != nil || len(records) != 1-i {
			t.Errorf("after %d purges, the version has the records %+v, %v, want %d", i+1, records, err, 1-i)
		}
	}
	if checks, err := w.FSM.Checks("app", "1"); err != nil || len(checks) != 1 || !checks[0].Detached {
		t.Errorf("checks = %+v, %v, want the records detached, because their library is still stored", checks, err)
	}
}

func TestRecordsOfPullRequestsEndWithTheirBuilds(t *testing.T) {
	w := newWorld(t)
	w.pushAs("engine", "7", library)
	w.push(laterBuild, commit, "bbbbbbb")
	id := w.push(program, commit, "aaaaaaa", catalog.LabelChange, "7")
	dependency := catalog.Dependency{Name: library.name, Keys: []symid.Key{library.key()}}
	w.Apply(raftfsm.RecordDependencies{Product: "app", Version: "1", Dependencies: []catalog.Dependency{dependency}, Builds: []string{"aaaaaaa"}})
	purged, _ := w.FSM.Package(id)
	w.Apply(raftfsm.PurgePackage{Package: id})
	forgetErr := deletion.ForgetDependenciesOf(t.Context(), w.FSM, w.Cluster, purged)
	if checks, err := w.FSM.Checks("app", "1"); errors.Join(forgetErr, err) != nil || len(checks) > 0 {
		t.Errorf("checks = %+v, %v, %v, want none", checks, forgetErr, err)
	}
}

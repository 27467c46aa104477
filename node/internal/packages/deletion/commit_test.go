package deletion_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/node/internal/packages/deletion"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// A racingCluster changes the catalog once, between a plan's last look at it and its command.
type racingCluster struct {
	*clustertest.Cluster
	change func()
}

func (c racingCluster) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	c.change()
	return c.Cluster.Propose(ctx, cmd)
}

// TestConcurrentChanges plans the removal of a debug file of which there is a second copy, and changes the catalog before the command.
func TestConcurrentChanges(t *testing.T) {
	type packages struct{ doomed, copy, unrelated, trashed catalog.PackageID }
	for name, tt := range map[string]struct {
		change func(*world, packages)
		want   error
	}{
		"unrelated push":     {func(w *world, _ packages) { w.pushAs("app", "9", laterBuild) }, nil},
		"unrelated deletion": {func(w *world, p packages) { w.Apply(raftfsm.DeletePackage{Package: p.unrelated}) }, nil},
		"unrelated records":  {func(w *world, _ packages) { w.recordDependency(library) }, nil},
		"pin":                {func(w *world, p packages) { w.Apply(raftfsm.PinPackage{Package: p.unrelated, Pinned: true}) }, deletion.ErrOutdated},
		"undelete":           {func(w *world, p packages) { w.Apply(raftfsm.UndeletePackage{Package: p.trashed}) }, deletion.ErrOutdated},
		"tag":                {func(w *world, _ packages) { w.pushAs("app", "2", laterBuild, tag, "v2") }, deletion.ErrOutdated},
		"deleted copy":       {func(w *world, p packages) { w.Apply(raftfsm.DeletePackage{Package: p.copy}) }, deletion.ErrOutdated},
		"purged copy":        {func(w *world, p packages) { w.Apply(raftfsm.PurgePackage{Package: p.copy}) }, deletion.ErrOutdated},
		"tag patterns":       {func(w *world, _ packages) { w.Apply(raftfsm.ChangeSettings{PinTags: &[]string{"v*"}}) }, deletion.ErrOutdated},
	} {
		for _, command := range []func(catalog.PackageID) raftfsm.Command{
			func(id catalog.PackageID) raftfsm.Command { return raftfsm.DeletePackage{Package: id} },
			func(id catalog.PackageID) raftfsm.Command { return raftfsm.PurgePackage{Package: id} },
		} {
			w := newWorld(t)
			w.push(program, tag, "v1")
			p := packages{
				doomed: w.pushAs("app", "2", debugFile), copy: w.pushAs("app", "3", debugFile),
				unrelated: w.pushAs("app", "4", library), trashed: w.pushAs("app", "5", library),
			}
			w.Apply(raftfsm.DeletePackage{Package: p.trashed})
			plan, _ := w.decide(deletion.Cleanup, p.doomed)
			err := plan.Commit(t.Context(), racingCluster{w.Cluster, sync.OnceFunc(func() { tt.change(w, p) })}, command(p.doomed))
			if !errors.Is(err, tt.want) || w.isGood(p.doomed) != (tt.want != nil) {
				t.Errorf("%s before a %T: error = %v, the package is good: %t, want %v", name, command(""), err, w.isGood(p.doomed), tt.want)
			}
		}
	}
}

func TestNewNeedsOutdateThePlan(t *testing.T) {
	for name, change := range map[string]func(*world){
		"a push to the release": func(w *world) { w.push(program) },
		"a release check":       func(w *world) { w.recordDependency(debugFile) },
	} {
		w := newWorld(t)
		w.push(laterBuild, tag, "v1")
		doomed := w.pushAs("app", "2", debugFile)
		plan, _ := w.decide(deletion.Cleanup, doomed)
		err := plan.Commit(t.Context(), racingCluster{w.Cluster, sync.OnceFunc(func() { change(w) })}, raftfsm.PurgePackage{Package: doomed})
		if !errors.Is(err, deletion.ErrOutdated) || !w.isGood(doomed) {
			t.Errorf("after %s: Commit = %v, want %v", name, err, deletion.ErrOutdated)
		}
	}
}

func TestPinRacesWithExpiry(t *testing.T) {
	w := newWorld(t)
	release, needed := w.push(program), w.pushAs("app", "2", debugFile)
	w.Apply(raftfsm.DeletePackage{Package: needed})
	w.Pass(trashTime)
	w.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
	pin := sync.OnceFunc(func() { w.Apply(raftfsm.PinPackage{Package: release, Pinned: true}) })
	expirer := deletion.Expirer{Catalog: w.FSM, Cluster: racingCluster{w.Cluster, pin}, SetAlarm: func(catalog.AlarmCode, string) {}}
	err := expirer.Expire(t.Context())
	if p, _ := w.FSM.Package(needed); !errors.Is(err, deletion.ErrOutdated) || p.State != catalog.StateTrashed {
		t.Errorf("Expire = %v, and the package is %s, want it to stay in the trash", err, p.State)
	}
}

// TestDeletionOutdatesRetention expects that a rule such as last=1 doesn't delete the older build after someone has deleted the newer one.
func TestDeletionOutdatesRetention(t *testing.T) {
	w := newWorld(t)
	older, newer, trashed := w.pushAs("app", "1", program), w.pushAs("app", "2", laterBuild), w.pushAs("app", "3", library)
	w.Apply(raftfsm.DeletePackage{Package: trashed})
	plan, _ := w.decide(deletion.ByRule, older)
	w.Apply(raftfsm.DeletePackage{Package: newer})
	if err := plan.Commit(t.Context(), w.Cluster, raftfsm.DeletePackage{Package: older}); !errors.Is(err, deletion.ErrOutdated) {
		t.Errorf("Commit = %v, want %v", err, deletion.ErrOutdated)
	}
}

func TestOwnRemovalsKeepThePlanValid(t *testing.T) {
	w := newWorld(t)
	first, second := w.pushAs("app", "1", program), w.pushAs("app", "2", laterBuild)
	plan, _ := w.decide(deletion.ByRule, first, second)
	for _, id := range plan.Removed() {
		if err := plan.Commit(t.Context(), w.Cluster, raftfsm.DeletePackage{Package: id}); err != nil {
			t.Error(err)
		}
	}
	if w.isGood(first) || w.isGood(second) {
		t.Error("a package was not deleted")
	}
}

func TestCommitReturnsOtherConflicts(t *testing.T) {
	w := newWorld(t)
	unfinished, _ := w.validate("app", "1", program)
	plan, _ := w.decide(deletion.Cleanup, unfinished)
	if err := plan.Commit(t.Context(), w.Cluster, raftfsm.DeletePackage{Package: unfinished}); !errors.Is(err, catalog.ErrConflict) {
		t.Errorf("Commit = %v, want ErrConflict", err)
	}
}

// TestRemovalsWaitForPinnedPush expects that a deletion waits for a few seconds, and a purge until it is cancelled.
func TestRemovalsWaitForPinnedPush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		remove := func(id catalog.PackageID, cmd raftfsm.Command) (time.Duration, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			plan, _ := w.decide(deletion.Cleanup, id)
			began := time.Now()
			err := plan.Commit(ctx, w.Cluster, cmd)
			return time.Since(began), err
		}
		first, second := w.pushAs("app", "2", library), w.pushAs("app", "3", debugFile)
		w.validate("app", "4", laterBuild)
		if took, err := remove(first, raftfsm.PurgePackage{Package: first}); took > 0 || err != nil {
			t.Errorf("a purge beside an ordinary push = %v after %v, want no wait", err, took)
		}
		w.validate("app", "1", program, tag, "v1")
		if took, err := remove(second, raftfsm.DeletePackage{Package: second}); took < time.Second || err != nil {
			t.Errorf("a deletion = %v after %v, want success after a wait", err, took)
		}
		if _, err := remove(second, raftfsm.PurgePackage{Package: second}); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("a purge = %v, want ErrUnavailable", err)
		}
	})
}

// TestLostEventsOutdateThePlan makes more changes than a subscription holds, although none of them is relevant.
func TestLostEventsOutdateThePlan(t *testing.T) {
	w := newWorld(t)
	doomed := w.push(program)
	plan, _ := w.decide(deletion.Cleanup, doomed)
	w.storeManyBlobs()
	if err := plan.Commit(t.Context(), w.Cluster, raftfsm.DeletePackage{Package: doomed}); !errors.Is(err, deletion.ErrOutdated) {
		t.Errorf("Commit = %v, want %v", err, deletion.ErrOutdated)
	}
}

// storeManyBlobs causes more events than a subscription holds.
func (w *world) storeManyBlobs() {
	const blobs, atOnce = 8500, 500
	id := catalog.NewPackageID(time.Now())
	w.Apply(raftfsm.OpenPackage{ID: id, IdempotencyKey: "many", Product: "other", Version: "1", LeaseMillis: 1000})
	for first := 0; first < blobs; first += atOnce {
		files, receipts := raftfsm.AddFiles{Package: id, First: first}, raftfsm.PutReceipts{}
		for i := first; i < first+atOnce; i++ {
			d := catalog.Digest{0xff, byte(i >> 8), byte(i)}
			files.Files = append(files.Files, raftfsm.FileEntry{Path: fmt.Sprint(i), Size: 10, SHA256: d})
			receipts.Receipts = append(receipts.Receipts, catalog.Receipt{Digest: d, RawSize: 10, Holders: []catalog.NodeID{clustertest.Self},
				Packed: catalog.Packed{SHA256: d, Size: 5, Container: catalog.ContainerCab}})
		}
		w.Apply(files)
		w.Apply(receipts)
	}
}

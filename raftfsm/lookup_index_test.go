package raftfsm_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// releasedResults has, for each seed, the checksum that compareIndexes returns for the state machine of commit 2f25d8bb.
var releasedResults = []string{
	"c1f9534d8e4a0b7f", "d41c420165c0f30c", "6e436c70c59a2ea4", "889a46181b3ce6f0", "eef037bc3493b22a", "01e048a941787f41",
}

func TestIndexGivesReleasedResults(t *testing.T) {
	fulltest.Only(t)
	t.Parallel()
	for seed, want := range releasedResults {
		if got := compareIndexes(t, uint64(seed), historyLevels(uint64(seed)), historyExtras{}); got != want {
			t.Errorf("seed %d: the results have the checksum %s, want %s", seed, got, want)
		}
	}
}

func TestIndexChangesNoResults(t *testing.T) {
	t.Parallel()
	fulltest.Only(t)
	for seed := range 2 {
		extras := historyExtras{startEra: pinAndExpire, openPackage: varyVersionAndLabels}
		compareIndexes(t, uint64(100+seed), slices.Repeat([]int{raftfsm.MaxFeature}, 6), extras)
	}
}

const historyVersions = 9

// varyVersionAndLabels creates versions with several packages and spellings, tagged releases, and runs of pull requests.
func varyVersionAndLabels(h *randomHistory, c raftfsm.OpenPackage) raftfsm.OpenPackage {
	c.Version = fmt.Sprint([]string{"", "v"}[h.random.IntN(2)], "1.", h.random.IntN(historyVersions))
	inRun := len(h.pushed)/40%2 == 0
	switch {
	case inRun != h.oneIn(8):
		c.Labels[catalog.LabelChange] = "7"
	case h.oneIn(30):
		c.Labels[catalog.LabelTag] = "v1"
	case h.oneIn(5):
		c.Labels[`not a "`+catalog.LabelChange] = "7"
	}
	return c
}

// pinAndExpire lets more than a week pass. Before the first push, it instead opens so many packages that the following ones
// straddle two chunks of each posting list.
func pinAndExpire(h *randomHistory) {
	if len(h.pushed) == 0 {
		for n := range 3 * 4080 {
			abandoned := open(1_000_000 + n)
			abandoned.Product = []string{"app", "other", "tools"}[n%3]
			h.add(abandoned)
		}
		return
	}
	for range 8 * day / raftfsm.MaxTick {
		h.add(raftfsm.Tick{Millis: raftfsm.MaxTick, At: at})
	}
	for range 30_000 / raftfsm.MaxSweep {
		h.add(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
	}
	h.add(raftfsm.PinRelease{Product: h.anyPusher().product, Version: fmt.Sprint("1.", h.random.IntN(historyVersions))})
	for _, n := range h.pushed {
		h.add(raftfsm.ExpirePackage{Package: pkg(n)})
		if h.oneIn(3) {
			h.add(raftfsm.PinPackage{Package: pkg(n), Pinned: false})
		}
	}
}

// describeVersions is describeCatalog for the packages of some versions.
func describeVersions(t testing.TB, f *raftfsm.FSM) (lines []string) {
	for _, version := range []string{"1.0", "v1.1", "1.1000002", "1.100000"} {
		for _, product := range []string{"app", "tools"} {
			all, err := f.PackagesOfVersion(product, catalog.VersionKey(product, version))
			if err != nil {
				t.Fatal(err)
			}
			for _, scope := range []catalog.Scope{{}, {Products: catalog.Limit{"app"}}} {
				for p, err := range f.Within(scope).EachPackage(t.Context(), view.PackageFilter{Product: product, Version: version}, "") {
					if err != nil {
						t.Fatal(err)
					}
					all = append(all, p)
				}
			}
			line := fmt.Sprintf("packages of %s %s:", product, version)
			for _, p := range all {
				line += fmt.Sprint(" ", p.ID, " ", p.State)
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// compareIndexes applies a random history to three catalogs: one that always has an index, one that never has, and one that
// rebuilds it during each era. It returns a checksum of their common results.
func compareIndexes(t *testing.T, seed uint64, levels []int, extras historyExtras) string {
	always, never, rebuilt := newWorld(t), newWorld(t), newWorld(t)
	sum := sha256.New()
	for i, era := range newRandomHistory(t, seed, levels, extras) {
		always.fsm.ApplyBatch(era)
		never.fsm.ApplyBatch(era)
		dropIndex(never)
		dropIndex(rebuilt)
		for batch := range slices.Chunk(era, 1+len(era)/12) {
			rebuilt.fsm.ApplyBatch(batch)
			indexStep(rebuilt, 500*i)
		}
		indexStep(rebuilt, 1<<30)
		if !raftfsm.HasIndex(always.fsm) || raftfsm.HasIndex(never.fsm) || !raftfsm.HasIndex(rebuilt.fsm) {
			t.Fatal("the wrong catalogs have an index")
		}
		want := describeCatalog(t, always.fsm)
		fmt.Fprintln(sum, want)
		want = append(want, describeVersions(t, always.fsm)...)
		if i >= len(levels)-fulltest.Rounds(1, len(levels)) {
			wantDescription(never, want)
			wantDescription(rebuilt, want)
		}
	}
	always.check()
	rebuilt.check()
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

func wantDescription(w *world, want []string) {
	w.t.Helper()
	got := append(describeCatalog(w.t, w.fsm), describeVersions(w.t, w.fsm)...)
	for i := range want {
		if got[i] != want[i] {
			w.t.Fatalf("at log index %d:\ngot  %s\nwant %s", w.fsm.AppliedIndex(), got[i], want[i])
		}
	}
}

func dropIndex(w *world) {
	raftfsm.EditFile(w.fsm, func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte("postings")) })
}

func indexStep(w *world, rows int) {
	if _, err := raftfsm.IndexStep(w.fsm, rows); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) pushFiles(by pusher, n int, files ...buildFile) {
	commands, reports := uploadCommands(by, n, files)
	for _, c := range commands {
		w.ok(c)
	}
	w.judge(n, nil, reports...)
}

// An older version keeps the index in the file and in its snapshots, but does not update it.
func TestOutdatedIndexIsRebuilt(t *testing.T) {
	w := nightlyCatalog(t, levelCompact, 2, 1)
	old := map[string]map[string][]byte{"postings": {}, "postings-status": {}}
	raftfsm.EditFile(w.fsm, func(tx *bolt.Tx) error {
		for name, rows := range old {
			tx.Bucket([]byte(name)).ForEach(func(k, v []byte) error {
				rows[string(k)] = slices.Clone(v)
				return nil
			})
		}
		return nil
	})
	w.pushFiles(appAdmin, 7, binaryFile(0, 0), sourceFile(5, 0))
	raftfsm.EditFile(w.fsm, func(tx *bolt.Tx) error {
		for name, rows := range old {
			tx.DeleteBucket([]byte(name))
			b, _ := tx.CreateBucket([]byte(name))
			for k, v := range rows {
				b.Put([]byte(k), v)
			}
		}
		return nil
	})
	check := func(when string, w *world, wantIndex bool) {
		if got := w.served(binaryFile(0, 0).sourceKey(5)); got != "7" || raftfsm.HasIndex(w.fsm) != wantIndex {
			t.Errorf("%s: packages %q, index %t, want 7, %t", when, got, raftfsm.HasIndex(w.fsm), wantIndex)
		}
	}
	check("outdated", w, false)
	replica := newWorld(t)
	if err := replica.fsm.Restore(snapshotOf(t, w.fsm)); err != nil {
		t.Fatal(err)
	}
	check("after a snapshot", replica, true)
	w.close()
	w.open()
	check("after a restart", w, true)
}

func TestIndexIsBuiltInTheBackground(t *testing.T) {
	w := nightlyCatalog(t, levelCompact, 2, 1)
	dropIndex(w)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	running.Go(func() { w.fsm.MaintainIndex(ctx, slog.New(slog.DiscardHandler)) })
	w.pushFiles(appAdmin, 7, binaryFile(0, 0), sourceFile(5, 0))
	for !raftfsm.HasIndex(w.fsm) && ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
	if got := w.served(binaryFile(0, 0).sourceKey(5)); got != "7" || ctx.Err() != nil {
		t.Errorf("packages %q, %v, want 7 from a complete index", got, ctx.Err())
	}
}

func TestPurgeEmptiesIndex(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	const builds = 40
	for n := range builds {
		w.pushFiles(historyPushers[n%2], n, binaryFile(0, 0), binaryFile(1, n), binaryFile(2, 0).withContent(n, 5), sourceFile(0, n/9))
	}
	for n := range builds {
		w.ok(raftfsm.PurgePackage{Package: pkg(n)})
	}
	w.sweep(500)
	raftfsm.EditFile(w.fsm, func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("postings")).ForEach(func(k, _ []byte) error {
			if k[0] != 'n' { // purged packages keep their version
				t.Errorf("the index still contains %q", k)
			}
			return nil
		})
	})
}

func TestExpiredPackageLeavesIndex(t *testing.T) {
	w := newCluster(t)
	w.upload(1, 1)
	for _, millis := range []int64{day, 7 * day} {
		w.pass(millis)
		w.sweep(10)
	}
	if all, err := w.fsm.PackagesOfVersion("app", "1.1"); err != nil || len(all) > 0 || !raftfsm.HasIndex(w.fsm) {
		t.Errorf("PackagesOfVersion = %v, %v, want none from a complete index", all, err)
	}
}

func TestOnlyOneLabelMarksPullRequests(t *testing.T) {
	for label, isPullRequest := range map[string]bool{"pr": true, "expr": false, `a"pr`: false, `a,"pr`: false} {
		w := newCluster(t)
		w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
		first := open(1)
		first.Labels = map[string]string{"branchpr": "main", label: "7"}
		w.ok(first)
		signed := binaryFile(0, 0).withContent(1, 5)
		w.pushFiles(appAdmin, 1, signed.withContent(2, 5))
		w.pushFiles(appAdmin, 2, signed)
		served, found, err := w.fsm.Find([]symid.Key{signed.key()})
		if err != nil || !found || (served.Package == pkg(2)) != isPullRequest {
			t.Errorf("label %q: Find = %s, %t, %v", label, served.Package, found, err)
		}
	}
}

func TestCorruptIndexIsDetected(t *testing.T) {
	w := nightlyCatalog(t, levelCompact, 2, 1)
	raftfsm.EditFile(w.fsm, func(tx *bolt.Tx) error {
		c := tx.Bucket([]byte("postings")).Cursor()
		c.First()
		return c.Delete()
	})
	w.ok(raftfsm.CheckContents{})
	raftfsm.AwaitContents(w.fsm)
	if err := w.fsm.Damage(); !errors.Is(err, schema.ErrDamaged) {
		t.Errorf("Damage = %v, want ErrDamaged", err)
	}
}

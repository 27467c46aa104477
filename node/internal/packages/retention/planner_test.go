package retention

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/packages/deletion"
	"symkeep/raftfsm"
)

// These tests cover the deletion planner without retention rules. They are here because a history has real files.

// plan returns a decided plan for packages.
func (h *history) plan(mode deletion.Mode, ids ...catalog.PackageID) *deletion.Plan {
	h.t.Helper()
	plan := deletion.NewPlan(h.fsm, mode)
	h.t.Cleanup(plan.Close)
	for _, id := range ids {
		p, _ := h.fsm.Package(id)
		d, err := plan.Examine(p)
		if err != nil {
			h.t.Fatal(err)
		}
		plan.Add(d)
	}
	if err := plan.Decide(h.t.Context()); err != nil {
		h.t.Fatal(err)
	}
	return plan
}

// expire does the leader's upkeep once, and returns the text of the alarm.
func (h *history) expire() (alarm string) {
	h.t.Helper()
	expirer := deletion.Expirer{Catalog: h.fsm, Cluster: h.c, SetAlarm: func(_ catalog.AlarmCode, text string) { alarm = text }}
	h.c.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
	if err := expirer.Expire(h.t.Context()); err != nil {
		h.t.Fatal(err)
	}
	h.c.Apply(raftfsm.Sweep{Limit: raftfsm.MaxSweep})
	return alarm
}

func (h *history) wantFiles(when string, want bool, ids ...catalog.PackageID) {
	h.t.Helper()
	for i, id := range ids {
		if stored, err := h.fsm.HasFiles(id); stored != want || err != nil {
			h.t.Errorf("%s: package %d has its files: %t, %v, want %t", when, i, stored, err, want)
		}
	}
}

// truncated returns a file that fails its package.
func truncated(t *testing.T) part {
	m := elfModule(t, "truncated")
	m.files["whole"] = file{name: "truncated", bytes: m.files["whole"].bytes[:1000]}
	return part{m, "whole"}
}

func TestCleanupKeepsLastCopy(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h, library, other := newHistory(t), elfModule(t, "libengine.so"), elfModule(t, "other")
		first := h.pushProduct("engine", "101", nil, part{library, "whole"})
		second := h.pushProduct("engine", "102", nil, part{library, "whole"})
		forNightly := h.pushProduct("engine", "103", nil, part{other, "whole"})
		h.pushUnrelated("game", "1.0", "tag=v1.0")
		h.pushUnrelated("game", "nightly")
		h.ship("game", "1.0", library)
		h.ship("game", "nightly", other)

		if len(h.plan(deletion.Cleanup, first).Removed()) != 1 || len(h.plan(deletion.ByID, first, second).Removed()) != 1 {
			t.Error("a plan keeps a spare copy, or removes both copies when they are named by ID")
		}
		plan := h.plan(deletion.Cleanup, first, second, forNightly)
		if got, want := plan.Removed(), []catalog.PackageID{second, forNightly}; !slices.Equal(got, want) {
			t.Errorf("removed = %v, want %v", got, want)
		}
		reason, _ := plan.Reason(plan.Decisions()[0], catalog.Scope{})
		if want := "kept because game 1.0 ships libengine.so"; reason != want {
			t.Errorf("reason = %q, want %q", reason, want)
		}
		scope := catalog.Scope{Products: []string{"engine"}}
		reason, _ = plan.Reason(plan.Decisions()[0], scope)
		releases, _ := plan.Releases(plan.Decisions()[0], scope)
		if reason == "" || len(releases) != 1 || strings.Contains(reason+releases[0], "game") {
			t.Errorf("a scoped reader sees %q and %q, want a reason without the product", reason, releases)
		}

		h.c.Apply(raftfsm.DeletePackage{Package: first})
		if got := h.plan(deletion.Cleanup, first, second).Removed(); !slices.Equal(got, []catalog.PackageID{first}) {
			t.Errorf("a purge removes %v, want only the copy in the trash", got)
		}
	})
}

// TestCleanupKeepsDWZFile covers a release that needs a library, whose debug information needs a third package.
func TestCleanupKeepsDWZFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h, library := newHistory(t), dwzModule(t, "library", "common")
		common := h.pushProduct("engine", "common", nil, part{library.dwz, "debug"})
		h.pushProduct("engine", "101", nil, part{library, "whole"})
		if len(h.plan(deletion.Cleanup, common).Removed()) != 1 {
			t.Error("the dwz file is protected without a pin")
		}
		h.pushProduct("game", "1.0", []string{"tag=v1.0"}, part{elfModule(t, "library"), "stripped"})
		if len(h.plan(deletion.Cleanup, common).Removed()) != 0 {
			t.Error("the dwz file of a pinned release is not protected")
		}
	})
}

func TestExpiry(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h, library, tool := newHistory(t), elfModule(t, "library"), elfModule(t, "tool")
		needed := h.pushProduct("engine", "101", nil, part{library, "debug"})
		spare := h.pushProduct("engine", "102", nil, part{library, "debug"})
		mistake := h.pushJob("1.0", "")
		h.c.Apply(raftfsm.DeletePackage{Package: mistake})
		h.pushJob("1.0", "tag=v1.0")
		member := h.push("1.0", nil, part{tool, "whole"})
		failed := h.push("1.0", nil, truncated(t), part{library, "stripped"})
		retried := h.push("1.0", nil, truncated(t))
		dismissed, failedNightly := h.push("1.0", nil, truncated(t)), h.push("nightly", nil, truncated(t))
		h.c.Apply(raftfsm.DeletePackage{Package: dismissed})
		if alarm := h.expire(); alarm != "" {
			t.Errorf("alarm = %q, want none for a failed package or an earlier deletion", alarm)
		}
		for _, id := range []catalog.PackageID{needed, spare, member} {
			h.c.Apply(raftfsm.DeletePackage{Package: id})
		}
		h.expire()
		h.wantFiles("at first", true, spare, mistake, dismissed, failedNightly)

		h.passDays(14)
		alarm := h.expire()
		if !strings.Contains(alarm, string(needed)) || !strings.Contains(alarm, string(member)) || !strings.Contains(alarm, "app 1.0") {
			t.Errorf("alarm = %q, want both packages and the release", alarm)
		}
		h.wantFiles("after 14 days", true, needed, member, failed)
		h.wantFiles("after 14 days", false, spare, mistake, dismissed, failedNightly)

		h.c.Apply(raftfsm.RetryPackage{Package: retried})
		h.c.Apply(raftfsm.UndeletePackage{Package: needed})
		h.c.Apply(raftfsm.PinPackage{Package: failed})
		h.push("1.0", nil, part{tool, "whole"})
		if alarm := h.expire(); alarm != "" || !h.isGood(needed) {
			t.Errorf("alarm = %q, want none after restoring one package and pushing the other again", alarm)
		}
		h.wantFiles("without protection", false, member, failed)
	})
}

// TestChangeRacesWithRemoval changes the catalog after the planner's last check, just before the removal reaches the Raft log.
func TestChangeRacesWithRemoval(t *testing.T) {
	library, shared := elfModule(t, "library"), elfModule(t, "shared")
	for name, tt := range map[string]struct {
		change func(h *history, otherCopy catalog.PackageID)
		want   error
	}{
		"unrelated push": {func(h *history, _ catalog.PackageID) { h.pushJob("9", "tag=v9") }, nil},
		"release pinned": {func(h *history, _ catalog.PackageID) { h.c.Apply(raftfsm.PinRelease{Product: "app", Version: "1"}) }, deletion.ErrOutdated},
		"tagged push begins": {func(h *history, _ catalog.PackageID) {
			labels := map[string]string{catalog.LabelTag: "v1"}
			h.c.Apply(raftfsm.OpenPackage{ID: catalog.NewPackageID(time.Now()), IdempotencyKey: "key", Product: "app", Version: "v1", Labels: labels, LeaseMillis: 1000})
		}, deletion.ErrOutdated},
		"push needs a file":   {func(h *history, _ catalog.PackageID) { h.push("9", []string{"tag=v9"}, part{library, "stripped"}) }, deletion.ErrOutdated},
		"dependency recorded": {func(h *history, _ catalog.PackageID) { h.ship("game", "1.0", library) }, deletion.ErrOutdated},
		"other copy purged":   {func(h *history, id catalog.PackageID) { h.c.Apply(raftfsm.PurgePackage{Package: id}) }, deletion.ErrOutdated},
		"tag patterns changed": {func(h *history, _ catalog.PackageID) {
			h.c.Apply(raftfsm.ChangeSettings{PinTags: &[]string{"*"}})
		}, deletion.ErrOutdated},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				h := newHistory(t)
				doomed := h.push("1", nil, part{library, "whole"}, part{shared, "whole"})
				otherCopy := h.push("2", nil, part{shared, "whole"})
				h.pushProduct("game", "1.0", []string{"tag=v1.0"}, part{shared, "stripped"})
				c := racing{h.c, sync.OnceFunc(func() { tt.change(h, otherCopy) })}
				err := h.plan(deletion.Cleanup, doomed).Commit(t.Context(), c, raftfsm.PurgePackage{Package: doomed})
				if !errors.Is(err, tt.want) || h.isGood(doomed) != (tt.want != nil) {
					t.Errorf("purge = %v, and the package is kept: %t, want %v", err, h.isGood(doomed), tt.want)
				}
			})
		})
	}
}

// racing is a cluster that calls a function before it applies a command.
type racing struct {
	cluster.Client
	before func()
}

func (c racing) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	c.before()
	return c.Client.Propose(ctx, cmd)
}

func TestPurgeWaitsForPinnedPush(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h, library := newHistory(t), elfModule(t, "library")
		doomed := h.push("1", nil, part{library, "debug"})
		plan, result := h.plan(deletion.Cleanup, doomed), make(chan error)
		h.beforeVerdict = func() {
			go func() { result <- plan.Commit(t.Context(), h.c, raftfsm.PurgePackage{Package: doomed}) }()
			time.Sleep(time.Minute)
		}
		h.push("2", []string{"tag=v2"}, part{library, "stripped"})
		if err := <-result; !errors.Is(err, deletion.ErrOutdated) {
			t.Errorf("purge = %v, want it to notice the push", err)
		}
	})
}

// TestRandomCleanups purges everything that a filter may. Debuggers must still get all that they got for the pinned packages.
func TestRandomCleanups(t *testing.T) {
	for seed := range fulltest.Rounds(3, 60) {
		simulate(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			h := randomHistory{newHistory(t), rand.New(rand.NewPCG(uint64(seed), 3)), randomParts(t)}
			for range 40 {
				h.pushOne()
			}
			removed := h.plan(deletion.Cleanup, h.good()...).Removed()
			losers := h.losers(func() {
				for _, id := range removed {
					if len(h.plan(deletion.Cleanup, id).Removed()) == 0 {
						t.Errorf("seed %d: package %s is protected alone, but not with the others", seed, id)
					}
					h.c.Apply(raftfsm.DeletePackage{Package: id})
				}
			})
			h.wantPins(fmt.Sprint("seed ", seed, ", after losing a file"), false, losers...)
			if alarm := h.expire(); alarm != "" || len(removed) == 0 {
				t.Errorf("seed %d: removed %d packages with the alarm %q, want some without an alarm", seed, len(removed), alarm)
			}
		})
	}
}

// simulate runs a subtest in virtual time.
func simulate(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { memnet.Simulate(t, test) })
}

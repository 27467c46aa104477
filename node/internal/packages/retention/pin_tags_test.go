package retention

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

func (h *history) tagsError(patterns ...string) error {
	_, err := h.SetRetention(h.t.Context(), api.RetentionRequest{PinTags: &patterns})
	return err
}

func TestAnyTagPins(t *testing.T) {
	simulate(t, "tags", func(t *testing.T) {
		h := newHistory(t)
		release, member := h.pushJob("1.6.0.22", "tags=nightly,1.6.0"), h.pushJob("1.6.0.22", "")
		nightly, old := h.pushJob("1.7-dev", "tags=nightly,latest"), h.pushJob("1.5", "tag=stable")
		got := h.changeTags(true, "1.*").Unpinned.Versions
		want := []api.UnpinnedVersion{
			{Product: "app", Version: "1.5", Packages: 1, Tags: []string{"stable"}, MayHaveOtherTag: true},
			{Product: "app", Version: "1.7-dev", Packages: 1, Tags: []string{"nightly", "latest"}},
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("unpinned versions = %+v, want %+v", got, want)
		}
		h.wantPins("after narrowing", true, release, member)
		h.wantPins("after narrowing", false, nightly, old)
		for _, id := range []catalog.PackageID{release, member} {
			p, _ := h.fsm.Package(id)
			if pin, _ := h.fsm.Pins(h.fsm.Settings()).Of(p); !strings.HasSuffix(pin, "its tag 1.6.0") {
				t.Errorf("pin = %q, want that of the tag 1.6.0", pin)
			}
		}
		if _, err := h.c.Propose(t.Context(), raftfsm.DeletePackage{Package: release}); !errors.Is(err, catalog.ErrConflict) {
			t.Errorf("deleting the release = %v, want that the catalog refuses it", err)
		}
	})
}

func TestExclusions(t *testing.T) {
	for _, tt := range []struct{ before, list string }{{"*", "!*nightly*"}, {"v*", "!*nightly*"}, {"*", "v* !*nightly*"}, {"v*", "v* !*nightly*"}} {
		simulate(t, tt.before+" to "+tt.list, func(t *testing.T) {
			h, list := newHistory(t), strings.Fields(tt.list)
			h.changeTags(false, tt.before)
			earlier := h.pushJob("1", "tags=v1-nightly")
			releases := []catalog.PackageID{h.pushJob("2", "tags=v2-nightly,v2")}
			h.changeTags(false, list...)
			later := h.pushJob("3", "tags=v3-nightly")
			releases = append(releases, h.pushJob("4", "tags=v4-nightly,v4"))
			h.setRules("days=1")
			h.changeTags(false, append(list, "release-*", "v*")...)
			h.wantPins("after the exclusion", true, append(releases, earlier)...)
			h.wantPins("after the exclusion", false, later)

			if got := h.changeTags(true, list...).Unpinned; got.Packages != 1 {
				t.Errorf("unpinned = %+v, want the earlier nightly", got)
			}
			h.changeTags(false, "release-*")
			h.wantPins("after the unpin", true, releases...)
			h.wantPins("after the unpin", false, earlier, later)
			h.changeTags(false, "*")
			h.wantPins("without the exclusion", true, earlier, later)
		})
	}
}

func TestExclusionBeforeRaise(t *testing.T) {
	simulate(t, "upgrade", func(t *testing.T) {
		h, list := newHistoryAt(t, raftfsm.PreviousFeature), []string{"v*", "!*nightly*"}
		if err := h.tagsError(list...); !errors.Is(err, catalog.ErrConflict) {
			t.Errorf("a new exclusion = %v, want that it needs the raise", err)
		}
		h.c.Apply(raftfsm.ChangeSettings{PinTags: &list})
		h.changeTags(false, list...)
		h.c.Apply(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
		h.setRules("days=1")
		first := h.pushJob("1", "tags=v1-nightly")
		if p := h.preview(); len(p.InactivePinTags) != 1 || !strings.Contains(fmt.Sprint(p.Warnings), "--pin-tags 'v*, !*nightly*'") {
			t.Errorf("inactive = %q, warnings = %q, want the command that saves the exclusion again", p.InactivePinTags, p.Warnings)
		}
		if saved := h.changeTags(false, list...); len(saved.InactivePinTags) > 0 {
			t.Errorf("inactive = %q after saving again, want none", saved.InactivePinTags)
		}
		h.wantPins("after saving again", true, first)
		h.wantPins("after saving again", false, h.pushJob("2", "tags=v2-nightly"))
	})
}

func TestInvalidPatterns(t *testing.T) {
	simulate(t, "new", func(t *testing.T) {
		h := newHistory(t)
		for _, pattern := range []string{"[0-9]*", "^v*", "!v?", "! *nightly*"} {
			if err := h.tagsError("v*", pattern); !errors.Is(err, catalog.ErrInvalid) || h.fsm.Settings().PinTags != nil {
				t.Errorf("saving %q = %v, want ErrInvalid and no change", pattern, err)
			}
		}
		if got := h.changeTags(false, "rel-*").Warnings; got != nil {
			t.Errorf("warnings without any stored tag = %q, want none", got)
		}
		h.pushJob("1.0", "tags=stable,1.0")
		if got := fmt.Sprint(h.changeTags(false, "1.*", "refs/tags/*").Warnings); !strings.Contains(got, "no stored tag matches refs/tags/*;") {
			t.Errorf("warnings = %s, want one about refs/tags/*", got)
		}
	})
	simulate(t, "stored", func(t *testing.T) {
		h := newHistoryAt(t, raftfsm.PreviousFeature)
		h.c.Apply(raftfsm.ChangeSettings{PinTags: &[]string{"[0-9]*"}})
		var alarm atomic.Value
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go PatternAlarm{Catalog: h.fsm, SetAlarm: func(_ catalog.AlarmCode, text string) { alarm.Store(text) }}.Run(ctx)
		release, deleted, plain := h.pushJob("1.0", "tag=1.0"), h.pushJob("0.9", "tag=0.9"), h.pushJob("dev", "")
		h.c.Apply(raftfsm.DeletePackage{Package: deleted, Rules: h.fsm.Settings().RetentionSum()})
		h.changeTags(false, "[0-9]*") // as a script sends it back
		shown := h.setRules("days=1")
		h.passDays(20)
		h.applyRules()
		h.expire()
		h.wantFiles("while the pattern is stored", true, deleted)
		if text := fmt.Sprint(alarm.Load()); !shown.Paused || !h.isGood(release) || !h.isGood(plain) || !strings.Contains(text, "[0-9]*") {
			t.Errorf("paused: %t, alarm = %q, want both, and that nothing is deleted", shown.Paused, text)
		}
		shown = h.changeTags(false, "1.*")
		time.Sleep(2 * time.Second)
		h.applyRules()
		if kept := []bool{h.isGood(release), h.isGood(plain)}; shown.Paused || alarm.Load() != "" || !slices.Equal(kept, []bool{true, false}) {
			t.Errorf("after the correction, paused: %t, alarm = %q, kept: %v, want only the release", shown.Paused, alarm.Load(), kept)
		}
	})
}

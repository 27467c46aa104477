package retention

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

func (h *history) changeTags(unpinOthers bool, patterns ...string) api.Retention {
	h.t.Helper()
	r, err := h.SetRetention(h.t.Context(), api.RetentionRequest{PinTags: &patterns, UnpinOtherTags: unpinOthers})
	if err != nil {
		h.t.Fatal(err)
	}
	return r
}

func TestUnpinOtherTags(t *testing.T) {
	for _, level := range []int{raftfsm.PreviousFeature, raftfsm.MaxFeature} {
		simulate(t, fmt.Sprint("level ", level), func(t *testing.T) {
			h := newHistoryAt(t, level)
			releases := []catalog.PackageID{h.pushJob("1", "tag=v1"), h.pushJob("2", "tag=release-2"), h.pushJob("2", "")}
			nightlies := []catalog.PackageID{h.pushJob("3", "tag=nightly-3"), h.pushJob("3", "")}
			h.changeTags(false, "release-*")
			h.wantPins("after narrowing", true, slices.Concat(releases, nightlies)...)
			later := []catalog.PackageID{h.pushJob("4", "tag=nightly-4"), h.pushJob("5", "tag=v5")}
			h.wantPins("after narrowing", false, later...)

			h.c.Apply(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
			preview, err := h.PreviewRetention(t.Context(), api.RetentionRequest{UnpinOtherTags: true})
			if err != nil || preview.Unpinned.Packages != 2 || !slices.Equal(preview.Unpinned.Tags, []string{"nightly-3"}) {
				t.Fatalf("dry run = %+v, %v, want both packages of nightly-3", preview.Unpinned, err)
			}
			h.wantPins("after the dry run", true, nightlies...)
			if got := h.changeTags(true, "release-*").Unpinned; got.Packages != 2 {
				t.Errorf("unpinned = %+v, want two packages", got)
			}
			h.wantPins("at the end", true, releases...)
			h.wantPins("at the end", false, slices.Concat(nightlies, later)...)
		})
	}
}

func TestOtherTagsAreReported(t *testing.T) {
	simulate(t, "nightlies", func(t *testing.T) {
		h := newHistory(t)
		want := func(when string, want bool) {
			t.Helper()
			tags, err := h.ShowRetentionTags(t.Context())
			warns := strings.Contains(strings.Join(h.preview().Warnings, "\n"), "--unpin-other-tags")
			if err != nil || (tags.Other != nil) != want || warns != want {
				t.Errorf("%s: tags = %+v, %v, the preview warns: %t, want %t", when, tags.Other, err, warns, want)
			}
		}
		h.setRules("days=30")
		for i := range manyKept {
			want("with few tags", false)
			h.pushJob(fmt.Sprint(i), fmt.Sprint("tag=build-", i))
		}
		want("with many tags", true)
		h.changeTags(false, "v*")
		want("after narrowing", true)
		h.changeTags(false, "v*", "build-*")
		want("with a pattern for them", false)
	})
}

// TestUpgradeTurnsNothingRed stores incomplete and partly deleted versions whose tags start to pin with the upgrade.
func TestUpgradeTurnsNothingRed(t *testing.T) {
	simulate(t, "upgrade", func(t *testing.T) {
		h := newHistoryAt(t, 19)
		h.push("1.0", []string{"tag=1.0", "pr=7"}, truncated(t))
		member, tagged := h.pushJob("1.1", ""), h.pushJob("1.1", "tag=1.1")
		lost := h.pushJob("1.2", "tag=1.2")
		for _, id := range []catalog.PackageID{member, lost} {
			h.c.Apply(raftfsm.DeletePackage{Package: id, Rules: h.fsm.Settings().RetentionSum()})
		}
		h.push("2.0", []string{"branch=topic"}, truncated(t))
		h.pushJob("2.0", "tag=2.0")
		h.push("3.0", nil, part{h.modules[member][0], "debug"})
		redBefore := h.redVersions()
		h.passDays(20)
		for _, step := range []func(){
			func() { h.c.Apply(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature}) },
			func() { h.changeTags(false, catalog.DefaultPinTags...) },
			func() { h.changeTags(false, "v*") },
		} {
			step()
			if alarm, red := h.expire(), h.redVersions(); alarm != "" || slices.Contains(red, "2.0") || !slices.Equal(red, redBefore) {
				t.Errorf("alarm = %q, red versions = %q, want none and %q", alarm, red, redBefore)
			}
			h.wantPins("after the upgrade", true, tagged)
			h.wantFiles("after the upgrade", true, member, lost)
		}
		h.pushJob("2.0", "tag=v2.0")
		if red := h.redVersions(); !slices.Contains(red, "2.0") {
			t.Errorf("red versions = %q, want 2.0 after a new tag", red)
		}
	})
}

// redVersions returns the versions with a failed push that needs action.
func (h *history) redVersions() (versions []string) {
	h.t.Helper()
	failures, err := h.releases().UnfixedFailures(h.t.Context())
	if err != nil {
		h.t.Fatal(err)
	}
	for _, p := range failures.Packages {
		if p.NeedsAction {
			versions = append(versions, p.Version)
		}
	}
	return versions
}

// TestOtherTagLeavesNothingOut adds a tag with a commit label to a release that keeps all commits.
func TestOtherTagLeavesNothingOut(t *testing.T) {
	simulate(t, "nightly", func(t *testing.T) {
		h := newHistory(t)
		member := h.pushJob("1.0", "commit=a")
		h.pushJob("1.0", "tag=v1.0")
		h.pushJob("1.0", "tag=nightly commit=b")
		h.wantPins("after the second tag", true, member)
	})
}

func TestPinAgainReturnsToRelease(t *testing.T) {
	simulate(t, "pin", func(t *testing.T) {
		h := newHistory(t)
		pin := func(id catalog.PackageID, pinned bool, want catalog.Exclusion) {
			t.Helper()
			h.c.Apply(raftfsm.PinPackage{Package: id, Pinned: pinned})
			p, _ := h.fsm.Package(id)
			if got, err := h.fsm.Pins(h.fsm.Settings()).Exclusion(p); got != want || err != nil {
				t.Errorf("exclusion = %q, %v, want %q", got, err, want)
			}
		}
		tagged, member := h.pushJob("1.0", "tag=v1.0"), h.pushJob("1.0", "")
		for _, id := range []catalog.PackageID{member, tagged} {
			pin(id, false, catalog.ExcludedRemoved)
			pin(id, true, catalog.NotExcluded)
		}
		pin(tagged, false, catalog.ExcludedRemoved)
		pin(member, false, catalog.ExcludedNoRelease)
		pin(tagged, true, catalog.ExcludedNoRelease) // its tag would pin the member again

		single := h.pushJob("2.0", "tag=v2.0")
		pin(single, false, catalog.ExcludedNoRelease)
		pin(single, true, catalog.NotExcluded)
	})
}

func TestRulesDeleteImportsAndSystemOnlyByName(t *testing.T) {
	simulate(t, "rules", func(t *testing.T) {
		h := newHistory(t)
		imported := catalog.LabelTransactionHash + "=1"
		h.pushUnrelated("app", "plain")
		h.pushUnrelated("app", "import", imported)
		h.pushUnrelated("system", "library")
		h.pushUnrelated("system", "both", imported)
		h.passDays(2)
		for rules, want := range map[string]string{
			"days=1":                                 "plain",
			"product=sys* days=1":                    "",
			"imported=yes days=1":                    "import",
			"product=app,system days=1":              "library plain",
			"product=system imported=yes days=1":     "both",
			"product=app days=1;imported=yes days=1": "plain",
		} {
			h.setRules(strings.Split(rules, ";")...)
			var deleted []string
			for _, d := range h.preview().Listed {
				if d.Delete {
					deleted = append(deleted, d.Version)
				}
			}
			if got := strings.Join(deleted, " "); got != want {
				t.Errorf("%s deletes %q, want %q", rules, got, want)
			}
		}
	})
}

package retention

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm"
)

// wantNotice expects one cause whose remedy contains a command, or no notice if the command is empty.
func (h *history) wantNotice(command string) api.KeptCause {
	h.t.Helper()
	result, err := h.ShowRetentionTags(h.t.Context())
	if err != nil {
		h.t.Fatal(err)
	}
	if command == "" {
		if result.Kept != nil {
			h.t.Errorf("notice = %s, want none", render.KeptNotice(*result.Kept))
		}
		return api.KeptCause{}
	}
	if result.Kept == nil {
		h.t.Fatalf("there is no notice, want one with %s", command)
	}
	notice := render.KeptNotice(*result.Kept)
	if len(result.Kept.Causes) != 1 || !strings.Contains(notice, command) || !slices.Contains(h.preview().Warnings, notice) {
		h.t.Errorf("notice = %s, want one cause with %s, also in the preview", notice, command)
	}
	return result.Kept.Causes[0]
}

func (h *history) wantDeletions(want int) {
	h.t.Helper()
	if got := h.preview().Delete; got != want {
		h.t.Errorf("the rules delete %d packages, want %d", got, want)
	}
	h.wantNotice("")
}

func TestNoticeAboutTags(t *testing.T) {
	for _, tt := range []struct{ version, tags, rule, patterns, command string }{
		{"1.3.0-nightly.#", "v1.3.0-nightly.#", "version=*nightly* days=1", "*", "--pin-tags '*, !*nightly*' --unpin-other-tags"},
		{"1.3.#-SNAPSHOT", "v1.3.#-SNAPSHOT", "days=1", "v*", "--pin-tags 'v*, release-*, !*SNAPSHOT*' --unpin-other-tags"},
		{"1.3.0-dev.#", "v1.3.0-dev.#,nightly", "version=1.3* days=1", "*", "--pin-tags '*, !*-dev.*, !*nightly*' --unpin-other-tags"},
		{"1.3.0-beta.#", "v1.3.0-beta.#", "version=*beta* days=1", "*", "--pin-tags '*, !*-beta.*' --unpin-other-tags"},
		{"1.3.0-beta.#", "v1.3.0-beta.#", "days=1", "*", ""},
		{"1.#", "v1.#,nightly", "days=1", "*", ""},
	} {
		simulate(t, tt.tags, func(t *testing.T) {
			h := newHistory(t)
			if tt.patterns != "*" {
				h.changeTags(true, tt.patterns, "release-*")
			}
			release := h.pushJob("1.0", "tags=release-1.0,nightly")
			h.changeTags(false, tt.patterns)
			for i := range manyKept {
				if i == manyKept-1 {
					h.setRules(tt.rule)
					h.wantNotice("")
				}
				numbered := strings.NewReplacer("#", fmt.Sprint(i))
				h.pushJob(numbered.Replace(tt.version), "tags="+numbered.Replace(tt.tags))
			}
			if cause := h.wantNotice(tt.command); tt.command != "" {
				h.changeTags(true, cause.PinTags...)
				h.passDays(2)
				h.wantDeletions(manyKept)
				h.wantPins("after the command", true, release)
			}
		})
	}
}

func TestNoticeAboutUnrelatedTags(t *testing.T) {
	simulate(t, "main has not moved", func(t *testing.T) {
		h := newHistory(t)
		h.setRules("version=*nightly* last=1")
		var last catalog.PackageID
		for i := range manyKept {
			last = h.pushJob(fmt.Sprint("1.3.0-nightly.", i), "tags=v1.2.0")
		}
		h.wantNotice("package unpin --product app --version '*nightly*'")
		h.pushJob("1.3.0-nightly.99", "tags=v1.2.0")
		h.c.Apply(raftfsm.PinPackage{Package: last, Pinned: true})
		h.wantNotice("") // the command would remove that pin
	})
}

func TestNoticeAboutDependencies(t *testing.T) {
	simulate(t, "inherited", func(t *testing.T) {
		h := newHistory(t)
		for i := range manyKept {
			program := elfModule(t, fmt.Sprint("game", i))
			h.pushProduct("game", "1.0", []string{fmt.Sprintf("commit=%040d", i)}, part{program, "whole"})
			h.ship("game", "1.0", program)
		}
		h.pushUnrelated("game", "1.0", "commit=abcdef1", "tag=v1.0")
		h.setRules("days=1")
		h.passDays(2)
		h.wantNotice("release dependencies game 1.0 --withdraw-inherited")
		if _, err := h.releases().WithdrawDependencies(t.Context(), api.DependenciesRequest{Product: "game", Version: "1.0", Inherited: true}); err != nil {
			t.Fatal(err)
		}
		h.wantDeletions(manyKept)
	})
	simulate(t, "shipped", func(t *testing.T) {
		h := newHistory(t)
		h.pushUnrelated("game", "1.0")
		for i := range manyKept {
			library := elfModule(t, fmt.Sprint("lib", i))
			h.pushProduct("engine", fmt.Sprint(i), nil, part{library, "whole"})
			h.ship("game", "1.0", library)
		}
		h.setRules("product=engine days=1", "product=game days=30")
		h.passDays(2)
		h.wantNotice("") // they expire with the build
		h.c.Apply(raftfsm.PinRelease{Product: "game", Version: "1.0"})
		cause := h.wantNotice("release dependencies game 1.0 --withdraw lib")
		if _, err := h.releases().WithdrawDependencies(t.Context(), api.DependenciesRequest{Product: "game", Version: "1.0", Files: cause.Files}); err != nil {
			t.Fatal(err)
		}
		h.wantDeletions(manyKept)
	})
	simulate(t, "chain", func(t *testing.T) {
		h := newHistory(t)
		previous, current := elfModule(t, "first"), elfModule(t, "second")
		for i := range manyKept + 1 {
			previous, current = current, elfModule(t, fmt.Sprint("lib", i))
			h.push(fmt.Sprint(i), nil, part{previous, "stripped"}, part{current, "whole"})
		}
		h.setRules("last=1")
		h.wantNotice("symkeep push --product app --version 20 ")
		h.push("20", nil, part{previous, "whole"})
		h.wantDeletions(manyKept)
	})
}

func TestNoticeAboutSize(t *testing.T) {
	small, large := &api.KeptCause{Packages: 5, Bytes: 1 << 20}, &api.KeptCause{Packages: 1, Bytes: manyKeptBytes}
	if got := (&keptCount{causes: []*api.KeptCause{small, large}}).notice(); got == nil || len(got.Causes) != 1 || got.Causes[0].Packages != 1 {
		t.Errorf("notice = %+v, want only the large cause", got)
	}
}

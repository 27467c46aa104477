package retention

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// interrupted is a cluster that calls a function before it applies the second deletion.
type interrupted struct {
	cluster.Client
	deletions int
	change    func()
}

func (c *interrupted) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	if _, deletes := cmd.(raftfsm.DeletePackage); deletes {
		if c.deletions++; c.deletions == 2 {
			c.change()
		}
	}
	return c.Client.Propose(ctx, cmd)
}

// TestChangesDuringRound changes the catalog while a round deletes the versions 4 to 0, in this order. Version 1 needs version 0.
func TestChangesDuringRound(t *testing.T) {
	app := elfModule(t, "app")
	for name, tt := range map[string]struct {
		change func(h *history, ids []catalog.PackageID)
		keep   []int
		err    error
	}{
		"no change":     {func(*history, []catalog.PackageID) {}, []int{5}, nil},
		"rules removed": {func(h *history, _ []catalog.PackageID) { h.setRules([]string{}...) }, []int{0, 1, 2, 3, 5}, errRulesChanged},
		"pin": {func(h *history, ids []catalog.PackageID) {
			h.c.Apply(raftfsm.PinPackage{Package: ids[1], Pinned: true})
		}, []int{0, 1, 5}, nil},
		"use": {func(h *history, ids []catalog.PackageID) {
			h.c.Apply(raftfsm.MarkPackagesUsed{Packages: ids[1:2]})
		}, []int{0, 1, 5}, nil},
		"push of a release": {func(h *history, _ []catalog.PackageID) {
			h.push("1.0", []string{"branch=release"}, part{app, "stripped"})
		}, []int{0, 5}, nil},
		"newest build deleted": {func(h *history, ids []catalog.PackageID) {
			h.c.Apply(raftfsm.DeletePackage{Package: ids[5]})
		}, []int{3}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				h := newHistory(t)
				ids := []catalog.PackageID{h.push("0", nil, part{app, "debug"}), h.push("1", nil, part{app, "stripped"})}
				for i := 2; i <= 5; i++ {
					ids = append(ids, h.push(fmt.Sprint(i), nil, part{elfModule(t, fmt.Sprint(i)), "text"}))
				}
				h.passDays(2)
				h.setRules("last=1 used=1")
				h.cluster = &interrupted{Client: h.cluster, change: func() { tt.change(h, ids) }}
				if _, err := h.ApplyRetention(t.Context()); !errors.Is(err, tt.err) {
					t.Errorf("round = %v, want %v", err, tt.err)
				}
				for i, id := range ids {
					if got, want := h.isGood(id), slices.Contains(tt.keep, i); got != want {
						t.Errorf("version %d is kept: %t, want %t", i, got, want)
					}
				}
			})
		})
	}
}

func (h *history) passDays(n int) {
	for left := days(n).Milliseconds(); left > 0; left -= raftfsm.MaxTick {
		h.c.Apply(raftfsm.Tick{Millis: raftfsm.MaxTick})
	}
}

// TestRoundsAreRecorded expects the last and the next round in the catalog, and each deletion in the audit log.
func TestRoundsAreRecorded(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h := newHistory(t)
		var err error
		if h.audit, err = audit.Open(filepath.Join(t.TempDir(), "audit.log"), "n1", slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		old := h.push("1", nil, part{elfModule(t, "1"), "text"})
		h.push("2", nil, part{elfModule(t, "2"), "text"})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = h.RunRetention(ctx) })
		running.Go(func() { _ = h.audit.Run(ctx) })
		first := inCatalog(time.Now().Add(firstRound))
		show := func(after time.Duration) catalog.RetentionRounds {
			time.Sleep(after)
			r, err := h.ShowRetention(ctx)
			if err != nil {
				t.Error(err)
			}
			return r.RetentionRounds
		}
		h.setRules("last=1")
		if got, want := show(time.Minute), (catalog.RetentionRounds{Next: first}); got != want {
			t.Errorf("before the first round: %+v, want %+v", got, want)
		}
		if got, want := show(firstRound), (catalog.RetentionRounds{Last: first, Deleted: 1, Next: first.Add(roundEvery)}); got != want {
			t.Errorf("after the first round: %+v, want %+v", got, want)
		}
		stop()
		running.Wait()
		entries, err := h.audit.Latest(time.Time{}, 10)
		if err != nil || len(entries) != 1 || entries[0].Object != string(old) || !strings.Contains(string(entries[0].Details), `"rule":"last=1"`) {
			t.Errorf("audit log = %+v, %v, want the deletion of %s with its rule", entries, err, old)
		}
	})
}

func TestWarnings(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h := newHistory(t)
		if got := h.setRules("version=*nightly* last=10 days=30").Warnings; len(got) > 0 {
			t.Errorf("a new server warns %q", got)
		}
		h.push("1", []string{"branch=main", "tag=v1"}, part{elfModule(t, "1"), "text"})
		for rules, want := range map[string]string{
			"product=app branch=m* forever\nproduct=a* days=9\nbranch=* last=1": "",
			"product=App forever\nlast=1":                                       "rule 1 (product=App forever) matches no product",
			"product=app,lib forever":                                           "rule 2 (product=lib forever) matches no product",
			"branch=Main forever":                                               "none was built from this branch",
			"last=1\nproduct=app forever":                                       "rule 2 (product=app forever) can never apply, because rule 1 (last=1)",
		} {
			got := h.setRules(strings.Split(rules, "\n")...).Warnings
			if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
				t.Errorf("rules %q have the warnings %q, want %q", rules, got, want)
			}
		}
	})
}

func TestWarningAboutLargeBuild(t *testing.T) {
	for size, want := range map[int]int{largeBuild: 0, largeBuild + 1: 1, 3 * largeBuild: 1} {
		p := plan{entries: slices.Repeat([]*entry{{build: build{version: "nightly"}}}, size)}
		if got := p.warnings(rules(t, "last=5")); len(got) != want {
			t.Errorf("a build of %d packages has the warnings %q, want %d", size, got, want)
		}
	}
	p := plan{entries: slices.Repeat([]*entry{{build: build{version: "2026-01-02"}, uploaded: true}}, 3*largeBuild)}
	if got := p.warnings(rules(t, "last=5")); got != nil {
		t.Errorf("a build of many uploads has the warnings %q, want none", got)
	}
}

// TestTypedPinTags expects that blanks and quotes around patterns do not count.
func TestTypedPinTags(t *testing.T) {
	s, _ := serviceOf(t, 1)
	got, err := s.SetRetention(t.Context(), api.RetentionRequest{PinTags: &[]string{"v*", " 'rel-*' stable"}})
	if want := []string{"v*", "rel-*", "stable"}; err != nil || !slices.Equal(got.PinTags, want) {
		t.Errorf("tags = %q, %v, want %q", got.PinTags, err, want)
	}
}

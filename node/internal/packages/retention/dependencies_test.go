package retention

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/packages/releases"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

func (h *history) releases() *releases.Service {
	return releases.New(h.fsm, recorder{h.c}, nil, h.log, func(context.Context) string { return "" })
}

// A recorder records the dependencies in a legacy catalog as old versions did: for the whole version.
type recorder struct{ *clustertest.Cluster }

func (r recorder) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	if record, ok := cmd.(raftfsm.RecordDependencies); ok && r.FSM.FeatureLevel() < 19 {
		record.Builds = nil
		cmd = record
	}
	return r.Cluster.Propose(ctx, cmd)
}

// shipment returns the request of a release check with one shipped file.
func (h *history) shipment(product, version string, f file) api.ReleaseRequest {
	r := check(h.t, []file{f}).Files[0]
	shipped := catalog.File{Path: f.name, Kind: r.Kind, Arch: r.Arch, IDs: r.IDs, Quality: r.Quality, Findings: r.Findings}
	shipped.Keys = append(shipped.Keys, r.Keys[0].Key)
	return api.ReleaseRequest{Product: product, Version: version, Shipped: []catalog.File{shipped}}
}

// ship records that a version ships the stripped binary of a module.
func (h *history) ship(product, version string, m *module) {
	h.t.Helper()
	if _, err := h.releases().RecordDependencies(h.t.Context(), h.shipment(product, version, m.files["stripped"])); err != nil {
		h.t.Fatal(err)
	}
}

func (h *history) applyRules() {
	h.t.Helper()
	if _, err := h.ApplyRetention(h.t.Context()); err != nil {
		h.t.Fatal(err)
	}
}

// pushUnrelated pushes a package that needs no other package.
func (h *history) pushUnrelated(product, version string, labels ...string) catalog.PackageID {
	return h.pushProduct(product, version, labels, part{elfModule(h.t, product+version), "whole"})
}

func TestDependencyLastsAsLongAsTheVersion(t *testing.T) {
	for name, library := range map[string]*module{"ELF": elfModule(t, "engine"), "PE": peModule(t, "engine"), "Mach-O": machOModule(t, "engine")} {
		t.Run(name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				h := newHistory(t)
				codec := elfModule(t, "codec")
				needed := []catalog.PackageID{
					h.pushProduct("engine", "codec", nil, part{codec, "debug"}),
					h.pushProduct("engine", "101", nil, part{library, "debug"}),
					h.pushProduct("engine", "101", nil, part{library, "stripped"}),
				}
				unrelated := h.pushUnrelated("engine", "101")
				h.pushUnrelated("engine", "102")
				first := h.pushUnrelated("game", "1.0")
				h.ship("engine", "101", codec)
				h.ship("game", "1.0", library)
				h.setRules("product=engine last=1")
				wantKept := func(when string, want bool) {
					h.applyRules()
					for i, id := range needed {
						if h.isGood(id) != want {
							t.Errorf("%s: dependency %d is kept: %t, want %t", when, i, !want, want)
						}
					}
				}
				wantKept("after the check", true)
				if h.isGood(unrelated) {
					t.Error("a package without shipped files is kept")
				}
				second := h.pushUnrelated("game", "v1.0")
				h.c.Apply(raftfsm.PurgePackage{Package: first})
				wantKept("after the version was pushed again", true)
				h.c.Apply(raftfsm.PurgePackage{Package: second})
				wantKept("after the version was purged", false)

				h.passDays(15)
				h.expire()
				h.expire()
				versions, err := h.fsm.VersionsWithDependencies()
				if err != nil || len(versions) > 0 {
					t.Errorf("versions with dependencies = %v, %v, want none once the libraries are gone", versions, err)
				}
			})
		})
	}
}

// TestDependencyRecordedDuringRound records a dependency just before its deletion reaches the Raft log.
func TestDependencyRecordedDuringRound(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h := newHistory(t)
		library := elfModule(t, "engine")
		needed := h.pushProduct("engine", "101", nil, part{library, "whole"})
		h.pushUnrelated("engine", "102")
		h.pushUnrelated("engine", "103")
		h.pushUnrelated("game", "1.0")
		h.setRules("last=1")
		h.cluster = &interrupted{Client: h.cluster, change: func() { h.ship("game", "1.0", library) }}
		h.applyRules()
		if !h.isGood(needed) {
			t.Error("the round deleted a recorded dependency")
		}
	})
}

// TestHarmlessDependenciesDoNotStallRound records dependencies on builds that are kept anyway, as a build farm does all day.
func TestHarmlessDependenciesDoNotStallRound(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h := newHistory(t)
		stable, latest := elfModule(t, "stable"), elfModule(t, "latest")
		h.pushProduct("engine", "100", nil, part{stable, "whole"})
		h.pushUnrelated("engine", "101")
		h.pushUnrelated("engine", "102")
		h.pushProduct("engine", "103", nil, part{latest, "whole"})
		h.pushUnrelated("game", "1")
		h.pushUnrelated("game", "2")
		h.ship("game", "1", stable)
		h.setRules("product=engine last=1")
		h.cluster = &interrupted{Client: h.cluster, change: func() {
			h.ship("game", "2", stable)
			h.ship("game", "2", latest)
		}}
		r := round{Service: h.Service, settings: h.fsm.Settings()}
		if err := r.planAndDelete(t.Context()); err != nil || r.deleted != 2 {
			t.Errorf("the first plan deleted %d packages, %v, want 2", r.deleted, err)
		}
	})
}

func TestPurgeOfDependency(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		h := newHistory(t)
		library := elfModule(t, "engine")
		engine := h.pushProduct("engine", "101", nil, part{library, "whole"})
		game := h.pushUnrelated("game", "1.0", "tag=v1.0")
		scoped := access.WithScope(t.Context(), catalog.Scope{Products: []string{"game"}})
		hidden, err := h.releases().RecordDependencies(scoped, h.shipment("game", "1.0", library.files["stripped"]))
		if err != nil || len(hidden.Dependencies) > 0 {
			t.Errorf("dependencies without permission to read them = %+v, %v, want none", hidden, err)
		}
		wantComplete := func(want bool) {
			t.Helper()
			for _, ctx := range []context.Context{t.Context(), scoped} {
				r, err := h.releases().CheckRelease(ctx, api.ReleaseRequest{Product: "game", Version: "1.0"})
				if err != nil || r.Complete != want {
					t.Errorf("gaps = %+v, %v, want complete: %t", r.Gaps, err, want)
				}
			}
		}
		h.ship("game", "1.0", library)
		wantComplete(true)

		h.wantLosses(engine, game)
		h.c.Apply(raftfsm.PurgePackage{Package: engine})
		wantComplete(false)
		h.pushProduct("engine", "again", nil, part{library, "whole"})
		wantComplete(true)
	})
}

// TestDependenciesOnlyKeepMore expects that recording dependencies never makes the rules delete a package that they kept before.
func TestDependenciesOnlyKeepMore(t *testing.T) {
	for seed := range fulltest.Rounds(3, 60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				parts := randomParts(t)
				h := randomHistory{newHistory(t), rand.New(rand.NewPCG(uint64(seed), 2)), parts}
				h.pushUnrelated("game", "1.0")
				for range 30 {
					h.pushOne()
				}
				h.setRules("last=2")
				before := h.preview()
				for _, p := range parts {
					if p.roles == "stripped" && h.rnd.IntN(2) == 0 {
						h.ship("game", "1.0", p.module)
					}
				}
				after := h.preview()
				for _, d := range after.Listed[:after.Delete] {
					if !slices.Contains(before.Listed[:before.Delete], d) {
						t.Errorf("seed %d: %+v was kept without dependencies", seed, d)
					}
				}
			})
		})
	}
}

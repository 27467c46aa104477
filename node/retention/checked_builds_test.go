package retention

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// A pipeline plays the steps of a team whose version stays 1.0. A binary is named for its commit, such as app1 or lib2, or is a build of
// another product, such as engine3.
type pipeline struct {
	*history
	binaries map[string]*module
	pushes   map[string]catalog.PackageID
}

// play runs "push BINARY", "tag BINARY" or "check BINARY...". A check pushes its engines first.
func (p *pipeline) play(step string) {
	verb, names := strings.Fields(step)[0], strings.Fields(step)[1:]
	q := api.ReleaseRequest{Product: "game", Version: "1.0"}
	for _, name := range names {
		if p.binaries[name] == nil {
			p.binaries[name] = elfModule(p.t, name)
			f := p.binaries[name].files["whole"]
			f.name = name[:len(name)-1]
			p.binaries[name].files["whole"] = f
		}
		whole := part{p.binaries[name], "whole"}
		commit := "commit=" + strings.Repeat(name[len(name)-1:], 40)
		switch {
		case verb == "push":
			p.pushes[name] = p.pushProduct("game", "1.0", []string{commit}, whole)
		case verb == "tag":
			p.pushes[name+"!"] = p.pushProduct("game", "1.0", []string{commit, "tag=v1.0"}, whole)
		case strings.HasPrefix(name, "engine") && p.pushes[name] == "":
			p.pushes[name] = p.pushProduct("engine", name, nil, whole)
		}
		q.Shipped = append(q.Shipped, p.shipment("game", "1.0", whole.files["whole"]).Shipped...)
	}
	if verb == "check" {
		if _, err := p.releases().RecordDependencies(p.t.Context(), q); err != nil {
			p.t.Fatal(err)
		}
	}
}

func TestRecordsLastAsLongAsTheCheckedBuild(t *testing.T) {
	const twoBuilds = "push app1, check app1 engine1, push app2, check app2 engine2, "
	for _, tt := range []struct {
		name, steps, kept string
		level             int
	}{
		{"no tag", twoBuilds + "push app3", "", raftfsm.MaxFeature},
		{"tag of a checked build", twoBuilds + "tag app1", "app1 engine1", raftfsm.MaxFeature},
		{"check after the tag", twoBuilds + "tag app3, check app3 engine3", "engine3", raftfsm.MaxFeature},
		{"tag without a check", twoBuilds + "tag app3, push app4, check app4 engine4", "engine2", raftfsm.MaxFeature},
		{"two platforms", "push lib1, " + twoBuilds + "check app2 lib1 engine3, tag app3", "app2 engine2 engine3 lib1", raftfsm.MaxFeature},
		{"repeated before the tag", twoBuilds + "check app1 engine1, tag app3", "engine1", raftfsm.MaxFeature},
		{"repeated after the tag", twoBuilds + "tag app3, check app2 engine2", "engine2", raftfsm.MaxFeature},
		{"library of an earlier commit", "push lib1, check lib1 engine1, push app2, check app2 lib1 engine2, tag app2", "app2 engine2 lib1", raftfsm.MaxFeature},
		{"only the library is checked", "push lib1, tag app2, check lib1", "lib1", raftfsm.MaxFeature},
		{"none of its own binaries", "push app1, check engine1, tag app2", "engine1", raftfsm.MaxFeature},
		{"below the level", twoBuilds + "tag app3, push app4, check app4 engine4", "engine1 engine2 engine4", raftfsm.FeatureFacts},
	} {
		simulate(t, tt.name, func(t *testing.T) {
			p := pipeline{newHistoryAt(t, tt.level), map[string]*module{}, map[string]catalog.PackageID{}}
			for step := range strings.SplitSeq(tt.steps, ", ") {
				p.play(step)
			}
			p.c.Apply(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
			p.pushUnrelated("game", "2.0")
			p.pushUnrelated("engine", "newest")
			p.setRules("last=1")
			for round := range 2 { // the second one runs after the records of purged builds are gone
				p.applyRules()
				var kept []string
				for name, id := range p.pushes {
					if p.isGood(id) && !strings.HasSuffix(name, "!") {
						kept = append(kept, name)
					} else if !p.isGood(id) {
						p.c.Apply(raftfsm.PurgePackage{Package: id})
					}
				}
				slices.Sort(kept)
				if got := strings.Join(kept, " "); got != tt.kept {
					t.Errorf("round %d keeps %q, want %q", round, got, tt.kept)
				}
				p.expire()
			}
		})
	}
}

func TestRecordsOfPurgedBuildsAreForgotten(t *testing.T) {
	simulate(t, "purge", func(t *testing.T) {
		p := pipeline{newHistory(t), map[string]*module{}, map[string]catalog.PackageID{}}
		for _, step := range []string{"push app1", "check app1 engine1", "push app2", "check app2 engine2"} {
			p.play(step)
		}
		for i, build := range []string{"app1", "app2"} {
			p.c.Apply(raftfsm.PurgePackage{Package: p.pushes[build]})
			p.expire()
			records, _ := p.fsm.Dependencies("game", "1.0")
			checks, _ := p.fsm.Checks("game", "1.0")
			if len(records) != 1-i || len(checks) != 1-i {
				t.Errorf("after purging %s: %d records of %d checks, want %d", build, len(records), len(checks), 1-i)
			}
		}
	})
}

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

func newPipeline(t *testing.T, level int, steps string) *pipeline {
	p := &pipeline{newHistoryAt(t, level), map[string]*module{}, map[string]catalog.PackageID{}}
	p.play(steps)
	return p
}

// play runs steps such as "push app1, check app1 engine1". A check pushes its engines first.
func (p *pipeline) play(steps string) {
	for step := range strings.SplitSeq(steps, ", ") {
		verb, names := strings.Fields(step)[0], strings.Fields(step)[1:]
		switch verb {
		case "push":
			p.pushes[names[0]] = p.pushBinary(names[0])
		case "propose":
			p.pushes[names[0]] = p.pushBinary(names[0], "pr=7")
		case "tag":
			p.pushes[names[0]+"!"] = p.pushBinary(names[0], "tag="+append(names, "v1.0")[1])
		case "pin":
			p.c.Apply(raftfsm.PinPackage{Package: p.pushes[names[0]], Pinned: true})
		case "pin-version":
			p.c.Apply(raftfsm.PinRelease{Product: "game", Version: "1.0"})
		case "unpin":
			p.c.Apply(raftfsm.PinPackage{Package: p.pushes[names[0]]})
		case "purge":
			p.c.Apply(raftfsm.PurgePackage{Package: p.pushes[names[0]]})
			p.expire()
		case "raise":
			p.c.Apply(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
		case "check":
			p.checkShipped(names)
		default:
			p.t.Fatalf("unknown step %q", step)
		}
	}
}

func (p *pipeline) binary(name string) part {
	if p.binaries[name] == nil {
		p.binaries[name] = elfModule(p.t, name)
		f := p.binaries[name].files["whole"]
		f.name = name[:len(name)-1]
		p.binaries[name].files["whole"] = f
	}
	return part{p.binaries[name], "whole"}
}

// pushBinary pushes a binary of the game. One that ends with 0 has no commit label.
func (p *pipeline) pushBinary(name string, labels ...string) catalog.PackageID {
	if digit := name[len(name)-1:]; digit != "0" {
		labels = append(labels, "commit="+strings.Repeat(digit, 40))
	}
	return p.pushProduct("game", "1.0", labels, p.binary(name))
}

func (p *pipeline) checkShipped(names []string) {
	q := api.ReleaseRequest{Product: "game", Version: "1.0"}
	for _, name := range names {
		isEngine := strings.HasPrefix(name, "engine")
		if !isEngine && p.fsm.FeatureLevel() < 19 { // old versions didn't record a build's own binaries
			continue
		}
		if isEngine && p.pushes[name] == "" {
			p.pushes[name] = p.pushProduct("engine", name, nil, p.binary(name))
		}
		q.Shipped = append(q.Shipped, p.shipment("game", "1.0", p.binary(name).files["whole"]).Shipped...)
	}
	if _, err := p.releases().RecordDependencies(p.t.Context(), q); err != nil {
		p.t.Fatal(err)
	}
}

// wantKept applies a rule that keeps only newer versions, purges what it deletes, and compares the remaining untagged pushes.
func (p *pipeline) wantKept(want string) {
	p.t.Helper()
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
		if got := strings.Join(kept, " "); got != want {
			p.t.Errorf("round %d keeps %q, want %q", round, got, want)
		}
		p.expire()
	}
}

const twoBuilds = "push app1, check app1 engine1, push app2, check app2 engine2, "

func TestWhatChecksKeep(t *testing.T) {
	const both, later = "app1 app2 engine1 engine2", ", push app9, check app9 engine9"
	const current = raftfsm.MaxFeature
	for _, tt := range []struct {
		name, steps, kept string
		level             int
	}{
		{"no tag", twoBuilds + "push app3", "", current},
		{"tag of a checked build", twoBuilds + "tag app1" + later, both, current},
		{"check after the tag", twoBuilds + "tag app3, check app3 engine3", both + " engine3", current},
		{"tag without a check", twoBuilds + "tag app3 game@1.0" + later, both, current},
		{"rerun of the tag", "tag app3" + later + ", tag app3", "", current},
		{"second tag", "tag app3 rc1" + later + ", tag app4", "app9 engine9", current},
		{"tagged package is unpinned", twoBuilds + "push lib3, tag app3" + later + ", unpin app3!", both + " lib3", current},
		{"pull request", "push app1, propose app2, check app2 engine2, tag app3", "", current},
		{"purged pull request", "push app1, propose app2, check app2 engine2, purge app2, tag app3", "", current},
		{"pin by ID", twoBuilds + "push app3, pin app3, check app2 engine2" + later, "app1 app2 app3 engine1 engine2", current},
		{"pin by ID without labels", "push lib0, check lib0, push app0, pin app0, push tool0, check tool0", "app0 lib0", current},
		{"pin of the version", "push app1, check app1 engine1, purge app1, push app3, pin-version" + later, "app3 engine1", current},
		{"purged before the tag", "push app1, check app1 engine1, purge app1, tag app3", "engine1", current},
		{"purged and pushed again", "push app1, check engine2, check app1 engine1, purge app1, push app1", "", current},
		{"none of its own binaries", "push app1, check engine1, purge app1, tag app2", "engine1", current},
		{"only the checked build has it", "push lib1, push app1, check lib1, tag app2", "lib1", current},
		{"library of another commit", "tag app2, push app1, push lib1, check app1 lib1 engine1, check app2 lib1 engine2", "engine2 lib1", current},
		{"only the library is checked", "push lib1, tag app2, check lib1", "lib1", current},

		{"tag before the raise", twoBuilds + "tag app3" + later + ", raise", both, 19},
		{"other tag before the raise", "push app1, check app1 engine1, tag app3 1.0, check app1 engine2, raise", "app1 engine1 engine2", 19},
		{"purged before the raise", "push app1, check app1 engine1, purge app1, tag app3, raise", "engine1", 19},
		{"pin of unknown age", "push app3, pin app3, push app1, check app1 engine1, raise" + later, "app1 app3 engine1", 19},
		{"pull request that the old rule kept", "push app1, propose app2, check app2 engine2, tag app3, raise", "engine2", 19},
		{"records of the whole version", twoBuilds + "tag app3" + later + ", raise", "engine1 engine2 engine9", 18},
	} {
		simulate(t, tt.name, func(t *testing.T) { newPipeline(t, tt.level, tt.steps).wantKept(tt.kept) })
	}
}

func TestRecordsLastAsLongAsTheirLibraries(t *testing.T) {
	simulate(t, "purge", func(t *testing.T) {
		p := newPipeline(t, raftfsm.MaxFeature, "push app1, check app1 engine1 engine2, push app2, check app2 engine3")
		for _, step := range []struct {
			purged          string
			records, checks int
		}{{"app1", 4, 3}, {"engine1", 3, 3}, {"engine2", 2, 2}, {"app2", 1, 1}, {"engine3", 0, 0}} {
			p.play("purge " + step.purged)
			records, _ := p.fsm.Dependencies("game", "1.0")
			checks, _ := p.fsm.Checks("game", "1.0")
			if len(records) != step.records || len(checks) != step.checks {
				t.Errorf("after purging %s: %d records of %d checks, want %d of %d", step.purged, len(records), len(checks), step.records, step.checks)
			}
		}
		if versions, err := p.fsm.VersionsWithDependencies(); len(versions) > 0 || err != nil {
			t.Errorf("versions with records = %v, %v, want none", versions, err)
		}
	})
}

func TestDetachedRecordsKeepNothing(t *testing.T) {
	for steps, want := range map[string]bool{"push app1": false, "push app1, check app1 engine1": true} {
		simulate(t, steps, func(t *testing.T) {
			p := newPipeline(t, raftfsm.MaxFeature, "push app1, check app1 engine1, purge app1, "+steps)
			p.pushUnrelated("engine", "newest")
			p.setRules("product=engine last=1")
			p.applyRules()
			if got := p.isGood(p.pushes["engine1"]); got != want {
				t.Errorf("the engine is kept: %t, want %t", got, want)
			}
		})
	}
}

func TestInheritedRecordsOnlyProtect(t *testing.T) {
	simulate(t, "deleted", func(t *testing.T) {
		p := newPipeline(t, raftfsm.MaxFeature, twoBuilds+"tag app3, check app3 engine2")
		engine := p.pushes["engine1"]
		p.c.Apply(raftfsm.DeletePackage{Package: engine})
		p.passDays(20)
		if alarm := p.expire(); alarm != "" {
			t.Errorf("alarm = %q, want none", alarm)
		}
		p.wantFiles("in the trash", true, engine)
		status, err := p.releases().CheckRelease(t.Context(), api.ReleaseRequest{Product: "game", Version: "1.0"})
		if err != nil || !status.Complete || status.Inherited.Packages != 3 || status.Inherited.Bytes == 0 {
			t.Errorf("check = %+v, %+v, %v, want no gap and three inherited packages", status.Gaps, status.Inherited, err)
		}
		withdrawn, err := p.releases().WithdrawDependencies(t.Context(), api.DependenciesRequest{Product: "game", Version: "1.0", Inherited: true})
		if err != nil || !slices.ContainsFunc(withdrawn.Dependencies, func(d api.RecordedDependency) bool { return d.Deleted == engine }) {
			t.Errorf("withdrawn = %+v, %v, want the deleted engine among them", withdrawn, err)
		}
		p.expire()
		p.wantFiles("after the withdrawal", false, engine)
		p.play("check app2 engine4")
		p.wantKept("engine2")
	})
}

package releases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/raftfsm"
)

func TestOnlyRerunsReplaceBuilds(t *testing.T) {
	w := newWorld(t)
	for name, steps := range map[string]string{
		"no CI":            "1 failed a, 1 good a, 1 = +push-failed[a]",
		"without lines":    "1 good a-, 1 good a, 1 = +no-lines[a]",
		"same commit":      "1 failed a commit=aaaaaaa, 1 good a HEAD=aaaaaaa, 1 = +push-failed[a]",
		"other commit":     "1 failed a commit=aaaaaaa, 1 good a- commit=bbbbbbb, 1 good a commit=ccccccc, 1 =",
		"other checkout":   "1 failed a HEAD=aaaaaaa, 1 good a HEAD=bbbbbbb, 1 =",
		"rerun":            "1 failed a JOB=build/7.1, 1 good a- JOB=build/7.2, 1 good a JOB=build/7.3, 1 =",
		"other workflow":   "1 good a- JOB=build/7.1, 1 good a JOB=build/8.1, 1 = +no-lines[a]",
		"same attempt":     "1 failed a JOB=build URL=https://git/-/jobs/1, 1 good a JOB=build URL=https://git/-/jobs/1, 1 = +push-failed[a]",
		"manual push":      "1 failed a JOB=build/7.1, 1 good a, 1 = +push-failed[a]",
		"removed":          "1 failed a, 1 good a, purge 1, 1 =",
		"interrupted":      "1 expired a, 1 good a, 1 =",
		"both have lines":  "1 good a, 1 good a, 2 good a, 2 =",
		"two failed jobs":  "1 failed a, 1 failed a, 1 = +push-failed[a]+push-failed[a]",
		"imported history": "1 good a- imported-from=store, 1 good a imported-from=store, 1 =",
	} {
		w.play(t, name, steps)
	}

	old := newWorldAt(t, raftfsm.PreviousFeature)
	old.play(t, "app", "1 failed a, 1 good a, 2 good a-, 2 good a, 3 failed a, 1 =, 2 =, upgrade, restart, 1 =, 2 =, 3 good a, 3 =")
	old.play(t, "app", "4 failed a, 4 good a, 4 = +push-failed[a]")
}

// build adds a package with the given files, and returns its ID.
func (w *world) build(product, state string, labels map[string]string, files ...catalog.File) catalog.PackageID {
	w.at = w.at.Add(time.Second)
	return w.addPackage(product, "1", state, labels, files)
}

func TestMissingFileRepairsFromAnyJob(t *testing.T) {
	w := newWorld(t)
	for i, job := range []map[string]string{nil, {"JOB": "symbols/7.1"}, {"step": "symbols"}} {
		product := fmt.Sprint("app", i)
		w.at = w.at.Add(time.Second)
		pro := w.elf("a-")
		w.at = w.at.Add(time.Second)
		free := w.elf("a-")
		w.build(product, "failed", map[string]string{"JOB": "build/7.1", "step": "build"}, pro)
		w.build(product, "failed", map[string]string{"JOB": "build/7.1", "step": "build"}, free)
		w.build(product, "good", job, free, asDebugFile(free))
		w.play(t, product, "1 = +push-failed[a]")
		w.build(product, "good", job, pro, asDebugFile(pro))
		w.play(t, product, "1 =")
	}
}

func TestAdviceOnOtherBuild(t *testing.T) {
	w := newWorldWithPins(t, raftfsm.MaxFeature)
	for _, first := range []string{"1 failed a", "1 good a-"} {
		id := string(w.push(first, first))
		w.push(first, "1 good a")
		w.wantCommands(t, first, "1", "package delete "+id)

		id = string(w.push("pinned "+first, first+" tag=v1"))
		w.push("pinned "+first, "1 good a tag=v1")
		w.wantCommands(t, "pinned "+first, "1", "package unpin "+id, "package delete "+id)
	}
}

func TestOtherBuildIsNoFix(t *testing.T) {
	w := newNotifyingWorld(t, raftfsm.MaxFeature)
	for history, want := range map[string]bool{
		"1 failed a, 1 good a":                               false,
		"1 failed a commit=aaaaaaa, 2 good a commit=aaaaaaa": false,
		"1 failed a HEAD=aaaaaaa, 2 good a HEAD=aaaaaaa":     true,
		"1 failed a JOB=build/7.1, 1 good a JOB=build/7.2":   true,
	} {
		first, second, _ := strings.Cut(history, ", ")
		w.push(history, first)
		p, _ := w.FSM.Package(w.push(history, second))
		if fix, err := w.FixedFailure(t.Context(), p); err != nil || (fix.Package != "") != want {
			t.Errorf("%s: FixedFailure = %+v, %v, want a fix: %t", history, fix, err, want)
		}
	}
}

func TestRetryable(t *testing.T) {
	w := newWorld(t)
	needsLines := func(name string) catalog.File {
		w.at = w.at.Add(time.Second)
		f := w.elf(name)
		f.Findings = []catalog.Finding{catalog.NewFinding(validate.CodeNoLines, catalog.Error, "no lines")}
		return f
	}
	debugFile := func(f catalog.File) catalog.File {
		f.Findings = nil
		return asDebugFile(f)
	}
	wantRetry := func(good catalog.PackageID, want ...catalog.PackageID) {
		t.Helper()
		p, _ := w.FSM.Package(good)
		if got, err := w.Retryable(t.Context(), p); err != nil || !slices.Equal(got, want) {
			t.Errorf("Retryable = %v, %v, want %v", got, err, want)
		}
	}
	app := needsLines("a-")
	failed := w.build("app", "lineless", nil, app)
	wantRetry(w.build("app", "good", nil, debugFile(needsLines("b-"))))
	wantRetry(w.build("app", "good", nil, debugFile(app)), failed)
	r := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "1"})
	if !slices.ContainsFunc(r.Gaps, func(g api.ReleaseGap) bool { return strings.Contains(g.Next, "package retry "+string(failed)) }) {
		t.Errorf("gaps = %+v, want one that suggests a retry", r.Gaps)
	}

	corrupt := needsLines("c-")
	w.build("corrupt", "failed", nil, corrupt)
	wantRetry(w.build("corrupt", "good", nil, debugFile(corrupt)))

	again := needsLines("d-")
	w.build("again", "lineless", nil, again)
	again.Findings = nil
	wantRetry(w.build("again", "good", nil, again, debugFile(again)))
}

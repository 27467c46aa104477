package validation

import (
	"slices"
	"testing"
	"testing/synctest"

	"symkeep/internal/catalog"
	"symkeep/internal/files/embedded"
	"symkeep/internal/validate"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// checkFacts expects that all stored findings are typed, so that nothing decodes their wording.
func (f *farm) checkFacts() {
	f.t.Helper()
	for _, found := range f.allFindings() {
		if !found.Facts.Typed {
			f.t.Errorf("finding = %+v, want a typed one", found)
		}
	}
}

func (f *farm) allFindings() (all []catalog.Finding) {
	f.t.Helper()
	for p, err := range f.FSM.EachPackage(f.t.Context(), view.PackageFilter{}, "") {
		if err != nil {
			f.t.Fatal(err)
		}
		files, err := f.FSM.Files(p.ID, -1, 1000)
		if err != nil {
			f.t.Fatal(err)
		}
		all = append(all, p.Findings...)
		for _, file := range files {
			all = append(all, file.Findings...)
		}
	}
	return all
}

func TestLayoutWaitsForTheRaise(t *testing.T) {
	for _, level := range []int{raftfsm.PreviousFeature, raftfsm.MaxFeature} {
		synctest.Test(t, func(t *testing.T) {
			f := &farm{Cluster: clustertest.NewAt(t, level), t: t}
			id := f.push("app", "tiny.stripped", validate.CodeNoLines)
			f.start()
			f.expect(catalog.StateFailed, id)
			found := f.allFindings()
			at := slices.IndexFunc(found, func(f catalog.Finding) bool { return f.Code == validate.CodeNoLines })
			if at < 0 || found[at].HasLayout() != f.FSM.Raised() || found[at].Parts("").Accept != "app tiny.stripped" {
				t.Errorf("findings at level %d = %+v, want one that can be accepted, with a layout only after the raise", level, found)
			}
		})
	}
}

func TestSourceSearchWaitsForTheRaise(t *testing.T) {
	for level, want := range map[int]catalog.SourceSearch{raftfsm.PreviousFeature: {}, raftfsm.MaxFeature: {Version: embedded.Version}} {
		synctest.Test(t, func(t *testing.T) {
			f := &farm{Cluster: clustertest.NewAt(t, level), t: t}
			id := f.push("app", "tiny.stripped", validate.CodeNoLines)
			f.start()
			f.expect(catalog.StateFailed, id)
			stored, err := f.FSM.File(id, 0)
			if err != nil {
				t.Fatal(err)
			}
			file := catalog.Candidate{Package: id, Digest: stored.SHA256}
			if got, err := f.FSM.SourceSearch(file); got != want || err != nil {
				t.Errorf("SourceSearch at level %d = %+v, %v, want %+v", level, got, err, want)
			}
			file.Digest[0]++
			if got, err := f.FSM.SourceSearch(file); got.Version != 0 || err != nil {
				t.Errorf("SourceSearch for other content = %+v, %v, want no result", got, err)
			}
		})
	}
}

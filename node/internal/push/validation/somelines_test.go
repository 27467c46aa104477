package validation

import (
	"context"
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/internal/validate/exempt"
	"symkeep/raftfsm"
)

func TestPackageNeedsSomeLines(t *testing.T) {
	runFarm(t, func(t *testing.T, f *farm) {
		f.waiversOf = func(_ context.Context, product string) (exempt.Waivers, error) {
			return func(catalog.Package, []catalog.File) (map[string]bool, error) {
				return map[string]bool{"tiny.stripped": product == "vendor"}, nil
			}, nil
		}
		tooEarly, waived := f.push("app", "tiny.stripped"), f.push("vendor", "tiny.stripped")
		system := f.push(catalog.SystemProduct, "tiny.stripped")
		releaseDebug := f.hold(f.push("app", "tiny.debug"))
		f.start()
		f.expect(catalog.StateFailed, tooEarly)
		f.expect(catalog.StateGood, waived, system)

		afterDebug := f.push("app", "tiny.stripped")
		f.expect(catalog.StateCommitted, afterDebug)
		f.Apply(releaseDebug)
		f.expect(catalog.StateGood, afterDebug)
		f.Apply(raftfsm.RetryPackage{Package: tooEarly})
		f.expect(catalog.StateGood, tooEarly)

		if slices.ContainsFunc(f.allFindings(), func(x catalog.Finding) bool { return x.Code == validate.CodeNoLines }) {
			t.Errorf("the good packages have the findings %v, want no %s", f.allFindings(), validate.CodeNoLines)
		}
	})
}

func TestClusterAllowsNoLines(t *testing.T) {
	runFarm(t, func(t *testing.T, f *farm) {
		f.Apply(raftfsm.ChangeSettings{Policy: &catalog.Policy{Allow: []string{validate.CodeNoLines}}})
		plain, required := f.push("app", "tiny.stripped"), f.push("app", "tiny.stripped", validate.CodeNoLines)
		f.start()
		f.expect(catalog.StateGood, plain)
		f.expect(catalog.StateFailed, required)
	})
}

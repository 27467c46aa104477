package releases

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// step pushes a package, accepts a pattern ("accept vendor/") or a version's gaps ("all 1"), or deletes the last package.
func (w *world) step(t *testing.T, product, text string, last catalog.PackageID) catalog.PackageID {
	t.Helper()
	q := api.AcceptRequest{Product: product}
	switch verb, argument, _ := strings.Cut(text, " "); verb {
	case "delete":
		w.Apply(raftfsm.DeletePackage{Package: last})
		return last
	case "accept":
		q.Patterns = []string{argument}
	case "all":
		r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: product, Version: argument})
		if err != nil {
			t.Fatal(err)
		}
		q.Version = argument
		q.AddGaps(r.Gaps)
	default:
		return w.push(product, text)
	}
	if _, err := w.AcceptGaps(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	return last
}

// TestFixesFailure checks the last push of each history. If that push is in the failed version, the release check must agree.
func TestFixesFailure(t *testing.T) {
	w := newWorld(t)
	w.inCI = true
	for history, want := range map[string]bool{
		"1 good a":                                                     false,
		"1 failed a, 1 good a":                                         true,
		"1 failed a, 2 good a":                                         true,
		"1 failed a, 1 good a, 1 good a":                               false,
		"1 failed a b, 1 good a":                                       false,
		"1 failed a b, 2 good a":                                       false,
		"1 failed a b, 1 good a, 1 good b":                             true,
		"1 failed a b, 1 failed a, 1 good a":                           false,
		"1 failed a b, 2 good a, 3 failed a, 3 good a":                 true,
		"1 failed a os=x, 1 good a os=y":                               false,
		"1 failed a os=x, 1 failed a os=y, 1 good a os=x":              true,
		"1 failed a b, delete, 1 good a":                               true,
		"1 failed a v/b-, accept v/, 1 good a":                         true,
		"1 failed a v/b, accept v/, 1 good a":                          false,
		"1 failed v/b-, accept v/, 1 good a":                           false,
		"1 failed a v/b-, accept v/, 1 good a, 1 good a v/b-":          false,
		"1 good a v/b-, all 1, 2 failed a v/b-, 2 good a, 2 good v/b-": false,
		"1 failed a libgcc_s.so.1-, 1 good a":                          true,
	} {
		var last catalog.PackageID
		for text := range strings.SplitSeq(history, ", ") {
			last = w.step(t, history, text, last)
		}
		p, err := w.FSM.Package(last)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := w.FixedFailure(t.Context(), p); (got.Package != "") != want || err != nil {
			t.Errorf("%s: FixedFailure = %+v, %v, want %t", history, got, err, want)
		}
		r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: history, Version: p.Version})
		if isOneJob := len(p.Labels) == 0; err != nil || want && isOneJob && !r.Complete {
			t.Errorf("%s: gaps = %+v, %v, want none after a fix", history, r.Gaps, err)
		}
	}
}

func TestWithdrawalReopensFailure(t *testing.T) {
	w := newWorld(t)
	w.inCI = true
	want := func(after string, n int) {
		t.Helper()
		if got, err := w.UnfixedFailures(t.Context()); err != nil || len(got.Packages) != n {
			t.Errorf("after %s: UnfixedFailures = %+v, %v, want %d", after, got.Packages, err, n)
		}
	}
	w.push("app", "1 failed a v/b-")
	w.push("app", "1 good a")
	want("a partial push", 1)
	w.step(t, "app", "accept v/", "")
	want("a waiver", 0)
	if _, err := w.WithdrawAcceptances(t.Context(), api.WithdrawRequest{Product: "app", Patterns: []string{"v/"}}); err != nil {
		t.Fatal(err)
	}
	want("its withdrawal", 1)
}

func TestWaivedFiles(t *testing.T) {
	w := newWorld(t)
	for _, tt := range []struct{ history, version, files, want string }{
		{"1 good a", "2", "a-", ""},
		{"1 good a, accept v/", "2", "a- v/b- v/c v/d-?", "v/b v/d"},
		{"1 good a, accept Windows", "2", "a-", ""},
		{"1 good a b-, all 1", "2", "a- b-", "b"},
		{"1 good a lib/b-, all 1", "2", "lib/b- other/b-", "lib/b"},
		{"1.0 good a b, 2.0 good a b-, all 2.0", "2.1", "b-", "b"},
		{"1.0 good a b, 2.0 good a b-, all 2.0", "1.0.1", "b-", ""},
		{"1 good a b, 2 good a, all 2", "3", "b-", ""},
	} {
		q := api.WaivedRequest{Product: tt.history + tt.version, Version: tt.version}
		for text := range strings.SplitSeq(tt.history, ", ") {
			w.step(t, q.Product, text, "")
		}
		for name := range strings.FieldsSeq(tt.files) {
			q.Files = append(q.Files, w.elf(name))
		}
		if got, err := w.WaivedFiles(t.Context(), q); err != nil || !slices.Equal(got.Paths, strings.Fields(tt.want)) {
			t.Errorf("%s: waived files of %s = %q, %v, want %q", tt.history, tt.version, got.Paths, err, tt.want)
		}
		other := access.WithScope(t.Context(), catalog.Scope{Products: []string{"other"}})
		if got, err := w.WaivedFiles(other, q); err != nil || len(got.Paths) > 0 {
			t.Errorf("%s: waived files for another product's token = %q, %v, want none", tt.history, got.Paths, err)
		}
	}
}

func TestWaivedFilesLimit(t *testing.T) {
	universal := catalog.File{Path: "a", Arch: strings.Repeat("+", api.MaxShippedFiles)}
	_, err := newWorld(t).WaivedFiles(t.Context(), api.WaivedRequest{Product: "app", Version: "1", Files: []catalog.File{universal}})
	if !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("WaivedFiles with too many slices = %v, want ErrInvalid", err)
	}
}

// TestExcusedFilesHaveCode uses the stored wording of the findings.
func TestExcusedFilesHaveCode(t *testing.T) {
	for _, reason := range []string{"this is normal for a system library", "the product has accepted this gap", "this is normal for a runtime library"} {
		stripped := new(world).elf("libz.so-")
		stripped.Quality = nil
		stripped.Findings = []catalog.Finding{{Code: "ELF-NODEBUG", Severity: catalog.Info, Message: "libz.so: stripped; " + reason}}
		if newContent(catalog.Package{}, []catalog.File{stripped}).programs()[0].needsNoLines() {
			t.Errorf("a file with the reason %q counts as having no code", reason)
		}
	}
}

func TestGapNamesTheWaiverThatEnded(t *testing.T) {
	const ended = "The waiver from 3.0 has ended, because the gap was fixed in "
	for name, tt := range map[string]struct{ steps, want string }{
		"fixed afterwards":     {"2.0 good a b, 3.0 good a, all 3.0, 4.0 good a, 4.0 =, 3.0 good b", ended + "3.0."},
		"fixed in a later one": {"2.0 good a b, 3.0 good a, all 3.0, 3.1 good a b, 4.0 good a", ended + "3.1."},
		"lines":                {"3.0 good a-, all 3.0, 3.1 good a, 4.0 good a-", ended + "3.1."},
		"another file":         {"2.0 good a b c, 3.0 good a c, all 3.0, 4.0 good a", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldAt(t, raftfsm.MaxFeature)
			w.play(t, "app", tt.steps)
			gaps := w.mustCheck(t, api.ReleaseRequest{Product: "app", Version: "4.0"}).Gaps
			if len(gaps) != 1 || !strings.HasSuffix(gaps[0].Text, tt.want) || tt.want == "" && strings.Contains(gaps[0].Text, "waiver") {
				t.Errorf("gaps of 4.0 = %+v, want one that ends with %q", gaps, tt.want)
			}
		})
	}
}

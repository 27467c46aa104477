package render_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/validate"
)

func finding(severity catalog.Severity, code, message string) catalog.Finding {
	return catalog.Finding{Code: code, Severity: severity, Message: message}
}

// check returns a row of the table of codes.
func check(code string) catalog.Check {
	return validate.Checks()[slices.IndexFunc(validate.Checks(), func(c catalog.Check) bool { return c.Code == code })]
}

func text(a *render.Findings, room int, order render.Order) string {
	lines, _ := a.Lines(room, order)
	return strings.Join(lines, "\n") + "\n"
}

// Findings of one code form a group: equal texts are printed once, and ten files are listed.
func TestLines(t *testing.T) {
	noLines, truncated, conflicting := check("PDB-NOLINES"), check("PDB-TRUNC").Summary, check("GEN-CONFLICT").Summary
	a := &render.Findings{}
	a.Add("", finding(catalog.Error, "GEN-CONFLICT", "key a/1/a: two contents; build with a fresh id"))
	for i := range 1676 {
		a.Add(fmt.Sprintf("b/%d.pdb", i), finding(catalog.Warning, "PDB-NOLINES", fmt.Sprintf("%d.pdb: none of 3 modules. %s.", i, noLines.Advice)))
	}
	for i := range 2 {
		// Another version may have written the finding with another advice.
		a.Add(fmt.Sprintf("%d.pdb", i), finding(catalog.Error, "PDB-TRUNC", fmt.Sprintf("%d.pdb: ends at %d.5. Copy it anew.", i, i)))
		a.Add(fmt.Sprintf("%d.pdb", i), finding(catalog.Error, "PDB-TRUNC", "another"))
	}
	conflict := "error    GEN-CONFLICT: " + conflicting + "\n         key a/1/a: two contents; build with a fresh id\n"
	trunc := "error    PDB-TRUNC in 2 files, 4 findings: " + truncated + "\n" +
		"         0.pdb: ends at 0.5\n         1.pdb: ends at 1.5\n         Copy it anew.\n"
	warning := "warning  PDB-NOLINES in 1,676 files: " + noLines.Summary + "\n" +
		"         none of 3 modules: b/0.pdb, b/1.pdb, b/2.pdb, b/3.pdb, b/4.pdb, b/5.pdb, b/6.pdb, b/7.pdb, b/8.pdb, b/9.pdb and 1,666 more\n"
	advice := "         " + noLines.Advice + ".\n"
	for _, tt := range []struct {
		room  int
		order render.Order
		want  string
	}{
		{20, render.ErrorsLast, warning + advice + trunc + conflict},
		{20, render.ErrorsFirst, trunc + conflict + warning + advice},
		{7, render.ErrorsFirst, trunc + conflict + "warning  PDB-NOLINES in 1,676 files: " + noLines.Summary + ", such as b/0.pdb. " + noLines.Advice + ".\n"},
		{2, render.ErrorsLast, "also     PDB-NOLINES\n" +
			"error    PDB-TRUNC in 2 files, 4 findings: " + truncated + ", such as 0.pdb. Copy it anew.\nerror    GEN-CONFLICT: " + conflicting + "\n"},
	} {
		if got := text(a, tt.room, tt.order); got != tt.want {
			t.Errorf("Lines(%d) =\n%s\nwant\n%s", tt.room, got, tt.want)
		}
	}
}

// The text has about the allowed length and contains the errors, whatever the findings are.
func TestLinesFit(t *testing.T) {
	for _, codes := range []int{1, 5, 14, 100} {
		for _, files := range []int{1, 3, 11, 500} {
			a := &render.Findings{}
			for i := range codes * files {
				severity := []catalog.Severity{catalog.Warning, catalog.Info, catalog.Error}[i%codes%3]
				path := fmt.Sprintf("some/folder/of/a/build/tree/with/long/names/file%d.so", i)
				a.Add(path, finding(severity, fmt.Sprint("X-", i%codes), fmt.Sprintf("file%d.so: %s %d", i, strings.Repeat("word ", 30), i)))
			}
			lines, _ := a.Lines(14, render.ErrorsLast)
			if len(lines) > 17 || codes > 2 && !slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, "error ") }) {
				t.Errorf("%d codes in %d files each: %d lines, want about 14 with an error\n%s", codes, files, len(lines), strings.Join(lines, "\n"))
			}
		}
	}
}

// Names of files and texts of servers cannot add lines.
func TestLinesAreClean(t *testing.T) {
	a := &render.Findings{}
	a.Add("a\nverdict: good", finding(catalog.Error, "X", "a\nverdict: good\x1b[2J\u2028: found"))
	want := "error    X\n         a verdict: good: a verdict: good?[2J?: found\n"
	if got := text(a, 10, render.ErrorsLast); got != want {
		t.Errorf("Lines = %q, want %q", got, want)
	}
}

// TestConflictAdvice: the message about a conflict with another package ends with what to do.
func TestConflictAdvice(t *testing.T) {
	const advice = "build with a fresh id, or delete package 01MAF719K5CPMEMRKDDEPPXY1Z and retry"
	sum := strings.Repeat("5a", 32)
	var a render.Findings
	a.Add("app.pdb", catalog.Finding{Code: "GEN-CONFLICT", Severity: catalog.Error, Message: "key app.pdb/" + sum[:33] + "/app.pdb: this file has sha256 " + sum +
		"; package 01MAF719K5CPMEMRKDDEPPXY1Z, which is good, serves sha256 " + sum + " under the same key; " + advice})
	if lines, _ := a.Lines(100, render.ErrorsLast); !strings.Contains(strings.Join(lines, "\n"), advice) {
		t.Errorf("Lines = %q, want %q", lines, advice)
	}
}

// split finds the advice of every code. The advice must be one sentence, because otherwise other versions cannot find its
// beginning.
func TestAdviceIsOneSentence(t *testing.T) {
	for _, c := range validate.Checks() {
		if strings.Contains(c.Advice, ". ") {
			t.Errorf("%s: advice %q, wanted one sentence", c.Code, c.Advice)
		}
		a := &render.Findings{}
		a.Add("x/a.b", finding(c.Severity, c.Code, "a.b: found v. 2. "+c.Advice+"."))
		if got := text(a, 100, render.ErrorsLast); c.Advice != "" && !strings.Contains(got, "x/a.b: found v. 2\n") {
			t.Errorf("%s: the advice is not told from the rest:\n%s", c.Code, got)
		}
	}
}

func TestCount(t *testing.T) {
	for _, tt := range []struct {
		n          int
		noun, want string
	}{{0, "blob", "0 blobs"}, {1, "copy", "1 copy"}, {2, "copy", "2 copies"}, {2, "key", "2 keys"}, {2, "day", "2 days"}, {999, "file", "999 files"}, {1666, "file", "1,666 files"}, {-1234567, "file", "-1,234,567 files"}, {-100, "file", "-100 files"}} {
		if got := render.Count(tt.n, tt.noun); got != tt.want {
			t.Errorf("Count(%d, %s) = %s, want %s", tt.n, tt.noun, got, tt.want)
		}
	}
}

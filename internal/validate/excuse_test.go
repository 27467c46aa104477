package validate_test

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
	"symkeep/internal/validate/runtimes"
)

var requireLinesPolicy = catalog.Policy{Deny: []string{validate.CodeNoLines}}

func TestExcuse(t *testing.T) {
	stripped := file("libpay.so", parserData(t, "elf", "tiny.stripped"))
	for _, tt := range []struct {
		product string
		waived  bool
		deny    string
		want    string
	}{
		{"shop", false, "", "warning ELF-DLINK-MISSING"},
		{"shop", false, "GEN-NOLINES", "error GEN-NOLINES"},
		{"shop", true, "", "info ELF-DLINK-MISSING"},
		{"shop", true, "GEN-NOLINES", "info GEN-NOLINES"},
		{"shop", true, "ELF-DLINK-MISSING", "error ELF-DLINK-MISSING"},
		{"system", false, "", "info ELF-DLINK-MISSING"},
		{"system", false, "GEN-NOLINES", "error GEN-NOLINES"},
		{"system", true, "GEN-NOLINES", "info GEN-NOLINES"},
	} {
		report := judgeUnder(t, catalog.Policy{Deny: strings.Fields(tt.deny)}, stripped)
		findings := report.Files[0].Findings
		validate.Excuse(findings, tt.product, tt.waived)
		if got := strings.Join(codes(report, 0), " "); got != tt.want {
			t.Errorf("%+v: findings = %q", tt, got)
		}
		if isInfo := findings[0].Severity == catalog.Info; validate.IsExcused(findings[0]) != isInfo || !validate.LacksLines(findings) {
			t.Errorf("%+v: the stored finding %+v loses the reason or the gap", tt, findings[0])
		}
	}
}

func TestWaiverForPackageWithoutIDs(t *testing.T) {
	noID := file("liblic.so", withoutBuildID(parserData(t, "elf", "tiny.so")))
	for _, tt := range []struct {
		file validate.File
		deny string
		want string
	}{
		{noID, "", "info ELF-NOID"},
		{noID, "ELF-NOID", "error ELF-NOID"},
		{file("empty.exe", nil), "", "error GEN-EMPTY"},
	} {
		report := judgeUnder(t, catalog.Policy{Deny: strings.Fields(tt.deny)}, tt.file)
		findings := report.Files[0].Findings
		validate.Excuse(findings, "shop", true)
		if got := strings.Join(codes(report, 0), " "); got != tt.want {
			t.Errorf("%s, denying %q: findings = %q, want %q", tt.file.Path, tt.deny, got, tt.want)
		}
		if f := findings[0]; f.Severity == catalog.Info && strings.Contains(f.Message, "error") {
			t.Errorf("the waived finding still calls itself an error: %s", f.Message)
		}
	}
}

func TestWaiverKeepsOtherErrors(t *testing.T) {
	exe := file("pay.dll", peOf(symfiletest.CodeView{GUID: guid, Age: 1, Path: "pay.pdb"}))
	report := judgeUnder(t, requireLinesPolicy, exe, file("pay.pdb", pdbOf(guid, 2)))
	validate.Excuse(report.Files[0].Findings, "shop", true)
	if !hasCode(report, 0, catalog.Error, "PE-PDB-MISMATCH") {
		t.Errorf("findings = %q, want the mismatch as an error", codes(report, 0))
	}
}

// TestRuntimeKindFollowsVerdict checks that readers of the catalog classify a file as validation did.
func TestRuntimeKindFollowsVerdict(t *testing.T) {
	native := peOf(symfiletest.CodeView{GUID: guid, Age: 1, Path: "x.pdb"})
	app := file("tools/app", parserData(t, "elf", "tiny.stripped"))
	python := file("dist/_internal/python313.dll", peOf(symfiletest.CodeView{GUID: other, Age: 1, Path: "python313.pdb"}))
	for path, isRuntime := range map[string]bool{"coreclr.dll": true, "System.Shop.dll": false, "shop.dll": false, "dist/shop.exe": true} {
		report := judgeUnder(t, requireLinesPolicy, file(path, native), app, python)
		if failed := hasCode(report, 0, catalog.Error, validate.CodeNoLines); failed == isRuntime {
			t.Errorf("%s: findings = %q", path, codes(report, 0))
		}
		if kind := validate.RuntimeKind(path, false, report.Files[0].Findings); (kind != runtimes.None) != isRuntime {
			t.Errorf("RuntimeKind(%s) = %d, want a runtime: %t", path, kind, isRuntime)
		}
	}
}

package validate_test

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
)

func TestDotnetLauncher(t *testing.T) {
	native := func(pdb string) []byte { return peOf(symfiletest.CodeView{GUID: other, Age: 1, Path: pdb}) }
	assembly := file("bin/App.dll", peOf(symfiletest.CodeView{GUID: guid, Age: 1, Path: "App.pdb", Portable: true, Stamp: 7}))
	pdb := file("bin/App.pdb", symfiletest.PortablePDB{GUID: guid, Stamp: 7, Methods: 1, SourceLink: true}.Bytes())
	windows := file("bin/App.exe", native("apphost.pdb"))
	linux := file("bin/App", replace(t, parserData(t, "elf", "tiny.stripped"), "tiny.debug\x00", "apphost.dbg"))

	for name, tt := range map[string]struct {
		executable         validate.File
		want, wantRequired string // without and with --require lines
	}{
		"Windows":              {windows, "info PE-PDB-MISSING", "info PE-PDB-MISSING"},
		"Linux":                {linux, "info ELF-DLINK-MISSING", "info ELF-DLINK-MISSING"},
		"macOS":                {file("bin/App", parserData(t, "macho", "demo")), "info MO-DSYM-MISSING info MO-OSO", "info MO-DSYM-MISSING info MO-OSO"},
		"custom native host":   {file("bin/App.exe", native("host.pdb")), "warning PE-PDB-MISSING", "error GEN-NOLINES"},
		"without its assembly": {file("bin/Tool.exe", native("apphost.pdb")), "warning PE-PDB-MISSING", "error GEN-NOLINES"},
	} {
		if got := strings.Join(codes(check(t, tt.executable, assembly, pdb), 0), " "); got != tt.want {
			t.Errorf("%s: findings = %q, want %q", name, got, tt.want)
		}
		required := judgeUnder(t, catalog.Policy{Deny: []string{validate.CodeNoLines}}, tt.executable, assembly, pdb)
		if got := strings.Join(codes(required, 0), " "); got != tt.wantRequired {
			t.Errorf("%s: findings with --require lines = %q, want %q", name, got, tt.wantRequired)
		}
	}

	withoutPDB := judgeUnder(t, catalog.Policy{Deny: []string{validate.CodeNoLines}}, windows, assembly)
	if withoutPDB.Verdict != catalog.Failed {
		t.Errorf("verdict without the assembly's PDB = %s, want failed", withoutPDB.Verdict)
	}
	denied := judgeUnder(t, catalog.Policy{Deny: []string{"PE-PDB-MISSING"}}, windows, assembly, pdb)
	if denied.Verdict != catalog.Failed {
		t.Errorf("verdict with --deny PE-PDB-MISSING = %s, want failed", denied.Verdict)
	}
}

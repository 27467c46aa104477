package causes

import (
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/catalog"
)

// parse reads lines of the form PATH SEVERITY CODE TEXT.
func parse(text string) (all []Finding) {
	for line := range strings.Lines(text) {
		if w := strings.Fields(line); len(w) >= 3 {
			all = append(all, Finding{w[0], catalog.Finding{Severity: catalog.Severity(w[1]), Code: w[2], Message: w[0] + ": " + strings.Join(w[3:], " ")}})
		}
	}
	return all
}

// stored has findings as released versions wrote them, and each cause with the files of its consequences.
var stored = map[string]struct{ findings, want string }{
	"cut and old PDB": {`
		core.dll error GEN-NOLINES no line information in the package
		core.pdb error PDB-TRUNC
		pay.dll error GEN-NOLINES no line information: was linked with pay_x.pdb DE-1, but the package has F0-1 from another build
		pay.dll error PE-PDB-MISMATCH was linked with pay_x.pdb DE-1, but the package has F0-1 from another build
		pay_x.pdb warning GEN-DUP comes from the same link as package 01JD3Z00000000000000000000/pay_x.pdb, in another form`,
		"PDB-TRUNC[core.dll] PE-PDB-MISMATCH[pay.dll pay_x.pdb]"},
	"two architectures": {`
		bin/x64/a.dll error GEN-NOLINES
		bin/x86/a.dll error GEN-NOLINES
		pdb/x86/A.PDB error PPDB-TRUNC`, "GEN-NOLINES[] PPDB-TRUNC[bin/x86/a.dll]"},
	"other formats": {`
		a error GEN-NOLINES
		a.wasm error GEN-NOLINES
		a.pdb.gz error GEN-COMPRESSED
		a.debug.wasm error WASM-HDR`, "GEN-NOLINES[] GEN-COMPRESSED[] WASM-HDR[a.wasm]"},
	"cut program": {`
		a.exe error PE-RSDS
		a.exe error PE-TRUNC
		a.pdb warning PDB-ORPHAN
		a.pdb warning PDB-NOLINES`, "PE-TRUNC[a.exe a.pdb] PDB-NOLINES[]"},
	"cut program without PDB": {`
		a.exe error PE-TRUNC
		a.exe error GEN-NOLINES no line information: needs a.pdb DE-1, which is not in the package`, "PE-TRUNC[] GEN-NOLINES[]"},
	"harmless damage": {`
		a.exe error GEN-NOLINES
		a.pdb warning PDB-TRUNC
		a.pdb warning PDB-STRIPPED`, "PDB-TRUNC[] PDB-STRIPPED[a.exe]"},
	"debug link": {`
		bin/a warning ELF-DLINK-MISSING needs "cdef.debug" with build id abcdef, which is not in the package
		.build-id/ab/cdef.debug error GEN-EMPTY`, "GEN-EMPTY[bin/a]"},
	"empty bundle": {`
		A.app/Contents/MacOS/A warning MO-DSYM-MISSING
		A.app.dSYM/Contents/Info.plist error MO-DSYM-EMPTY`, "MO-DSYM-EMPTY[A.app/Contents/MacOS/A]"},
}

func TestFold(t *testing.T) {
	for name, tt := range stored {
		var got []string
		for _, c := range Fold(parse(tt.findings)) {
			var paths []string
			for _, f := range c.Consequences {
				paths = append(paths, f.Path)
			}
			got = append(got, fmt.Sprint(c.Code, paths))
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestRules(t *testing.T) {
	for c, r := range rules {
		if r.own|r.debug|r.program >= c {
			t.Errorf("class %b is explained by a later one, which allows cycles", c)
		}
	}
	for code, c := range classByCode {
		if c&(c-1) != 0 {
			t.Errorf("%s has the traits of several classes", code)
		}
	}
}

func TestStream(t *testing.T) {
	var s Stream
	n := 0
	for i := range window {
		for _, f := range parse(fmt.Sprintf("%d/a.dll error GEN-NOLINES\n%[1]d/a.pdb error PDB-TRUNC", i)) {
			n += len(s.Add(f))
		}
	}
	if rest := len(s.Flush()); n != window/2 || rest != window/2 {
		t.Errorf("%d causes before the end and %d at the end, want %d each", n, rest, window/2)
	}
}

func TestNameOrigins(t *testing.T) {
	for _, tt := range []struct {
		finding, debug, debugID string
		origins                 [2]string
		want                    string
	}{
		{"a.dll error PE-PDB-MISMATCH differs", "a.pdb", "2", [2]string{"", "shop 1"}, "a.dll: a.pdb is from shop 1; a.dll differs"},
		{"a.dll error PE-PDB-MISMATCH differs", "a.pdb", "2", [2]string{"shop 1", ""}, "a.dll: a.dll is from shop 1; a.dll differs"},
		{"a.dll error PE-PDB-MISMATCH differs", "a.pdb", "2", [2]string{}, "a.dll: differs"},
		{"a error MO-DSYM-MISMATCH differs", "a.dSYM/Contents/Resources/DWARF/a", "2", [2]string{"", "shop 1"}, "a: a.dSYM is from shop 1; a differs"},
		{"a.wasm error GEN-NOLINES no lines", "a.debug.wasm", "2", [2]string{}, "a.wasm: a.debug.wasm is from another build; no lines"},
		{"a error GEN-NOLINES no lines", "a.debug", "1", [2]string{"shop 1", "shop 1"}, "a: no lines"},
	} {
		f := parse(tt.finding)[0]
		files := []Checked{{Path: f.Path, IDs: []catalog.IDs{{DebugID: "1"}}, Findings: []catalog.Finding{f.Finding}}, {Path: tt.debug, IDs: []catalog.IDs{{DebugID: tt.debugID}}}}
		NameOrigins(files, func(at int) Origin { return Origin{Text: tt.origins[at]} })
		if got := files[0].Findings[0].Message; got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

// FuzzFold expects that no finding is lost.
func FuzzFold(f *testing.F) {
	for _, tt := range stored {
		f.Add(tt.findings)
	}
	f.Fuzz(func(t *testing.T, text string) {
		all, n := parse(text), 0
		for _, c := range Fold(all) {
			n += 1 + len(c.Consequences)
		}
		if n != len(all) {
			t.Errorf("%d findings after folding, want %d", n, len(all))
		}
	})
}

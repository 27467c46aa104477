package validate_test

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
)

func namesOneWayOut(f catalog.Finding) bool {
	return strings.HasSuffix(f.Parts("").Advice, "--allow GEN-NOLINES") && strings.Count(f.Message, "--allow") == 1 && !strings.Contains(f.Message, "release accept")
}

func TestSomeLines(t *testing.T) {
	elf := func(path, fixture string) validate.File { return file(path, parserData(t, "elf", fixture)) }
	image := symfiletest.PE{Records: []symfiletest.CodeView{{GUID: guid, Age: 2, Path: "app.pdb"}}}.Bytes()
	app, withDWARF := file("app.exe", image), parserData(t, "pe", "mingw.dll")
	linelessPDB := file("app.pdb", symfiletest.PDB{GUID: guid, Age: 2, Types: 1}.Bytes())
	buildScript := file("build/app-0123456789abcdef/build-script-build.exe", withDWARF)
	buildScript.BuildSystem = true
	for _, tt := range []struct {
		name  string
		files []validate.File
		want  string // the files with the error
	}{
		{"built without -g", []validate.File{elf("tiny", "tiny.symtab")}, "tiny"},
		{"stripped", []validate.File{elf("tiny", "tiny.stripped")}, "tiny"},
		{"two binaries", []validate.File{elf("tiny", "tiny.stripped"), app}, "tiny app.exe"},
		{"Mach-O without its dSYM", []validate.File{file("demo", parserData(t, "macho", "demo"))}, "demo"},
		{"PDB without lines", []validate.File{app, linelessPDB}, "app.exe"},
		{"only a PDB without lines", []validate.File{linelessPDB}, "app.pdb"},
		{"lines of the toolchain", []validate.File{file("tiny.dll", linesOfRuntime(t, withDWARF))}, "tiny.dll"},
		{"beside a runtime with lines", []validate.File{app, elf("libstdc++.so.6", "tiny.so")}, "app.exe"},
		{"beside a build script with lines", []validate.File{app, buildScript}, "app.exe"},
		{"beside the debug file of another build", []validate.File{app, elf("app.debug", "tiny.debug")}, "app.exe"},
		{"with its debug file", []validate.File{elf("tiny", "tiny.stripped"), elf("tiny.debug", "tiny.debug")}, ""},
		{"beside a binary with lines", []validate.File{app, elf("tiny.so", "tiny.so")}, ""},
		{"beside the debug file of another binary", []validate.File{app, elf("tiny.debug", "tiny.debug")}, ""},
		{"only a debug file", []validate.File{elf("tiny.debug", "tiny.debug")}, ""},
		{"only a runtime", []validate.File{file("vcruntime140.dll", image)}, ""},
		{"only resources", []validate.File{file("app.resources.dll", symfiletest.PE{ILOnly: true, Timestamp: 1}.Bytes())}, ""},
		{"another error may be the cause", []validate.File{app, file("app.pdb", []byte("<html>no such file</html>"))}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			without := judgeUnder(t, catalog.Policy{}, tt.files...)
			rep, err := validatePackage(t.Context(), tt.files, validate.Options{SomeLines: true})
			if err != nil {
				t.Fatal(err)
			}
			rep.SettleSomeLines()
			var got []string
			for i, f := range rep.Files {
				fails := slices.ContainsFunc(f.Findings, validate.IsSomeLinesError)
				repeats := func(f catalog.Finding) bool {
					return f.Severity == catalog.Warning && validate.HasTrait(f.Code, validate.MissingLines)
				}
				switch {
				case fails && slices.ContainsFunc(f.Findings, repeats):
					t.Errorf("%s has the findings %v, want no warning that repeats the error", tt.files[i].Path, codes(rep, i))
				case fails && !slices.ContainsFunc(f.Findings, namesOneWayOut):
					t.Errorf("%s has the findings %+v, want --allow as the only way out", tt.files[i].Path, f.Findings)
				case fails:
					got = append(got, tt.files[i].Path)
				case !slices.Equal(codes(rep, i), codes(without, i)):
					t.Errorf("%s has the findings %v, want %v as without the rule", tt.files[i].Path, codes(rep, i), codes(without, i))
				}
			}
			if text := strings.Join(got, " "); text != tt.want || tt.want != "" && rep.Verdict != catalog.Failed {
				t.Errorf("the verdict is %s with errors in %q, want errors in %q", rep.Verdict, text, tt.want)
			}
		})
	}
}

func TestNeedsSomeLines(t *testing.T) {
	labeled := func(name string) catalog.Package {
		return catalog.Package{Product: "app", Labels: map[string]string{name: "1"}}
	}
	app, lines := labeled(catalog.LabelTag), []string{validate.CodeNoLines}
	for _, tt := range []struct {
		name          string
		p             catalog.Package
		push, cluster catalog.Policy
		want          bool
	}{
		{name: "a push", p: app, want: true},
		{name: "another code is allowed", p: app, push: catalog.Policy{Allow: []string{"ELF-DWO"}}, want: true},
		{name: "allowed by the push", p: app, push: catalog.Policy{Allow: lines}},
		{name: "allowed by the cluster", p: app, cluster: catalog.Policy{Allow: lines}},
		{name: "--require lines", p: app, push: catalog.Policy{Deny: lines}},
		{name: "--require stripped", p: app, push: catalog.Policy{Deny: []string{validate.CodePrivate}}},
		{name: "system", p: catalog.Package{Product: catalog.SystemProduct}},
		{name: "imported transaction", p: labeled(catalog.LabelTransactionHash)},
		{name: "imported directory", p: labeled(catalog.LabelFolder)},
		{name: "symstore add", p: labeled(catalog.LabelTransaction)},
		{name: "another uploader", p: labeled(catalog.LabelClient)},
	} {
		if got := validate.NeedsSomeLines(tt.p, validate.EffectivePolicy(tt.p.Product, tt.push, tt.cluster)); got != tt.want {
			t.Errorf("%s: NeedsSomeLines = %t, want %t", tt.name, got, tt.want)
		}
	}
}

package validate_test

import (
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

func TestIsBuildSystemPath(t *testing.T) {
	for path, want := range map[string]bool{
		"_deps/libuv-src/test/fixtures/load_error.node":             true,
		"build.zip/out/_deps/sfml-src/extlibs/bin/x64/openal32.dll": true,
		"_deps/fmt-subbuild/fmt-populate-prefix/src/fmt.zip/a.so":   true,
		"_CPack_Packages/Linux/TGZ/shop/bin/shop":                   true,
		"release/build/libc-50630a6bb5f87b58/build-script-build":    true,
		"build/libc-50630a6bb5f87b58/build_script_main.pdb":         true,
		"build/zstd-sys-50630a6bb5f87b58/out/flag_check":            true,
		"deps/libserde_derive-cbad9522e040e5bc.so":                  true,
		"deps/shop-4213bfcaf16277f2":                                true,
		".zig-cache/o/0123/build":                                   true,
		"Shop/obj/Release/net10.0/refint/Shop.dll":                  true,
		"obj/Release/net10.0/apphost.exe":                           true,

		"_deps/libuv-build/libuv.so":       false,
		"my_deps/shop-src/shop":            false,
		"shop-src/shop":                    false,
		"build/shop-50630a6bb5f87b58/shop": false,
		"deps/libshop.so":                  false,
		"obj/local/arm64-v8a/libshop.so":   false,
		"build-script-build":               false,
	} {
		if got := validate.IsBuildSystemPath(path); got != want {
			t.Errorf("IsBuildSystemPath(%q) = %t, want %t", path, got, want)
		}
	}
}

func TestBuildSystemFiles(t *testing.T) {
	const dep = "_deps/lib-src/"
	elf := func(name string) []byte { return parserData(t, "elf", name) }
	product := file("app.dll", parserData(t, "pe", "mingw.dll"))
	sym := func(path, records string) validate.File { return file(path, []byte(tinySym+records)) }
	corruptDebug := slices.Clone(elf("tiny.debug"))
	clear(elfSectionBytes(t, corruptDebug, ".debug_abbrev"))
	stripped := catalog.Policy{Deny: []string{validate.CodePrivate}}

	for _, tt := range []struct {
		name    string
		files   []validate.File // the first one has a path of the build system
		policy  catalog.Policy
		verdict catalog.Verdict
		served  bool
	}{
		{"no lines", []validate.File{file(dep+"a.so", elf("tiny.symtab")), product}, linesRequired, catalog.Good, true},
		{"no build ID", []validate.File{file(dep+"a.so", withoutBuildID(elf("tiny.so"))), product}, linesRequired, catalog.Good, false},
		{"corrupt", []validate.File{file(dep+"a.debug", corruptDebug), product}, linesRequired, catalog.Good, false},
		{"conflict with the product", []validate.File{sym(dep+"tiny.sym", "PUBLIC 10 0 f\n"), sym("tiny.sym", "PUBLIC 20 0 g\n")}, catalog.Policy{}, catalog.Good, false},
		{"debug file of the product", []validate.File{file(dep+"a.debug", elf("tiny.debug")), file("a", elf("tiny.symtab"))}, linesRequired, catalog.Good, true},
		{"corrupt debug file of the product", []validate.File{file(dep+"a.debug", corruptDebug), file("a", elf("tiny.symtab"))}, linesRequired, catalog.Failed, false},
		{"product without a build ID", []validate.File{file(dep+"a.so", elf("tiny.so")), file("a", withoutBuildID(elf("tiny.so")))}, catalog.Policy{}, catalog.Failed, true},
		{"no product", []validate.File{file(dep+"a.so", elf("tiny.symtab"))}, linesRequired, catalog.Failed, true},
		{"private symbols", []validate.File{file(dep+"a.debug", corruptDebug), file("a", elf("tiny.stripped"))}, stripped, catalog.Failed, false},
	} {
		validate.MarkBuildSystemFiles(tt.files)
		rep := judgeUnder(t, tt.policy, tt.files...)
		if served := len(rep.Files[0].Keys) > 0; rep.Verdict != tt.verdict || served != tt.served {
			t.Errorf("%s: verdict %s, served %t, findings %v; want %s, %t", tt.name, rep.Verdict, served, codes(rep, 0), tt.verdict, tt.served)
		}
		warns := slices.ContainsFunc(rep.Files[0].Findings, func(f catalog.Finding) bool { return f.Severity == catalog.Warning })
		if warns {
			t.Errorf("%s: found %v, want no warning", tt.name, codes(rep, 0))
		}
	}
}

// Retention reads from the finding which dwz file has to be kept.
func TestBuildSystemFileStillNamesItsDWZFile(t *testing.T) {
	files := []validate.File{file("_deps/lib-src/a.debug", parserData(t, "elf", "alt.so")), file("app.dll", parserData(t, "pe", "mingw.dll"))}
	validate.MarkBuildSystemFiles(files)
	rep := check(t, files...)
	namesDWZ := func(f catalog.Finding) bool { return f.Code == catalog.CodeAltLink && len(f.NeededKeys()) > 0 }
	if rep.Verdict != catalog.Good || !slices.ContainsFunc(rep.Files[0].Findings, namesDWZ) {
		t.Errorf("verdict %s with %v, want good, and the key of the dwz file", rep.Verdict, rep.Files[0].Findings)
	}
}

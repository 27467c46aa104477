package validate_test

import (
	"os"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/internal/validate/causes"
)

// TestOneCause ties the messages of the checks to package causes, which reads them. One damaged half of a pair has to give one error.
func TestOneCause(t *testing.T) {
	read := func(path string) []byte {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	const elf, macho = "../symfile/elf/testdata/", "../symfile/macho/testdata/"
	for _, tt := range []struct{ program, from, debug, debugFrom string }{
		{"bin/renamed.exe", "testdata/windows/app.exe", "pdb/app.pdb", "testdata/windows/app.pdb"},
		{"tiny.so", elf + "tiny.stripped", "tiny.debug", elf + "tiny.debug"},
		{"demo", macho + "demo", "demo.dSYM/Contents/Resources/DWARF/demo", macho + "demo.dwarf"},
	} {
		debug := read(tt.debugFrom)
		for _, damaged := range [][]byte{debug[:len(debug)/2], debug[:40], nil, make([]byte, 100), []byte("<html>not found</html>")} {
			files := []validate.File{named(file(tt.program, read(tt.from))), named(file(tt.debug, damaged))}
			files[1].No = 1
			rep, err := validatePackage(t.Context(), files, validate.Options{Policy: catalog.Policy{Deny: []string{validate.CodeNoLines}}})
			if err != nil {
				t.Fatal(err)
			}
			var all []causes.Finding
			for i, r := range rep.Files {
				for _, f := range r.Findings {
					all = append(all, causes.Finding{Path: files[i].Path, Finding: f})
				}
			}
			var errors []causes.Cause
			for _, c := range causes.Fold(all) {
				if c.Worst() == catalog.Error {
					errors = append(errors, c)
				}
			}
			if len(errors) != 1 || errors[0].Path != tt.debug || len(errors[0].Consequences) == 0 || strings.Contains(errors[0].BriefParts(symid.BaseName(errors[0].Path)).Message(), " bytes; ") {
				t.Errorf("%s with %d bytes: errors %+v, want one with consequences", tt.debug, len(damaged), errors)
			}
		}
	}
}

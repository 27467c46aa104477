package validate_test

import (
	"bytes"
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

type privateBytes struct{ *bytes.Reader }

func (privateBytes) Close() error { return nil }

// TestRequireStripped has the files that compilers do not write. The test of that name in e2e has real programs.
func TestRequireStripped(t *testing.T) {
	const module = "MODULE Linux x86_64 000000000000000000000000000000010 a\n"
	id, lines := symid.GUID{1}, []symfiletest.Module{{Name: "a.obj", Symbols: 40, Lines: true}}
	portable := symfiletest.PortablePDB{GUID: id, Methods: 1, NoPositions: true}.Bytes()
	policy, _ := validate.Require(catalog.Policy{Allow: []string{"SYM-RECORD"}}, []string{"stripped"})
	for _, tt := range []struct {
		path    string
		content []byte
		private bool
	}{
		{"public.pdb", symfiletest.PDB{GUID: id, Age: 1, Flags: 2}.Bytes(), false},
		{"private.pdb", symfiletest.PDB{GUID: id, Age: 1, Types: 1, Modules: lines}.Bytes(), true},
		{"false-flag.pdb", symfiletest.PDB{GUID: id, Age: 1, Flags: 2, Modules: lines}.Bytes(), true},
		{"types.pdb", symfiletest.PDB{GUID: id, Age: 1, Flags: 2, Types: 1}.Bytes(), true},
		{"public-msfz.pdb", symfiletest.MSFZ{Streams: symfiletest.PDB{GUID: id, Age: 1, Flags: 2}.Streams()}.Bytes(), false},
		{"private-msfz.pdb", symfiletest.MSFZ{Streams: symfiletest.PDB{GUID: id, Age: 1, Modules: lines}.Streams()}.Bytes(), true},
		{"public.sym", []byte(module + "FUNC 10 10 0 f\nPUBLIC 40 0 g\n"), false},
		{"few-lines.sym", []byte(module + "FILE 0 a.c\nFUNC 10 1 0 f\n10 1 1 0\nFUNC 100 900000 0 main\n"), true},
		{"damaged.sym", []byte(module + "PUBLIC 40 0 g\nint secret;\n"), true},
		{"notes.txt", []byte("int secret;\n"), true},
		{"portable.pdb", portable, true},
		{"embedded.dll", symfiletest.PE{Embedded: portable, Timestamp: 1}.Bytes(), true},
		{"plain.dll", symfiletest.PE{Timestamp: 1}.Bytes(), false},
	} {
		f := validate.File{Path: tt.path, Size: int64(len(tt.content)), Explicit: true,
			Open: func() (validate.ReaderAtCloser, error) { return privateBytes{bytes.NewReader(tt.content)}, nil }}
		for _, p := range []catalog.Policy{{}, policy} {
			r, err := validatePackage(t.Context(), []validate.File{f}, validate.Options{Policy: p})
			if err != nil {
				t.Fatal(err)
			}
			got := slices.ContainsFunc(r.Files[0].Findings, func(f catalog.Finding) bool { return f.Code == "GEN-PRIVATE" })
			if want := tt.private && !p.IsZero(); got != want || got && r.Verdict != catalog.Failed {
				t.Errorf("%s with %v: %s with %v, want GEN-PRIVATE: %t", tt.path, p, r.Verdict, r.Files[0].Findings, want)
			}
		}
	}
}

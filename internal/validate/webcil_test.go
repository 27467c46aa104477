package validate_test

import (
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
)

// TestWebcil: an assembly of a Blazor app belongs to its portable PDB, and needs no id of its own.
func TestWebcil(t *testing.T) {
	pdb := symfiletest.PortablePDB{GUID: guid, Stamp: 7, Methods: 1, SourceLink: true}
	other := pdb
	other.Stamp = 8
	image := symfiletest.PE{ILOnly: true, Checksum: pdb.Checksum(), Records: []symfiletest.CodeView{{GUID: guid, Age: 1, Path: "/src/obj/App.pdb", Portable: true, Stamp: 7}}}
	embedded := image
	embedded.Embedded = pdb.Bytes()
	for _, version := range []uint16{0, 1} {
		app := symfiletest.Webcil{PE: image, Version: version}.Bytes()
		rep := check(t, file("_framework/App.wasm", app), file("App.pdb", pdb.Bytes()))
		if got := slices.Concat(codes(rep, 0), codes(rep, 1)); rep.Verdict != catalog.Good || !slices.Equal(got, []string{"info PE-ABSPATH"}) {
			t.Errorf("version %d: verdict %s, findings %v; want it good", version, rep.Verdict, rep.Files)
		}
		fr := rep.Files[0]
		if len(fr.Keys) > 0 || len(fr.IDs) != 1 || fr.IDs[0].DebugID != guid.String()+"1" || fr.Kind != catalog.KindWasm {
			t.Errorf("version %d: %+v, want no key and the id of the PDB", version, fr)
		}
		for name, tt := range map[string]struct {
			in, pdb []byte
			want    string
		}{
			"PDB of another build": {app, other.Bytes(), "error PE-PDB-MISMATCH"},
			"no PDB":               {app, goodPE.Bytes(), "info PE-PDB-MISSING"}, // the assembly has no methods
			"PDB inside":           {symfiletest.Webcil{PE: embedded, Version: version}.Bytes(), goodPE.Bytes(), "info PE-ABSPATH"},
			"metadata":             {symfiletest.Webcil{PE: image, Version: version}.Damaged("BSJB"), pdb.Bytes(), "error PE-CLR"},
			"sections":             {symfiletest.Webcil{PE: image, Version: version}.Damaged("\x02\x00\x00\x00"), pdb.Bytes(), "error WASM-HDR"},
		} {
			name2 := "App.pdb"
			if name == "no PDB" || name == "PDB inside" {
				name2 = "other.exe"
			}
			if got := codes(check(t, file("App.wasm", tt.in), file(name2, tt.pdb)), 0); !slices.Contains(got, tt.want) {
				t.Errorf("version %d, %s: findings %v, want %s", version, name, got, tt.want)
			}
		}
	}
}

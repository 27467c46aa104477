package validate_test

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
)

// TestUnserved: a file without an id fails a package only if nothing else in it can be served, or
// if the policy denies the code.
func TestUnserved(t *testing.T) {
	elf := parserData(t, "elf", "tiny.so")
	noID := withoutBuildID(elf)
	zeroPDB := goodPDB
	zeroPDB.GUID = [16]byte{}
	split := parserData(t, "elf", "split5.so") // without its .dwo
	split = withoutBuildID(split)
	served := file("good.exe", symfiletest.PE{Timestamp: 7}.Bytes())
	for _, tt := range []struct {
		name    string
		files   []validate.File
		policy  catalog.Policy
		verdict catalog.Verdict
		want    string // about the first file
	}{
		{"beside a program", []validate.File{file("vendor.so", noID), served}, catalog.Policy{}, catalog.Good, "warning ELF-NOID"},
		{"alone", []validate.File{file("vendor.so", noID)}, catalog.Policy{}, catalog.Failed, "error ELF-NOID"},
		{"alone and allowed", []validate.File{file("vendor.so", noID)}, catalog.Policy{Allow: []string{"ELF-NOID"}}, catalog.Failed, "error ELF-NOID"},
		{"denied", []validate.File{file("vendor.so", noID), served}, catalog.Policy{Deny: []string{"ELF-NOID"}}, catalog.Failed, "error ELF-NOID"},
		{"a PDB", []validate.File{file("vendor.pdb", zeroPDB.Bytes()), served}, catalog.Policy{}, catalog.Good, "warning PDB-GUID0"},
		{"lacks its .dwo, too", []validate.File{file("vendor.so", split), served}, catalog.Policy{}, catalog.Good, "warning ELF-DWO"},
		{"an empty program", []validate.File{file("test.exe", nil), served}, catalog.Policy{}, catalog.Good, "warning GEN-EMPTY"},
		{"an empty program alone", []validate.File{file("test.exe", nil)}, catalog.Policy{}, catalog.Failed, "error GEN-EMPTY"},
		{"an empty PDB", []validate.File{file("good.pdb", nil), served}, catalog.Policy{}, catalog.Failed, "error GEN-EMPTY"},
		{"an index alone", []validate.File{file("symbol_index.json", []byte("[]"))}, catalog.Policy{}, catalog.Failed, "error GEN-INDEX"},
		{"cut off", []validate.File{file("vendor.so", noID[:len(noID)/2]), served}, catalog.Policy{}, catalog.Failed, "error ELF-TRUNC"},
	} {
		for i := range tt.files {
			tt.files[i].No = i
		}
		rep, err := validatePackage(t.Context(), tt.files, validate.Options{Policy: tt.policy})
		if err != nil {
			t.Fatal(err)
		}
		if got := codes(rep, 0); rep.Verdict != tt.verdict || !slices.Contains(got, tt.want) {
			t.Errorf("%s: verdict %s, found %v, want %s with %s", tt.name, rep.Verdict, got, tt.verdict, tt.want)
		}
		explained := slices.ContainsFunc(rep.Files[0].Findings, func(f catalog.Finding) bool {
			return strings.Contains(f.Message, "because no file in the package can be served. ")
		})
		if want := len(tt.files) == 1 && validate.NotServed(rep.Files[0].Findings); explained != want {
			t.Errorf("%s: findings %v say why a warning became an error: %t, want %t", tt.name, rep.Files[0].Findings, explained, want)
		}
	}
}

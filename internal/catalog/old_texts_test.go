package catalog

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestLinksReplaceMessage expects that the wording no longer matters once a finding has links.
func TestLinksReplaceMessage(t *testing.T) {
	const other, path = "01JD3Z8QGQ4T6V2W8XN5RAYE7B", "buildid/00112233445566778899/debuginfo"
	old := Finding{Code: CodeAltLink, Message: "a.so: needs " + path + ", which is in package " + other}
	var reworded Finding
	stored, _ := json.Marshal(Finding{Code: CodeAltLink, Message: "see " + other, Links: decodeOldLinks(old)})
	if err := json.Unmarshal(stored, &reworded); err != nil {
		t.Fatal(err)
	}
	for _, f := range []Finding{old, reworded} {
		hidden := f.Hiding(func(id PackageID) bool { return id == other })
		if strings.Contains(fmt.Sprint(hidden), other) || !slices.Equal(hidden.NeededPaths(), []string{path}) {
			t.Errorf("hidden finding = %+v, want the path without the package", hidden)
		}
		if shown := f.Hiding(func(PackageID) bool { return false }); shown != f {
			t.Errorf("shown finding = %+v, want %+v", shown, f)
		}
	}
}

func FuzzOldFinding(f *testing.F) {
	f.Add("a.exe: a.pdb is from shop 1 (package 01JD3Z8QGQ4T6V2W8XN5RAYE7B); needs a.pdb")
	f.Add("a.exe: needs a.pdb 00112233445566778899AABBCCDDEEFF-1, which is not in the package")
	f.Fuzz(func(t *testing.T, message string) {
		hidden := Finding{Code: CodeAltLink, Message: message}.Hiding(func(PackageID) bool { return true })
		if namedPackage().MatchString(hidden.Message) {
			t.Errorf("hidden message = %q, want no package", hidden.Message)
		}
	})
}

package validate_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// The runtime whose debugger support a package holds, by the forms of its ids.
const (
	runtimeID    = "elf-buildid-0123456789abcdef0123456789abcdef01234567"
	runtimeStamp = "5E67AB1C7f000"
)

// answers reports whether file i answers a request.
func answers(t *testing.T, rep validate.Report, i int, path string) bool {
	t.Helper()
	l, err := symid.ParseLookup(path)
	if err != nil {
		t.Fatalf("ParseLookup(%q): %v", path, err)
	}
	return slices.ContainsFunc(rep.Files[i].Keys, func(k catalog.RankedKey) bool {
		return k.Key.Index() == l.Keys[0].Index() || k.Key.Index() == l.Keys[len(l.Keys)-1].Index()
	})
}

func TestIndexGivesKeys(t *testing.T) {
	dac, dll := parserData(t, "elf", "tiny.so"), goodPE.Bytes()
	index := "\xef\xbb\xbf[" +
		`{"clientKey":"libmscordaccore.so/` + runtimeID + `/libmscordaccore.so","blobPath":"lib/libmscordaccore.so"},` +
		`{"clientKey":"libmscordaccore.so/elf-buildid-coreclr-` + runtimeID[12:] + `/libmscordaccore.so","blobPath":".\\lib\\libmscordaccore.so"},` +
		`{"clientKey":"libmscordaccore.so/elf-buildid-` + tinyID + `/libmscordaccore.so","blobPath":"lib/libmscordaccore.so"},` +
		`{"clientKey":"mscordaccore.dll/` + runtimeStamp + `/mscordaccore.dll","blobPath":"LIB/mscordaccore.dll"}]`
	rep := check(t, file("a.nupkg/symbol_index.json", []byte(index)), file("a.nupkg/lib/libmscordaccore.so", dac),
		file("a.nupkg/lib/mscordaccore.dll", dll), file("b.nupkg/lib/libmscordaccore.so", dac))
	if errs := slices.DeleteFunc(codes(rep, 0), func(c string) bool { return !strings.HasPrefix(c, "error") }); len(errs) > 0 || rep.Verdict != catalog.Good {
		t.Errorf("verdict %s, index: %v", rep.Verdict, rep.Files[0].Findings)
	}
	for path, want := range map[string]int{
		"libmscordaccore.so/" + runtimeID + "/libmscordaccore.so":                          1,
		"libmscordaccore.so/elf-buildid-coreclr-" + runtimeID[12:] + "/libmscordaccore.so": 1,
		"MSCORDACCORE.DLL/" + strings.ToLower(runtimeStamp) + "/mscordaccore.dll":          2,
	} {
		for i := range rep.Files {
			if got := answers(t, rep, i, path); got != (i == want) {
				t.Errorf("file %d answers %s: %t, want %t", i, path, got, i == want)
			}
		}
	}
	own := symid.StoreKey("libmscordaccore.so", "elf-buildid-"+tinyID).Index()
	if slices.ContainsFunc(rep.Files[1].Keys, func(k catalog.RankedKey) bool { return k.Key.Index() == own }) {
		t.Errorf("the file's own id was assigned once more: %v", paths(rep, 1))
	}
}

func TestIndexFindings(t *testing.T) {
	dll := goodPE.Bytes()
	const key = `"clientKey":"a.dll/` + runtimeStamp + `/a.dll"`
	own := func(path string) string {
		return `[{"clientKey":"` + path + `","blobPath":"a.dll"}]`
	}
	for _, tt := range []struct{ index, want string }{
		{`[]`, ""},
		{`[{` + key + `,"blobPath":"a.dll"}]`, ""},
		{`{"a":1}`, "error GEN-INDEX"},
		{`[{` + key, "error GEN-INDEX"},
		{`[{` + key + `}]`, "warning GEN-INDEX"},
		{`[{` + key + `,"blobPath":"../a.dll"}]`, "warning GEN-INDEX"},
		{`[{` + key + `,"blobPath":"/a.dll"}]`, "warning GEN-INDEX"},
		{`[{` + key + `,"blobPath":"missing.dll"}]`, "warning GEN-INDEX"},
		{own("a.dll/b.dll"), "warning GEN-INDEX"},
		{own("a.dll/" + runtimeStamp + "/b.dll"), "warning GEN-INDEX"},
		{own("../" + runtimeStamp + "/.."), "warning GEN-INDEX"},
		{own("a.dll/what else/a.dll"), "warning GEN-INDEX"},
		{own("a.dll/unheard-of/a.dll"), "warning GEN-INDEX"},
		{own("buildid/" + tinyID + "/debuginfo"), "warning GEN-INDEX"},
		{own("a.dll/" + runtimeStamp + "/a.dl_"), ""},
		{own("a./a.dll/" + runtimeStamp + "/a.dll"), ""},
	} {
		rep := check(t, file("x/symbol_index.json", []byte(tt.index)), file("x/a.dll", dll))
		if got := strings.Join(codes(rep, 0), ", "); got != tt.want {
			t.Errorf("index %s: found %q, want %q", tt.index, got, tt.want)
		}
		if good := !strings.HasPrefix(tt.want, "error"); good != (rep.Verdict == catalog.Good) {
			t.Errorf("index %s: verdict %s", tt.index, rep.Verdict)
		}
	}
}

// TestIndexForms assigns paths that are not name/id/name, and names a compressed file.
func TestIndexForms(t *testing.T) {
	for _, requested := range []string{"a.dll/" + runtimeStamp + "/a.dll", "a.dll/" + runtimeStamp + "/a.dl_", "a./a.dll/" + runtimeStamp + "/a.dll",
		"a.pdb/" + strings.ToLower(guid.String()) + "1/msfz0/a.pdb"} {
		for _, dll := range []string{"a.dll", "a.dl_/a.dll"} {
			index := `[{"clientKey":"` + requested + `","blobPath":"` + strings.Split(dll, "/")[0] + `"}]`
			rep := check(t, file("symbol_index.json", []byte(index)), file(dll, goodPE.Bytes()))
			if !answers(t, rep, 1, requested) || len(codes(rep, 0)) > 0 {
				t.Errorf("index %s: %s has the keys %v, findings %v", index, dll, paths(rep, 1), codes(rep, 0))
			}
		}
	}
}

// TestIndexBounds: what the catalog would refuse is a finding, not a package that never gets
// its verdict.
func TestIndexBounds(t *testing.T) {
	entries := []string{`{"clientKey":"` + strings.Repeat("a", 20_000) + `","blobPath":"a.dll"}`}
	for i := range catalog.MaxFileKeys {
		entries = append(entries, fmt.Sprintf(`{"clientKey":"a.dll/%08X1000/a.dll","blobPath":"a.dll"}`, i+1))
	}
	rep := check(t, file("symbol_index.json", []byte("["+strings.Join(entries, ",")+"]")), file("a.dll", goodPE.Bytes()))
	found := rep.Files[0].Findings // the file has a key of its own
	if len(found) != 2 || len(found[0].Message) > 5000 || !strings.Contains(found[1].Message, "the limit is 256") {
		t.Errorf("%d findings, %.200v; want one on a long key, cut short, and one on a key too many", len(found), found)
	}
	if n := len(rep.Files[1].Keys); n != catalog.MaxFileKeys {
		t.Errorf("%d keys, want %d", n, catalog.MaxFileKeys)
	}
}

// An index cannot give away what a file of the package is by its own id.
func TestIndexRespectsOwnIDs(t *testing.T) {
	const owned = "elf-buildid-" + tinyID
	elf, dll := parserData(t, "elf", "tiny.so"), goodPE.Bytes()
	for name, want := range map[string]string{"tiny.so": "warning GEN-INDEX", "apphost": ""} {
		index := `[{"clientKey":"` + name + "/" + owned + "/" + name + `","blobPath":"a.dll"}]`
		rep := check(t, file("symbol_index.json", []byte(index)), file("tiny.so", elf), file("a.dll", dll))
		if got := strings.Join(codes(rep, 0), ", "); got != want {
			t.Errorf("key of %s under the id of tiny.so: found %q, want %q", name, got, want)
		}
	}
}

// One key for two contents is a conflict, whoever assigns it.
func TestIndexConflict(t *testing.T) {
	a, b := goodPE.Bytes(), parserData(t, "elf", "tiny.so")
	const entry = `{"clientKey":"a.dll/` + runtimeStamp + `/a.dll","blobPath":`
	rep := check(t, file("symbol_index.json", []byte(`[`+entry+`"a.dll"},`+entry+`"b"}]`)), file("a.dll", a), file("b", b))
	if !hasCode(rep, 2, catalog.Error, "GEN-CONFLICT") {
		t.Errorf("findings %v, want a conflict", rep.Files[2].Findings)
	}
}

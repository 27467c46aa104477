package validate_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

var other = symid.GUID{1, 2, 3}

func pdbOf(g symid.GUID, age uint32) []byte {
	p := goodPDB
	p.GUID, p.Age = g, age
	return p.Bytes()
}

func peOf(records ...symfiletest.CodeView) []byte {
	return symfiletest.PE{Timestamp: 1, Records: records}.Bytes()
}

func TestPEPairs(t *testing.T) {
	rsds := symfiletest.CodeView{GUID: guid, Age: 1, Path: "app.pdb"}
	portable := symfiletest.CodeView{GUID: guid, Age: 1, Path: "app.pdb", Portable: true, Stamp: 7}
	ppdb := symfiletest.PortablePDB{GUID: guid, Stamp: 7, Methods: 1, SourceLink: true}
	il := ppdb
	il.GUID = other
	wrongStamp := ppdb
	wrongStamp.Stamp = 8
	compiled := symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{portable}, Checksum: ppdb.Checksum()}
	changed := ppdb.Bytes()
	changed[len(changed)-1] ^= 1
	embedded := symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{portable}, Embedded: ppdb.Bytes()}
	for _, tt := range []struct {
		name  string
		files []validate.File
		want  []string // findings of each file
	}{
		{"pair", []validate.File{file("app.exe", peOf(rsds)), file("app.pdb", pdbOf(guid, 1))}, []string{"", ""}},
		{"pair in other folders and case", []validate.File{file("a/app.exe", peOf(rsds)), file("b/APP.PDB", pdbOf(guid, 1))}, []string{"", ""}},
		{"image alone", []validate.File{file("app.exe", peOf(rsds))}, []string{"warning PE-PDB-MISSING"}},
		{"PDB alone", []validate.File{file("app.pdb", pdbOf(guid, 1))}, []string{"warning PDB-ORPHAN"}},
		{"other GUID", []validate.File{file("app.exe", peOf(rsds)), file("app.pdb", pdbOf(other, 1))}, []string{"error PE-PDB-MISMATCH", ""}},
		{"other age", []validate.File{file("app.exe", peOf(rsds)), file("app.pdb", pdbOf(guid, 2))}, []string{"error PE-PDB-MISMATCH", ""}},
		{"two builds, one PDB each", []validate.File{
			file("x/app.exe", peOf(rsds)), file("x/app.pdb", pdbOf(guid, 1)),
			file("y/app.exe", symfiletest.PE{Timestamp: 2, Records: []symfiletest.CodeView{{GUID: other, Age: 1, Path: "app.pdb"}}}.Bytes()), file("y/app.pdb", pdbOf(other, 1)),
		}, []string{"", "", "", ""}},
		{"two builds, one PDB", []validate.File{
			file("x/app.exe", peOf(rsds)), file("x/app.pdb", pdbOf(guid, 1)),
			file("y/app.exe", symfiletest.PE{Timestamp: 2, Records: []symfiletest.CodeView{{GUID: other, Age: 1, Path: "app.pdb"}}}.Bytes()),
		}, []string{"", "", "warning PE-PDB-MISSING"}},
		{"damaged PDB", []validate.File{file("app.exe", peOf(rsds)), file("app.pdb", pdbOf(guid, 1)[:5000])}, []string{"", "error PDB-TRUNC"}},
		{"portable", []validate.File{file("app.dll", peOf(portable)), file("app.pdb", ppdb.Bytes())}, []string{"", ""}},
		{"portable, other stamp", []validate.File{file("app.dll", peOf(portable)), file("app.pdb", wrongStamp.Bytes())}, []string{"error PE-PDB-MISMATCH", ""}},
		{"portable wanted, Windows PDB there", []validate.File{file("app.dll", peOf(portable)), file("app.pdb", pdbOf(guid, 1))}, []string{"error PE-PDB-MISMATCH", ""}},
		{"portable, checksum", []validate.File{file("app.dll", compiled.Bytes()), file("app.pdb", ppdb.Bytes())}, []string{"", ""}},
		{"portable, changed", []validate.File{file("app.dll", compiled.Bytes()), file("app.pdb", changed)}, []string{"", "error PPDB-CHECKSUM"}},
		{"ready to run: two records", []validate.File{
			file("app.dll", peOf(symfiletest.CodeView{GUID: guid, Age: 1, Path: "app.ni.pdb"}, symfiletest.CodeView{GUID: other, Age: 1, Path: "app.pdb", Portable: true, Stamp: 7})),
			file("app.ni.pdb", pdbOf(guid, 1)), file("app.pdb", il.Bytes()),
		}, []string{"", "", ""}},
		{"ready to run: only the PDB of the compiler", []validate.File{
			file("app.dll", peOf(symfiletest.CodeView{GUID: guid, Age: 1, Path: "app.ni.pdb"}, symfiletest.CodeView{GUID: other, Age: 1, Path: "app.pdb", Portable: true, Stamp: 7})),
			file("app.pdb", il.Bytes()),
		}, []string{"info PE-PDB-MISSING", ""}},
		{"embedded", []validate.File{file("app.dll", embedded.Bytes())}, []string{""}},
		{"VC6", []validate.File{
			file("old.exe", peOf(symfiletest.CodeView{NB10: true, Stamp: 5, Age: 2, Path: "old.pdb"})), file("old.pdb", symfiletest.PDB2()),
		}, []string{"warning PE-NB10", "warning PDB-V2"}},
	} {
		rep := check(t, tt.files...)
		for i, want := range tt.want {
			if got := strings.Join(codes(rep, i), ","); got != want {
				t.Errorf("%s: findings of %s = %q, want %q", tt.name, tt.files[i].Path, got, want)
			}
		}
	}
}

// Debuggers ask by the name the image records.
func TestAliasKey(t *testing.T) {
	image := file("app.exe", peOf(symfiletest.CodeView{GUID: guid, Age: 1, Path: `C:\obj\app-release.pdb`}))
	rep := check(t, image, file("app.pdb", pdbOf(guid, 1)))
	want := []string{"app.pdb/" + guid.String() + "1/app.pdb", "app-release.pdb/" + guid.String() + "1/app-release.pdb"}
	if got := paths(rep, 1); !slices.Equal(got, want) || rep.Files[1].Keys[1].Rank != validate.RankFull {
		t.Errorf("keys = %v, want %v of full rank", got, want)
	}
	if got := codes(rep, 1); len(got) > 0 {
		t.Errorf("findings of the PDB = %v, want none", got)
	}
	// A record that names no acceptable file gives no key.
	rep = check(t, file("app.exe", peOf(symfiletest.CodeView{GUID: guid, Age: 1, Path: "..:"})), file("app.pdb", pdbOf(guid, 1)))
	if got := paths(rep, 1); len(got) != 1 {
		t.Errorf("keys = %v, want only its own", got)
	}
}

// withDebugLink returns an image with a link to target, as objcopy adds it.
func withDebugLink(target []byte, records ...symfiletest.CodeView) []byte {
	b := withSymbols(symfiletest.PE{Timestamp: 1, TextName: "/4", Records: records}.Bytes(), 0)
	link := binary.LittleEndian.AppendUint32([]byte("app.debug\x00\x00\x00"), crc32.ChecksumIEEE(target))
	copy(b[symfiletest.PETextOff:], link)
	return append(b[:len(b)-len("\x0a\x00\x00\x00.text\x00")], "\x13\x00\x00\x00.gnu_debuglink\x00"...)
}

// LLDB asks for a split debug file of mingw by the record of the image or, without one, by
// the checksum in its link. Two builds of one name are no conflict.
func TestSplitPEKeys(t *testing.T) {
	a, b := symfiletest.PE{Timestamp: 3}.Bytes(), symfiletest.PE{Timestamp: 4}.Bytes()
	rep := check(t,
		file("x/app.exe", withDebugLink(a, symfiletest.CodeView{GUID: guid, Age: 1})), file("x/app.debug", a),
		file("y/APP.exe", withDebugLink(b)), file("y/APP.debug", b))
	sum := binary.LittleEndian.AppendUint32(nil, crc32.ChecksumIEEE(b))
	for i, want := range map[int]string{
		1: "buildid/" + strings.ToLower(guid.String()) + "00000001/debuginfo",
		3: fmt.Sprintf("buildid/%x/debuginfo", sum),
	} {
		if got := paths(rep, i); len(rep.Files[i].Keys) != 2 || !slices.Contains(got, want) {
			t.Errorf("keys of file %d = %v, want its own and %s", i, got, want)
		}
	}
}

// TestSplitPE has a stripped image beside the file that its debug link names.
func TestSplitPE(t *testing.T) {
	for want, debug := range map[bool][]byte{false: parserData(t, "pe", "mingw.dll"), true: symfiletest.PE{Timestamp: 3}.Bytes()} {
		rep := check(t, file("app.exe", withDebugLink(debug)), file("app.debug", debug))
		if (len(codes(rep, 0)) > 0) != want {
			t.Errorf("found %v, want a finding: %t", codes(rep, 0), want)
		}
	}
}

// strongNamed returns a managed image with room for a strong name in its code, as compilers leave it.
func strongNamed(name []byte) []byte {
	b := symfiletest.PE{ILOnly: true, Timestamp: 7}.Bytes()
	clr := bytes.Index(b, []byte("BSJB")) - 72
	binary.LittleEndian.PutUint32(b[clr+32:], 0x1010)
	binary.LittleEndian.PutUint32(b[clr+36:], 16)
	copy(b[symfiletest.PETextOff+0x10:], name)
	return b
}

// TestTwins has files of one key between which only signing or source indexing lies: the first one
// is served, unless the sources would be lost.
func TestTwins(t *testing.T) {
	signed := goodPE
	signed.Certificate, signed.CheckSum = make([]byte, 64), 0x1234
	resigned := signed
	resigned.Certificate = bytes.Repeat([]byte{1}, 128)
	patched := signed.Bytes()
	patched[symfiletest.PETextOff] = 0x90
	versioned := edited(goodPE.Bytes(), len(goodPE.Bytes())-1, 1) // in .rdata
	relinked := goodPE
	relinked.Records = []symfiletest.CodeView{{GUID: guid, Age: 2, Path: "app.pdb"}}
	unnamed := strongNamed(nil)
	named := strongNamed([]byte("name"))
	indexed := goodPDB
	indexed.Named, indexed.InfoAge = []string{"srcsrv"}, 2
	again := indexed
	again.InfoAge = 3
	other := indexed
	other.Modules = []symfiletest.Module{{Name: "b.obj", Symbols: 64, Lines: true}}
	for _, tt := range []struct {
		name, file string
		a, b       []byte
		want, hint string
	}{
		{"signed", "app.exe", goodPE.Bytes(), signed.Bytes(), "GEN-DUP", "one of them is signed, so push only the signed file"},
		{"signed first", "app.exe", signed.Bytes(), goodPE.Bytes(), "GEN-DUP", "one of them is signed"},
		{"signed twice", "app.exe", signed.Bytes(), resigned.Bytes(), "GEN-DUP", "app.exe"},
		{"other version resource", "app.exe", goodPE.Bytes(), append(versioned, "appended"...), "GEN-DUP", "app.exe"},
		{"same code with another PDB", "app.exe", goodPE.Bytes(), relinked.Bytes(), "GEN-SAME-ID", "app.exe"},
		{"strong name", "app.dll", unnamed, named, "GEN-DUP", "app.dll"},
		{"signed and patched", "app.exe", goodPE.Bytes(), patched, "GEN-SAME-ID", "app.exe"},
		{"indexed first", "app.pdb", indexed.Bytes(), goodPDB.Bytes(), "GEN-DUP", "app.pdb"},
		{"indexed twice", "app.pdb", indexed.Bytes(), again.Bytes(), "GEN-DUP", "app.pdb"},
		{"indexed later", "app.pdb", goodPDB.Bytes(), indexed.Bytes(), "GEN-DUP", "is a source-indexed copy of"},
		{"indexed and another", "app.pdb", goodPDB.Bytes(), other.Bytes(), "GEN-CONFLICT", ""},
	} {
		rep := check(t, file(tt.file, tt.a), file("x/"+tt.file, tt.b))
		var found []string
		for _, f := range rep.Files[1].Findings {
			if f.Code == "GEN-CONFLICT" || f.Code == "GEN-DUP" || f.Code == "GEN-SAME-ID" {
				found = append(found, string(f.Code)+" "+f.Message)
			}
		}
		if len(found) != 1 || !strings.HasPrefix(found[0], tt.want) || !strings.Contains(found[0], tt.hint) {
			t.Errorf("%s: found %q, want one %s with %q", tt.name, found, tt.want, tt.hint)
		}
	}
}

// TestSignedLater: beside the unsigned image of another package there is no choice any more.
func TestSignedLater(t *testing.T) {
	signed := goodPE
	signed.Certificate = make([]byte, 64)
	first := file("app.exe", goodPE.Bytes())
	first.Stored = true
	if got := codes(check(t, first, file("x/app.exe", signed.Bytes())), 1); !slices.Contains(got, "warning GEN-DUP") {
		t.Errorf("found %v, want GEN-DUP", got)
	}
}

func TestConflicts(t *testing.T) {
	a := pdbOf(guid, 1)
	b := goodPDB
	b.Modules = []symfiletest.Module{{Name: "b.obj", Symbols: 64, Lines: true}}
	public := goodPDB
	public.Flags = 2
	image := func(timestamp uint32, section string) []byte {
		return symfiletest.PE{Timestamp: timestamp, TextName: section}.Bytes()
	}
	for _, tt := range []struct {
		name    string
		files   []validate.File
		verdict catalog.Verdict
		second  string // finding of the second file
	}{
		{"same file twice", []validate.File{file("app.pdb", a), file("copy/app.pdb", a)}, catalog.Good, "info GEN-DUP"},
		{"case only", []validate.File{file("app.pdb", a), file("APP.pdb", a)}, catalog.Good, "warning GEN-CASE"},
		{"case only, beyond ASCII", []validate.File{file("Übung.pdb", a), file("übung.pdb", a)}, catalog.Good, "warning GEN-CASE"},
		{"other content", []validate.File{file("app.pdb", a), file("x/app.pdb", b.Bytes())}, catalog.Failed, "error GEN-CONFLICT"},
		{"other content and case", []validate.File{file("app.pdb", a), file("x/APP.PDB", b.Bytes())}, catalog.Failed, "error GEN-CONFLICT"},
		{"private and public", []validate.File{file("app.pdb", a), file("x/app.pdb", public.Bytes())}, catalog.Good, "warning PDB-STRIPPED"},
		{"other name", []validate.File{file("app.pdb", a), file("app2.pdb", b.Bytes())}, catalog.Good, ""},
		{"images of one second", []validate.File{file("app.exe", image(7, ".one")), file("x/app.exe", image(7, ".two"))}, catalog.Good, "warning GEN-SAME-ID,warning PE-NODEBUG-LINK"},
		{"images without a timestamp", []validate.File{file("app.exe", image(0, ".one")), file("x/app.exe", image(0, ".two"))}, catalog.Good, "warning PE-NODEBUG-LINK,warning PE-TS0,warning PE-TS0"},
	} {
		rep := check(t, tt.files...)
		got := slices.DeleteFunc(codes(rep, 1), func(s string) bool { return s == "warning PDB-ORPHAN" })
		if strings.Join(got, ",") != tt.second || rep.Verdict != tt.verdict {
			t.Errorf("%s: verdict %s, findings of the second %v; want %s, %q", tt.name, rep.Verdict, got, tt.verdict, tt.second)
		}
		// A caller that knows the digests gets the same answer.
		for i := range tt.files {
			r, err := tt.files[i].Open()
			if err != nil {
				t.Fatal(err)
			}
			buf := make([]byte, tt.files[i].Size)
			r.ReadAt(buf, 0)
			tt.files[i].SHA256 = sha256.Sum256(buf)
		}
		if known := check(t, tt.files...); known.Verdict != rep.Verdict || !slices.Equal(codes(known, 1), codes(rep, 1)) {
			t.Errorf("%s with known digests: verdict %s, findings %v", tt.name, known.Verdict, codes(known, 1))
		}
	}
	// Of two kinds, three files: one finding for each that is too many.
	rep := check(t, file("app.pdb", a), file("x/app.pdb", b.Bytes()), file("y/app.pdb", a))
	if !hasCode(rep, 1, catalog.Error, "GEN-CONFLICT") || !hasCode(rep, 2, catalog.Info, "GEN-DUP") || hasCode(rep, 2, catalog.Error, "GEN-CONFLICT") {
		t.Errorf("three files: findings %v and %v", codes(rep, 1), codes(rep, 2))
	}
}

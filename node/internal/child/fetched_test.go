package child

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha1"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/internal/validate"
)

func gzipped(b []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write(b)
	w.Close()
	return out.Bytes()
}

// zipped returns a ZIP with a file, which follows the other files.
func zipped(name string, b []byte, others ...string) []byte {
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, other := range others {
		f, _ := w.Create(other)
		f.Write(make([]byte, 2*len(b)))
	}
	f, _ := w.Create(name)
	f.Write(b)
	w.Close()
	return out.Bytes()
}

func cabinet(t *testing.T, b []byte) []byte {
	t.Helper()
	dir := t.TempDir()
	f := Fetched{Key: symid.PDBKey("other.pdb", symid.DebugID{}), Size: int64(len(b)), Packed: filepath.Join(dir, "packed")}
	if err := f.pack(t.Context(), bytes.NewReader(b)); err != nil {
		t.Fatal(err)
	}
	return readFile(t, f.Packed)
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// runFetched runs the job for the answer to a request in this process, and returns the path of the packed file.
func runFetched(t *testing.T, request string, answer []byte) (string, error) {
	t.Helper()
	l, err := symid.ParseLookup(request)
	if err != nil {
		t.Fatal(err)
	}
	k, _ := upstream.KeyOf(l)
	dir := t.TempDir()
	f := Fetched{Key: k, Path: filepath.Join(dir, "answer"), Size: int64(len(answer)), MaxBytes: 1 << 20, Packed: filepath.Join(dir, "packed")}
	if err := os.WriteFile(f.Path, answer, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = f.run(t.Context())
	return f.Packed, err
}

func TestFetched(t *testing.T) {
	const guid = "0123456789ABCDEF0123456789ABCDEF"
	id, _ := symid.ParseGUID(guid)
	pdb, pdbPath := symfiletest.PDB{GUID: id, Age: 1}.Bytes(), "a.pdb/"+guid+"1/a.pdb"
	pe := symfiletest.PE{Timestamp: 0x5F3A1B2C}.Bytes()
	sym, symPath := []byte("MODULE windows x86 "+guid+"1 renamed.pdb\nPUBLIC 10 0 main\n"), "a.pdb/"+guid+"1/a.sym"
	page, source := []byte("\xef\xbb\xbf\n<!DOCTYPE HTML><title>Log in</title>"), []byte("<!-- a view -->\n")
	debug, stripped := readFile(t, "../../../internal/symfile/elf/testdata/tiny.debug"), readFile(t, "../../../internal/symfile/elf/testdata/tiny.stripped")
	tiny, _ := validate.Identify(bytes.NewReader(debug), int64(len(debug)), "tiny.debug")
	build := "buildid/" + tiny.IDs[0].BuildID
	for _, tt := range []struct {
		request string
		answer  []byte
		file    []byte // nil if the answer is refused
		refusal string
	}{
		{pdbPath, pdb, pdb, ""},
		{pdbPath, gzipped(pdb), pdb, ""},
		{pdbPath, gzipped(cabinet(t, pdb)), pdb, ""},
		{pdbPath, zipped("renamed.pdb", pdb), pdb, ""},
		{pdbPath, gzipped(zipped("bin/A.PDB", pdb, "readme.txt", "b.pdb")), pdb, ""},
		{"a.dll/5F3A1B2C3000/a.dll", pe, pe, ""},
		{"mscordaccore.dll/111111118000/mscordaccore.dll", pe, pe, ""},
		{symPath, sym, sym, ""},
		{build + "/debuginfo", debug, debug, ""},
		{build + "/executable", stripped, stripped, ""},
		{build + "/source/a.xaml", source, source, ""},
		{build + "/source/a.html", page, page, ""},
		{fmt.Sprintf("a.cs/sha1-%x/a.cs", sha1.Sum(source)), source, source, ""},

		{pdbPath, zipped("a.pdb", make([]byte, 2<<20)), nil, "cannot decompress"},
		{pdbPath, zipped("folder/", nil), nil, "empty archive"},
		{pdbPath, nil, nil, "empty"},
		{pdbPath, page, nil, "web page"},
		{pdbPath, gzipped(page), nil, "web page"},
		{build + "/source/a.c", page, nil, "web page"},
		{"mscordaccore.dll/111111118000/mscordaccore.dll", []byte(`{"error": 1}`), nil, "not a symbol file"},
		{pdbPath, gzipped(gzipped(gzipped(pdb))), nil, "not a symbol file"},
		{"a.pdb/" + guid + "2/a.pdb", pdb, nil, "contains the file for a.pdb/" + guid + "1"},
		{"a.dll/5F3A1B2C4000/a.dll", pe, nil, "contains the file for"},
		{symPath, pdb, nil, "contains the file for"},
		{build + "/debuginfo", stripped, nil, "contains the file for " + build + "/executable"},
		{"a.cs/sha1-ab/a.cs", source, nil, "SHA-1"},
		{pdbPath, gzipped(make([]byte, 2<<20)), nil, "cannot decompress"},
	} {
		packed, err := runFetched(t, tt.request, tt.answer)
		if tt.file == nil {
			if _, ok := err.(refusal); !ok || !strings.Contains(errmsg.Line(err), tt.refusal) { //nolint:errorlint // the child sends it unwrapped
				t.Errorf("%s with %.20q = %v, want a refusal with %q", tt.request, tt.answer, err, tt.refusal)
			}
			continue
		}
		if err == nil {
			_, err = blobstore.VerifyPath(t.Context(), packed, sha256.Sum256(tt.file))
		}
		if err != nil {
			t.Errorf("%s with %.20q = %v, want the packed file", tt.request, tt.answer, err)
		}
		if bytes.Equal(tt.answer, source) || bytes.Equal(tt.answer, page) {
			continue // nothing shows that a source file is cut
		}
		for _, size := range []int{len(tt.answer) - 1, len(tt.answer) * 2 / 3} {
			if _, err := runFetched(t, tt.request, tt.answer[:size]); err == nil {
				t.Errorf("%s with the first %d of %d bytes of %.20q was accepted", tt.request, size, len(tt.answer), tt.answer)
			}
		}
	}
}

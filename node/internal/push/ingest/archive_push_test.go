package ingest_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/files/container/containertest"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

// spooled lists what unpacking has left in the data directory.
func spooled(n *partstest.Server) []string {
	left, err := filepath.Glob(filepath.Join(n.Blobs.Dir(), "tmp", "symkeep-*"))
	if err != nil {
		n.T.Fatal(err)
	}
	return left
}

// TestArchive: what is in an archive is served as if an agent had pushed it, and the
// files that a symbol index names under the ids it gives them.
func TestArchive(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		a, b := partstest.Breakpad(71, 200), partstest.Breakpad(72, 1<<20+1)
		dac, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/tiny.so"))
		if err != nil {
			t.Fatal(err)
		}
		const runtime = "/libmscordaccore.so/elf-buildid-00112233445566778899aabbccddeeff00112233/libmscordaccore.so"
		index := `[{"clientKey":"` + runtime[1:] + `","blobPath":"libmscordaccore.so"}]`
		inner := partstest.ArchiveOf(t, partstest.File{Path: "symbol_index.json", Bytes: []byte(index)}, partstest.File{Path: "libmscordaccore.so", Bytes: dac})
		pdb := symfiletest.PortablePDB{GUID: symid.GUID{7, 3}, Stamp: 7, Methods: 1, SourceLink: true}
		image := symfiletest.PE{Timestamp: 0x6553f100, ILOnly: true, Embedded: pdb.Bytes(), Checksum: pdb.Checksum(),
			Records: []symfiletest.CodeView{{GUID: pdb.GUID, Age: 1, Path: "App.pdb", Portable: true, Stamp: 7}}}
		archive := partstest.ArchiveOf(t, partstest.File{Path: "sym/" + a.Path, Bytes: a.Bytes}, partstest.File{Path: "README", Bytes: []byte("read me")}, partstest.File{Path: "runtime.nupkg", Bytes: inner}, partstest.File{Path: "sym/" + b.Path, Bytes: b.Bytes},
			partstest.File{Path: "App.dll", Bytes: image.Bytes()})
		id := n.Open("archive", a)
		if err := n.Upload(id, a); err != nil {
			t.Fatal(err)
		}
		for _, again := range []string{"first", "second"} {
			r, err := n.PutArchive(id, "app.zip", archive)
			if err != nil || r.Files != 7 || r.Added != 6 || r.Ignored != 1 || len(r.Members) != 7 || r.Members[2].Path != "app.zip/runtime.nupkg/symbol_index.json" {
				t.Fatalf("%s PUT = %+v, %v; want 7 files, 6 of them of the archive", again, r, err)
			}
		}
		_, err = n.PutArchive(id, "app.zip", partstest.ArchiveOf(t, partstest.File{Path: "sym/" + a.Path, Bytes: b.Bytes}))
		if partstest.WantError(t, "PUT of another file under a path", err, catalog.ErrInvalid); err != nil && strings.Contains(errmsg.Line(err), "again") {
			t.Errorf("PUT of another file under a path = %v, want no advice to send it again", err)
		}
		if r, err := n.API.Commit(t.Context(), id, api.CommitRequest{Files: 7}); err != nil || len(r.Lacking) > 0 {
			t.Fatalf("Commit = %+v, %v", r, err)
		}
		if st := n.Await(id); st.State != catalog.StateGood {
			files, _ := n.API.Files(t.Context(), id, -1)
			t.Fatalf("package is %s: %+v", st.State, files)
		}
		n.Serves(a)
		n.Serves(b)
		if status, body := n.Get(runtime); status != http.StatusOK || !bytes.Equal(body, dac) {
			t.Errorf("GET %s = %d with %d bytes, want 200 with %d", runtime, status, len(body), len(dac))
		}
		inside := "/App.pdb/" + pdb.GUID.String() + "FFFFFFFF/App.pdb"
		if status, body := n.Get(inside); status != http.StatusOK || !bytes.Equal(body, pdb.Bytes()) {
			t.Errorf("GET %s = %d with %d bytes, want 200 with the %d that App.dll carries", inside, status, len(body), len(pdb.Bytes()))
		}
		if left := spooled(n); len(left) > 0 {
			t.Errorf("unpacked files are left: %v", left)
		}
	})
}

// TestArchiveRefused: an archive that cannot be taken changes nothing, and the
// answer says why.
func TestArchiveRefused(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		f := partstest.Breakpad(73, 500)
		good := partstest.ArchiveOf(t, f)
		id := n.Open("archive refused", f)
		for name, tt := range map[string]struct {
			body []byte
			text string
		}{
			"cut.zip":    {good[:len(good)-8], container.ErrDamaged.Error()},
			"bomb.zip":   {containertest.Swelling("a.sym", make([]byte, 1<<20), 80), "the limit is 200"},
			"slip.zip":   {partstest.ArchiveOf(t, f, partstest.File{Path: "../../x.sym", Bytes: f.Bytes}), "only of dots"},
			"hollow.zip": {partstest.ArchiveOf(t, f, partstest.File{Path: "b.pdb", Bytes: nil}), `"hollow.zip/b.pdb" is empty`},
			"a.7z":       {append([]byte("7z\xbc\xaf\x27\x1c"), make([]byte, 50)...), "archive may be incomplete"},
			"plain.sym":  {f.Bytes, "unknown archive format"},
		} {
			_, err := n.PutArchive(id, name, tt.body)
			partstest.WantError(t, "PUT "+name, err, catalog.ErrInvalid)
			if err != nil && !strings.Contains(errmsg.Line(err), tt.text) {
				t.Errorf("PUT %s = %v, want a text with %q", name, err, tt.text)
			}
		}
		r, err := n.PutArchive(id, "docs.zip", partstest.ArchiveOf(t, partstest.File{Path: "README", Bytes: []byte("text")}, partstest.File{Path: "a.exe", Bytes: nil}))
		if err != nil || r.Added != 0 || r.Ignored != 2 || r.Files != 1 {
			t.Errorf("PUT of an archive without a symbol file = %+v, %v, want two ignored members", r, err)
		}
		empty := n.Open("archive of nothing")
		_, err = n.API.Commit(t.Context(), empty, api.CommitRequest{})
		if partstest.WantError(t, "commit without a file", err, catalog.ErrConflict); err != nil && !strings.Contains(err.Error(), "nothing to commit") {
			t.Errorf("commit without a file = %v, want a text that says so", err)
		}
		_, err = n.PutArchive("01ARZ3NDEKTSV4RRFFQ69G5FAV", "a.zip", good)
		partstest.WantError(t, "PUT to an unknown package", err, catalog.ErrNotFound)
		broken := io.MultiReader(bytes.NewReader(good[:100]), iotest.ErrReader(errors.New("cut")))
		_, err = n.Ingester.AddArchive(t.Context(), upload.Archive{Package: id, Name: "a.zip", Size: int64(len(good))}, broken)
		partstest.WantError(t, "a body that breaks off", err, catalog.ErrUnavailable)
		if files, err := n.API.Files(t.Context(), id, -1); err != nil || len(files.Files) != 1 {
			t.Errorf("package has %d files, %v; want the one it was opened with", len(files.Files), err)
		}
		if left := spooled(n); len(left) > 0 {
			t.Errorf("unpacked files are left: %v", left)
		}
		n.Commit(id, f)
		_, err = n.PutArchive(id, "a.zip", good)
		partstest.WantError(t, "PUT to a committed package", err, catalog.ErrConflict)
	})
}

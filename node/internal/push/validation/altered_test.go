package validation_test

import (
	"bytes"
	goelf "debug/elf"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/validate"
	"symkeep/node/nodetest/partstest"
)

// TestAlteredAfterLink expects that a package may have a program that another package has, too, but that was changed after
// the link. The first program is still served. A program with other code and the same id fails.
func TestAlteredAfterLink(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		linked, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/tiny.so"))
		if err != nil {
			t.Fatal(err)
		}
		f, err := goelf.NewFile(bytes.NewReader(linked))
		if err != nil {
			t.Fatal(err)
		}
		text := f.Section(".text").Offset
		variant := func(more int, flip byte) partstest.File {
			b := append(bytes.Clone(linked), make([]byte, validate.MinRemembered+more)...)
			b[text] ^= flip
			return partstest.File{Path: "bin/tiny.so", Bytes: b}
		}
		first := n.Push("linked", variant(0, 0))
		files, err := n.FSM.Files(first, -1, 1)
		if err != nil || len(files) != 1 || len(files[0].Keys) == 0 {
			t.Fatalf("Files = %+v, %v, want one with keys", files, err)
		}
		served := func() catalog.Candidate {
			t.Helper()
			i := slices.IndexFunc(files[0].Keys, func(k symid.Key) bool { return k.Artifact == symid.Executable })
			found, err := n.FSM.Lookup(files[0].Keys[i].Index())
			if err != nil || len(found) == 0 {
				t.Fatalf("Lookup = %v, %v", found, err)
			}
			return found[0]
		}
		for i, key := range []string{"installed", "signed", "installed again"} {
			c := variant(1+i%2, 0)
			id := n.Open(key, c)
			n.Commit(id, c)
			st := n.Await(id)
			files, err := n.FSM.Files(id, -1, 1)
			if err != nil || st.State != catalog.StateGood || len(files[0].Findings) != 1 || !strings.Contains(files[0].Findings[0].Message, "package "+string(first)+"/tiny.so") {
				t.Errorf("%s: %s, %+v, %v, want good, and a finding that names package %s", key, st.State, files, err, first)
			}
			if got := served(); got.Package != first {
				t.Errorf("%s: served from %s, want %s", key, got.Package, first)
			}
		}
		for i, more := range []int{7, 7, 9} { // two variants in one package, then the same variants again, then one variant with another change
			pair := []partstest.File{{Path: "a/tiny.so", Bytes: variant(more, 0).Bytes}, {Path: "b/tiny.so", Bytes: variant(0, 0).Bytes}}
			id := n.Open(fmt.Sprint("pair ", i), pair...)
			n.Commit(id, pair...)
			if st := n.Await(id); st.State != catalog.StateGood {
				files, _ := n.FSM.Files(id, -1, 2)
				t.Errorf("pair %d is %s, want good: %+v", i, st.State, files)
			}
		}
		for i, flip := range []string{"a", "b", "b"} { // the same with images that have no timestamp
			pair := []partstest.File{{Path: "a/two.exe", Bytes: symfiletest.PE{TextName: ".text"}.Bytes()}, {Path: "b/two.exe", Bytes: symfiletest.PE{TextName: "." + flip}.Bytes()}}
			id := n.Open(fmt.Sprint("images ", i), pair...)
			n.Commit(id, pair...)
			if st := n.Await(id); st.State != catalog.StateGood {
				t.Errorf("images %d are %s, want good", i, st.State)
			}
		}
		other := variant(0, 1)
		id := n.Open("other code", other)
		n.Commit(id, other)
		if st := n.Await(id); st.State != catalog.StateFailed {
			t.Errorf("other code under the same id: %s, want failed", st.State)
		}
		for i := range 12 { // Go's linker sets no timestamp; there are ranks for ten others
			image := symfiletest.PE{TextName: fmt.Sprint(".", i)}.Bytes()
			pair := []partstest.File{{Path: "bin/cli.exe", Bytes: image}, {Path: "dist/cli.exe", Bytes: image}}
			id := n.Open(fmt.Sprint("build ", i), pair...)
			n.Commit(id, pair...)
			st := n.Await(id)
			files, err := n.FSM.Files(id, -1, 1)
			if err != nil || st.State != catalog.StateGood {
				t.Errorf("build %d: %s, %+v, %v, want good", i, st.State, files, err)
			}
			if len(files[0].Keys) == 0 { // the file needs a key, so that it can be served when the other packages are deleted
				t.Errorf("build %d has no key", i)
			}
			if lowered := slices.ContainsFunc(files[0].Findings, func(f catalog.Finding) bool { return strings.Contains(f.Message, "/cli.exe also has timestamp 0") }); lowered != (i > 0) {
				t.Errorf("build %d: findings %+v, want one about the same id on each but the first", i, files[0].Findings)
			}
		}
	})
}

// TestOldPDB expects that the finding about a PDB of another build names the version that has pushed it.
func TestOldPDB(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		old := partstest.File{Path: "pay.pdb", Bytes: symfiletest.PDB{GUID: symid.GUID{1}, Age: 1}.Bytes()}
		image := partstest.File{Path: "pay.dll", Bytes: symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{{GUID: symid.GUID{2}, Age: 1, Path: "pay.pdb"}}}.Bytes()}
		first := n.Await(n.Push("old", old))
		id := n.Open("new", image, old)
		n.Commit(id, image, old)
		n.Await(id)
		f, err := n.FSM.File(id, 0)
		if text := fmt.Sprint(f.Findings); err != nil || !strings.Contains(text, "pay.pdb is from ") || !strings.Contains(text, first.Product+" "+first.Version+"; ") {
			t.Errorf("findings = %s, %v, want that pay.pdb is from %s %s", text, err, first.Product, first.Version)
		}
	})
}

package node

import (
	"bytes"
	goelf "debug/elf"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/validate"
)

// TestAlteredAfterLink expects that a package may have a program that another package has, too, but that was changed after
// the link. The first program is still served. A program with other code and the same id fails.
func TestAlteredAfterLink(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startClusterWithoutLines(t, 1)[0]
		linked, err := os.ReadFile("../internal/symfile/elf/testdata/tiny.so")
		if err != nil {
			t.Fatal(err)
		}
		f, err := goelf.NewFile(bytes.NewReader(linked))
		if err != nil {
			t.Fatal(err)
		}
		text := f.Section(".text").Offset
		variant := func(more int, flip byte) content {
			b := append(bytes.Clone(linked), make([]byte, validate.MinRemembered+more)...)
			b[text] ^= flip
			return content{"bin/tiny.so", b}
		}
		first := n.push("linked", variant(0, 0))
		files, err := n.fsm.Files(first, -1, 1)
		if err != nil || len(files) != 1 || len(files[0].Keys) == 0 {
			t.Fatalf("Files = %+v, %v, want one with keys", files, err)
		}
		served := func() catalog.Candidate {
			t.Helper()
			i := slices.IndexFunc(files[0].Keys, func(k symid.Key) bool { return k.Artifact == symid.Executable })
			found, err := n.fsm.Lookup(files[0].Keys[i].Index())
			if err != nil || len(found) == 0 {
				t.Fatalf("Lookup = %v, %v", found, err)
			}
			return found[0]
		}
		for i, key := range []string{"installed", "signed", "installed again"} {
			c := variant(1+i%2, 0)
			id := n.open(key, c)
			n.commit(id, c)
			st := n.await(id)
			files, err := n.fsm.Files(id, -1, 1)
			if err != nil || st.State != catalog.StateGood || len(files[0].Findings) != 1 || !strings.Contains(files[0].Findings[0].Message, "package "+string(first)+"/tiny.so") {
				t.Errorf("%s: %s, %+v, %v, want good, and a finding that names package %s", key, st.State, files, err, first)
			}
			if got := served(); got.Package != first {
				t.Errorf("%s: served from %s, want %s", key, got.Package, first)
			}
		}
		for i, more := range []int{7, 7, 9} { // two variants in one package, then the same variants again, then one variant with another change
			pair := []content{{"a/tiny.so", variant(more, 0).bytes}, {"b/tiny.so", variant(0, 0).bytes}}
			id := n.open(fmt.Sprint("pair ", i), pair...)
			n.commit(id, pair...)
			if st := n.await(id); st.State != catalog.StateGood {
				files, _ := n.fsm.Files(id, -1, 2)
				t.Errorf("pair %d is %s, want good: %+v", i, st.State, files)
			}
		}
		for i, flip := range []string{"a", "b", "b"} { // the same with images that have no timestamp
			pair := []content{{"a/two.exe", symfiletest.PE{TextName: ".text"}.Bytes()}, {"b/two.exe", symfiletest.PE{TextName: "." + flip}.Bytes()}}
			id := n.open(fmt.Sprint("images ", i), pair...)
			n.commit(id, pair...)
			if st := n.await(id); st.State != catalog.StateGood {
				t.Errorf("images %d are %s, want good", i, st.State)
			}
		}
		other := variant(0, 1)
		id := n.open("other code", other)
		n.commit(id, other)
		if st := n.await(id); st.State != catalog.StateFailed {
			t.Errorf("other code under the same id: %s, want failed", st.State)
		}
		for i := range 12 { // Go's linker sets no timestamp; there are ranks for ten others
			image := symfiletest.PE{TextName: fmt.Sprint(".", i)}.Bytes()
			pair := []content{{"bin/cli.exe", image}, {"dist/cli.exe", image}}
			id := n.open(fmt.Sprint("build ", i), pair...)
			n.commit(id, pair...)
			st := n.await(id)
			files, err := n.fsm.Files(id, -1, 1)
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

// TestAlteredAtOnce expects that packages with variants of one program are good, even if several nodes validate them at the
// same time.
func TestAlteredAtOnce(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		awaitHealthy(t, nodes...)
		linked, err := os.ReadFile("../internal/symfile/elf/testdata/tiny.so")
		if err != nil {
			t.Fatal(err)
		}
		var ids []catalog.PackageID
		var variants []content
		for i := range nodes {
			c := content{"bin/tiny.so", append(bytes.Clone(linked), make([]byte, i)...)}
			ids, variants = append(ids, nodes[0].open(fmt.Sprint("variant ", i), c)), append(variants, c)
		}
		var all sync.WaitGroup
		for i, n := range nodes {
			all.Go(func() { n.commit(ids[i], variants[i]) })
		}
		all.Wait()
		for i, id := range ids {
			if st := nodes[0].await(id); st.State != catalog.StateGood {
				t.Errorf("variant %d is %s, want good", i, st.State)
			}
		}
	})
}

// TestOldPDB expects that the finding about a PDB of another build names the version that has pushed it.
func TestOldPDB(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startClusterWithoutLines(t, 1)[0]
		old := content{"pay.pdb", symfiletest.PDB{GUID: symid.GUID{1}, Age: 1}.Bytes()}
		image := content{"pay.dll", symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{{GUID: symid.GUID{2}, Age: 1, Path: "pay.pdb"}}}.Bytes()}
		first := n.await(n.push("old", old))
		id := n.open("new", image, old)
		n.commit(id, image, old)
		n.await(id)
		f, err := n.fsm.File(id, 0)
		if text := fmt.Sprint(f.Findings); err != nil || !strings.Contains(text, "pay.pdb is from ") || !strings.Contains(text, first.Product+" "+first.Version+"; ") {
			t.Errorf("findings = %s, %v, want that pay.pdb is from %s %s", text, err, first.Product, first.Version)
		}
	})
}

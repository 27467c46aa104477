//go:build linux && slow

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/files/symstore"
)

// TestShareAfterKill kills the node that keeps the tree while pushes run, twice,
// and leaves behind what a crash can leave. After the last start the tree has
// exactly the files of the good packages, and one that the node didn't write.
func TestShareAfterKill(t *testing.T) {
	t.Parallel()
	const pushes = 6
	c, keepers := newSharing(t, 1)
	keeper := keepers[0]
	var running []*pushing
	var bytesOf []fixture
	for i := range pushes {
		f := newFixture(t, fmt.Sprintf("share %d", i))
		bytesOf = append(bytesOf, f)
		dir := f.path("good/windows")
		if i%3 == 1 {
			dir = f.path("mismatch")
		}
		running = append(running, startPush(t, urls(c.nodes[0], c.nodes[2]), "share", dir))
		switch i {
		case 2:
			keeper.node.kill()
		case 3:
			keeper.node.start()
		case 4:
			keeper.awaitTree(t, bytesOf[0].ids["PDB_KEY"]) // litter needs a cabinet
			keeper.node.kill()
		}
	}
	want := map[string][]byte{}
	for i, p := range running {
		r := p.wait(t)
		res := lastResult(t, r)
		if failed := i%3 == 1; failed != (res.Verdict == catalog.Failed) || res.Verdict == "" {
			t.Fatalf("push %d: exit %d, verdict %q: %s", i, r.code, res.Verdict, r.stderr)
		}
		if res.Verdict == catalog.Good {
			maps.Copy(want, treeOf(t, bytesOf[i], res))
		}
	}
	if len(want) != 2*(pushes-2) {
		t.Fatalf("good packages have %d files for the tree, want %d", len(want), 2*(pushes-2))
	}
	keeper.litter(t)
	keeper.node.start()
	eventually(t, "the tree has exactly the files of the good packages", func() error {
		got, missing := keeper.tree(t), slices.Collect(maps.Keys(want))
		missing = slices.DeleteFunc(missing, func(p string) bool { return slices.Contains(got, p) })
		if len(missing) > 0 || len(got) != len(want)+1 {
			return fmt.Errorf("%d files, want %d; missing %v", len(got), len(want)+1, missing)
		}
		return nil
	})
	for path, content := range want {
		dir := t.TempDir()
		r := command(t, need(t, "cabextract"), "-q", "-d", dir, filepath.Join(keeper.share, path))
		got, err := os.ReadFile(filepath.Join(dir, strings.Split(path, "/")[0]))
		if r.code != 0 || err != nil || !bytes.Equal(got, content) {
			t.Errorf("%s: cabextract exit %d, %d bytes, %v, want the %d that were pushed", path, r.code, len(got), err, len(content))
		}
	}
	if left, err := os.ReadDir(filepath.Join(keeper.share, ".tmp")); err != nil || len(left) > 0 {
		t.Errorf(".tmp of the tree holds %v, %v, want nothing", left, err)
	}
	if _, err := os.Stat(filepath.Join(keeper.share, "app.exe/0000000A1000")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("empty folder: %v, want it gone", err)
	}
	if _, err := os.Stat(filepath.Join(keeper.share, foreignCabinet)); err != nil {
		t.Errorf("foreign cabinet: %v, want it kept", err)
	}
}

// TestShareRecords deletes a package, kills a node that keeps a tree, and pushes another package meanwhile. Then the records
// in 000Admin are those of the catalog, and the same as those of another node. Each of the nodes stores only some blobs.
func TestShareRecords(t *testing.T) {
	t.Parallel()
	client := need(t, "smbclient")
	c, keepers := newSharing(t, 2, "--replicas", "2")
	port := startSMB(t, keepers[0].share)
	pushed := func(product string) catalog.PackageID {
		code, r := push(t, c.nodes[0].url(), product, newFixture(t, product).path("good/windows"))
		if code != 0 {
			t.Fatalf("push = exit %d, want 0: %+v", code, r)
		}
		return r.Package
	}
	ids := []catalog.PackageID{pushed("first"), pushed("second"), pushed("third")}
	wantTransactions(t, keepers, "first", "second", "third")
	if r := symkeep(t, "package", "delete", "--yes", "--server", c.nodes[0].url(), string(ids[1])); r.code != 0 {
		t.Fatalf("delete: exit %d: %s", r.code, r.stderr)
	}
	keepers[0].node.kill()
	pushed("fourth")
	keepers[0].node.start()
	wantTransactions(t, keepers, "first", "third", "fourth")

	for name, want := range map[string]string{
		"SERVER.TXT":         `"fourth","1.0","",` + "\r\n",
		"history.txt":        "\r\n1000000002,del,0000000002\r\n",
		"lastid.txt":         "0000000004",
		"0000000002.deleted": `"app.pdb\`,
		"0000000004":         `"app.exe\`,
	} {
		got := filepath.Join(t.TempDir(), "got")
		r := runSMB(t, client, port, fmt.Sprintf(`get "000admin\%s" %q`, name, got))
		if b, err := os.ReadFile(got); err != nil || !strings.Contains(string(b), want) {
			t.Errorf("smbclient reads %s = %q, %v, want %q in it: %s%s", name, b, err, want, r.stdout, r.stderr)
		}
	}
}

// wantTransactions waits until all trees have the transactions of these products and the same records. It reads them as
// symkeep import does, and finds a file for every key.
func wantTransactions(t *testing.T, keepers []*sharing, products ...string) {
	t.Helper()
	eventually(t, "the records of both nodes", func() error {
		var first map[string]string
		for _, k := range keepers {
			if err := k.checkTransactions(products); err != nil {
				return fmt.Errorf("%s: %w", k.node.name, err)
			}
			records := k.records(t)
			if first == nil {
				first = records
			} else if !maps.Equal(first, records) {
				return fmt.Errorf("records differ: %q, %q", first, records)
			}
		}
		return nil
	})
}

func (s *sharing) checkTransactions(products []string) error {
	store, err := symstore.Open(s.share, symstore.CodePage{})
	if err != nil {
		return err
	}
	var bad error
	remember := func(err error) { bad = errors.Join(bad, err) }
	list, err := store.Transactions(remember)
	if err != nil {
		return err
	}
	var got []string
	for _, tr := range list {
		got = append(got, tr.Product)
		files := 0
		_, err := store.Files(tr, func(e symstore.Entry) error {
			files++
			place, err := store.Find(e.Name, e.ID)
			if err == nil && !place.Packed {
				err = fmt.Errorf("%s: not compressed", place.Path)
			}
			return err
		}, remember)
		if err != nil || files != 2 {
			return fmt.Errorf("transaction %s has %d files, want 2: %w", tr.ID, files, err)
		}
	}
	if !slices.Equal(got, products) {
		return fmt.Errorf("transactions of %q, want %q", got, products)
	}
	return bad
}

// records returns the content of all records, by path.
func (s *sharing) records(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, pattern := range []string{"000Admin/*", "*/*/refs.ptr"} {
		paths, err := filepath.Glob(filepath.Join(s.share, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			b, _ := os.ReadFile(path) // it may have gone since
			rel, _ := filepath.Rel(s.share, path)
			found[rel] = string(b)
		}
	}
	return found
}

// foreignCabinet is a path in the tree that belongs to no package.
const foreignCabinet = "app.pdb/000000000000000000000000000000001/app.pd_"

// litter adds what a crash can leave, which is a half-written file and an empty folder. It also adds foreignCabinet.
func (s *sharing) litter(t *testing.T) {
	t.Helper()
	files := s.tree(t)
	if len(files) == 0 {
		t.Fatal("the tree is empty before the last start, so the kills came too early")
	}
	cabinet, err := os.ReadFile(filepath.Join(s.share, files[0]))
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(s.share, ".tmp/new-HALF"), string(cabinet[:len(cabinet)/2]))
	write(t, filepath.Join(s.share, foreignCabinet), string(cabinet))
	if err := os.MkdirAll(filepath.Join(s.share, "app.exe/0000000A1000"), 0o755); err != nil {
		t.Fatal(err)
	}
}

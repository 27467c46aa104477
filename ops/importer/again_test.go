package importer_test

import (
	"archive/zip"
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/ops"
)

// pathsOf returns the paths in a package.
func pathsOf(t *testing.T, c *cluster, id catalog.PackageID) (paths []string) {
	t.Helper()
	for after := -1; ; {
		page, err := c.Client.Files(t.Context(), id, after)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range page.Files {
			paths = append(paths, f.Path)
		}
		if after = page.Next; after == 0 {
			return paths
		}
	}
}

// wantServed checks that the good packages have the files of some keys, each once, and no others.
func wantServed(t *testing.T, c *cluster, when string, keys ...string) {
	t.Helper()
	var got, want []string
	for _, p := range c.Packages(t) {
		if p.State == catalog.StateGood {
			got = append(got, pathsOf(t, c, p.ID)...)
		}
	}
	for _, key := range keys {
		want = append(want, pathOf(key))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s: good packages have %q, want %q", when, got, want)
	}
}

func mustRun(t *testing.T, c *cluster, args ...string) outcome {
	t.Helper()
	got := run(t, c, args...)
	if got.code != 0 {
		t.Fatalf("import = exit %d, want 0:\n%s", got.code, got.text)
	}
	return got
}

// setTime sets the date of a file in the store, and of its folder.
func (s *store) setTime(path string, at time.Time) {
	s.t.Helper()
	local := filepath.Join(s.root, path)
	for _, name := range []string{local, filepath.Dir(local)} {
		if err := os.Chtimes(name, at, at); err != nil {
			s.t.Fatal(err)
		}
	}
}

// TestPurgedLooseFiles imports new files and no purged ones, with and without the list of files in the catalog.
func TestPurgedLooseFiles(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		for _, forget := range []bool{false, true} {
			c, s := newCluster(t), newStore(t)
			purged := []string{s.putPDB("a.pdb", 1), s.putPDB("m.pdb", 2), s.putPDB("z.pdb", 3)}
			for _, key := range purged {
				s.setTime(pathOf(key), time.Now().Add(-time.Hour))
			}
			mustRun(t, c, s.root)
			id := c.Packages(t)[0].ID
			if c.purge(id); forget {
				c.forgetFiles(id)
			}
			added := s.putPDB("n.pdb", 4)
			s.setTime(pathOf(added), time.Now().Add(time.Hour))
			if got := mustRun(t, c, s.root); got.Deleted != 3 {
				t.Errorf("import says %s, want 3 deleted files", got.text)
			}
			wantServed(t, c, "after a purge", added)
			if forget {
				continue
			}
			moved := filepath.Join(t.TempDir(), "other name")
			if err := os.CopyFS(moved, os.DirFS(s.root)); err != nil {
				t.Fatal(err)
			}
			mustRun(t, c, moved, "--product", filepath.Base(s.root))
			wantServed(t, c, "after a move", added)
			mustRun(t, c, moved)
			wantServed(t, c, "after an import as another product", added, added)
		}
	})
}

// TestDeletedTransaction brings no file of a deleted transaction back, unless a new transaction lists it.
func TestDeletedTransaction(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		a, b := s.putPDB("a.pdb", 1), s.putPDB("b.pdb", 2)
		s.add("app", "1", a)
		s.add("app", "2", b)
		mustRun(t, c, s.root, "--parallel", "1")
		for _, p := range c.Packages(t) {
			c.purge(p.ID)
		}
		c.forgetFiles(c.Packages(t)[0].ID)
		mustRun(t, c, s.root)
		wantServed(t, c, "after a purge")

		s.write("000Admin/0000000002", nil)
		mustRun(t, c, s.root)
		wantServed(t, c, "after the transaction has lost its list")
		log, err := os.ReadFile(filepath.Join(s.root, "000Admin/server.txt"))
		if err != nil {
			t.Fatal(err)
		}
		s.write("000Admin/server.txt", bytes.SplitAfter(log, []byte("\n"))[0])
		mustRun(t, c, s.root)
		wantServed(t, c, "after the store has lost the transaction")
		s.add("app", "3", b)
		mustRun(t, c, s.root)
		wantServed(t, c, "after a new transaction", b)
	})
}

// TestPurgedBeforeItsTransaction skips a purged loose file when its transaction becomes readable.
func TestPurgedBeforeItsTransaction(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		a := s.putPDB("a.pdb", 1)
		mustRun(t, c, s.root)
		c.purge(c.Packages(t)[0].ID)
		b := s.putPDB("b.pdb", 2)
		s.add("app", "1", a, b)
		mustRun(t, c, s.root)
		wantServed(t, c, "after the transaction", b)
	})
}

// TestReplacedFile imports another build under a known path, even if size and date tell nothing.
func TestReplacedFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		for no := range byte(2) {
			_, content := pdb("", no)
			s.write("latest/a.pdb", content)
			s.setTime("latest/a.pdb", time.Unix(1e9, 0))
			if got := mustRun(t, c, s.root); got.Files != 1 {
				t.Errorf("import of build %d says %s, want 1 file", no, got.text)
			}
		}
	})
}

// TestArchiveInTree imports each member of an archive once.
func TestArchiveInTree(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		for run, want := range []int{1, 1, 0} {
			var archive bytes.Buffer
			w := zip.NewWriter(&archive)
			for no, name := range []string{"a.pdb", "b.pdb"}[:min(run+1, 2)] {
				_, content := pdb("", byte(no))
				if member, err := w.Create(name); err != nil {
					t.Fatal(err)
				} else if _, err := member.Write(content); err != nil {
					t.Fatal(err)
				}
			}
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
			s.write("symbols.zip", archive.Bytes())
			if got := mustRun(t, c, s.root); got.Files != want {
				t.Errorf("run %d says %s, want %d files", run, got.text, want)
			}
		}
	})
}

// TestStuckPackage exits with 4 until the package is good, and pushes it only once.
func TestStuckPackage(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		c.BreakValidator(t, "exit")
		s.add("app", "1", s.putPDB("a.pdb", 1))
		for range 2 {
			if got := run(t, c, s.root); got.code != ops.ExitUnavailable || got.LeftOut != 1 || len(c.Packages(t)) != 1 {
				t.Fatalf("import = exit %d with %s, want 4 and one package", got.code, got.text)
			}
		}
		c.BreakValidator(t, "")
		if err := c.Client.Retry(t.Context(), c.Packages(t)[0].ID); err != nil {
			t.Fatal(err)
		}
		mustRun(t, c, s.root)
	})
}

// TestFollow imports files that no transaction lists, repaired files, and files that arrive just before the end.
func TestFollow(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		first := s.putPDB("first.pdb", 1)
		late, lateBytes := pdb("late.pdb", 2)
		s.add("app", "1", first, late)
		ctx, stop := context.WithCancel(t.Context())
		var commits atomic.Int32
		loose, looseBytes := pdb("loose.pdb", 3)
		last, lastBytes := pdb("last.pdb", 4)
		c.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
			if !strings.HasSuffix(r.URL.Path, "/commit") {
				return false
			}
			switch commits.Add(1) {
			case 1:
				s.put(late, lateBytes)
			case 2:
				s.put(loose, looseBytes)
			case 3:
				s.put(last, lastBytes)
				stop()
			}
			return false
		}
		if got := runAt(ctx, t, c.url, patience, s.root, "--follow"); got.code != 0 || got.LeftOut != 0 {
			t.Errorf("import --follow = exit %d with %s, want 0", got.code, got.text)
		}
		wantServed(t, c, "at the end", first, late, loose, last)
	})
}

// TestTwoImporters makes no duplicates, although only one importer can read a pointer.
func TestTwoImporters(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s, share := newCluster(t), newStore(t), newStore(t)
		far, content := pdb("far.pdb", 1)
		share.write("far.pdb", content)
		s.write(far+"/file.ptr", []byte(`\\builds\drop\far.pdb`))
		near, loose := s.putPDB("near.pdb", 2), s.putPDB("loose.pdb", 3)
		s.add("app", "1", far, near)
		var opens atomic.Int32
		var both sync.WaitGroup
		both.Add(2)
		c.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodPost && r.URL.Path == "/api/v1/packages" && opens.Add(1) <= 2 {
				both.Done()
				both.Wait()
			}
			return false
		}
		var importers sync.WaitGroup
		importers.Go(func() { runAt(t.Context(), t, c.url, patience, s.root) })
		got := runAt(t.Context(), t, c.url, patience, s.root, "--mount", `\\builds\drop=`+share.root)
		importers.Wait()
		if got.code != 0 {
			t.Errorf("import = exit %d with %s, want 0", got.code, got.text)
		}
		wantServed(t, c, "after both", far, near, loose)
	})
}

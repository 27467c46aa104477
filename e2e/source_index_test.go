//go:build linux

package e2e

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// exportIndex returns the source index of a PDB, as LLVM reads it.
func exportIndex(t *testing.T, pdb []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "served.pdb")
	if err := os.WriteFile(path, pdb, 0o644); err != nil {
		t.Fatal(err)
	}
	if r := command(t, need(t, "llvm-pdbutil-19", "llvm-pdbutil"), "export", "--stream=srcsrv", "--out="+path+".txt", path); r.code != 0 {
		t.Fatalf("llvm-pdbutil: exit status %d: %s%s", r.code, r.stdout, r.stderr)
	}
	index, err := os.ReadFile(path + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return string(index)
}

// TestSourceIndex pushes a PDB without and with a source index, and follows the index to the source file.
func TestSourceIndex(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	f := newFixture(t, "index")
	original := f.read(t, "good", "windows", "app.pdb")
	served := func() []byte { return curl(t, n.url()+"/"+f.ids["PDB_KEY"]).body }
	pushAs := func(product string, code int, says string, flags ...string) run {
		t.Helper()
		server := strings.Replace(n.url(), "://", "://user:password@", 1)
		r := symkeep(t, append([]string{"push", "--server", server, "--product", product, "--version", "1",
			f.path("good", "windows", "app.exe"), f.path("good", "windows", "app.pdb")}, flags...)...)
		if r.code != code || !strings.Contains(r.stdout+r.stderr, says) {
			t.Fatalf("push of %s with %q: exit status %d, want %d and %q\n%s%s", product, flags, r.code, code, says, r.stdout, r.stderr)
		}
		return r
	}

	pushAs("app", 0, "push with --source-index so that", "--sources")
	pushAs("other", 3, "GEN-CONFLICT", "--source-index")
	pushAs("app", 2, "must not contain a token", "--source-index="+n.url()+"/t/skd_0")
	pushAs("app", 2, "--source-index=URL", "--source-index", n.url())
	if !bytes.Equal(served(), original) {
		t.Error("the node does not serve the original PDB")
	}

	first := lastResult(t, pushAs("app", 0, "1 PDB indexed for "+n.url(), "--source-index", "--json"))
	indexed := served()
	index := exportIndex(t, indexed)
	_, key, _ := strings.Cut(index, "app.c*")
	key, _, _ = strings.Cut(key, "\r\n")
	if !strings.Contains(index, "\r\nSYMKEEP_SOURCES="+n.url()+"\r\n") {
		t.Errorf("the index does not have the plain address of the node:\n%s", index)
	}
	curl(t, n.url()+"/"+key).want(t, "the source file", http.StatusOK, f.read(t, "good", "windows", "src", "app.c"))
	if !bytes.Equal(f.read(t, "good", "windows", "app.pdb"), original) {
		t.Error("push has changed the PDB of the user")
	}

	second := lastResult(t, pushAs("other", 0, "", "--source-index", "--json")) // the same bytes
	pushAs("app", 0, "")
	third := lastResult(t, pushAs("app", 0, "GEN-DUP", "--source-index=http://elsewhere", "--json"))
	if !bytes.Equal(served(), indexed) {
		t.Error("a later push has replaced the indexed PDB")
	}
	mustRun(t, 0, "", "package", "delete", "--server", n.url(), string(first.Package), string(second.Package), string(third.Package))
	eventually(t, "the original PDB is served again", func() error {
		if !bytes.Equal(served(), original) {
			return os.ErrNotExist
		}
		return nil
	})
}

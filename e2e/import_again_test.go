//go:build linux && slow

package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

// TestImportAgain kills an import, continues it with two importers at once, and repeats it after a purge and after a file
// was replaced.
func TestImportAgain(t *testing.T) {
	t.Parallel()
	const transactions = 30
	c, s := newCluster(t, 3, nil), oldStore{root: filepath.Join(diskDir(t), "symbols")}
	n, keys := c.nodes[0], map[string]string{}
	put := func(no int, types uint32) (key string) {
		pdb := symfiletest.PDB{GUID: symid.GUID{1, 15: byte(no)}, Age: 1, Types: types, Modules: []symfiletest.Module{{Name: "a.obj", Lines: true}}}
		key = fmt.Sprintf("a.pdb/%s1/a.pdb", pdb.GUID)
		local := filepath.Join(s.root, key)
		if err := errors.Join(os.MkdirAll(filepath.Dir(local), 0o755), os.WriteFile(local, pdb.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
		sum := sha256.Sum256(pdb.Bytes())
		keys["/"+key] = hex.EncodeToString(sum[:])
		return key
	}
	for no := 1; no <= transactions; no++ {
		s.record(t, fmt.Sprintf("%010d", no), fmt.Sprintf(`"%s","C:\a.pdb"`, strings.ReplaceAll(path.Dir(put(no, 1)), "/", `\`)))
		s.record(t, "server.txt", fmt.Sprintf(`%010d,add,file,09/06/2016,10:34:00,"app","1.%d","",`, no, no))
	}
	loose := put(100, 1)
	wantPackages := func(when string, want int) {
		t.Helper()
		var states []catalog.State
		for line := range strings.Lines(mustRun(t, 0, "", "package", "list", "--json", "--limit", "100", "--server", n.url()).stdout) {
			var p catalog.Package
			if err := json.Unmarshal([]byte(line), &p); err != nil {
				t.Fatal(err)
			}
			states = append(states, p.State)
		}
		if len(states) != want {
			t.Errorf("%s: the packages are %v, want %d", when, states, want)
		}
	}

	killed := startSymkeep(t, "import", s.root, "--server", n.url())
	eventually(t, "the first package", func() error {
		if !strings.Contains(killed.stdout.String(), "imported transaction") {
			return fmt.Errorf("the importer printed %q", killed.stderr.String())
		}
		return nil
	})
	killed.cmd.Process.Kill()
	for _, p := range []*pushing{startSymkeep(t, "import", s.root, "--server", c.nodes[1].url()), startSymkeep(t, "import", s.root, "--server", c.nodes[2].url())} {
		if r := p.wait(t); r.code != 0 {
			t.Fatalf("import = exit %d, want 0:\n%s%s", r.code, r.stdout, r.stderr)
		}
	}
	checkServed(t, keys, n)
	wantPackages("after two importers", transactions+1)

	mustRun(t, 0, "", "package", "purge", "--product", "symbols", "--yes", "--server", n.url())
	added := put(101, 1)
	mustRun(t, 0, "", "import", s.root, "--server", n.url())
	for key, want := range map[string]int{loose: http.StatusNotFound, added: http.StatusOK} {
		if status, _ := get(t, n, "/"+key); status != want {
			t.Errorf("GET %s = %d after a purge and an import, want %d", key, status, want)
		}
	}

	put(1, 2)
	for range 2 {
		if r := mustRun(t, 3, "", "import", s.root, "--server", n.url()); !strings.Contains(r.stdout, "GEN-CONFLICT") {
			t.Errorf("import of a replaced file printed %q, want GEN-CONFLICT", r.stdout)
		}
		wantPackages("after a conflict", transactions+3)
	}
}

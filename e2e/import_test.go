//go:build linux

package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// TestImport moves the SymStore of a Windows build into a cluster while the build still adds to it.
func TestImport(t *testing.T) {
	t.Parallel()
	f, c := newFixture(t, "import"), newCluster(t, 1, nil)
	s := oldStore{filepath.Join(diskDir(t), "symbols"), f}
	n := c.nodes[0]
	s.add(t, 1, f.ids["PDB_KEY"], "good/windows/app.pdb")
	following := startSymkeep(t, "import", s.root, "--follow", "--server", n.url())
	// The node serves a file before the importer gets the verdict and counts the package, so the test waits for the importer.
	imported := func(transactions int, key string) {
		t.Helper()
		eventually(t, "import of "+key, func() error {
			if said := following.stdout.String(); strings.Count(said, "imported transaction") < transactions {
				return fmt.Errorf("the importer printed %q and %q", said, following.stderr.String())
			}
			return nil
		})
		if status, _ := get(t, n, "/"+key); status != http.StatusOK {
			t.Errorf("GET %s = %d after its import, want 200", key, status)
		}
	}
	imported(1, f.ids["PDB_KEY"])
	s.add(t, 2, f.ids["PE_KEY"], "good/windows/app.exe")
	imported(2, f.ids["PE_KEY"])
	if err := following.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if r := following.wait(t); r.code != 0 || !strings.Contains(r.stdout, "done: 2 packages with 2 files") {
		t.Errorf("import --follow = exit %d, want 0 and two packages:\n%s%s", r.code, r.stdout, r.stderr)
	}
	keys := map[string]string{}
	for key, file := range map[string]string{f.ids["PDB_KEY"]: "good/windows/app.pdb", f.ids["PE_KEY"]: "good/windows/app.exe"} {
		sum := sha256.Sum256(f.read(t, file))
		keys["/"+key] = hex.EncodeToString(sum[:])
	}
	checkServed(t, keys, n)
	if r := symkeep(t, "import", s.root, "--server", n.url()); r.code != 0 || !strings.Contains(r.stdout, "2 transactions imported before") {
		t.Errorf("second import = exit %d, want 0 and nothing imported:\n%s%s", r.code, r.stdout, r.stderr)
	}
}

// An oldStore is a SymStore with compressed files of a fixture.
type oldStore struct {
	root string
	fixture
}

// add writes a transaction of one file.
func (s oldStore) add(t *testing.T, id int, key, file string) {
	t.Helper()
	name, dir := path.Base(key), path.Dir(key)
	local := filepath.Join(s.root, filepath.FromSlash(dir))
	if err := os.MkdirAll(local, 0o755); err != nil {
		t.Fatal(err)
	}
	if r := command(t, need(t, "gcab"), "-c", "-z", "-n", filepath.Join(local, name[:len(name)-1]+"_"), s.path(file)); r.code != 0 {
		t.Fatalf("gcab: exit %d: %s", r.code, r.stderr)
	}
	s.record(t, fmt.Sprintf("%010d", id), fmt.Sprintf(`"%s","C:\build\%s"`, strings.ReplaceAll(dir, "/", `\`), name))
	s.record(t, "server.txt", fmt.Sprintf(`%010d,add,file,09/06/2016,10:34:%02d,"app","1.%d","",`, id, id, id))
}

// record appends a line to a file of the store's own.
func (s oldStore) record(t *testing.T, name, line string) {
	t.Helper()
	admin := filepath.Join(s.root, "000Admin")
	if err := os.MkdirAll(admin, 0o755); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(filepath.Join(admin, name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = f.WriteString(line + "\r\n")
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

//go:build linux

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

// TestImportVendorCache imports a share that caches public PDBs of two vendors and of the team, and runs the command that it prints.
func TestImportVendorCache(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	share, vendor, build := diskDir(t), diskDir(t), diskDir(t)
	put := func(dir, stem string, no byte) (key string) {
		pdb := symfiletest.PDB{GUID: symid.GUID{stem[1], 15: no}, Age: 1}
		key = fmt.Sprintf("/%s.pdb/%s1/%[1]s.pdb", stem, pdb.GUID)
		local := filepath.Join(dir, key)
		if err := errors.Join(os.MkdirAll(filepath.Dir(local), 0o755), os.WriteFile(local, pdb.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
		return key
	}
	updates := map[string]string{}
	for _, stem := range []string{"ntdll", "nvoglv64", "moonshot"} {
		put(share, stem, 1)
		updates[stem] = put(vendor, stem, 2)
	}
	wantUpdates := func(when string, served ...bool) {
		t.Helper()
		for i, stem := range []string{"ntdll", "nvoglv64", "moonshot"} {
			if status, _ := get(t, n, updates[stem]); (status == http.StatusOK) != served[i] {
				t.Errorf("%s: GET %s = %d, want the upstream's file: %t", when, updates[stem], status, served[i])
			}
		}
	}
	server := httptest.NewServer(http.FileServer(http.Dir(vendor)))
	defer server.Close()
	run := func(args ...string) string { return mustRun(t, 0, "", append(args, "--server", n.url())...).stdout }
	run("upstream", "add", "vendor", server.URL, "--never", "acme*")
	put(build, "moonshot", 3)
	run("push", "--product", "app", "--version", "1", "--allow", "GEN-NOLINES", build)

	const command = "symkeep upstream public nvoglv64\n"
	if said := run("import", share); !strings.Contains(said, command) {
		t.Fatalf("import printed %q, want %q", said, command)
	}
	wantUpdates("after the import", true, false, false)
	run(strings.Fields(command)[1:]...)
	wantUpdates("after the command", true, true, false)
	if said := run("import", share); strings.Contains(said, "upstream public") {
		t.Errorf("the second import printed %q, want no command", said)
	}
	if said := run("upstream", "public"); said != "nvoglv64\n" {
		t.Errorf("the public names are %q, want nvoglv64", said)
	}
}

//go:build !race

package raftfsm_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
)

// TestLimitedAddressSpace runs itself under ulimit -v. The race detector could not start there.
func TestLimitedAddressSpace(t *testing.T) {
	if os.Getenv("SYMKEEP_TEST_LIMITED") == "" {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", `ulimit -v 8388608 && exec "$0" -test.run '^TestLimitedAddressSpace$'`, os.Args[0])
		cmd.Env = append(os.Environ(), "SYMKEEP_TEST_LIMITED=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	newCluster(t)
	newCluster(t) // a restore opens a second catalog

	large := filepath.Join(t.TempDir(), "fsm.db")
	f, err := raftfsm.Open(large)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
	if err := os.Truncate(large, 9<<30); err != nil {
		t.Fatal(err)
	}
	if _, err := raftfsm.Open(large); err == nil || !strings.Contains(errmsg.Line(err), "ulimit -v") {
		t.Errorf("Open of a catalog that exceeds the limit = %v, want an error that names the limit", err)
	}
}

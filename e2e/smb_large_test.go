//go:build linux && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSMBLargePDB reads a PDB of 3 GiB, which fits into no cabinet, through smbd.
func TestSMBLargePDB(t *testing.T) {
	if !long() {
		t.Skip("needs 7 GB of disk space: set SYMKEEP_E2E_LONG=1")
	}
	client, dir := need(t, "smbclient"), diskDir(t)
	const link = `cd "$0" && yes symbols | head -c 256M >fill &&
		echo 'int f(int x) { return x * 3; }' | "$1" --target=x86_64-pc-windows-msvc -g -gcodeview -c -x c - -o game.obj &&
		"$2" /dll /noentry /nodefaultlib /debug /opt:noref game.obj $(seq -f /pdbstream:fill%g=fill 12)`
	if r := command(t, "sh", "-c", link, dir, need(t, "clang-19", "clang"), need(t, "lld-link-19", "lld-link")); r.code != 0 {
		t.Fatal(r.stderr)
	}
	share := filepath.Join(dir, "share")
	n := newCluster(t, 1, nil, "--share-dir", share).nodes[0]
	pdb := mustPush(t, n.url(), "game", filepath.Join(dir, "game.pdb")).Files[0]
	eventually(t, "the share has the PDB", func() error {
		_, err := os.Stat(filepath.Join(share, pdb.Keys[0]))
		return err
	})
	r := command(t, "sh", "-c", `"$0" -E -N -p "$1" //127.0.0.1/symbols -c "get $2 -" | sha256sum`, client, startSMB(t, share), pdb.Keys[0])
	if pdb.Size < 3<<30 || !strings.HasPrefix(r.stdout, fmt.Sprint(pdb.SHA256)) {
		t.Errorf("smbclient reads %s, want %s of %d bytes: %s", r.stdout, pdb.SHA256, pdb.Size, r.stderr)
	}
}

// TestShareAlarm pushes a PDB whose name Windows reserves for a device.
func TestShareAlarm(t *testing.T) {
	t.Parallel()
	dir := diskDir(t)
	n := newCluster(t, 1, nil, "--share-dir", filepath.Join(dir, "share")).nodes[0]
	pdb := filepath.Join(dir, "aux.pdb")
	if err := os.WriteFile(pdb, newFixture(t, "aux").read(t, "good/windows/app.pdb"), 0o644); err != nil {
		t.Fatal(err)
	}
	await := func(want bool) {
		eventually(t, fmt.Sprint("the status names the file: ", want), func() error {
			if out := symkeep(t, "cluster", "status", "--server", n.url()).stdout; strings.Contains(out, "aux.pdb/") != want {
				return fmt.Errorf("status: %s", out)
			}
			return nil
		})
	}
	mustPush(t, n.url(), "aux", pdb)
	await(true)
	mustRun(t, 0, "", "package", "purge", "--server", n.url(), "--product", "aux", "--yes")
	await(false)
}

//go:build slow

package addrmaptest_test

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"symkeep/internal/crash/addrmap/addrmaptest"
	"symkeep/internal/crash/addrmap/build"
)

var pdbs = flag.String("pdbs", "", "a pattern of more PDBs to compare with samply")

// TestPDBs compares the PDBs of MSVC in the cache of the user: C++ for x64 and ARM64, and C if `make bench PARTS=symbolicate`
// has downloaded its inputs.
func TestPDBs(t *testing.T) {
	const required = 99.5
	cache, _ := os.UserCacheDir()
	cache = filepath.Join(cache, "symkeep")
	peers := addrmaptest.PDBPeers{Samply: filepath.Join(cache, "samply/bin/samply"), Python: filepath.Join(cache, "samply/bin/python")}
	var paths []string
	for _, pattern := range []string{*pdbs, cache + "/indexinputs/*.pdb", cache + "/npm/node_modules/node-pty/prebuilds/*/winpty*.pdb"} {
		found, _ := filepath.Glob(pattern)
		paths = append(paths, found...)
	}
	if _, err := os.Stat(peers.Samply); err != nil || len(paths) == 0 {
		t.Skip("samply or the PDBs are missing: `scripts/need.sh samply` installs them if micromamba is on the PATH")
	}
	for _, path := range paths {
		t.Run(filepath.Base(filepath.Dir(path))+"/"+filepath.Base(path), func(t *testing.T) {
			x := indexOf(t, build.Input{File: open(t, path)})
			a, err := addrmaptest.ComparePDB(t.Context(), peers, path, x, 10000)
			if err != nil {
				t.Fatal(err)
			}
			t.Log(a)
			a.Differences = slices.DeleteFunc(a.Differences, func(d addrmaptest.Difference) bool {
				if d.What == addrmaptest.PeersDiffer {
					a.Addresses--
				}
				return d.What == addrmaptest.PeersDiffer
			})
			if a.Percent() < required || x.Info().Damaged > 0 {
				t.Errorf("%.2f %% agree where the peers do, and %d modules are damaged, want %v %% and none: %+v",
					a.Percent(), x.Info().Damaged, required, a.Differences[:min(len(a.Differences), 10)])
			}
		})
	}
}

package importer_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/catalog"
	"symkeep/internal/files/pool/pooltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/testenv/tooltest"
	"symkeep/ops"
)

var built = time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)

// debOf returns a package of the source package till. Its files are PDBs with some numbers, of which 0 is truncated.
func debOf(t testing.TB, name, version, arch string, numbers ...byte) []byte {
	t.Helper()
	files := map[string][]byte{"usr/share/doc/README": []byte("text\n")}
	for _, no := range numbers {
		_, content := pdb("", no)
		if no == 0 {
			content = content[:9000]
		}
		files[fmt.Sprintf("usr/lib/%d.pdb", no)] = content
	}
	return pooltest.Deb(t, fmt.Sprintf("Package: %s\nSource: till\nVersion: %s\nArchitecture: %s", name, version, arch), built, files)
}

// TestPool groups debs and rpms by their source packages, and imports none twice, even if it was moved or its version was purged.
func TestPool(t *testing.T) {
	memnet.SimulateAlone(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		program := debOf(t, "till", "1.0", "amd64", 1)
		s.write("main/till.deb", program)
		s.write("main/copy.deb", program)
		s.write("debug/till-dbgsym.ddeb", debOf(t, "till-dbgsym", "1.0", "amd64", 2))
		s.write("main/arm.deb", debOf(t, "till", "1.0", "arm64", 3))
		s.write("main/doc.deb", debOf(t, "till-doc", "1.0", "all"))
		s.write("main/nightly.deb", debOf(t, "till", "1.1~nightly1", "amd64", 4))
		s.write("main/.next.deb.Xy12Ab", program[:500])
		_, library := pdb("", 5)
		_, debug := pdb("", 6)
		libs, debuginfo := pooltest.RPMs(t, "shop", built, library, debug)
		s.write("rpms/a.rpm", libs)
		s.write("rpms/b.rpm", debuginfo)
		s.write("rpms/shop-1-1.src.rpm", libs)

		if got := mustRun(t, c, s.root); !strings.Contains(got.text, "not pinned") || !strings.Contains(got.text, "imported=yes version=*nightly* last=10") {
			t.Errorf("import says %s, want a note on pins and a retention rule", got.text)
		}
		wantVersions(t, c, "after the import", "shop 1.0~rc1-3 2", "till 1.0 1", "till 1.0 2", "till 1.1~nightly1 1")
		for _, p := range c.Packages(t) {
			if !p.Imported() || !p.TransactionTime().Equal(built) || p.Labels["arch"] == "" {
				t.Errorf("package %s has the labels %v, want those of an import with its date and architecture", p.ID, p.Labels)
			}
			if strings.Contains(p.Version, "nightly") {
				c.purge(p.ID)
			}
		}
		if err := os.Rename(filepath.Join(s.root, "main"), filepath.Join(s.root, "archive")); err != nil {
			t.Fatal(err)
		}
		t.Setenv("TMPDIR", filepath.Join(s.root, "missing")) // so that unpacking would fail
		if got := mustRun(t, c, s.root); got.Packages != 0 || got.Deleted != 1 || got.Present != 4 {
			t.Errorf("import after a move and a purge says %s, want no package and 1 deleted file", got.text)
		}
	})
}

// TestPoolRebuild imports another build that has replaced a file, and reports a corrupt member in every run.
func TestPoolRebuild(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		s.write("till.deb", debOf(t, "till", "1.0", "amd64", 1))
		mustRun(t, c, s.root, "--product", "shop")
		s.write("till.deb", debOf(t, "till", "1.0", "amd64", 2, 0))
		s.setTime("till.deb", built)
		for range 2 {
			if got := run(t, c, s.root, "--product", "shop"); got.code != ops.ExitVerdict || got.LeftOut != 1 {
				t.Errorf("import = exit %d with %s, want 3 and 1 file left out", got.code, got.text)
			}
			wantVersions(t, c, "after the rebuild", "shop 1.0 1", "shop 1.0 1")
		}
	})
}

// TestPoolWithoutBuildIDs skips a build that no debugger could request, but still reports a corrupt one.
func TestPoolWithoutBuildIDs(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		firmware := filepath.Join(t.TempDir(), "firmware.elf")
		gcc := exec.CommandContext(t.Context(), tooltest.Need(t, "gcc"), "-g", "-Wl,--build-id=none", "-xc", "-", "-o", firmware)
		gcc.Stdin = strings.NewReader("int main(void) { return 0; }")
		if out, err := gcc.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		content, err := os.ReadFile(firmware)
		if err != nil {
			t.Fatal(err)
		}
		const control = "Package: firmware\nVersion: 1.0\nArchitecture: all"
		c, s := newCluster(t), newStore(t)
		s.write("firmware.deb", pooltest.Deb(t, control, built, map[string][]byte{"usr/lib/firmware.elf": content}))
		if got := mustRun(t, c, s.root); !strings.Contains(got.text, "build ID") || len(c.Packages(t)) != 0 {
			t.Errorf("import says %s and makes %d packages, want only a note", got.text, len(c.Packages(t)))
		}

		s.write("firmware.deb", pooltest.Deb(t, control, built, map[string][]byte{"usr/lib/firmware.elf": content[:len(content)/2]}))
		if got := run(t, c, s.root); got.code != ops.ExitVerdict || got.LeftOut != 1 {
			t.Errorf("import of a truncated file = exit %d with %s, want 3 and 1 file left out", got.code, got.text)
		}
	})
}

// TestPoolAfterFlatImport makes no duplicates of the debs that the previous release has imported, unless it is told to.
func TestPoolAfterFlatImport(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		s.write("t/1.deb", debOf(t, "till", "1", "amd64", 1))
		s.write("t/2.deb", debOf(t, "till", "2", "amd64", 2))
		importFlat(t, c, s, "t/1.deb")
		importFlat(t, c, s, "t/2.deb")
		c.purge(c.Packages(t)[1].ID)
		s.write("t/3.deb", debOf(t, "till", "3", "amd64", 3))
		mustRun(t, c, s.root)
		wantVersions(t, c, "after the upgrade", "flat import 1", "till 3 1")
		mustRun(t, c, s.root, "--regroup")
		wantVersions(t, c, "after --regroup", "flat import 1", "till 1 1", "till 3 1")
	})
}

// TestPoolAfterLooseImport leaves the ipk files that the previous release has imported without versions in their package, and says so.
func TestPoolAfterLooseImport(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		s.write("ipk/arm/1.ipk", debOf(t, "till", "1", "arm", 1))
		cfg := agent.DefaultConfig()
		cfg.Product, cfg.Version = "ipk", "import"
		cfg.Labels = map[string]string{catalog.LabelFolder: filepath.Join(s.root, "ipk"), catalog.LabelStore: "."}
		cfg.Files = []agent.GivenFile{{Path: "arm/1.ipk", Local: filepath.Join(s.root, "ipk/arm/1.ipk")}}
		if _, err := agent.Push(t.Context(), cfg, []agent.Server{c.Client}, silent{}); err != nil {
			t.Fatal(err)
		}
		s.write("ipk/arm/2.ipk", debOf(t, "till", "2", "arm", 2))
		for _, dir := range []string{filepath.Join(s.root, "ipk"), s.root} {
			if got := mustRun(t, c, dir); !strings.Contains(got.text, "--regroup") {
				t.Errorf("import says %s, want a note on the earlier import", got.text)
			}
			wantVersions(t, c, "after the upgrade", "ipk import 1", "till 2 1")
		}
		mustRun(t, c, s.root, "--regroup")
		wantVersions(t, c, "after --regroup", "ipk import 1", "till 1 1", "till 2 1")
	})
}

// TestFollowPool waits for a half-copied deb, adds a late debug package to its version, and leaves a purged version alone.
func TestFollowPool(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		program, debug := debOf(t, "till", "2", "amd64", 2), debOf(t, "till-dbgsym", "2", "amd64", 3)
		nightly, last := debOf(t, "till", "1", "amd64", 1), debOf(t, "till", "3", "amd64", 4)
		s.write("nightly.deb", nightly)
		s.write("program.deb", program[:len(program)-50])
		ctx, stop := context.WithCancel(t.Context())
		var commits atomic.Int32
		c.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
			if !strings.HasSuffix(r.URL.Path, "/commit") {
				return false
			}
			switch commits.Add(1) {
			case 1:
				s.write("program.deb", program)
			case 2:
				c.purge(c.Packages(t)[0].ID)
				s.write("mirror/nightly.deb", nightly)
				s.write("debug.deb", debug)
			case 3:
				s.write("last.deb", last)
				stop()
			}
			return false
		}
		if got := runAt(ctx, t, c.url, patience, s.root, "--follow"); got.code != 0 {
			t.Errorf("import --follow = exit %d with %s, want 0", got.code, got.text)
		}
		wantVersions(t, c, "at the end", "till 2 1", "till 2 1", "till 3 1")
	})
}

package importer_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/agent"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/ops"
)

// below returns a store in a directory of s.
func (s *store) below(dir string) *store { return &store{t: s.t, root: filepath.Join(s.root, dir)} }

// wantVersions checks the product, the version and the number of files of each good package.
func wantVersions(t *testing.T, c *cluster, when string, want ...string) {
	t.Helper()
	var got []string
	for _, p := range c.Packages(t) {
		if p.State == catalog.StateGood {
			got = append(got, fmt.Sprint(p.Product, " ", p.Version, " ", p.Files))
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("%s: the packages are %q, want %q", when, got, want)
	}
}

type silent struct{}

func (silent) Report(agent.Event) {}

// importFlat imports some files of a store as the previous release did: by their paths, and with archives replaced by their members.
func importFlat(t *testing.T, c *cluster, s *store, paths ...string) {
	t.Helper()
	cfg := agent.DefaultConfig()
	cfg.Product, cfg.Version, cfg.Labels = "flat", "import", map[string]string{catalog.LabelFolder: s.root}
	for _, path := range paths {
		cfg.Files = append(cfg.Files, agent.GivenFile{Path: path, Local: filepath.Join(s.root, path)})
	}
	if _, err := agent.Push(t.Context(), cfg, []agent.Server{c.Client}, silent{}); err != nil {
		t.Fatal(err)
	}
}

// TestStoresBelow imports two stores whose transactions have the same ID, date, product and version, and no snapshot.
func TestStoresBelow(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, share := newCluster(t), newStore(t)
		x64, x86, snapshot := share.below("game/Win64"), share.below("game/Win32"), share.below("game/.snapshot/nightly.0")
		copied, loose := x64.putPDB("game.pdb", 1), x64.putPDB("loose.pdb", 2)
		x64.add("game", "1.0", copied)
		drop := newStore(t)
		pointed, content := pdb("game.pdb", 3)
		drop.write("game.pdb", content)
		x86.write(pointed+"/file.ptr", []byte("PATH:"+filepath.Join(drop.root, "game.pdb")))
		x86.add("game", "1.0", pointed)
		snapshot.add("game", "withdrawn", snapshot.putPDB("game.pdb", 4))
		share.below("$RECYCLE.BIN").putPDB("game.pdb", 5)
		_ = os.Symlink(share.root, filepath.Join(x64.root, "loop")) // Windows may not allow it

		for _, dir := range []string{share.root, share.root, x64.root} {
			got := mustRun(t, c, dir, "--product", "old")
			wantVersions(t, c, "after the import of "+dir, "game 1.0 1", "game 1.0 1", "old import 1")
			if !strings.Contains(got.text, ".snapshot") {
				t.Errorf("import says %s, want a note on the snapshot", got.text)
			}
		}
		wantServed(t, c, "at the end", copied, loose, pointed)
	})
}

// TestPublicAndPrivateStore imports both files that two stores have under one key, although only unpacking tells them apart.
func TestPublicAndPrivateStore(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, share := newCluster(t), newStore(t)
		key, _ := pdb("a.pdb", 1)
		for types, dir := range []string{"public", "private"} {
			content := symfiletest.PDB{GUID: symid.GUID{1, 15: 1}, Age: 10, Types: uint32(types)}.Bytes()
			s := share.below(dir)
			s.write(key+"/a.pd_", packed(t, "a.pdb", content))
			s.add("app", "1", key)
			mustRun(t, c, share.root)
		}
		wantVersions(t, c, "at the end", "app 1 1", "app 1 1")
	})
}

// TestStoresAfterFlatImport makes no duplicates of what the previous release has imported without transactions, unless it is told to.
func TestStoresAfterFlatImport(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, share := newCluster(t), newStore(t)
		s := share.below("Win64")
		plain, loose := s.putPDB("plain.pdb", 1), s.putPDB("loose.pdb", 2)
		small, content := pdb("small.pdb", 3)
		s.write("sm/"+small+"/small.pd_", packed(t, "small.pdb", content))
		s.add("game", "1.0", plain, small)
		importFlat(t, c, share, "Win64/"+pathOf(plain), "Win64/"+pathOf(loose), "Win64/sm/"+small+"/small.pd_")

		s.add("game", "2.0", s.putPDB("plain.pdb", 4))
		if got := mustRun(t, c, share.root); got.Ungrouped != 2 || !strings.Contains(got.text, "--regroup") {
			t.Errorf("import says %s, want 2 ungrouped files and the flag", got.text)
		}
		wantVersions(t, c, "after the upgrade", "flat import 3", "game 2.0 1")
		for range 2 {
			mustRun(t, c, share.root, "--regroup")
			wantVersions(t, c, "after --regroup", "flat import 3", "game 1.0 2", "game 2.0 1")
		}
	})
}

// TestCleanedStore counts removed files, and still fails for a pointer or a link that leads nowhere.
func TestCleanedStore(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		gone, _ := pdb("gone.pdb", 1)
		emptied, _ := pdb("app.pdb", 2)
		s.write(emptied+"/refs.ptr", nil)
		s.add("app", "1", gone)
		s.add("app", "2", gone, emptied, s.putPDB("app.pdb", 3))
		if err := os.Remove(filepath.Join(s.root, "000Admin/0000000001")); err != nil {
			t.Fatal(err)
		}
		if got := mustRun(t, c, s.root); got.Absent != 2 || len(got.why) > 0 || !strings.Contains(got.text, `"absent_lists":1`) {
			t.Errorf("import says %s, want only the numbers of absent files and lists", got.text)
		}
		s.write(emptied+"/file.ptr", []byte("PATH:"+filepath.Join(s.root, "nowhere.pdb")))
		if err := os.Symlink(filepath.Join(s.root, "unmounted"), filepath.Join(s.root, "gone.pdb")); err != nil {
			t.Skip(err)
		}
		if got := run(t, c, s.root); got.code != ops.ExitVerdict || got.LeftOut != 2 || got.Absent != 0 {
			t.Errorf("import = exit %d with %s, want 3 and 2 files left out", got.code, got.text)
		}
	})
}

// TestCabinetBesideDamagedFile imports the compressed form of a file that is empty or truncated.
func TestCabinetBesideDamagedFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		for no, size := range []int{0, 9000} {
			key, content := pdb("app.pdb", byte(no))
			s.put(key, content[:size])
			s.write(key+"/app.pd_", packed(t, "app.pdb", content))
			s.add("app", "1", key)
		}
		for range 2 {
			mustRun(t, c, s.root)
			wantVersions(t, c, "after an import", "app 1 1", "app 1 1")
		}
	})
}

// TestCodePage refuses a store before it imports anything, and recognizes a transaction that was imported with a garbled product.
func TestCodePage(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		s.add("M\xec\xf8en\xed", "1", s.putPDB("a.pdb", 1)) // Měření in code page 1250
		if got := mustRun(t, c, s.root); !strings.Contains(got.text, "--code-page") {
			t.Errorf("import says %s, want a note on the code page", got.text)
		}
		s.add("app", "2", s.putPDB("a.pdb", 2))
		key := s.putPDB("měření.pdb", 3)
		s.add("app", "3", strings.ReplaceAll(key, "ěření", "\xec\xf8en\xed"))
		if got := run(t, c, s.root); got.code != ops.ExitUsage || !strings.Contains(got.text, "--code-page") {
			t.Errorf("import = exit %d with %s, want 2 and the flag", got.code, got.text)
		}
		wantVersions(t, c, "after the refusal", "Mìøení 1 1")
		mustRun(t, c, s.root, "--code-page", "1250")
		wantVersions(t, c, "with the flag", "Mìøení 1 1", "app 2 1", "app 3 1")
		mustRun(t, c, s.root, "--code-page", "1250", "--regroup")
		wantVersions(t, c, "after --regroup", "Mìøení 1 1", "Měření 1 1", "app 2 1", "app 3 1")
	})
}

// TestVendorNames suggests only names that no transaction lists, and whose files have no source lines.
func TestVendorNames(t *testing.T) {
	memnet.SimulateAlone(t, func(t *testing.T) {
		t.Setenv("TMPDIR", t.TempDir())
		c, share := newCluster(t), newStore(t)
		s, cache := share.below("builds"), share.below("cache")
		s.add("app", "1", s.putPDB("App.pdb", 1))
		cache.write("pingme.txt", nil)
		for no, name := range []string{"app.pdb", "ntdll.pdb", "NvOglv64.pdb", "tool.pdb"} {
			cache.putPDB(name, byte(10+no))
		}
		tool := symfiletest.PDB{GUID: symid.GUID{2}, Age: 1, Types: 1, Modules: []symfiletest.Module{{Name: "a.obj", Lines: true}}}
		cache.put(fmt.Sprintf("tool.pdb/%s1", tool.GUID), tool.Bytes())
		_, content := pdb("", 20)
		share.write("drop/unkeyed.pdb", content)
		for range 2 { // the second run has only the cluster's lists of files
			got := mustRun(t, c, share.root).Private
			if got.Command != "symkeep upstream public nvoglv64" || !slices.Equal(got.WithLines, []string{"tool"}) {
				t.Errorf("import suggests %+v, want a command for nvoglv64, and tool among the names with lines", got)
			}
		}
		cache.putPDB("$(reboot) x.pdb", 21)
		got := mustRun(t, c, share.root).Private
		list, _ := strings.CutPrefix(got.Command, "symkeep upstream public --from-file ")
		if names, err := os.ReadFile(strings.Trim(list, `"`)); err != nil || string(names) != "$(reboot) x\nnvoglv64\n" {
			t.Errorf("the file of %q has %q, %v, want both names", got.Command, names, err)
		}
	})
}

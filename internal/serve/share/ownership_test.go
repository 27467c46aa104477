package share_test

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
	"symkeep/internal/symid"
)

// What symstore.exe writes for its first transaction. See "SymStore Transactions" in the Windows debugger documentation.
const (
	theirRefs   = `0000000001,file,"C:\build\vendor.pdb",pri,,N,,`
	theirRecord = `"vendor.pdb\AB000001000000000000000000000000a","C:\build\vendor.pdb"` + "\r\n"
	theirList   = `0000000001,add,file,10/09/2015,00:08:32,"Vendor","1.0","",` + "\r\n"
)

// packageSoon returns the ID of a package that is opened after the files that a test has written so far.
func packageSoon() catalog.PackageID { return catalog.NewPackageID(time.Now().Add(time.Second)) }

func (n *node) readFile(name string) string {
	n.t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		n.t.Fatal(err)
	}
	return string(b)
}

// writeAll writes files below the share directory, and returns a function that checks that they are unchanged.
func (n *node) writeAll(files map[string]string) (wantUnchanged func()) {
	for rel, content := range files {
		n.write(rel, content)
	}
	return func() {
		n.t.Helper()
		for rel, content := range files {
			if b, err := os.ReadFile(filepath.Join(n.dir, rel)); err != nil || string(b) != content {
				n.t.Errorf("%s: content %.40q, error %v, want it unchanged", rel, b, err)
			}
		}
	}
}

// cabinetOfOtherCluster returns a cabinet that another cluster would serve.
func cabinetOfOtherCluster(t *testing.T, content, member string) string {
	other := newNode(t)
	return other.readFile(other.Path(other.pack(content, member)))
}

// retime changes the time of all files and records.
func (n *node) retime(change func(rel string, old time.Time) time.Time) {
	n.t.Helper()
	err := filepath.WalkDir(n.dir, func(p string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		st, err := e.Info()
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(n.dir, p)
		return os.Chtimes(p, time.Time{}, change(filepath.ToSlash(rel), st.ModTime()))
	})
	if err != nil {
		n.t.Fatal(err)
	}
}

func TestVendorFilesStay(t *testing.T) {
	eachForm(t, func(t *testing.T, n *node) {
		vendor, umlaut, pointer, cached := pdb("vendor.pdb", 1), pdb("größe.pdb", 2), pdb("pointer.pdb", 3), pdb("cached.pdb", 4)
		n.publish(packageAt(1), n.pack("ours", "a.pdb"), pdb("a.pdb", 5))
		n.sync()
		wantUnchanged := n.writeAll(map[string]string{
			plainAt(vendor):                          "vendor",
			path.Dir(plainAt(vendor)) + "/refs.ptr":  theirRefs,
			plainAt(umlaut):                          "umlaut",
			path.Dir(plainAt(pointer)) + "/file.ptr": `PATH:\\server\pointer.pdb`,
			path.Dir(plainAt(pointer)) + "/refs.ptr": theirRefs,
			at(cached):                               cabinetOfOtherCluster(t, "cached", "cached.pdb"),
			"000Admin/0000000777":                    theirRecord,
			"000Admin/0000000001.deleted":            theirRecord,
		})
		n.sync()
		n.start().settle().change(packageAt(1), catalog.StatePurged).settle()
		wantUnchanged()
	})
}

func TestForeignFileInTheWay(t *testing.T) {
	k := pdb("vendor.pdb", 1)
	refs := path.Dir(at(k)) + "/refs.ptr"
	for _, tt := range []struct {
		name     string
		unpacked bool
		files    map[string]string
		named    string
	}{
		{"other content", true, map[string]string{plainAt(k): "theirs"}, "vendor.pdb was"},
		{"same content", true, map[string]string{plainAt(k): "pushed"}, "vendor.pdb was"},
		{"same content from symstore", true, map[string]string{plainAt(k): "pushed", refs: theirRefs}, "vendor.pdb was"},
		{"pointer", true, map[string]string{path.Dir(refs) + "/file.ptr": "PATH:x", refs: theirRefs}, "refs.ptr was"},
		{"cabinet", false, map[string]string{at(k): "MSCF theirs"}, "vendor.pd_ was"},
		{"same cabinet from another cluster", false, map[string]string{
			at(k): cabinetOfOtherCluster(t, "pushed", "vendor.pdb"), refs: `0000000001,file,"bin\vendor.pdb",pub,,Y,,`}, "vendor.pd_ was"},
		{"uncompressed beside the cabinet", false, map[string]string{plainAt(k): "pushed"}, "vendor.pdb was"},
		{"record", false, map[string]string{"000Admin/0000000001": theirRecord}, "000Admin/0000000001 was"},
		{"lists", false, map[string]string{"000Admin/server.txt": theirList, "000Admin/history.txt": theirList, "000Admin/lastid.txt": "0000000042"}, "server.txt was"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := newNode(t)
			if tt.unpacked {
				n.cfg.Unpacked = 1 << 20
			}
			n.sync()
			wantUnchanged := n.writeAll(tt.files)
			id := packageSoon()
			s := n.start().push(id, n.pack("pushed", "vendor.pdb"), k)
			s.awaitProblem(tt.named, "not created by symkeep")
			wantUnchanged()
			s.change(id, catalog.StatePurged).await("the purge", func(st share.Status) bool { return st.Backlog == 0 && !st.Comparing })
			s.stop()
			wantUnchanged()
			for _, rel := range n.tree() {
				if tt.files[rel] == "" {
					t.Errorf("%s is left after the purge", rel)
				}
			}
		})
	}
}

// TestOverwrittenFile expects that the share gives up its claim to a path once someone else has replaced its file.
func TestOverwrittenFile(t *testing.T) {
	eachForm(t, func(t *testing.T, n *node) {
		k := pdb("a.pdb", 1)
		n.publish(packageAt(1), n.pack("ours", "a.pdb"), k)
		n.sync()
		theirs := "mine" // the size is the same
		if n.cfg.Unpacked == 0 {
			theirs = cabinetOfOtherCluster(t, theirs, "a.pdb")
		}
		os.Remove(filepath.Join(n.dir, n.pathOf(k)))
		wantUnchanged := n.writeAll(map[string]string{n.pathOf(k): theirs})
		s := n.start()
		s.awaitProblem("is missing a.pdb", "not created by symkeep")
		s.change(packageAt(1), catalog.StatePurged).settle()
		wantUnchanged()
	})
}

// TestOwnFilesAreRecognized changes the times of a share, and then deletes its packages while it is stopped.
func TestOwnFilesAreRecognized(t *testing.T) {
	unsealed := func(_ string, old time.Time) time.Time {
		if old.Year() < 2000 {
			return time.Now()
		}
		return old
	}
	touched := func(rel string, old time.Time) time.Time {
		if strings.HasSuffix(rel, ".pdb") {
			return time.Now()
		}
		return old
	}
	for name, tt := range map[string]struct {
		change func(rel string, old time.Time) time.Time
		states []catalog.State
	}{
		"earlier version": {unsealed, []catalog.State{catalog.StateTrashed, catalog.StatePurged}},
		"touched":         {touched, []catalog.State{catalog.StateTrashed, catalog.StatePurged}},
		"archived":        {func(_ string, old time.Time) time.Time { return old.Truncate(time.Second) }, []catalog.State{catalog.StateTrashed, catalog.StatePurged}},
		"copied":          {func(string, time.Time) time.Time { return time.Now() }, []catalog.State{catalog.StateTrashed}},
	} {
		for _, state := range tt.states {
			t.Run(name+"/"+string(state), func(t *testing.T) {
				eachForm(t, func(t *testing.T, n *node) {
					gone, kept := catalog.NewPackageID(time.Now().Add(-time.Minute)), packageAt(2)
					for i, k := range []symid.Key{pdb("a.pdb", 1), pdb("renamed.pdb", 2), pdb("größe.pdb", 3)} {
						n.publish(gone, n.pack(strings.Repeat("x", i+1), "a.pdb"), k)
					}
					n.publish(kept, n.pack("kept", "x"), pdb("kept.pdb", 4))
					n.sync()
					n.retime(tt.change)
					n.become(gone, state)
					n.sync()
					n.wantTree(n.pathOf(pdb("kept.pdb", 4)))
					if n.exists("a.pdb") || n.exists("000Admin/0000000001") {
						t.Error("a folder or the record of the deleted package is left")
					}
				})
			})
		}
	}
}

// TestPurgeAfterKill expects that a cabinet is recognized although the node was killed before it listed the file in refs.ptr.
func TestPurgeAfterKill(t *testing.T) {
	n, k := newNode(t), pdb("a.pdb", 1)
	d := n.pack("content", "a.pdb")
	n.publish(packageAt(1), d, k)
	cfg := n.cfg
	cfg.Dir, cfg.DataDir = n.dir, n.data
	if err := share.InstallAndDie(cfg, cluster, k, d, n.Path(d)); err != nil {
		t.Fatal(err)
	}
	n.become(packageAt(1), catalog.StatePurged)
	n.sync()
	n.wantTree()
}

// TestCatalogSetBack expects that the share removes its files of packages that a recovered catalog has never seen.
func TestCatalogSetBack(t *testing.T) {
	eachForm(t, func(t *testing.T, n *node) {
		kept, lost := pdb("kept.pdb", 1), pdb("lost.pdb", 2)
		n.publish(packageAt(1), n.pack("kept", "x"), kept)
		n.publish(packageAt(2), n.pack("lost", "x"), lost)
		n.sync()
		delete(n.packages, packageAt(2))
		delete(n.keys, lost.Index())
		n.sync()
		n.wantTree(n.pathOf(kept))
		if n.exists("000Admin/0000000002") {
			t.Error("the record of the lost package is left")
		}
	})
}

package share_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
	"symkeep/internal/symid"
)

const ownMarker = `{"version":1,"cluster_id":"` + string(cluster) + `"}` + "\n"

// TestOpen expects that a directory is either taken, or left as it is until the cause is gone.
func TestOpen(t *testing.T) {
	for _, tt := range []struct {
		name    string
		prepare func(n *node)
		problem string // part of it, or "" for none
	}{
		{"missing", func(n *node) { n.dir = filepath.Join(n.dir, "deep", "share") }, ""},
		{"new volume", func(n *node) { os.MkdirAll(filepath.Join(n.dir, "lost+found"), 0o700) }, ""},
		{"killed before the marker", func(n *node) { n.write(".symkeep-share.new", "{") }, ""},
		{"old SymStore", func(n *node) { n.write("000Admin/server.txt", "theirs") }, `contains "000Admin"`},
		{"other cluster", func(n *node) { n.write(".symkeep-share", `{"version":1,"cluster_id":"other"}`) }, "cluster other"},
		{"other form", func(n *node) { n.write(".symkeep-share", strings.Replace(ownMarker, "1", "2", 1)) }, "version 2, expected 1"},
		{"broken marker", func(n *node) { n.write(".symkeep-share", `{"vers`) }, "not JSON"},
		{"marker is a link", func(n *node) {
			n.write("marker", ownMarker)
			os.Symlink("marker", filepath.Join(n.dir, ".symkeep-share"))
		}, "not written by symkeep"},
		{"a file", func(n *node) { os.WriteFile(n.dir, nil, 0o644) }, "not a directory"},
		{"tmp is a link", func(n *node) {
			n.write(".symkeep-share", ownMarker)
			os.Symlink("..", filepath.Join(n.dir, ".tmp"))
		}, "not a directory"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n, k := newNode(t), pdb("a.pdb", 1)
			n.publish("P", n.pack("a", "a.pdb"), k)
			tt.prepare(n)
			before, _ := filepath.Glob(filepath.Join(n.dir, "*"))
			s := n.start()
			if tt.problem != "" {
				s.awaitProblem(n.dir, "cannot be used", tt.problem)
				if after, _ := filepath.Glob(filepath.Join(n.dir, "[^.]*")); slices.ContainsFunc(after, func(p string) bool { return !slices.Contains(before, p) }) {
					t.Errorf("the directory had %q, and now has %q", before, after)
				}
				os.Rename(n.dir, n.dir+"-aside")
			}
			s.settle()
			n.wantTree(at(k))
			n.wantFile(".symkeep-share", ownMarker)
		})
	}
}

func TestSecondNodeWaits(t *testing.T) {
	n := newNode(t)
	first, second := n.start().settle(), n.start()
	second.awaitProblem("another node")
	first.stop()
	second.settle()
}

func TestOtherFileSystem(t *testing.T) {
	shm, err := os.MkdirTemp("/dev/shm", "share")
	if err != nil {
		t.Skip("no second file system: ", err)
	}
	t.Cleanup(func() { os.RemoveAll(shm) })
	n := newNode(t)
	if os.Link(n.Path(n.pack("a", "a")), filepath.Join(shm, "link")) == nil {
		t.Skip("the temporary directory is on the same file system")
	}
	n.dir = filepath.Join(shm, "share")
	s := n.start()
	s.awaitProblem("same file system")
	s.stop()

	n.cfg.Unpacked = 1 << 20
	n.sync()
	n.wantFileInData("share-unpacked-mount", `"mount_point":"/dev/shm"`)
	os.RemoveAll(n.dir) // the volume is still mounted
	n.sync()
}

func (n *node) wantFileInData(name, text string) {
	n.t.Helper()
	if b, err := os.ReadFile(filepath.Join(n.data, name)); err != nil || !strings.Contains(string(b), text) {
		n.t.Errorf("%s = %q, %v, want %q in it", name, b, err, text)
	}
}

// TestUnmountedVolume expects that nothing is created where the share's volume used to be. TestShareVolume in e2e uses real mounts.
func TestUnmountedVolume(t *testing.T) {
	n := newUnpacked(t, 1<<20)
	record := filepath.Join(n.data, "share-unpacked-mount")
	text := `{"dir":"` + n.dir + `","mount_point":"` + filepath.Dir(n.dir) + `"}`
	if err := os.WriteFile(record, []byte(strings.ReplaceAll(text, `\`, `\\`)), 0o600); err != nil {
		t.Fatal(err)
	}
	s := n.start()
	s.awaitProblem("was a mount point and no longer is", record)
	if n.exists(".") {
		t.Error("the directory was created")
	}
	os.Remove(record)
	s.settle()
}

// TestDirectoryChanges changes the directory of a running share.
func TestDirectoryChanges(t *testing.T) {
	remove := func(names ...string) func(n *node) {
		return func(n *node) {
			for _, name := range names {
				os.RemoveAll(filepath.Join(n.dir, name))
			}
		}
	}
	for name, change := range map[string]func(n *node){
		"emptied":              remove(".tmp", "000Admin", "a.pdb", "pingme.txt", ".symkeep-share"),
		"only the marker left": remove("000Admin", "a.pdb", "pingme.txt"),
		"one name removed": func(n *node) {
			time.Sleep(20 * time.Millisecond) // file times are coarse
			remove("a.pdb")(n)
		},
		"moved aside": func(n *node) { os.Rename(n.dir, n.dir+"-aside") },
	} {
		t.Run(name, func(t *testing.T) {
			eachForm(t, func(t *testing.T, n *node) {
				k := pdb("a.pdb", 1)
				n.publish(packageAt(1), n.pack("a", "a.pdb"), k)
				n.cfg.Check *= 10
				s := n.start().settle()
				change(n)
				s.await("the file and the marker", func(share.Status) bool { return n.exists(n.pathOf(k)) && n.exists(".symkeep-share") })
				s.settle().stop()
				n.wantFile(n.pathOf(k), "a")
			})
		})
	}
}

// TestReplacedBySymStore expects that a running share stops writing when its directory becomes someone else's.
func TestReplacedBySymStore(t *testing.T) {
	n := newNode(t)
	s := n.start().settle()
	os.Remove(filepath.Join(n.dir, ".symkeep-share"))
	n.write("000Admin/server.txt", "theirs")
	s.push("P", n.pack("a", "a.pdb"), pdb("a.pdb", 1)).awaitProblem("but no .symkeep-share")
	n.wantTree()
	n.wantFile("000Admin/server.txt", "theirs")
}

// Entries that the share did not create are kept, even at the paths of its own files.
func TestForeignEntriesStay(t *testing.T) {
	n := newNode(t)
	k := pdb("a.pdb", 1)
	n.publish("P", n.pack("a", "a.pdb"), k)
	n.sync()
	gone := filepath.Dir(at(pdb("gone.pdb", 2)))
	foreign := []string{"README.txt", "Docs/x.txt", "a.pdb/notes.txt", plainAt(k), gone + "/gone.pd_", ".tmp/mine"}
	for _, rel := range append(foreign, "000Admin/notes.txt", gone+"/refs.ptr", "../outside/keep") {
		n.write(rel, "mine")
	}
	if err := errors.Join(os.Symlink("../outside", filepath.Join(n.dir, "link.pdb")), os.Mkdir(filepath.Join(n.dir, "Empty"), 0o755)); err != nil {
		t.Fatal(err)
	}
	other, free := pdb("link.pdb", 3), pdb("free.pdb", 4)
	n.publish("Q", n.pack("b", "link.pdb"), other)
	n.publish("Q", n.pack("c", "free.pdb"), free)
	n.become("P", catalog.StateTrashed)
	s := n.start()
	s.await("the end of the pass", func(st share.Status) bool { return !st.Comparing })
	s.awaitProblem("is missing link.pdb", "not created by symkeep")
	n.wantTree(append(foreign, "link.pdb", at(free))...)
	if es, err := os.ReadDir(filepath.Join(n.dir, "../outside")); err != nil || len(es) != 1 {
		t.Errorf("outside = %v, %v, want what was there", es, err)
	}
	for _, rel := range []string{"000Admin/notes.txt", gone + "/refs.ptr", "Empty"} {
		if !n.exists(rel) {
			t.Errorf("%s was removed", rel)
		}
	}
	os.Remove(filepath.Join(n.dir, "link.pdb"))
	s.settle()
	n.wantFile(at(other), "b")
}

func TestForeignFileUnderUnusualID(t *testing.T) {
	n := newUnpacked(t, 1<<20)
	n.sync()
	theirs := plainAt(symid.StoreKey("_.debug", "elf-buildid-sym-00112233445566778899aabbccddeeff00112233"))
	n.write(theirs, "theirs")
	n.sync()
	n.wantTree(theirs)
}

// TestForeignSpelling expects the files also in a foreign directory that Samba would prefer.
func TestForeignSpelling(t *testing.T) {
	n := newNode(t)
	k := pdb("App.pdb", 1)
	n.publish("P", n.pack("a", "App.pdb"), k)
	n.sync()
	n.write("App.pdb/notes.txt", "mine")
	n.sync()
	n.wantTree("App.pdb/notes.txt", at(k), "App.pdb/"+k.StoreID()+"/App.pd_")
	os.Remove(filepath.Join(n.dir, "App.pdb/notes.txt"))
	n.sync()
	n.wantTree(at(k))
}

// TestForeignRecords expects that files come and go while the records cannot be written.
func TestForeignRecords(t *testing.T) {
	n, k := newNode(t), pdb("a.pdb", 1)
	n.write(".symkeep-share", ownMarker)
	n.write("000Admin", "mine")
	s := n.start().push("P", n.pack("a", "a.pdb"), k)
	s.awaitProblem("is out of date", "000Admin")
	s.awaitFile(at(k), true)
	s.change("P", catalog.StatePurged).awaitFile(at(k), false)
	os.Remove(filepath.Join(n.dir, "000Admin"))
	s.settle()
	n.wantFile("000Admin/lastid.txt", "0000000001")
}

func TestTwoTierFile(t *testing.T) {
	n := newNode(t)
	s := n.start().settle()
	n.write("index2.txt", "")
	s.awaitProblem("contains index2.txt")
	os.Remove(filepath.Join(n.dir, "index2.txt"))
	s.settle().stop()
	n.write("Index2.TXT", "")
	n.start().awaitProblem("contains Index2.TXT")
}

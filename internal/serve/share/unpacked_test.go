package share_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
	"symkeep/internal/symid"
)

// publishPDB adds a PDB of size bytes to the package of a minute, and returns its path in a share of uncompressed files.
func (n *node) publishPDB(minute, size int, name string) string {
	n.publish(packageAt(minute), n.pack(strings.Repeat(name[:1], size), name), pdb(name, minute))
	return plainAt(pdb(name, minute))
}

// used returns the size of the uncompressed PDBs, including those that are being written.
func (n *node) used() (bytes int64) {
	installed, _ := filepath.Glob(filepath.Join(n.dir, "*.pdb", "*", "*.pdb"))
	staged, _ := filepath.Glob(filepath.Join(n.dir, ".tmp", "*"))
	for _, name := range append(installed, staged...) {
		if st, err := os.Stat(name); err == nil {
			bytes += st.Size()
		}
	}
	return bytes
}

// LLDB looks for NAME/ID/NAME, with the name as the image has it.
func TestUnpacked(t *testing.T) {
	n := newUnpacked(t, 1<<20)
	path := n.publishPDB(1, 3000, "App.pdb")
	n.publish(packageAt(2), n.pack("image", "app.exe"), symid.PEKey("App.exe", symid.CodeID{Timestamp: 1, ImageSize: 2}))
	n.sync()
	if n.sync() {
		t.Error("a second pass changed the share")
	}
	n.wantTree(path, "App.exe/000000012/App.exe")
	damage(t, filepath.Join(n.dir, path), "truncated")
	n.sync()
	n.wantFile(path, strings.Repeat("A", 3000))
	n.become(packageAt(1), catalog.StateTrashed)
	n.sync()
	n.wantTree("App.exe/000000012/App.exe")
	want := map[string]string{
		"000Admin/0000000001.deleted": `"App.pdb\AB000001000000000000000000000000a","bin\App.pdb"` + "\r\n",
		"000Admin/0000000002":         `"App.exe\000000012","bin\App.exe"` + "\r\n",
		"000Admin/lastid.txt":         "0000000002",
		"App.exe/000000012/refs.ptr":  `0000000002,file,"bin\App.exe",bin,,N,,`,
	}
	for name, text := range n.records() {
		if filepath.Base(name) != "server.txt" && filepath.Base(name) != "history.txt" && text != want[name] {
			t.Errorf("%s = %q, want %q", name, text, want[name])
		}
	}
}

// TestSpellings expects every ID under every pushed spelling of a name, because Samba looks into only one of the directories.
func TestSpellings(t *testing.T) {
	n := newUnpacked(t, 20) // hard links count once
	s := n.start().settle()
	s.push(packageAt(1), n.pack("public", "x"), pdb("Tool.pdb", 1)).push(packageAt(2), n.pack("second", "x"), pdb("Tool.pdb", 2)).settle()
	s.push(packageAt(3), n.pack("private", "x"), pdb("tool.pdb", 1)).settle()
	want := func(names ...string) {
		t.Helper()
		var paths []string
		for _, name := range names {
			paths = append(paths, plainAt(pdb(name, 1)), plainAt(pdb(name, 2)))
			n.wantFile(plainAt(pdb(name, 2)), "second")
		}
		n.wantTree(paths...)
	}
	want("Tool.pdb", "tool.pdb")
	n.wantFile(plainAt(pdb("Tool.pdb", 1)), "private")
	n.wantFile(plainAt(pdb("tool.pdb", 1)), "private")
	s.stop()

	// An earlier version has written each file only under its own spelling.
	os.RemoveAll(filepath.Join(n.dir, filepath.Dir(plainAt(pdb("tool.pdb", 2)))))
	s = n.start().settle()
	want("Tool.pdb", "tool.pdb")

	s.change(packageAt(3), catalog.StatePurged).settle()
	n.wantFile(plainAt(pdb("tool.pdb", 1)), "public")
	s.Resync()
	s.settle()
	want("Tool.pdb")
}

// TestUnpackedBound: the files of the latest packages fit, whatever the order of their keys.
func TestUnpackedBound(t *testing.T) {
	n := newUnpacked(t, 10_000)
	var paths []string
	for minute := range 20 {
		paths = append(paths, n.publishPDB(minute, 1000, string(rune('a'+(minute*7)%20))+".pdb"))
	}
	n.publishPDB(30, 100_000, "huge.pdb") // never fits, and drives out nothing
	n.sync()
	n.wantTree(paths[10:]...)
	if n.sync() {
		t.Error("a second pass changed the share")
	}
}

// TestOlderFilesReturn expects that a deletion makes room for the files that were evicted.
func TestOlderFilesReturn(t *testing.T) {
	n := newUnpacked(t, 1500)
	older, newer := n.publishPDB(1, 1000, "a.pdb"), n.publishPDB(2, 1000, "b.pdb")
	s := n.start().settle()
	n.wantTree(newer)
	s.change(packageAt(2), catalog.StateTrashed).awaitFile(older, true)
}

// TestUnchangedLibrary expects that a file is as old as the latest package that contains it.
func TestUnchangedLibrary(t *testing.T) {
	n := newUnpacked(t, 3500)
	library, d := pdb("engine.pdb", 0), n.pack("engine", "x")
	s := n.start().settle()
	var apps []string
	for minute := range 6 {
		n.publish(packageAt(minute), d, library)
		apps = append(apps, n.publishPDB(minute, 1000, "app.pdb"))
		s.Changed(packageAt(minute))
		s.settle()
	}
	n.wantTree(apps[3], apps[4], apps[5], plainAt(library))

	// Retention deletes the package that the file came from, while it could not be downloaded again.
	n.lose(d)
	s.change(packageAt(0), catalog.StateTrashed).settle().stop()
	n.sync()
	n.wantTree(apps[3], apps[4], apps[5], plainAt(library))
}

// TestUnpackedFullDisk: where the disk fills up for another reason the files make room, and come back.
func TestUnpackedFullDisk(t *testing.T) {
	n := newUnpacked(t, 1<<20)
	older, newer := n.publishPDB(1, 1000, "a.pdb"), n.publishPDB(2, 1000, "b.pdb")
	var disk atomic.Int64
	disk.Store(10_000)
	n.room = func() int64 { return disk.Load() - n.used() }
	s := n.start().settle()
	disk.Store(1500)
	// The status does not show a running eviction, so wait until the directory has been removed too.
	s.awaitFile("a.pdb", false)
	s.settle()
	n.wantTree(newer)
	disk.Store(500)
	s.awaitProblem("is missing b.pdb", "not enough disk space")
	disk.Store(10_000)
	s.await("both files", func(share.Status) bool { return n.exists(older) && n.exists(newer) })
	s.settle()
}

// TestUnpackedSmallDisk: on a disk that is smaller than the bound, a new file removes no more old ones
// than it needs room for, and none if it does not fit at all.
func TestUnpackedSmallDisk(t *testing.T) {
	n := newUnpacked(t, 1<<30)
	const disk = 10_500
	n.room = func() int64 { return disk - n.used() }
	s := n.start().settle()
	var paths []string
	for minute := range 15 {
		paths = append(paths, n.publishPDB(minute, 1000, fmt.Sprintf("%c.pdb", 'a'+minute)))
		s.Changed(packageAt(minute))
		s.settle()
	}
	n.publishPDB(20, 2*disk, "huge.pdb")
	s.Changed(packageAt(20))
	s.awaitProblem("is missing huge.pdb")
	n.wantTree(paths[5:]...)
}

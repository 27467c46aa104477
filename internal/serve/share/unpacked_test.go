package share_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
	"symkeep/internal/symid"
)

// packageAt returns the id of a package of some minute.
func packageAt(minute int) catalog.PackageID {
	ms := time.Date(2026, 1, 1, 0, minute, 0, 0, time.UTC).UnixMilli()
	id := []byte(strings.Repeat("0", 26))
	for i := 9; i >= 0; i-- {
		id[i] = catalog.PackageIDChars[ms&31]
		ms >>= 5
	}
	return catalog.PackageID(id)
}

// publishPDB makes a good package with one PDB of size bytes.
func (n *node) publishPDB(minute, size int, name string) {
	n.publish(packageAt(minute), n.pack(strings.Repeat(name[:1], size), name), pdb(name, minute))
}

func (n *node) unpackedShare(most int64, excess func() int64) *share.Share {
	n.t.Helper()
	cfg, deps := n.config(), n.deps()
	cfg.Unpacked, cfg.Relief = most, time.Millisecond
	deps.Excess = excess
	s, err := share.Open(cfg, deps)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(s.Close)
	return s
}

func unpackedPath(name string, minute int) string {
	return name + "/" + pdb(name, minute).StoreID() + "/" + name
}

// LLDB looks for NAME/ID/NAME, with the name as the image has it.
func TestUnpacked(t *testing.T) {
	n := newNode(t)
	n.publishPDB(1, 3000, "App.pdb")
	n.publish(packageAt(2), n.pack("image", "app.exe"), symid.PEKey("App.exe", symid.CodeID{Timestamp: 1, ImageSize: 2}))
	for range 2 { // the second time nothing is written
		s := n.unpackedShare(1<<20, nil)
		st := n.run(s, onePass)
		s.Close()
		n.wantTree(unpackedPath("App.pdb", 1), "App.exe/000000012/App.exe")
		if st.Present != 2 || st.Failed != 0 {
			t.Errorf("stats %+v, want two files", st)
		}
	}
	b, err := os.ReadFile(filepath.Join(n.dir, unpackedPath("App.pdb", 1)))
	if err != nil || string(b) != strings.Repeat("A", 3000) {
		t.Errorf("%d bytes, %v; want the PDB as it was pushed", len(b), err)
	}
	// A damaged file is replaced, and one whose package is gone is removed.
	if err := os.WriteFile(filepath.Join(n.dir, unpackedPath("App.pdb", 1)), b[:100], 0o644); err != nil {
		t.Fatal(err)
	}
	s := n.unpackedShare(1<<20, nil)
	if st := n.run(s, onePass); st.Copied != 1 {
		t.Errorf("stats %+v, want the damaged file written anew", st)
	}
	s.Close()
	n.become(packageAt(1), catalog.StateTrashed)
	s = n.unpackedShare(1<<20, nil)
	s.Changed(packageAt(1))
	n.run(s, onePass)
	s.Close()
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
	if _, err := share.Open(n.config(), n.deps()); err == nil || !strings.Contains(err.Error(), "version 2, expected 1") {
		t.Errorf("a tree of cabinets in the same directory: %v, want an error", err)
	}
}

// TestUnpackedBound: the files of the latest packages fit, whatever the order of their keys.
func TestUnpackedBound(t *testing.T) {
	n := newNode(t)
	for minute := range 20 {
		n.publishPDB(minute, 1000, string(rune('a'+(minute*7)%20))+".pdb")
	}
	n.publishPDB(30, 100_000, "huge.pdb") // never fits, and drives out nothing
	var want []string
	for minute := 10; minute < 20; minute++ {
		want = append(want, unpackedPath(string(rune('a'+(minute*7)%20))+".pdb", minute))
	}
	for range 2 {
		s := n.unpackedShare(10_000, nil)
		st := n.run(s, onePass)
		s.Close()
		if got := n.tree(); len(got) < 9 || len(got) > 10 {
			t.Errorf("%d files, want those of the latest nine or ten packages", len(got))
		}
		for _, path := range n.tree() {
			if !strings.Contains(strings.Join(want, "\n"), path) {
				t.Errorf("%s is there instead of a later one", path)
			}
		}
		if st.Failed != 0 || len(st.Skipped) != 1 {
			t.Errorf("stats %+v, want files without room and no failure", st)
		}
	}
}

// TestUnpackedFullDisk: where the disk fills up for another reason the files make room, and come back.
func TestUnpackedFullDisk(t *testing.T) {
	n := newNode(t)
	n.publishPDB(1, 1000, "a.pdb")
	n.publishPDB(2, 1000, "b.pdb")
	files := func() int {
		found, _ := filepath.Glob(filepath.Join(n.dir, "*.pdb", "*", "*.pdb")) // the pattern is right
		return len(found)
	}
	var full atomic.Bool
	excess := func() int64 {
		switch {
		case !full.Load():
			return -1 << 30
		case files() > 1:
			return 500
		}
		return -10 // no room for one more
	}
	s := n.unpackedShare(1<<20, excess)
	n.run(s, onePass)
	full.Store(true)
	n.run(s, func(share.Stats) bool { return files() == 1 })
	n.wantTree(unpackedPath("b.pdb", 2))
	full.Store(false)
	s.Close()
	s = n.unpackedShare(1<<20, excess)
	n.run(s, onePass)
	n.wantTree(unpackedPath("a.pdb", 1), unpackedPath("b.pdb", 2))
}

// TestUnpackedSmallDisk: on a disk that is smaller than the bound, a new file removes no more old ones
// than it needs room for, and none if it does not fit at all.
func TestUnpackedSmallDisk(t *testing.T) {
	n := newNode(t)
	const disk = 10_000
	excess := func() int64 {
		used := int64(0)
		found, _ := filepath.Glob(filepath.Join(n.dir, "*.pdb", "*", "*.pdb")) // the pattern is right
		for _, name := range found {
			if st, err := os.Stat(name); err == nil {
				used += st.Size()
			}
		}
		return used - disk
	}
	s := n.unpackedShare(1<<30, excess)
	minute := 0
	n.run(s, func(st share.Stats) bool { // each file goes in as it is published
		if st.Passes == 0 || st.Copied < int64(minute) {
			return false
		}
		if minute < 15 {
			n.publishPDB(minute, 1000, string(rune('a'+minute))+".pdb")
			s.Changed(packageAt(minute))
			minute++
			return false
		}
		return true
	})
	s.Close()
	n.publishPDB(20, 2*disk, "huge.pdb")
	s = n.unpackedShare(1<<30, excess)
	n.run(s, onePass)
	got := n.tree()
	if last := unpackedPath("o.pdb", 14); len(got) < 9 || !slices.Contains(got, last) {
		t.Errorf("%q, want the files of the latest nine or ten packages that fit, %s among them", got, last)
	}
}

// The file of a purged package goes, although the next file for its key does not replace it.
func TestPurgedFileIsNotReplaced(t *testing.T) {
	for _, tt := range []struct {
		what, name string
		most       int64
		reachable  bool
	}{
		{"another case", "app.pdb", 1 << 20, true},
		{"unpacked, no copy", "App.pdb", 1 << 20, false},
		{"packed, no copy", "App.pdb", 0, false},
	} {
		t.Run(tt.what, func(t *testing.T) {
			n := newNode(t)
			next := n.pack("public", tt.name)
			n.publish(packageAt(1), next, pdb(tt.name, 1))
			n.publish(packageAt(2), n.pack("secret", "App.pdb"), pdb("App.pdb", 1))
			s := n.unpackedShare(tt.most, nil)
			n.run(s, onePass)
			s.Close()
			var want []string
			if tt.reachable {
				want = []string{unpackedPath(tt.name, 1)}
			} else {
				os.Remove(n.Path(next))
			}
			n.become(packageAt(2), catalog.StatePurged)
			n.run(n.unpackedShare(tt.most, nil), func(st share.Stats) bool { return st.Passes > 0 })
			n.wantTree(want...)
		})
	}
}

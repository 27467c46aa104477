package share_test

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
)

// records returns the files of 000Admin and all refs.ptr, by path.
func (n *node) records() map[string]string {
	n.t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir(n.dir, func(p string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || filepath.Base(filepath.Dir(p)) != "000Admin" && e.Name() != "refs.ptr" {
			return err
		}
		b, err := os.ReadFile(p)
		rel, _ := filepath.Rel(n.dir, p)
		found[filepath.ToSlash(rel)] = string(b)
		return err
	})
	if err != nil {
		n.t.Fatal(err)
	}
	return found
}

func (n *node) wantRecords(want map[string]string) {
	n.t.Helper()
	got := n.records()
	for _, name := range slices.Sorted(maps.Keys(got)) {
		if _, ok := want[name]; !ok {
			n.t.Errorf("%s = %q, want no such file", name, got[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if text, ok := got[name]; !ok || text != want[name] {
			n.t.Errorf("%s = %q, %v, want\n%q", name, text, ok, want[name])
		}
	}
}

// TestRecords compares the records with the bytes that symstore.exe writes.
func TestRecords(t *testing.T) {
	n := newNode(t)
	app, image := pdb("App.pdb", 1), pe("app.exe", 0x9000)
	n.publish("P2", n.pack("pdb", "App.pdb"), app, symid.BreakpadKey("App.pdb", symid.DebugID{}))
	n.publish("P2", n.pack("image", "app.exe"), image)
	n.publish("P1", n.pack("newer", "App.pdb"), app) // the later verdict has the lower package id
	n.packages["P1"].Product, n.packages["P1"].Version, n.packages["P1"].Comment = `a "b", c`, "1.0", "two\nlines"
	n.packages["P1"].files[0].Quality = []catalog.Quality{catalog.QualityPublic, catalog.QualityLines, catalog.QualityTypes}

	pdbRefs, exeRefs := "app.pdb/"+app.StoreID()+"/refs.ptr", "app.exe/"+image.StoreID()+"/refs.ptr"
	first := `0000000001,add,file,03/04/2026,05:06:01,"Product of P2","","",` + "\r\n"
	second := `0000000002,add,file,03/04/2026,05:06:02,"a 'b', c","1.0","two lines",` + "\r\n"
	keys := `"App.pdb\AB000001000000000000000000000000a","bin\App.pdb"` + "\r\n"
	want := map[string]string{
		"000Admin/server.txt":  first + second,
		"000Admin/history.txt": first + second,
		"000Admin/lastid.txt":  "0000000002",
		"000Admin/0000000001":  keys + `"app.exe\5AB380779000","bin\app.exe"` + "\r\n",
		"000Admin/0000000002":  keys,
		pdbRefs:                `0000000001,file,"bin\App.pdb",pub,,Y,,` + "\r\n" + `0000000002,file,"bin\App.pdb",pri,,Y,,`,
		exeRefs:                `0000000001,file,"bin\app.exe",bin,,Y,,`,
	}
	s := n.start().settle()
	n.wantRecords(want)

	s.change("P2", catalog.StateTrashed).settle()
	deleted := maps.Clone(want)
	deleted["000Admin/server.txt"] = second
	deleted["000Admin/history.txt"] = first + "1000000001,del,0000000001\r\n" + second
	deleted["000Admin/0000000001.deleted"] = want["000Admin/0000000001"]
	deleted[pdbRefs] = `0000000002,file,"bin\App.pdb",pri,,Y,,`
	delete(deleted, "000Admin/0000000001")
	delete(deleted, exeRefs)
	n.wantRecords(deleted)

	s.change("P2", catalog.StateGood).settle()
	n.wantRecords(want)

	// The catalog forgets the files of a purged package, so only the records say which keys it had.
	s.change("P2", catalog.StatePurged).settle()
	delete(deleted, "000Admin/0000000001.deleted")
	n.wantRecords(deleted)
	n.wantTree(at(app))
	s.stop()
	if n.sync() {
		t.Error("a pass changed a tree that is right")
	}
	for no, want := range []catalog.PackageID{"", "P2", "P1", ""} {
		if got, err := share.PackageOf(t.Context(), n, no); got != want || err != nil {
			t.Errorf("PackageOf(%d) = %q, %v, want %q", no, got, err, want)
		}
	}
}

// TestRecordsDependOnTheCatalogAlone changes packages at random. A tree that followed all changes has the same records as
// a tree that another node begins, whatever happened to it meanwhile.
func TestRecordsDependOnTheCatalogAlone(t *testing.T) {
	for seed := range uint64(fulltest.Rounds(2, 20)) {
		n, random := newNode(t), rand.New(rand.NewPCG(seed, 1))
		d := n.pack("content", "x.pdb")
		s := n.start().settle()
		var ids []catalog.PackageID
		var removed []string
		for step := range 60 {
			if step%20 == 19 {
				s.stop()
				removed = append(removed, n.spoil(random)...)
				s = n.start()
			}
			if len(ids) == 0 || random.IntN(2) == 0 {
				id := catalog.PackageID(fmt.Sprintf("%04d-%d", random.IntN(10_000), step))
				ids = append(ids, id)
				n.publish(id, d, pdb(fmt.Sprintf("X%d.pdb", random.IntN(20)), 1), pdb(fmt.Sprintf("X%d.pdb", random.IntN(20)), 2))
				s.Changed(id)
				continue
			}
			id := ids[random.IntN(len(ids))]
			switch n.packages[id].State {
			case catalog.StateGood:
				n.become(id, catalog.StateTrashed)
				s.Changed(id)
			case catalog.StateTrashed:
				n.become(id, []catalog.State{catalog.StateGood, catalog.StatePurged}[random.IntN(2)])
				s.Changed(id)
			}
			time.Sleep(time.Duration(random.IntN(3)) * time.Millisecond)
		}
		s.settle().stop()
		got, tree := n.records(), n.tree()
		n.dir += "-of-another-node"
		n.sync()
		n.wantRecords(got)
		// Once its refs.ptr is removed, nothing proves who wrote the cabinet of a purged package, so it may stay.
		n.wantTree(slices.DeleteFunc(tree, func(file string) bool {
			return !n.exists(file) && slices.Contains(removed, path.Dir(file)+"/refs.ptr")
		})...)
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// spoil damages or removes some records, and returns the names of the removed ones.
func (n *node) spoil(random *rand.Rand) (removed []string) {
	for name, text := range n.records() {
		path := filepath.Join(n.dir, name)
		switch random.IntN(6) {
		case 0:
			os.Remove(path)
			removed = append(removed, name)
		case 1:
			damage(n.t, path, text[:random.IntN(len(text)+1)])
		case 2:
			damage(n.t, path, text+"0000000001")
		}
	}
	return removed
}

// TestManyPackages: if there are many packages, a new one does not make the node write the lists again.
func TestManyPackages(t *testing.T) {
	const total = 20_000
	n := newNode(t)
	for i := range total {
		id := catalog.PackageID(fmt.Sprintf("%06d", i))
		n.log++
		n.packages[id] = &pkg{Package: catalog.Package{ID: id, Product: "app", Version: fmt.Sprint("1.0.", i), State: catalog.StatePurged, VerdictIndex: n.log}}
	}
	start := time.Now()
	s := n.start().settle()
	t.Logf("full pass: %v", time.Since(start))
	history := filepath.Join(n.dir, "000Admin/history.txt")
	before, err := os.Stat(history)
	if err != nil {
		t.Fatal(err)
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	allocated := memory.TotalAlloc
	start = time.Now()
	s.push("new", n.pack("new", "new.pdb"), pdb("new.pdb", 1)).settle()
	t.Logf("one more package: %v", time.Since(start))
	after, err := os.Stat(history)
	if err != nil || !os.SameFile(before, after) || after.Size() <= before.Size() || after.Size() > before.Size()+200 {
		t.Errorf("history.txt had %d bytes, now %d, %v; want one more line in the same file", before.Size(), after.Size(), err)
	}
	if runtime.ReadMemStats(&memory); memory.TotalAlloc-allocated > 8<<20 {
		t.Errorf("the change allocated %d bytes", memory.TotalAlloc-allocated)
	}
}

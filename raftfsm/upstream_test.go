package raftfsm_test

import (
	"bytes"
	"fmt"
	"io"
	"reflect"
	"slices"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

func upstream(name, host string) catalog.Upstream {
	return catalog.Upstream{Name: name, URL: "https://" + host, Protocol: catalog.ProtocolSymSrv}
}

func TestUpstreams(t *testing.T) {
	w := newCluster(t)
	a, b, newA := upstream("a", "a.example.com"), upstream("b", "b.example.com"), upstream("a", "new.example.com")
	w.ok(raftfsm.RaiseFeature{Level: levelUpstreams})
	w.ok(raftfsm.AddUpstream{Upstream: a})
	w.ok(raftfsm.AddUpstream{Upstream: b})
	w.ok(raftfsm.AddUpstream{Upstream: a}) // as after a lost answer
	w.refuse(raftfsm.AddUpstream{Upstream: newA}, catalog.ErrConflict)
	w.refuse(raftfsm.AddUpstream{Upstream: upstream("c", "me:password@example.com")}, catalog.ErrInvalid)
	w.refuse(raftfsm.RemoveUpstream{Name: "c"}, catalog.ErrNotFound)
	before := w.fsm.Upstreams()
	w.ok(raftfsm.AddUpstream{Upstream: newA, Replace: true})
	w.close()
	w.open()
	if got := w.fsm.Upstreams(); !reflect.DeepEqual(got, []catalog.Upstream{newA, b}) || !reflect.DeepEqual(before, []catalog.Upstream{a, b}) {
		t.Errorf("Upstreams = %+v, and before the change %+v", got, before)
	}
	w.ok(raftfsm.RemoveUpstream{Name: "a"})
	for i := 1; i < catalog.MaxUpstreams; i++ {
		w.ok(raftfsm.AddUpstream{Upstream: upstream(fmt.Sprint(i), "example.com")})
	}
	w.refuse(raftfsm.AddUpstream{Upstream: a}, catalog.ErrConflict)
	w.check()
}

func TestUpstreamHosts(t *testing.T) {
	w := newCluster(t)
	add := raftfsm.AddUpstream{Upstream: upstream("a", "a.example.com")}
	add.Upstream.AllowHosts = []string{"objects.example.com", "[fd12::1]:9000"}
	commandGolden(t, add, "-level10")
	w.ok(raftfsm.RaiseFeature{Level: levelUpstreamHosts})
	w.ok(add)
	w.close()
	w.open()
	if got := w.fsm.Upstreams(); !reflect.DeepEqual(got, []catalog.Upstream{add.Upstream}) {
		t.Errorf("Upstreams = %+v, want %+v", got, add.Upstream)
	}
	add.Upstream.AllowHosts = []string{"*"}
	w.refuse(add, catalog.ErrInvalid)
	w.check()
}

func (w *world) wantPrivate(want bool, names ...string) {
	w.t.Helper()
	for _, name := range names {
		if got := w.fsm.IsPrivate(name); got != want {
			w.t.Errorf("IsPrivate(%q) = %t, want %t", name, got, want)
		}
	}
}

// oneFile validates package n with one file.
func (w *world) oneFile(n int, path string, kind catalog.FileKind, k symid.Key, quality ...catalog.Quality) {
	w.t.Helper()
	w.ok(open(n))
	w.ok(raftfsm.AddFiles{Package: pkg(n), Files: []raftfsm.FileEntry{listing(path, n)}})
	w.ok(raftfsm.PutReceipts{Receipts: []catalog.Receipt{receipt(n, node1, node2)}})
	w.ok(raftfsm.CommitPackage{Package: pkg(n), Files: 1, At: at})
	r := report(0, 1, k)
	r.Kind, r.Quality = kind, quality
	w.judge(n, nil, r)
}

// TestPrivateNames pushes the same files before and after the level is raised.
func TestPrivateNames(t *testing.T) {
	for _, first := range []int{levelRules, levelUpstreams} {
		w := newCluster(t)
		w.ok(raftfsm.RaiseFeature{Level: first})
		w.oneFile(1, "bin/renamed.pdb", catalog.KindPDB, key("Acme.Core.pdb", 1))
		w.oneFile(2, "bin/ucrtbase.dll", catalog.KindPE, symid.PEKey("ucrtbase.dll", symid.CodeID{Timestamp: 1}), catalog.QualityPublic)
		w.oneFile(3, "libearly.so.1", catalog.KindELF, symid.BuildIDKey("\x01", symid.Executable, ""))
		w.oneFile(4, "ab/01.debug", catalog.KindELF, symid.BuildIDKey("\x01", symid.Debuginfo, ""), catalog.QualityLines)
		w.oneFile(5, "ab/02.debug", catalog.KindELF, symid.BuildIDKey("\x02", symid.Debuginfo, ""), catalog.QualityLines)
		w.oneFile(6, "liblate.so", catalog.KindELF, symid.BuildIDKey("\x02", symid.Executable, ""))
		w.oneFile(7, "libc.so.6", catalog.KindELF, symid.BuildIDKey("\x03", symid.Executable, ""), catalog.QualityPublic)
		w.oneFile(8, "übung.pdb", catalog.KindPDB, key("übung.pdb", 1))
		w.oneFile(9, "cut.PDB", catalog.KindUnknown, key("other.pdb", 1))
		w.ok(raftfsm.RaiseFeature{Level: levelUpstreams})
		for n := 1; n <= 9; n++ {
			w.ok(raftfsm.PurgePackage{Package: pkg(n), By: "ann"})
		}
		w.sweep(100)
		if found, err := w.fsm.HasName("acme.core.pdb"); found || err != nil {
			t.Fatalf("HasName after the purge = %t, %v", found, err)
		}
		w.wantPrivate(true, "renamed.exe", "cut.exe", "acme.core.DLL", "Acme.Core.ni.pdb", "acme.core.aex", "libearly.so", "liblate.so.2", "ÜBUNG.EXE")
		w.wantPrivate(false, "ucrtbase.pdb", "ucrtbase.dll", "libc.so.6", "acme.pdb", "acme.core.tests.dll", "renamed.other.pdb")
		w.check()
	}
}

// TestPrivateNamesOfLargeCatalog raises the level of a catalog with more files than one command scans.
func TestPrivateNamesOfLargeCatalog(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelRules})
	w.ok(open(1))
	const chunk = 1000
	for first := 0; first < raftfsm.MaxSweep; first += chunk {
		add := raftfsm.AddFiles{Package: pkg(1), First: first}
		for no := first; no < first+chunk; no++ {
			add.Files = append(add.Files, listing(fmt.Sprint(no), 1))
		}
		w.ok(add)
	}
	w.oneFile(2, "purged.pdb", catalog.KindPDB, key("purged.pdb", 1))
	w.oneFile(3, "kept.pdb", catalog.KindPDB, key("kept.pdb", 1))
	w.ok(raftfsm.RaiseFeature{Level: levelUpstreams})
	w.ok(raftfsm.PurgePackage{Package: pkg(2), By: "ann"})
	w.close()
	w.open()
	w.wantPrivate(true, "ntdll.pdb")
	w.sweep(1)
	w.wantPrivate(true, "purged.pdb", "kept.pdb")
	w.wantPrivate(false, "ntdll.pdb")
}

// TestAliasesOfLargeCatalog has more findings than the raise reads.
func TestAliasesOfLargeCatalog(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelBuilds})
	w.commit(1, 1)
	token := w.claim(1, node1)
	const chunk = 500
	for first := 0; first < raftfsm.MaxSweep; first += chunk {
		findings := slices.Repeat([]catalog.Finding{catalog.NewFinding("GEN-CASE", catalog.Info, "other")}, chunk)
		w.ok(raftfsm.AddFindingLists{Package: pkg(1), Token: token, Lists: []raftfsm.FindingList{{First: first, Findings: findings}}})
	}
	alias := catalog.NewFinding("PE-PDB-MISSING", catalog.Warning, "needs moonshot.pdb")
	alias.Facts.DebugFile = "moonshot.pdb"
	w.ok(raftfsm.AddFindingLists{Package: pkg(1), Token: token, Lists: []raftfsm.FindingList{{First: raftfsm.MaxSweep, Findings: []catalog.Finding{alias}}}})
	want := func(when string, files ...view.FileRef) {
		t.Helper()
		if got, err := w.fsm.BinariesNamed("Moonshot.dll"); err != nil || !slices.Equal(got.Aliased, files) {
			t.Errorf("%s: BinariesNamed = %+v, %v, want the aliased files %v", when, got, err, files)
		}
	}
	want("at level 19")
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	want("after the raise")
	w.close()
	w.open()
	w.sweep(100)
	want("after a sweep", view.FileRef{Package: pkg(1)})
}

// TestUpstreamsRestored takes the steps of a restore from a backup: a snapshot, and a new cluster.
func TestUpstreamsRestored(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelUpstreams})
	w.ok(raftfsm.AddUpstream{Upstream: upstream("a", "a.example.com")})
	w.oneFile(1, "acme.pdb", catalog.KindPDB, key("acme.pdb", 1))
	restored := newWorld(t)
	if err := restored.fsm.Restore(io.NopCloser(bytes.NewReader(raftfsm.ForceFeature(w.fsm, levelUpstreams)))); err != nil {
		t.Fatal(err)
	}
	if _, err := restored.fsm.ResetForNewCluster("new-cluster", day); err != nil {
		t.Fatal(err)
	}
	if got := restored.fsm.Upstreams(); !reflect.DeepEqual(got, w.fsm.Upstreams()) {
		t.Errorf("Upstreams = %+v, want %+v", got, w.fsm.Upstreams())
	}
	restored.wantPrivate(true, "acme.exe")
	restored.wantPrivate(false, "ntdll.pdb")
}

// TestBinariesNamed pushes a binary so often that the lookup index covers its name, and then purges it before and after the raise.
func TestBinariesNamed(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelBuilds})
	push := func(n int, name string) {
		w.oneFile(n, "bin/"+name, catalog.KindPE, symid.PEKey(name, symid.CodeID{Timestamp: uint32(n)}))
	}
	want := func(name string, recorded bool, packages ...int) {
		t.Helper()
		wanted := view.NamedBinaries{Recorded: recorded}
		for _, n := range packages {
			wanted.Newest = append(wanted.Newest, view.FileRef{Package: pkg(n)})
		}
		if got, err := w.fsm.BinariesNamed(name); err != nil || !reflect.DeepEqual(got, wanted) {
			t.Errorf("BinariesNamed(%q) = %+v, %v, want %+v", name, got, err, wanted)
		}
	}
	push(1, "Filter.aex")
	push(2, "early.dll")
	w.oneFile(3, "libfoo.so.1.2", catalog.KindELF, symid.BuildIDKey("\x01", symid.Executable, ""))
	w.oneFile(4, "notes.txt", catalog.KindSource, key("notes.txt", 1))
	for n := 10; n <= 80; n++ {
		push(n, "plugin.dll")
	}
	want("filter.pdb", false, 1)
	want("libfoo.so", false, 3)
	want("PLUGIN.pdb", false, 80)
	for _, name := range []string{"notes.pdb", "plug.pdb", "plugin.core.pdb"} {
		want(name, false)
	}
	w.ok(raftfsm.PurgePackage{Package: pkg(2), By: "ann"})
	w.sweep(100)
	want("early.pdb", false) // level 19 has no such rows
	w.ok(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	w.ok(raftfsm.PurgePackage{Package: pkg(1), By: "ann"})
	w.sweep(100)
	want("filter.pdb", true)
	w.check()
}

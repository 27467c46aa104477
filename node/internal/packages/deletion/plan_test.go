package deletion_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/node/internal/packages/deletion"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

type world struct {
	*clustertest.Cluster
	t      *testing.T
	pushes int
}

func newWorld(t *testing.T) *world {
	return &world{Cluster: clustertest.NewAt(t, raftfsm.MaxFeature), t: t}
}

// A binary is a made-up ELF file. Its content is also its build ID.
type binary struct {
	name     string
	content  byte
	artifact symid.Artifact
}

func (b binary) key() symid.Key {
	return symid.BuildIDKey(symid.BuildID(bytes.Repeat([]byte{b.content}, 20)), b.artifact, "")
}

// push adds a good package of version 1. labels are pairs of a name and a value.
func (w *world) push(b binary, labels ...string) catalog.PackageID {
	w.pushes++
	id := catalog.NewPackageID(time.UnixMilli(int64(w.pushes)))
	open := raftfsm.OpenPackage{ID: id, IdempotencyKey: string(id), Product: "app", Version: "1", Labels: map[string]string{}, LeaseMillis: 1000}
	for i := 0; i < len(labels); i += 2 {
		open.Labels[labels[i]] = labels[i+1]
	}
	digest := catalog.Digest{b.content, byte(b.artifact)}
	w.Apply(open)
	w.Apply(raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: b.name, Size: 10, SHA256: digest}}})
	w.Apply(raftfsm.PutReceipts{Receipts: []catalog.Receipt{{Digest: digest, RawSize: 10, Holders: []catalog.NodeID{clustertest.Self, clustertest.Away},
		Packed: catalog.Packed{SHA256: digest, Size: 5, Container: catalog.ContainerCab}}}})
	w.Apply(raftfsm.CommitPackage{Package: id, Files: 1})
	token := w.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index
	report := catalog.FileReport{Kind: catalog.KindELF, Arch: "x64", Keys: []catalog.RankedKey{{Key: b.key(), Rank: 5}}}
	w.Apply(raftfsm.AddKeys{Package: id, Token: token, Reports: []catalog.FileReport{report}})
	w.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
	return id
}

func (w *world) decide(mode deletion.Mode, id catalog.PackageID) (*deletion.Plan, *deletion.Decision) {
	w.t.Helper()
	plan := deletion.NewPlan(w.FSM, mode)
	w.t.Cleanup(plan.Close)
	pkg, err := w.FSM.Package(id)
	if err != nil {
		w.t.Fatal(err)
	}
	d, err := plan.DecideOne(w.t.Context(), pkg)
	if err != nil {
		w.t.Fatal(err)
	}
	return plan, d
}

var (
	program    = binary{"app", 1, symid.Executable}
	library    = binary{"libpay.so", 2, symid.Executable}
	debugFile  = binary{"app.debug", 1, symid.Debuginfo}
	laterBuild = binary{"app", 3, symid.Executable}
)

const tag, commit = catalog.LabelTag, catalog.LabelCommit

func TestEveryModeKeepsProtectedPackages(t *testing.T) {
	w := newWorld(t)
	for name, tt := range map[string]struct {
		id        catalog.PackageID
		protected bool
	}{
		"tagged":        {w.push(program, tag, "v1", commit, "aaaaaaa"), true},
		"member":        {w.push(library, commit, "aaaaaaa"), true},
		"needed file":   {w.push(debugFile, commit, "bbbbbbb"), true},
		"another build": {w.push(laterBuild, commit, "ccccccc"), false},
	} {
		for _, mode := range []deletion.Mode{deletion.Cleanup, deletion.ByRule, deletion.ByID} {
			if _, d := w.decide(mode, tt.id); d.Keep != tt.protected || d.Protected() != tt.protected {
				t.Errorf("%s in mode %d: keep = %t, protected = %t, want %t", name, mode, d.Keep, d.Protected(), tt.protected)
			}
		}
	}
}

// TestUnpinAllowsRemovalByID unpins a debug file that a release needs, and then does something that may end the permission.
func TestUnpinAllowsRemovalByID(t *testing.T) {
	for name, tt := range map[string]struct {
		then      func(w *world, needed catalog.PackageID)
		removable bool
	}{
		"nothing":          {func(*world, catalog.PackageID) {}, true},
		"unrelated push":   {func(w *world, _ catalog.PackageID) { w.push(laterBuild, commit, "ccccccc") }, true},
		"deletion":         {func(w *world, id catalog.PackageID) { w.Apply(raftfsm.DeletePackage{Package: id}) }, true},
		"unpin by filter":  {func(w *world, id catalog.PackageID) { w.Apply(raftfsm.PinPackage{Package: id}) }, false},
		"another release":  {func(w *world, _ catalog.PackageID) { w.push(program, tag, "v1.1", commit, "ddddddd") }, false},
		"new dependencies": {func(w *world, _ catalog.PackageID) { w.recordDependency(library) }, false},
		"pin": {func(w *world, id catalog.PackageID) {
			w.Apply(raftfsm.PinPackage{Package: id, Pinned: true})
		}, false},
		"undelete": {func(w *world, id catalog.PackageID) {
			w.Apply(raftfsm.DeletePackage{Package: id})
			w.Apply(raftfsm.UndeletePackage{Package: id})
		}, false},
	} {
		w := newWorld(t)
		w.push(program, tag, "v1", commit, "aaaaaaa")
		needed := w.push(debugFile, commit, "bbbbbbb")
		w.Apply(raftfsm.PinPackage{Package: needed, Removable: true})
		tt.then(w, needed)
		if _, d := w.decide(deletion.ByID, needed); d.Keep == tt.removable || !d.Protected() {
			t.Errorf("after %s: keep = %t, protected = %t, want %t and true", name, d.Keep, d.Protected(), !tt.removable)
		}
		if _, d := w.decide(deletion.Cleanup, needed); !d.Keep {
			t.Errorf("after %s: a filter removes the package", name)
		}
	}
}

func (w *world) recordDependency(b binary) {
	dependency := catalog.Dependency{Name: b.name, Keys: []symid.Key{b.key()}}
	w.Apply(raftfsm.RecordDependencies{Product: "app", Version: "1", Dependencies: []catalog.Dependency{dependency}})
}

func TestUnpinnedMemberNamesItsRelease(t *testing.T) {
	w := newWorld(t)
	w.push(program, tag, "v1")
	member := w.push(library)
	w.Apply(raftfsm.DeletePackage{Package: member})
	if _, d := w.decide(deletion.ByID, member); !d.Keep {
		t.Error("a member in the trash can be purged without an unpin")
	}
	w.Apply(raftfsm.PinPackage{Package: member, Removable: true})
	plan, d := w.decide(deletion.ByID, member)
	releases, err := plan.Releases(d, catalog.Scope{})
	if d.Keep || !d.AffectsReleases() || err != nil || !slices.Equal(releases, []string{"app 1"}) {
		t.Errorf("after the unpin: keep = %t, releases = %q, %v, want that its removal affects app 1", d.Keep, releases, err)
	}
}

func TestOnlyAMemberReplacesATrashedMember(t *testing.T) {
	w := newWorld(t)
	w.push(program, tag, "v1", commit, "aaaaaaa")
	trashed := w.push(library, commit, "aaaaaaa")
	w.Apply(raftfsm.DeletePackage{Package: trashed})

	w.push(library, commit, "bbbbbbb")
	if _, d := w.decide(deletion.Cleanup, trashed); !d.Keep || d.Pin == "" {
		t.Errorf("with a copy outside the release: decision = %+v, want that its pin keeps it", d)
	}
	w.push(library, commit, "aaaaaaa")
	if _, d := w.decide(deletion.Cleanup, trashed); d.Keep {
		t.Errorf("with a copy in the release: decision = %+v, want that it can expire", d)
	}
}

// The release also has the copy that the plan's trace finds first, but only under another name.
func TestDeletingTheReplacementOutdatesThePlan(t *testing.T) {
	w := newWorld(t)
	w.push(program, tag, "v1")
	trashed, replacement := w.push(library), w.push(library)
	renamed := library
	renamed.name = "libother.so"
	w.push(renamed)
	w.Apply(raftfsm.DeletePackage{Package: trashed})

	plan, d := w.decide(deletion.Cleanup, trashed)
	if d.Keep {
		t.Fatalf("decision = %+v, want that the package can be purged", d)
	}
	w.Apply(raftfsm.DeletePackage{Package: replacement})
	if err := plan.Commit(t.Context(), w.Cluster, raftfsm.PurgePackage{Package: trashed}); !errors.Is(err, deletion.ErrOutdated) {
		t.Errorf("Commit = %v, want %v", err, deletion.ErrOutdated)
	}
}

func TestOnlyRelevantPushesOutdateThePlan(t *testing.T) {
	w := newWorld(t)
	doomed, unrelated := w.push(debugFile), w.push(library, commit, "bbbbbbb")
	plan, _ := w.decide(deletion.Cleanup, unrelated)
	w.push(laterBuild)
	if err := plan.Commit(t.Context(), w.Cluster, raftfsm.DeletePackage{Package: unrelated}); err != nil {
		t.Errorf("Commit after an unrelated push = %v", err)
	}

	plan, _ = w.decide(deletion.Cleanup, doomed)
	w.push(program, tag, "v1")
	if err := plan.Commit(t.Context(), w.Cluster, raftfsm.DeletePackage{Package: doomed}); !errors.Is(err, deletion.ErrOutdated) {
		t.Errorf("Commit after the version was tagged = %v, want %v", err, deletion.ErrOutdated)
	}
}

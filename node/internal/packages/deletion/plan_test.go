package deletion_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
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
	origin *catalog.Origin // of the next pushes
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

func (b binary) digest() catalog.Digest { return catalog.Digest{b.content, byte(b.artifact)} }

// push adds a good package of app 1. labels are pairs of a name and a value.
func (w *world) push(b binary, labels ...string) catalog.PackageID {
	return w.pushAs("app", "1", b, labels...)
}

func (w *world) pushAs(product, version string, b binary, labels ...string) catalog.PackageID {
	id, token := w.validate(product, version, b, labels...)
	w.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
	return id
}

func (w *world) pushFailed(b binary) catalog.PackageID {
	id, token := w.validate("app", "1", b)
	w.Apply(raftfsm.AddFindings{Package: id, Token: token, Findings: []catalog.Finding{{Code: "GEN-NOLINES", Severity: catalog.Error, Message: "no lines"}}})
	w.Apply(raftfsm.RecordVerdict{Package: id, Token: token, Files: 1})
	return id
}

func (w *world) isGood(id catalog.PackageID) bool {
	p, err := w.FSM.Package(id)
	return err == nil && p.State == catalog.StateGood
}

// validate takes a package to the moment before its verdict, and returns the token of its claim.
func (w *world) validate(product, version string, b binary, labels ...string) (catalog.PackageID, uint64) {
	w.pushes++
	id := catalog.NewPackageID(time.UnixMilli(int64(w.pushes)))
	open := raftfsm.OpenPackage{ID: id, IdempotencyKey: string(id), Product: product, Version: version, Labels: map[string]string{}, LeaseMillis: 1000}
	open.Origin = w.origin
	for i := 0; i < len(labels); i += 2 {
		open.Labels[labels[i]] = labels[i+1]
	}
	digest := b.digest()
	w.Apply(open)
	w.Apply(raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: b.name, Size: 10, SHA256: digest}}})
	w.Apply(raftfsm.PutReceipts{Receipts: []catalog.Receipt{{Digest: digest, RawSize: 10, Holders: []catalog.NodeID{clustertest.Self, clustertest.Away},
		Packed: catalog.Packed{SHA256: digest, Size: 5, Container: catalog.ContainerCab}}}})
	w.Apply(raftfsm.CommitPackage{Package: id, Files: 1, At: time.Now().UTC()})
	token := w.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index
	report := catalog.FileReport{Kind: catalog.KindELF, Arch: "x64", Keys: []catalog.RankedKey{{Key: b.key(), Rank: 5}}}
	w.Apply(raftfsm.AddKeys{Package: id, Token: token, Reports: []catalog.FileReport{report}})
	return id, token
}

// decide plans the removal of packages, and returns the decision about the first.
func (w *world) decide(mode deletion.Mode, ids ...catalog.PackageID) (*deletion.Plan, *deletion.Decision) {
	w.t.Helper()
	plan := deletion.NewPlan(w.FSM, mode)
	w.t.Cleanup(plan.Close)
	for _, id := range ids {
		pkg, readErr := w.FSM.Package(id)
		d, examineErr := plan.Examine(pkg)
		if err := errors.Join(readErr, examineErr); err != nil {
			w.t.Fatal(err)
		}
		plan.Add(d)
	}
	if err := plan.Decide(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	return plan, plan.Decisions()[0]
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
		if _, d := w.decide(deletion.ByID, needed); d.Keep == tt.removable || !d.Protected() || !d.AffectsReleases() {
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
	if reason, err := plan.Reason(d, catalog.Scope{}); reason == "" || err != nil {
		t.Errorf("Reason = %q, %v, want one", reason, err)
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

func TestLastCopyIsKept(t *testing.T) {
	for _, mode := range []deletion.Mode{deletion.Cleanup, deletion.ByRule, deletion.ByID} {
		w := newWorld(t)
		w.push(program, tag, "v1")
		first, second := w.pushAs("app", "2", debugFile), w.pushAs("app", "3", debugFile)
		if _, d := w.decide(mode, first); d.Keep {
			t.Errorf("mode %d keeps one of two copies", mode)
		}
		if plan, _ := w.decide(mode, first, second); len(plan.Removed()) != 1 {
			t.Errorf("mode %d removes %d of two copies, want one", mode, len(plan.Removed()))
		}
		w.Apply(raftfsm.DeletePackage{Package: second})
		if _, d := w.decide(mode, first); !d.Keep {
			t.Errorf("mode %d relies on a copy in the trash", mode)
		}
	}
}

func TestOnlyRetentionKeepsWhatUnpinnedPackagesNeed(t *testing.T) {
	w := newWorld(t)
	user, needed := w.push(program), w.pushAs("app", "2", debugFile)
	for mode, want := range map[deletion.Mode]bool{deletion.Cleanup: false, deletion.ByID: false, deletion.ByRule: true} {
		plan, d := w.decide(mode, needed)
		reason, err := plan.Reason(d, catalog.Scope{})
		if d.Keep != want || d.Protected() || err != nil || strings.Contains(reason, string(user)) != want {
			t.Errorf("mode %d: decision = %+v with the reason %q, %v, want it kept: %t", mode, d, reason, err, want)
		}
	}
	if plan, _ := w.decide(deletion.ByRule, user, needed); len(plan.Removed()) != 2 {
		t.Errorf("retention removes %d of two expired packages", len(plan.Removed()))
	}
}

func TestOwnPinIsNeverOverridden(t *testing.T) {
	w := newWorld(t)
	w.push(program, tag, "v1")
	member, tagged, failed := w.push(library), w.push(library, tag, "v1"), w.pushFailed(laterBuild)
	for _, tt := range []struct {
		id           catalog.PackageID
		ownPin, held bool
	}{{member, false, true}, {tagged, true, true}, {failed, false, false}} {
		plan, d := w.decide(deletion.ByID, tt.id)
		removable, err := plan.IsRemovable(d)
		reason, _ := plan.Reason(d, catalog.Scope{})
		releases, _ := plan.Releases(d, catalog.Scope{})
		if !d.Keep || removable || err != nil || d.OwnPin != tt.ownPin || d.IsHeld() != tt.held || reason != d.Pin || len(releases) != 1 {
			t.Errorf("%+v: decision = %+v, removable: %t, %v, reason = %q, releases = %q", tt, d, removable, err, reason, releases)
		}
	}
}

func TestUnpinOutsideReleaseAffectsNone(t *testing.T) {
	w := newWorld(t)
	id := w.push(program, tag, "v1")
	w.Apply(raftfsm.PinPackage{Package: id, Removable: true})
	plan, d := w.decide(deletion.ByID, id)
	reason, _ := plan.Reason(d, catalog.Scope{})
	releases, _ := plan.Releases(d, catalog.Scope{})
	if d.Keep || d.AffectsReleases() || d.IsHeld() || reason != "" || len(releases) > 0 {
		t.Errorf("decision = %+v, reason = %q, releases = %q, want nothing", d, reason, releases)
	}
}

func TestReasonsHideOtherProducts(t *testing.T) {
	w := newWorld(t)
	shipped := w.pushAs("engine", "7", library)
	w.push(program, tag, "v1")
	w.recordDependency(library)
	plan, d := w.decide(deletion.Cleanup, shipped)
	for _, products := range []catalog.Limit{nil, {"engine"}, {"engine", "app"}} {
		scope := catalog.Scope{Products: products}
		reason, reasonErr := plan.Reason(d, scope)
		releases, releasesErr := plan.Releases(d, scope)
		if err := errors.Join(reasonErr, releasesErr); err != nil || reason == "" || len(releases) != 1 {
			t.Fatalf("%q: reason = %q, releases = %q, %v, want both", products, reason, releases, err)
		}
		if visible := !products.Excludes("app"); strings.Contains(reason, "app 1") != visible || (releases[0] == "app 1") != visible {
			t.Errorf("%q: reason = %q, releases = %q, want them to name app 1: %t", products, reason, releases, visible)
		}
	}
}

func TestTrashedMemberIsNotReplacedByLookalikes(t *testing.T) {
	w := newWorld(t)
	w.push(program, tag, "v1")
	trashed, alsoTrashed := w.push(library), w.push(library)
	w.Apply(raftfsm.DeletePackage{Package: trashed})
	w.Apply(raftfsm.DeletePackage{Package: alsoTrashed})
	w.pushFailed(library)
	w.push(binary{"libother.so", library.content, library.artifact})
	w.push(binary{library.name, 9, library.artifact})
	if _, d := w.decide(deletion.Cleanup, trashed); d.Pin == "" {
		t.Errorf("decision = %+v, want that its release keeps it", d)
	}
}

func TestOnlyUnpinnedPackagesAreRemovable(t *testing.T) {
	w := newWorld(t)
	w.push(program, tag, "v1")
	member, spare := w.push(library), w.pushAs("app", "2", laterBuild)
	for id, unpinned := range map[catalog.PackageID]uint64{member: w.FSM.AppliedIndex(), spare: 0} {
		plan := deletion.NewPlan(w.FSM, deletion.ByID)
		defer plan.Close()
		pkg, _ := w.FSM.Package(id)
		pkg.RemovableIndex = unpinned // before the raise, a node may remember an unpin that another one has undone
		d, decideErr := plan.DecideOne(t.Context(), pkg)
		removable, err := plan.IsRemovable(d)
		if removable || errors.Join(decideErr, err) != nil {
			t.Errorf("decision = %+v, removable: %t, %v", d, removable, err)
		}
	}
}

func TestPinnedCopyReplacesAnother(t *testing.T) {
	w := newWorld(t)
	w.push(program, tag, "v1")
	spare, pinned := w.pushAs("app", "2", debugFile), w.pushAs("app", "3", debugFile, tag, "v3")
	if plan, _ := w.decide(deletion.Cleanup, pinned, spare); !slices.Equal(plan.Removed(), []catalog.PackageID{spare}) {
		t.Errorf("the plan removes %v, want only the copy without a pin", plan.Removed())
	}
}

func TestTrashKeepsOneOfTwoCopies(t *testing.T) {
	w := newWorld(t)
	w.push(program, tag, "v1")
	first, second, unrelated := w.pushAs("app", "2", debugFile), w.pushAs("app", "3", debugFile), w.pushAs("app", "4", library)
	for _, id := range []catalog.PackageID{first, second, unrelated} {
		w.Apply(raftfsm.DeletePackage{Package: id})
	}
	for _, id := range []catalog.PackageID{first, second} {
		if _, d := w.decide(deletion.Cleanup, unrelated, id); d.Keep {
			t.Errorf("decision = %+v, want that nothing needs it", d)
		}
	}
	if plan, _ := w.decide(deletion.Cleanup, first, second); len(plan.Removed()) != 1 {
		t.Errorf("the plan removes %v, want one of the two", plan.Removed())
	}
}

// TestUpgradeDeletesNoOtherCopy has a member that an old version would have deleted, while it kept another copy of its file.
func TestUpgradeDeletesNoOtherCopy(t *testing.T) {
	for level, kept := range map[int]bool{16: true, raftfsm.MaxFeature: false} {
		w := &world{Cluster: clustertest.NewAt(t, level), t: t}
		nightly, member := w.pushAs("app", "nightly", debugFile), w.push(debugFile)
		w.push(program, tag, "v1")
		w.Apply(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
		if _, d := w.decide(deletion.ByRule, nightly, member); d.Keep != kept {
			t.Errorf("pushed at level %d: decision = %+v, want it kept: %t", level, d, kept)
		}
	}
}

// TestDoubtfulMemberReplacesNoOtherCopy has a member whose commit was only read from Git. The release keeps it even if that commit differs.
func TestDoubtfulMemberReplacesNoOtherCopy(t *testing.T) {
	for checkout, kept := range map[string]bool{"aaaaaaa": false, "bbbbbbb": true} {
		w := newWorld(t)
		nightly := w.pushAs("app", "nightly", debugFile)
		w.push(program, tag, "v1", commit, "aaaaaaa")
		w.origin = &catalog.Origin{Commit: checkout}
		member := w.push(debugFile)
		plan, d := w.decide(deletion.ByRule, nightly, member)
		if d.Keep != kept || slices.Contains(plan.Removed(), member) {
			t.Errorf("member from %s: the plan removes %v, want the member kept, and the other copy: %t", checkout, plan.Removed(), kept)
		}
	}
}

// TestTrashOfEarlierReleaseIsKept has a package that a rule deleted before the upgrade let its tag pin it.
func TestTrashOfEarlierReleaseIsKept(t *testing.T) {
	w := &world{Cluster: clustertest.NewAt(t, 19), t: t}
	tagged, untagged := w.push(program, tag, "1"), w.pushAs("app", "2", laterBuild)
	for _, id := range []catalog.PackageID{tagged, untagged} {
		w.Apply(raftfsm.DeletePackage{Package: id, Rules: w.FSM.Settings().RetentionSum()})
	}
	w.Apply(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	w.Apply(raftfsm.ChangeSettings{PinTags: &[]string{"v*"}})
	if plan, d := w.decide(deletion.Cleanup, tagged, untagged); !slices.Equal(plan.Removed(), []catalog.PackageID{untagged}) {
		t.Errorf("decision = %+v, and the plan removes %v, want only the package without a tag", d, plan.Removed())
	}
}

package raftfsm_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
)

// The state machine writes these texts into rows. If one of them changed, nodes of different versions would diverge.

// wantStored checks that a JSON row contains exactly this string.
func (w *world) wantStored(format string, args ...any) {
	w.t.Helper()
	text := fmt.Sprintf(format, args...)
	dumped := strconv.Quote(strconv.Quote(text))
	if !strings.Contains(raftfsm.Dump(w.fsm), dumped[1:len(dumped)-1]) {
		w.t.Errorf("no row contains %q", text)
	}
}

func TestFrozenReasons(t *testing.T) {
	w := newSharingCluster(t)
	w.good(1, 1, 30, appPDB)
	w.ok(raftfsm.PinPackage{Package: pkg(1), Pinned: true, By: "ci", Reason: "release"})
	w.wantStored("pinned by ci: release")
	w.ok(raftfsm.PinPackage{Package: pkg(1)})
	w.ok(raftfsm.DeletePackage{Package: pkg(1), By: "ci", Reason: "old"})
	w.wantStored("deleted by ci: old")
	w.ok(raftfsm.PurgePackage{Package: pkg(1), By: "ci"})
	w.wantStored("purged by ci")

	w.upload(2, 2)
	w.commit(3, 3)
	for range 3 {
		w.claim(3, node1)
		w.pass(3_600_000)
	}
	w.wantStored("the upload stopped and its lease ran out")
	w.wantStored("3 validators in a row did not finish, the last one on member %s", node1)

	w.upload(4, 4)
	if _, err := w.fsm.ResetForNewCluster("another", day); err != nil {
		t.Fatal(err)
	}
	w.wantStored("the cluster was restored from a backup that was taken during the upload; push again")
	w.wantStored("restored from a backup: it may have been sent since")
}

func TestFrozenConflictFindings(t *testing.T) {
	w := newSharingCluster(t)
	image := symid.PEKey("app.exe", symid.CodeID{Timestamp: 1, ImageSize: 4096})
	assigned := symid.StoreKey("app", "elf-buildid-"+longID.String())
	w.pushAs(appAdmin, 1, keyed{1, 30, appPDB}, keyed{2, 10, image}, keyed{3, 10, appImage})
	w.judge(2, nil, w.commitAs(appAdmin, 2, keyed{4, 30, appPDB}, keyed{5, 10, image}, keyed{6, 10, assigned})...)
	w.wantStored("key %s: this file has sha256 %s; package %s, which is good, serves sha256 %s under the same key; "+
		"build with a fresh id, or delete package %[3]s and retry", appPDB.Paths()[0], dig(4), pkg(1), dig(1))
	w.wantStored("key app.exe/000000011000/app.exe: package %s has another file with the same id: debuggers get that file", pkg(1))
	w.wantStored(`key %s: symbol_index.json assigns it to this file, which has sha256 %s; by its own id it is that of "app" (sha256 %s) `+
		"in package %s, which is good and goes on being served; take the entry out of symbol_index.json", assigned.Paths()[0], dig(6), dig(3), pkg(1))
}

func TestFrozenOwnerFindings(t *testing.T) {
	demoting, sharing := newLimitedCluster(t), newSharingCluster(t)
	for _, w := range []*world{demoting, sharing} {
		w.pushAs(otherTeam, 1, keyed{1, 30, appPDB})
		w.pushAs(appAdmin, 2, keyed{2, 30, appPDB}, keyed{3, 10, appImage}, keyed{4, 30, appSource})
		w.pushAs(otherTeam, 3, keyed{3, 10, appImage}, keyed{5, 30, appSource})
	}
	path := appPDB.Paths()[0]
	source := "the source file " + appSource.Name + " of a shared program"
	sameID := fmt.Sprintf(`key %s: package %s of product "other" has another file with the same id`, path, pkg(1))
	owner := fmt.Sprintf(`product "app" (package %s), which the token of this push may not change`, pkg(2))
	const readers = `readers that are limited to "other" get this file, but readers of "app" and readers without a limit do not`

	demoting.wantStored("%s: debuggers now get this file", sameID)
	demoting.wantStored("not served: %s belongs to %s", path, owner)
	demoting.wantStored("not served: %s belongs to %s", source, owner)
	sharing.wantStored("%s: readers of both products now get this file", sameID)
	sharing.wantStored("%s has an equally good file in %s: %s", path, owner, readers)
	sharing.wantStored("%s belongs to %s: %s", source, owner, readers)
}

// Clients parse this text with Finding.NeededPaths.
func TestFrozenHiddenPackage(t *testing.T) {
	w := newSharingCluster(t)
	w.pushAs(otherTeam, 1, keyed{1, 30, appDebug})
	const needs = "app: needs buildid/0a0b/debuginfo"
	link := catalog.Finding{Code: catalog.CodeAltLink, Severity: catalog.Info, Message: needs + ", which is in package " + string(pkg(1))}
	w.judge(2, []catalog.Finding{link}, w.commitAs(appTeam, 2, keyed{2, 30, appPDB})...)
	p, err := w.fsm.Within(catalog.Scope{Products: appTeam.limit}).Package(pkg(2))
	if want := needs + ", which is in another product"; err != nil || p.Findings[0].Message != want {
		t.Errorf("findings = %v, %v, want %q", p.Findings, err, want)
	}
}

package raftfsm_test

import (
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
)

// This file continues the logs of legacy_history_test.go with what level 20 has changed. Nothing here may change either.

// nameBinaries pushes binaries whose names are private from level 20 on, and a system file whose name no longer is.
func (r *recording) nameBinaries() {
	needsPDB := catalog.NewFinding("PE-PDB-MISSING", catalog.Warning, "needs moonshot.pdb")
	needsPDB.Facts.DebugFile = "moonshot.pdb"
	plugin := symid.PEKey("filter.dll", symid.CodeID{Timestamp: 8, ImageSize: 0x4000})
	r.push(recordedPush{files: []keyed{{200, 5, plugin}}, findings: []catalog.Finding{needsPDB}})
	r.push(recordedPush{dir: catalog.SystemDir + "/", files: []keyed{{201, 30, key("distro.pdb", 201)}}})
}

// useLevel20 applies the commands and fields that level 20 has added.
func (r *recording) useLevel20() {
	r.ok(raftfsm.PutToken{Token: token(4)})
	r.ok(raftfsm.RevokeTokens{Hashes: []catalog.Digest{dig(4)}, KeepLabels: true})
	r.ok(raftfsm.ChangeSettings{Access: &catalog.Access{API: true, SourcesOpen: true}})
	r.ok(raftfsm.ChangePublicNames{Add: []string{"moonshot"}})

	r.packages++
	unfinished := open(r.packages)
	unfinished.Sources = catalog.SourceReport{Unchanged: true}
	r.ok(unfinished)
	r.ok(raftfsm.MarkIncoming{Package: unfinished.ID, Incoming: true})
	r.ok(raftfsm.DiscardPackage{Package: unfinished.ID, By: "ann"})

	r.ok(raftfsm.UnpinOtherTags{PinTags: []string{"v*"}})
}

// storeOddPatterns stores tag patterns that match nothing at level 20, although later levels reject them or read them as exclusions.
func (r *recording) storeOddPatterns() {
	r.ok(raftfsm.ChangeSettings{PinTags: &[]string{"v*", "!*nightly*", "[0-9]*"}})
	r.do(raftfsm.DeletePackage{Package: r.push(recordedPush{version: "9", labels: tagged("v9-nightly")}), At: at})
	r.do(raftfsm.DeletePackage{Package: r.push(recordedPush{version: "10", labels: tagged("10")}), At: at})
	r.ok(raftfsm.ChangeSettings{PinTags: &[]string{"!*nightly*"}})
	r.do(raftfsm.DeletePackage{Package: r.push(recordedPush{version: "11", labels: tagged("11")}), At: at})
}

// removeFromRelease unpins, deletes and purges packages of a pinned release by their IDs.
func (r *recording) removeFromRelease() {
	r.push(recordedPush{version: "12"})
	r.ok(raftfsm.PinRelease{Product: "app", Version: "12", By: "ann"})
	deleted, purged := r.push(recordedPush{version: "12"}), r.push(recordedPush{version: "12"})
	r.ok(raftfsm.DeletePackage{Package: deleted, By: "ann", At: at})
	r.ok(raftfsm.PinPackage{Package: deleted})
	r.ok(raftfsm.PurgePackage{Package: purged, By: "ann"})
	r.ok(raftfsm.PinPackage{Package: r.push(recordedPush{version: "13"})})
	r.sweep(1000)
}

// nameStrippedBinary pushes a binary whose name is private only because it is a binary.
func (r *recording) nameStrippedBinary() {
	r.push(recordedPush{files: []keyed{{202, 5, symid.PEKey("stripped.dll", symid.CodeID{Timestamp: 9, ImageSize: 0x4000})}}, stripped: true})
}

package raftfsm_test

import (
	"fmt"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
)

// This file writes the logs whose results testdata/recorded.txt lists. Each log uses only what a leader could append at its feature
// level. Commands that some levels refuse go through world.do, and the rolling hash records their results. Nothing here may change,
// because only the released code can record the results again.

// A recording is a log at one feature level, with the state at the end of each of its stages.
type recording struct {
	*world
	firstLevel int
	level      int // rises with each raise
	packages   int // number of the last package
	stages     []stage
}

// A stage is the state of a catalog after the first entries of a log.
type stage struct {
	name    string
	entries int
	state   string // the rolling hash and the digest of the contents
}

func record(t testing.TB, level int) *recording {
	r := &recording{world: newCluster(t), firstLevel: level, level: level}
	r.ok(raftfsm.RaiseFeature{Level: level})
	r.changeSettings()
	r.checkContents()
	r.shareIDs()
	r.retryFailure()
	r.deleteAndRestore()
	r.pinTags()
	r.pinReleases()
	r.purgeImport()
	demoted := r.limitTokens()
	r.chooseOwner()
	r.endStage("work")

	r.expire()
	r.endStage("expiry")

	r.raise(min(level+1, 19))
	r.endStage("next-level")

	r.raise(19)
	r.restoreKeys(demoted)
	r.revokePersonalToken()
	r.pinOtherTag()
	r.endStage("level-19")

	r.nameBinaries()
	r.endStage("names")

	r.raise(20)
	r.useLevel20()
	r.storeOddPatterns()
	r.removeFromRelease()
	r.endStage("level-20")

	r.nameStrippedBinary()
	r.endStage("stripped")
	r.check()
	return r
}

func (r *recording) endStage(name string) {
	r.stages = append(r.stages, stage{name, len(r.log), stateOf(r.t, r.fsm)})
}

func stateOf(t testing.TB, f *raftfsm.FSM) string {
	t.Helper()
	digest, err := f.Digest(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_, hash := f.Hash()
	return hash.String() + " " + digest.String()
}

// A recordedPush describes a package. The zero value is a build of app with one PDB of its own.
type recordedPush struct {
	by       pusher
	version  string
	labels   map[string]string
	head     string // the commit that the CLI has read from Git
	dir      string // a prefix of the files' paths
	files    []keyed
	findings []catalog.Finding // of the first file
	stripped bool              // the files have no debug information
}

func (r *recording) push(p recordedPush) catalog.PackageID {
	r.t.Helper()
	r.packages++
	n := r.packages
	if p.files == nil {
		p.files = []keyed{{1000 + n, 30, key("own.pdb", uint32(1000+n))}}
	}
	o := open(n)
	o.Labels = p.labels
	if p.by.product != "" {
		o.Product = p.by.product
	}
	if p.version != "" {
		o.Version = p.version
	}
	if p.head != "" && r.level >= 18 {
		o.Origin = &catalog.Origin{Commit: p.head}
	}
	r.ok(o)

	add, put := raftfsm.AddFiles{Package: o.ID, LimitedTo: p.by.limit}, raftfsm.PutReceipts{}
	var reports []catalog.FileReport
	for i, f := range p.files {
		add.Files = append(add.Files, listing(fmt.Sprintf("%s%d/%s", p.dir, i, symid.BaseName(f.key.Name)), f.blob))
		put.Receipts = append(put.Receipts, receipt(f.blob, node1, node2))
		reports = append(reports, recordedReport(i, f))
		if p.stripped {
			reports[i].Quality = nil
		}
	}
	r.ok(add)
	r.ok(put)
	r.ok(raftfsm.CommitPackage{Package: o.ID, Files: len(p.files), At: at})

	token := r.claim(n, node1)
	keys := raftfsm.AddKeys{Package: o.ID, Token: token, Reports: reports}
	if r.level >= 16 {
		r.ok(keys.Compact()[0])
	} else {
		r.ok(keys)
	}
	if p.findings != nil {
		r.ok(raftfsm.AddFindings{Package: o.ID, Token: token, Findings: p.findings})
	}
	r.ok(raftfsm.RecordVerdict{Package: o.ID, Token: token, Files: len(p.files), At: at})
	return o.ID
}

func recordedReport(no int, f keyed) catalog.FileReport {
	rep := report(no, f.rank, f.key)
	rep.Quality = []catalog.Quality{catalog.QualityLines}
	switch f.key.Kind {
	case symid.KindPE:
		rep.Kind = catalog.KindPE
	case symid.KindBuildID:
		rep.Kind = catalog.KindELF
	case symid.KindSource:
		rep.Kind = catalog.KindSource
	}
	return rep
}

func (r *recording) changeSettings() {
	r.ok(raftfsm.ChangeSettings{MailTo: &[]string{"build@example.com", "release@example.com"}})
	if r.level >= 11 {
		r.ok(raftfsm.SetBucket{Settings: coldSettings, At: at})
	}
	if r.level >= 6 {
		r.ok(raftfsm.PutToken{Token: token(1)})
		r.ok(raftfsm.PutJobRule{ID: "ci", Rule: jobRule})
		r.ok(raftfsm.RemoveJobRule{ID: "ci"})
		r.ok(raftfsm.ChangeSettings{Access: &catalog.Access{API: true}})
	}
	if r.level >= 7 {
		status := catalog.NotifyRule{Name: "status", On: []catalog.Outcome{catalog.OutcomeGood}, To: []string{catalog.TargetGitHub},
			Secret: "github", API: "https://api.github.com", Repos: []string{"*"}}
		r.ok(raftfsm.ChangeSettings{NotifyRules: &[]catalog.NotifyRule{status}})
	}
}

func (r *recording) checkContents() {
	r.ok(raftfsm.CheckContents{})
	r.pass(2000)
	r.do(raftfsm.CheckContents{})
}

// shareIDs pushes different files under one key.
func (r *recording) shareIDs() {
	image := symid.PEKey("a.exe", symid.CodeID{Timestamp: 7, ImageSize: 0x4000})
	compressed := symid.MSFZKey("a.pdb", symid.DebugID{Age: 1})
	for i, k := range []symid.Key{image, compressed} {
		r.push(recordedPush{files: []keyed{{10 + 2*i, 5, k}}})
		r.push(recordedPush{files: []keyed{{11 + 2*i, 5, k}}})
	}
}

func (r *recording) retryFailure() {
	r.ok(raftfsm.RetryPackage{Package: r.push(recordedPush{findings: failing})})
}

func (r *recording) deleteAndRestore() {
	id := r.push(recordedPush{labels: map[string]string{catalog.LabelRepo: "example/app"}})
	r.ok(raftfsm.DeletePackage{Package: id, By: "ann", At: at})
	r.ok(raftfsm.UndeletePackage{Package: id})
	r.ok(raftfsm.DeletePackage{Package: r.push(recordedPush{}), By: "ann", At: at})
}

func tagged(tag string) map[string]string { return map[string]string{catalog.LabelTag: tag} }

func (r *recording) pinTags() {
	r.do(raftfsm.DeletePackage{Package: r.push(recordedPush{labels: tagged("v1")}), At: at})
	r.do(raftfsm.DeletePackage{Package: r.push(recordedPush{labels: tagged("nightly")}), At: at})
	if r.level < 7 {
		return
	}
	r.ok(raftfsm.PinPackage{Package: r.push(recordedPush{labels: tagged("v2")})})

	pinnedAgain := r.push(recordedPush{labels: tagged("v3")})
	r.ok(raftfsm.PinPackage{Package: pinnedAgain})
	r.ok(raftfsm.PinPackage{Package: pinnedAgain, Pinned: true, By: "ann"})

	r.ok(raftfsm.ChangeSettings{PinTags: &[]string{"release-*"}})
	r.ok(raftfsm.ChangeSettings{PinTags: &[]string{"v*", "stable"}})
}

// pinReleases removes packages that belong to the release of another package's tag.
func (r *recording) pinReleases() {
	r.push(recordedPush{version: "5", labels: tagged("v5"), head: "aaaaaaa"})
	rebuilt := r.push(recordedPush{version: "5", head: "bbbbbbb"})
	r.ok(raftfsm.DeletePackage{Package: rebuilt, At: at})
	if r.level >= 7 {
		r.ok(raftfsm.PinPackage{Package: r.push(recordedPush{version: "5", head: "aaaaaaa"})})
	}
	if r.level >= 17 {
		only := r.push(recordedPush{version: "6"})
		r.ok(raftfsm.PinRelease{Product: "app", Version: "6", By: "ann"})
		r.ok(raftfsm.PinPackage{Package: only})
		r.push(recordedPush{version: "7"})
		r.ok(raftfsm.PinRelease{Product: "app", Version: "7", By: "ann"})
	}
	if r.level >= 19 {
		check := raftfsm.RecordDependencies{Product: "app", Version: "7", Builds: []string{"aaaaaaa"}}
		r.ok(check)
		r.ok(check)
	}
}

// purgeImport opens a package with too many labels for some levels, and purges an imported one.
func (r *recording) purgeImport() {
	r.packages++
	crowded := open(r.packages)
	crowded.Labels = map[string]string{catalog.LabelTransaction: "0000000001"}
	for i := range catalog.MaxLabels {
		crowded.Labels[fmt.Sprint("label", i)] = "x"
	}
	r.do(crowded)
	if r.level >= 7 {
		r.ok(raftfsm.PurgePackage{Package: r.push(recordedPush{labels: map[string]string{catalog.LabelFolder: "old"}}), By: "ann"})
		r.sweep(1000)
	}
}

// limitTokens lets two products share IDs. It returns the packages that lose keys below level 14, with their files.
func (r *recording) limitTokens() map[catalog.PackageID][]keyed {
	if r.level < 8 {
		return nil
	}
	program, ourSource, theirSource := keyed{20, 10, appImage}, keyed{21, 30, appSource}, keyed{22, 30, appSource}
	r.push(recordedPush{by: appTeam, files: []keyed{program, ourSource}})
	r.push(recordedPush{by: appTeam, files: []keyed{program, ourSource}})
	guestFiles := []keyed{{23, 30, appDebug}, program, theirSource}
	guest := r.push(recordedPush{by: otherTeam, files: guestFiles})

	overtakenFiles := []keyed{{24, 30, appPDB}}
	overtaken := r.push(recordedPush{by: otherTeam, files: overtakenFiles})
	r.push(recordedPush{by: appAdmin, files: []keyed{{25, 28, appPDB}}})

	for i, rank := range []int{0, 30} {
		library := key("library.pdb", uint32(10+i))
		restored := r.push(recordedPush{by: pusher{product: "other"}, files: []keyed{{60 + i, rank, library}}})
		r.push(recordedPush{by: appAdmin, files: []keyed{{62 + i, 20, library}}})
		r.ok(raftfsm.DeletePackage{Package: restored, At: at})
		r.do(raftfsm.UndeletePackage{Package: restored, LimitedTo: otherTeam.limit})
	}

	launcher := symid.BuildIDKey("launcher-of-the-sdk.", symid.Executable, "launcher")
	normal := catalog.Finding{Code: "ELF-NODEBUG", Severity: catalog.Info, Message: "app: no debug info; this is normal for the .NET launcher"}
	r.push(recordedPush{by: appTeam, files: []keyed{{28, 10, launcher}}})
	r.push(recordedPush{by: otherTeam, files: []keyed{{29, 10, launcher}}, findings: []catalog.Finding{normal}})

	plugin := key("plugin.pdb", 3)
	owner := r.push(recordedPush{by: appTeam, files: []keyed{{30, 20, plugin}}})
	visitor := r.push(recordedPush{by: otherTeam, files: []keyed{{31, 30, plugin}}})
	r.ok(raftfsm.PurgePackage{Package: visitor})
	r.ok(raftfsm.PurgePackage{Package: owner})
	r.sweep(1000)
	return map[catalog.PackageID][]keyed{guest: guestFiles, overtaken: overtakenFiles}
}

// chooseOwner shares an ID that has so many files that the levels search them differently.
func (r *recording) chooseOwner() {
	if r.level < 14 {
		return
	}
	popular := key("popular.pdb", 4)
	r.push(recordedPush{by: appTeam, files: []keyed{{40, 0, popular}}})
	many := []keyed{{41, 20, popular}}
	for i := range 33 {
		many = append(many, keyed{100 + i, 0, popular})
	}
	r.push(recordedPush{by: appTeam, files: many})
	r.push(recordedPush{by: otherTeam, files: []keyed{{42, 25, popular}}})
	r.push(recordedPush{by: otherTeam, files: []keyed{{43, 26, popular}}})
}

// expire lets an upload, a validation, the trash and the files of failed packages run out.
func (r *recording) expire() {
	failed, retried := r.push(recordedPush{findings: failing}), r.push(recordedPush{findings: failing})
	trashed, restored := r.push(recordedPush{}), r.push(recordedPush{})
	r.ok(raftfsm.DeletePackage{Package: trashed, At: at})
	r.ok(raftfsm.DeletePackage{Package: restored, At: at})
	r.packages += 2
	r.upload(r.packages-1, 50)
	r.stick(r.packages)

	r.pass(14 * day)
	r.do(raftfsm.RetryPackage{Package: retried})
	r.do(raftfsm.UndeletePackage{Package: restored})
	r.sweep(1000)
	if r.level >= 17 {
		r.ok(raftfsm.ExpirePackage{Package: failed})
		r.ok(raftfsm.ExpirePackage{Package: trashed})
		r.sweep(1000)
	}
}

func (r *recording) raise(level int) {
	r.ok(raftfsm.RaiseFeature{Level: level})
	r.level = level
	r.push(recordedPush{})
}

func (r *recording) restoreKeys(demoted map[catalog.PackageID][]keyed) {
	ids, err := r.fsm.Demoted(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	for _, id := range ids {
		restore := raftfsm.RestoreKeys{Package: id}
		for i, f := range demoted[id] {
			restore.Reports = append(restore.Reports, recordedReport(i, f))
		}
		r.ok(restore)
	}
	r.push(recordedPush{by: appTeam, files: []keyed{{20, 10, appImage}, {21, 30, appSource}}})
}

// revokePersonalToken removes the trust rule that a personal token depends on.
func (r *recording) revokePersonalToken() {
	rule, session, personal := jobRule, token(2), token(3)
	rule.Grant, rule.PersonalTokenMillis = catalog.Grant{Role: catalog.RoleReader}, day
	personal.Grant, personal.Personal = rule.Grant, true
	personal.Owner = &catalog.TokenOwner{ID: "1", Name: "ann", Rules: []string{"people"}}
	r.ok(raftfsm.PutJobRule{ID: "people", Rule: rule})
	r.ok(raftfsm.PutToken{Token: session})
	r.ok(raftfsm.PutToken{Token: personal, Session: session.Hash})
	r.ok(raftfsm.RemoveJobRule{ID: "people"})
}

// pinOtherTag makes a release from a version tag, and from another tag that a former pattern pins.
func (r *recording) pinOtherTag() {
	r.ok(raftfsm.ChangeSettings{PinTags: &[]string{"*"}})
	r.push(recordedPush{version: "8", labels: tagged("v8")})
	r.push(recordedPush{version: "8", labels: map[string]string{catalog.LabelTag: "nightly", catalog.LabelCommit: "bbbbbbb"}})
	r.ok(raftfsm.ChangeSettings{PinTags: &[]string{"v*"}})
	r.ok(raftfsm.PinPackage{Package: r.push(recordedPush{version: "8", labels: map[string]string{catalog.LabelCommit: "ccccccc"}})})
	r.ok(raftfsm.PinPackage{Package: r.push(recordedPush{version: "8"})})
}

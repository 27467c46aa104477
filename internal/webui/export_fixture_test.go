package webui

import (
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
)

// This file has the data for TestExports. It contains one row for each code that an export can show.

const exportKey = "app.pdb/3249D99D0C4049318610F4E4FB0B69361/app.pdb"

var exportTime = time.Date(2026, 5, 17, 12, 0, 0, 0, time.UTC)

// rowsFor makes one row for each code.
func rowsFor[Code, Row any](row func(Code) Row, codes ...Code) (rows []Row) {
	for _, code := range codes {
		rows = append(rows, row(code))
	}
	return rows
}

func exportAPI() *fakeAPI {
	f := wellAPI()
	f.answers["GET /api/v1/whoami"] = api.Identity{Role: catalog.RoleOperator}
	addExportPackages(f)
	addExportReleases(f)
	addExportLookups(f)
	addExportCluster(f)
	addExportSettings(f)
	return f
}

func exportPackage(state catalog.State) catalog.Package {
	return catalog.Package{ID: pageID, Product: "app", Version: "1.2", State: state, Files: 3, Bytes: 4096, Errors: 1, Warnings: 2, Pin: "pinned",
		Platforms: []string{"Windows x64"}, Labels: map[string]string{"branch": "main", "commit": "0123456789abcdef"},
		Origin: &catalog.Origin{User: "ci", Host: "build1"}, BuiltAt: exportTime.Add(-time.Hour), OpenedAt: exportTime}
}

func addExportPackages(f *fakeAPI) {
	good := []catalog.Package{exportPackage(catalog.StateGood)}
	files := rowsFor(func(kind catalog.FileKind) catalog.File { return catalog.File{Path: "file", Kind: kind} },
		catalog.KindPDB, catalog.KindPE, catalog.KindPortablePDB, catalog.KindELF, catalog.KindMachO, catalog.KindBreakpad, catalog.KindWasm,
		catalog.KindDBG, catalog.KindPerfMap, catalog.KindSource, catalog.KindContainer, catalog.KindUnknown)
	files[0] = catalog.File{Path: "bin/app.pdb", Kind: catalog.KindPDB, Arch: "x64", Size: 2048, IDs: []catalog.IDs{{DebugID: "ABC1"}},
		Keys:    []symid.Key{symid.PDBKey("app.pdb", symid.DebugID{GUID: symid.GUID{1}, Age: 1})},
		Quality: []catalog.Quality{catalog.QualityPublic, catalog.QualityLines, catalog.QualityTypes, catalog.QualityUnwind, catalog.QualitySources},
		Findings: rowsFor(func(s catalog.Severity) catalog.Finding {
			return catalog.Finding{Code: "PDB-TRUNC", Severity: s, Message: "message"}
		},
			catalog.Error, catalog.Warning, catalog.Info)}
	builds := []api.ModuleBuild{{File: files[0], Package: pageID, Product: "app", Version: "1.2", State: catalog.StateGood, Labels: good[0].Labels,
		OpenedAt: exportTime, BuiltAt: good[0].BuiltAt}}
	f.answers["GET /api/v1/packages"] = api.PackagesPage{Packages: rowsFor(exportPackage, catalog.StateOpen, catalog.StateCommitted, catalog.StateGood,
		catalog.StateFailed, catalog.StateStuck, catalog.StateTrashed, catalog.StatePurged, catalog.StateExpired)}
	f.answers["GET /api/v1/packages/"+string(pageID)] = api.PackageStatus{Package: good[0]}
	f.answers["GET /api/v1/packages/"+string(pageID)+"/files"] = api.FilesPage{Files: files}
	f.answers["POST /api/v1/packages/plan"] = api.PackagesPlan{Packages: []catalog.PackageID{pageID}, Listed: good, Pinned: 1, Kept: good}
	f.answers["GET /api/v1/modules/app.pdb"] = api.ModulePage{Builds: builds}
	f.answers["GET /api/v1/files"] = api.FileMatches{Names: []string{"app.pdb"}, Builds: builds}
}

func addExportReleases(f *fakeAPI) {
	platforms := rowsFor(func(kind api.GapKind) api.ReleasePlatform {
		return api.ReleasePlatform{Platform: "Linux x64", Programs: 3, Lines: 2, Sources: 1, Expected: 4, Gaps: []api.GapKind{kind}}
	}, api.GapNotPushed, api.GapFailed, api.GapUnfinished, api.GapDeleted, api.GapLost, api.GapNoLines, api.GapFewerLines, api.GapSpelling, api.GapNoID,
		api.GapSameID, api.GapNoImage, api.GapNoSources, api.GapOtherBuild, api.GapUnchecked, api.GapUnrecorded)
	platforms = append(platforms, api.ReleasePlatform{Platform: "Linux arm64", Gaps: []api.GapKind{api.GapNotPushed}},
		api.ReleasePlatform{Platform: "Windows x64", Programs: 1}, api.ReleasePlatform{Platform: "Windows x86"})
	versions := []api.ReleaseSummary{
		{Checked: true, Branch: "main"}, {Deleted: true}, {}, {Checked: true, Gaps: 1, Branch: "topic", PullRequest: "7"},
		{Checked: true, Gaps: 2, Platforms: platforms}, {Checked: true, Gaps: 2, Attention: api.Attention{InProgress: true}},
	}
	for i := range versions {
		v := &versions[i]
		v.Product, v.Version, v.Versions, v.Packages, v.PushedAt = "app", "1.2", 5, 2, exportTime
	}
	f.answers["GET /api/v1/releases"] = api.ReleasesPage{Releases: versions}
	f.answers["GET /api/v1/releases/accepted"] = api.Acceptances{}
	f.answers["POST /api/v1/releases/check"] = api.Release{Product: "app", Version: "1.2", Compared: []string{"1.1"}, Platforms: platforms,
		Gaps:     []api.ReleaseGap{{Kind: api.GapNoLines, Platform: "Linux x64", Files: []string{"a.so", "b.so"}, Text: "reason", Next: "remedy"}},
		Notes:    []api.ReleaseGap{{Kind: api.GapFailed, Package: pageID, Text: "reason"}},
		Packages: []catalog.Package{exportPackage(catalog.StateGood)}}
}

func exportAnswers() []api.FindResponse {
	answers := rowsFor(func(a api.Answer) api.FindResponse {
		return api.FindResponse{Query: exportKey, Answer: a, Text: "reason", Next: "remedy", Upstream: "microsoft"}
	}, api.AnswerNeverSeen, api.AnswerNeverSeen, api.AnswerServed, api.AnswerUpstream, api.AnswerUnreachable, api.AnswerLost, api.AnswerPartial,
		api.AnswerPending, api.AnswerStuck, api.AnswerInterrupted, api.AnswerDeleted, api.AnswerFailed)
	answers[0].Near = rowsFor(func(r api.Relation) api.NearMiss {
		return api.NearMiss{Relation: r, Key: exportKey, Package: pageID, State: catalog.StateGood, Product: "app", Version: "1.1"}
	}, api.OtherArtifact, api.OtherForm, api.OtherName, api.OtherAge, api.OtherID)
	return answers
}

func addExportLookups(f *fakeAPI) {
	missing := rowsFor(func(role api.KeyRole) api.MissingSymbol {
		return api.MissingSymbol{Module: "app.pdb", Role: role, ID: "ABC1", Key: exportKey, Own: role != api.KeySym, Count: 3,
			First: exportTime.Add(-time.Hour), Last: exportTime, Answer: api.AnswerDeleted, Text: "reason", Next: "remedy"}
	}, api.KeyImage, api.KeyDebug, api.KeySym)
	f.answers["GET /api/v1/missing"] = api.MissingSymbols{Missing: missing}
	f.answers["GET /api/v1/debugger-requests"] = api.DebuggerRequests{Requests: rowsFor(func(status int) api.DebuggerRequest {
		return api.DebuggerRequest{Time: connectTestTime, Node: "n1", Client: "gdb", Path: exportKey, Status: status}
	}, 200, 401, 404, 0)}
}

func addExportCluster(f *fakeAPI) {
	disk := api.DiskStatus{Used: 1024, Avail: 3072, Share: 0.25, Level: "ok", Growth: &api.DiskGrowth{Days: 9, PerDay: 2048, FullAt: exportTime}}
	parts := []api.UsagePart{{Product: "app", Branch: "main", Month: "2026-05", Packages: 6, Stored: 1024, Pushed: 4096}, {}}
	f.answers["GET /api/v1/usage"] = api.Usage{At: exportTime, Products: parts, Branches: parts, Months: parts[:1],
		Disks: []api.DiskUse{{Node: "n1", DiskStatus: disk}, {Node: "n2"}}}
	f.answers["GET /api/v1/cluster"] = api.ClusterStatus{ClusterID: "c", Leader: "1",
		Nodes: []api.NodeStatus{
			{ID: "1", Name: "n1", Role: "voter", State: "alive", Zone: "a", Version: "1.0", HTTPAddr: "n1:8480", Holds: 7, Missing: 2, Disk: disk},
			{ID: "2", Name: "n2", Role: "voter", State: "dead"}, {ID: "3", Name: "n3", Role: "nonvoter", State: "draining"},
		},
		Alarms: []catalog.Alarm{{Node: "1", Code: catalog.AlarmBitRot, At: exportTime, Text: "message"}},
		Upstreams: rowsFor(func(h upstream.Health) upstream.State {
			return upstream.State{Name: "microsoft", Health: h, Reason: "reason", Files: 1, Bytes: 2048, Misses: 3, Failures: 4}
		}, upstream.HealthUnused, upstream.HealthOK, upstream.HealthFailing, upstream.HealthDown)}
	f.answers["GET /api/v1/cluster/audit"] = api.AuditPage{Entries: rowsFor(func(o audit.Outcome) audit.Entry {
		return audit.Entry{Time: exportTime, Node: "n1", Action: "POST /api/v1/packages/*/delete", Object: string(pageID), Outcome: o, Origin: catalog.Origin{User: "ann"}}
	}, audit.Done, audit.Refused, audit.Failed, audit.Missing)}
}

func addExportSettings(f *fakeAPI) {
	tokens := rowsFor(func(role catalog.Role) api.Token {
		return api.Token{ID: "0dbda0f52e1b", Label: "label", Role: role, Created: exportTime}
	},
		catalog.RoleReader, catalog.RoleReader, catalog.RolePushOnly, catalog.RolePusher, catalog.RoleOperator)
	tokens[0].Debugger, tokens[0].Used, tokens[0].Expires = true, exportTime.Add(time.Hour), exportTime.Add(2*time.Hour)
	tokens[1].Products, tokens[1].NoSources = []string{"app", "tool"}, true
	f.answers["GET /api/v1/tokens"] = api.TokensResponse{Tokens: tokens}
	f.answers["GET /api/v1/cluster/trust"] = api.JobRules{Rules: []api.JobRule{
		{Label: "ci", Role: catalog.RolePushOnly, Products: []string{"app"}, Issuer: "https://ci.example.org", Claims: map[string]string{"ref": "main"}},
	}}
	f.answers["GET /api/v1/cluster/notify"] = map[string][]catalog.NotifyRule{"rules": {{Name: "team", Product: "app", On: []catalog.Outcome{"failed", "fixed"}, To: []string{"a@example.org"}}}}
	f.answers["GET /api/v1/cluster/notify/queue"] = api.NotifyQueue{Notices: rowsFor(func(s catalog.NoticeState) api.QueuedNotice {
		return api.QueuedNotice{State: s, About: "app 1.2", At: exportTime, Attempts: 2, Error: "message"}
	}, catalog.NoticePending, catalog.NoticeDropped)}
	f.answers["POST /api/v1/cluster/retention/preview"] = api.RetentionPreview{
		Retention: api.Retention{Rules: []string{"last=5"},
			ByProduct: []api.RetentionForecast{{Product: "app", Packages: 9, Pinned: 1, Delete: 2, Expire: 3, Displace: 4, FirstDays: 5, LastDays: 6}}},
		ByRule: []api.RetentionCount{{Keep: 1}, {Rule: "last=5", Keep: 5, Delete: 2}},
		Listed: rowsFor(func(deleted bool) api.RetentionDecision {
			return api.RetentionDecision{Package: pageID, Product: "app", Version: "1.2", Branch: "main", Delete: deleted, Rule: "last=5", Why: "reason"}
		}, false, true)}
}

// exportLookupTables returns the tables of the Crashes page, whose content depends on what the visitor has pasted or uploaded.
func exportLookupTables() []*Table {
	answers := exportAnswers()
	var report api.FileReport
	var modules []lookup
	for i := range answers {
		report.Keys = append(report.Keys, api.KeyAnswer{FindResponse: &answers[i]})
		var l lookup
		l.Name, l.Key, l.Role = "app.dll", &answers[i], api.KeyDebug
		modules = append(modules, l)
	}
	one := answers[0]
	one.Found = []api.FoundFile{
		{Path: "bin/app.pdb", Served: true, Candidate: catalog.Candidate{Package: pageID, State: catalog.StateGood}, At: exportTime, Holders: []string{"n1", "n2"}},
		{Path: "app.pdb", Candidate: catalog.Candidate{Package: pageID, State: catalog.StateFailed}, Findings: []catalog.Finding{{Code: "PDB-TRUNC", Message: "message"}}},
	}
	_, keys := keysResult(report)
	_, files := keyResult(one)
	return append(append(keys, files...), moduleTables("Modules", modules, modules)...)
}

func exportCrashes() api.CrashGroups {
	crash := api.GroupedCrash{File: "a.dmp", Guess: "reason", System: api.SystemInfo{OS: "Linux", CPU: "amd64"}, Info: api.CrashInfo{Type: "SIGSEGV", Time: exportTime}}
	group := api.CrashGroup{Count: 1, Signature: api.Signature{ID: "abc1", Frames: []string{"main"}}, Crashes: []api.GroupedCrash{crash},
		Versions: []api.CrashCount{{Name: "app 1.2", Count: 1}}}
	return api.CrashGroups{Groups: []api.CrashGroup{group}, Failed: []api.UnreadFile{{File: "b.dmp", Problem: "reason"}}}
}

// connectTestTime is when the Connect test in exportPages starts. It is in the future, so that the test has not ended.
var connectTestTime = time.UnixMilli(4102444800000)

func exportStacks() api.Stacks {
	stack := api.Stack{Frames: []api.Frame{
		{Trust: "context", Module: "app", ModuleOffset: new(api.Hex(0x12)), Place: api.Place{Function: "main", File: "app.c", Line: 9},
			Inlines: []api.Place{{Function: "check", File: "check.h", Line: 3}}},
		{Frame: 1, Trust: "scan", Offset: 0x7f00, Guess: "reason"},
	}}
	return api.Stacks{Crashing: &api.CrashingThread{Index: 1, Stack: stack}, Threads: []api.Stack{stack, stack}}
}

package raftfsm_test

import (
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

var linkedFindings = []catalog.Finding{{Code: "ELF-ALTLINK", Severity: catalog.Info, Message: "a", Links: catalog.FindingLinks{
	Needs: "a\nb", PDBName: "a.pdb", PDBID: "00112233445566778899AABBCCDDEEFF1", Packages: catalog.TextList(pkg(2)), Redacted: "b",
}}}

var samplesPins = []raftfsm.Command{
	raftfsm.PinRelease{Product: "game", Version: "1.0", By: "build", Reason: "shipped"},
	raftfsm.WithdrawDependencies{Product: "game", Version: "1.0", Dependencies: sampleDependencies},
	raftfsm.ExpirePackage{Package: pkg(1), Planned: 7},
	raftfsm.PurgePackage{Package: pkg(1), At: at, Planned: 7},
	raftfsm.AddFindings{Package: pkg(1), Token: 42, Findings: linkedFindings},
	raftfsm.AddFindingLists{Package: pkg(1), Token: 42, Lists: []raftfsm.FindingList{{Findings: linkedFindings}}},
	raftfsm.RecordVerdict{Package: pkg(1), Token: 42, Findings: linkedFindings, At: at},
}

var samplesBuildRecords = []raftfsm.Command{
	raftfsm.PinCommit{Package: pkg(1)},
	raftfsm.SetGapAlerts{Product: "game", Off: true},
	raftfsm.RecordDependencies{Product: "game", Version: "1.0", Dependencies: sampleDependencies, Builds: []string{"abc1234", ""}},
	raftfsm.ForgetDependencies{Product: "game", Version: "1.0", Seen: 7, Checks: []string{"0123456789abcdef"}},
}

var samplesTags = []raftfsm.Command{
	raftfsm.OpenPackage{ID: pkg(1), Labels: map[string]string{"tag": "v1"}, At: at, CommitTags: catalog.CommitTags{OtherTags: []string{"stable"}, TagsComplete: true}},
	raftfsm.ChangeSettings{PinTags: &[]string{}, ExcludedTags: &[]string{"*nightly*"}},
	raftfsm.UnpinOtherTags{PinTags: []string{"*"}, ExcludedTags: []string{"*nightly*"}},
}

var samplesInheritance = []raftfsm.Command{
	raftfsm.UnpinOtherTags{PinTags: []string{"release-*"}},
	raftfsm.DetachRecords{Product: "game", Version: "1.0", Seen: 7, Checks: []string{"0123456789abcdef"}, OfVersion: true},
	raftfsm.WithdrawDependencies{Product: "game", Version: "1.0", Dependencies: sampleDependencies, Seen: 7},
}

package webui

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// wellAPI returns a cluster in which nothing needs attention.
func wellAPI() *fakeAPI {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["GET /api/v1/cluster"] = api.ClusterStatus{ClusterID: "c", Healthy: true, FolderBackup: api.FolderBackup{Completed: time.Now().Add(-time.Hour)}}
	f.answers["GET /api/v1/cluster/mail"] = api.ClusterMail{To: []string{"ops@example.org"}}
	return f
}

func TestAttention(t *testing.T) {
	wantPage(t, wellAPI().visit("GET", Root), 200, "Nothing needs attention", "backup to a directory was saved 1h", "!Needs attention")
	failed := api.Failed{NeedsAction: true, FirstError: "PDB-TRUNC in " + evil}
	failed.Package = catalog.Package{ID: pageID, Product: "shop", Version: evil, State: catalog.StateFailed, Platforms: []string{"windows-x64"}}
	incomplete := api.ReleaseSummary{Product: "shop", Version: "2", Gaps: 3, Attention: api.Attention{NeedsAction: true}}
	for _, tt := range []struct {
		route  string
		answer any
		want   []string
	}{
		{"cluster/retention/tags", api.RetentionTags{Kept: &api.KeptPackages{Packages: 60, Causes: []api.KeptCause{
			{Kind: api.KeptByNightlyTags, Packages: 30, Tag: evil}, {Kind: api.KeptByInheritedChecks, Packages: 30, Product: "shop", Version: evil},
		}}}, []string{"cannot delete 60 packages", "--unpin-other-tags", "--withdraw-inherited"}},
		{"releases/failures", api.UnfixedFailures{Packages: slices.Repeat([]api.Failed{failed}, 7)}, []string{pagePath + `">shop`, "windows-x64", "failed with PDB-TRUNC in ", "2 more"}},
		{"releases/failures", &api.Error{Status: http.StatusServiceUnavailable, Code: api.CodeUnavailable, Message: "no leader"}, []string{"cannot list the failed packages"}},
		{"missing", api.MissingSymbols{Missing: []api.MissingSymbol{{Module: "pay.pdb", Own: true, Count: 3}, {Module: "ntdll.pdb"}}}, []string{"pay.pdb", "3 requests", "!ntdll"}},
		{"releases/failures", api.UnfixedFailures{Releases: []api.ReleaseSummary{incomplete}}, []string{"shop 2", "3 gaps"}},
		{"cluster/mail", api.ClusterMail{}, []string{"Set a recipient"}},
		{"cluster", api.ClusterStatus{ClusterID: "c", Healthy: true}, []string{"No backup has been recorded"}},
		{"cluster", api.ClusterStatus{ClusterID: "c", Reasons: []string{"node b is dead"}}, []string{"Node b is dead", "!is healthy"}},
		{"cluster", api.ClusterStatus{ClusterID: "c", Healthy: true, Alarms: []catalog.Alarm{{Node: "b", Code: catalog.AlarmBitRot, Text: evil}, {Node: "a", Text: evil}}},
			[]string{"Alarm bit-rot on a, b"}},
	} {
		f := wellAPI()
		f.answers["GET /api/v1/"+tt.route] = tt.answer
		wantPage(t, f.visit("GET", Root), 200, slices.Concat([]string{"Needs attention"}, tt.want, []string{"Latest packages", "!Nothing needs"})...)
	}
}

func TestOtherBuildsNeedNoAttention(t *testing.T) {
	f := wellAPI()
	f.answers["GET /api/v1/releases/failures"] = api.UnfixedFailures{
		Packages: []api.Failed{{Package: catalog.Package{ID: pageID, Product: "shop", Version: "8", State: catalog.StateFailed}}},
		Releases: []api.ReleaseSummary{{Product: "shop", Version: "9", Gaps: 1, Attention: api.Attention{InProgress: true}}},
	}
	wantPage(t, f.visit("GET", Root), 200, "Nothing needs attention", "2 other releases", "shop 9", "is in progress", "shop 8", "!Needs attention")
}

func TestBucketOnPages(t *testing.T) {
	done := catalog.Bucket{Layout: catalog.ChainLayout, Backup: catalog.BucketRun{At: time.Now()}}
	restored := catalog.Bucket{ReadOnly: true, BucketCounts: catalog.BucketCounts{Blobs: 100, ColdBlobs: 20, OnlyCopies: 50}}
	for _, tt := range []struct {
		bucket api.BucketStatus
		want   []string
	}{
		{api.BucketStatus{Waiting: 4}, []string{"4 files left to copy"}},
		{api.BucketStatus{Bucket: done, BackupAgeSeconds: 720}, []string{"made 12 minutes ago", "!bucket status", "!have restored"}},
		{api.BucketStatus{Bucket: done, BackupAgeSeconds: 36000, BackupOld: true}, []string{"is 10h old", "bucket status"}},
		{api.BucketStatus{Bucket: restored, NotBackingUp: api.NeedsTakeOver("this cluster was restored")}, []string{"restored 50 of 80 files", "exist only in the backup", "keep it in place"}},
		{api.BucketStatus{Bucket: restored, Unreachable: true}, []string{"exist only in the backup", "cannot read"}},
		{api.BucketStatus{Bucket: done, Space: &api.BackupSpace{Low: true}}, []string{"running out of space"}},
	} {
		f := wellAPI()
		f.answers["GET /api/v1/cluster"] = api.ClusterStatus{ClusterID: "c", Leader: "n1", Healthy: true, Bucket: &tt.bucket}
		for _, page := range []string{Root, backupsPath} {
			wantPage(t, f.visit("GET", page), 200, append(tt.want, "!No backup has been recorded")...)
		}
	}
}

func TestOverviewIsNotHealthyWithAlarm(t *testing.T) {
	f := wellAPI()
	alarms := []catalog.Alarm{{Code: catalog.AlarmNotifySetup, Text: "no relay"}}
	f.answers["GET /api/v1/cluster"] = api.ClusterStatus{ClusterID: "c", Leader: "n1", Healthy: true, Alarms: alarms}
	wantPage(t, f.visit("GET", Root), 200, "no relay", "!The cluster is healthy")
}

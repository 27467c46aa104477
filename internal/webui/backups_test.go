package webui

import (
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// backedUp returns a healthy cluster with a recent backup in a directory.
func backedUp() api.ClusterStatus {
	b := &api.BucketStatus{BackupAgeSeconds: 720, Space: &api.BackupSpace{FreeBytes: 3 << 30, SizeBytes: 8 << 30}}
	b.URL, b.Layout, b.Blobs, b.Backup.At = "/mnt/my backup", catalog.ChainLayout, 3, time.Now().Add(-12*time.Minute)
	nodes := []api.NodeStatus{{ID: "1", Name: "n1", State: "alive"}, {ID: "2", Name: "n2", State: "alive"}}
	return api.ClusterStatus{ClusterID: "c", Leader: "1", Healthy: true, Nodes: nodes, Bucket: b}
}

func apiWithStatus(role catalog.Role, st api.ClusterStatus) *fakeAPI {
	f := newFakeAPI(role, catalog.StateGood)
	f.answers["GET /api/v1/whoami"], f.answers["GET /api/v1/cluster"] = api.Identity{Role: role}, st
	return f
}

func TestBackupsPage(t *testing.T) {
	st := backedUp()
	f := apiWithStatus(catalog.RoleOperator, st)
	wantPage(t, f.visit("GET", backupsPath), 200, "message good", "/mnt/my backup", "3 files", "12 minutes ago", "never verified", "Verify now",
		"3.0 GiB of 8.0 GiB", "symkeep backup restore &#39;/mnt/my backup&#39; --data-dir", "!bucket")
	wantPage(t, apiWithStatus(catalog.RoleReader, st).visit("GET", backupsPath), 200, "never verified", "!Verify now", "!Back up now")

	st.Bucket.Proof = catalog.BucketProof{Asked: 1, Found: catalog.BucketRun{Sampled: 2}}
	f.answers["POST /api/v1/bucket/compare/all"] = st.Bucket
	wantPage(t, f.submit(backupsPath+"/verify", ""), 200, "verifying: 2 of 3", "!Verify now")

	st.Bucket.BackupAsked = 1
	f.answers["POST /api/v1/bucket/backup"] = st.Bucket
	wantPage(t, f.submit(backupsPath+"/start", ""), 200, "backing up now", "!Back up now")

	st.Bucket.Proof, st.Bucket.Proven = catalog.BucketProof{}, time.Now().Add(-3*day)
	st.Bucket.Compare = catalog.BucketRun{At: time.Now().Add(-2 * time.Hour), Sampled: 2}
	wantPage(t, f.visit("GET", backupsPath), 200, "All files: verified", "3 days ago", "Daily sample: 2 files", "2 hours ago")

	st.Bucket.Compare.Sampled = 0
	wantPage(t, f.visit("GET", backupsPath), 200, "!Daily sample")
}

func TestBackupsPageWithoutLeader(t *testing.T) {
	st := backedUp()
	st.Leader = ""
	wantPage(t, apiWithStatus(catalog.RoleOperator, st).visit("GET", backupsPath), 200, "has no leader", "!message good", "!Verify now")
}

func TestBackupsPageWithoutLocation(t *testing.T) {
	st := api.ClusterStatus{ClusterID: "c", Healthy: true}
	wantPage(t, apiWithStatus(catalog.RoleOperator, st).visit("GET", backupsPath), 200, "is not backed up", "Set up backups", "!How to restore", "!message good")
	st.Nodes = []api.NodeStatus{{State: "dead"}}
	wantPage(t, apiWithStatus(catalog.RoleOperator, st).visit("GET", backupsPath), 200, "may have a more recent record", "!is not backed up")
	st.FolderBackup.Completed = time.Now().Add(-time.Hour)
	wantPage(t, apiWithStatus(catalog.RoleOperator, st).visit("GET", backupsPath), 200, "message good", "saved 1h", "backup restore FILE")
}

// TestLostBackupIsRed expects red on every page, with or without an alarm, and the advice only once.
func TestLostBackupIsRed(t *testing.T) {
	gone := api.Advisory{Text: "the directory does not exist", Remedy: remedy.Say("mount it")}
	for name, tt := range map[string]struct {
		change func(*api.ClusterStatus)
		once   string
	}{
		"moved away": {func(st *api.ClusterStatus) {
			st.Bucket.Unreachable, st.Bucket.Advisories = true, api.Advisories{gone}
			st.Bucket.Problems = []string{"node n1: " + gone.Line(), "node n2: " + gone.Line()}
			st.Alarms = []catalog.Alarm{{Node: "1", Code: catalog.AlarmBucket, Text: gone.Line()}, {Node: "2", Code: catalog.AlarmBucket, Text: gone.Line()}}
		}, "The directory does not exist.\n<br>Mount it."},
		"before the alarm": {func(st *api.ClusterStatus) { st.Bucket.Unreachable, st.Bucket.Advisories = true, api.Advisories{gone} }, "Mount it."},
		"not responding":   {func(st *api.ClusterStatus) { st.Bucket.Unreachable = true }, "cannot reach the backup location"},
		"emptied":          {func(st *api.ClusterStatus) { st.Bucket.Missed = 1 }, "Objects are missing"},
	} {
		t.Run(name, func(t *testing.T) {
			st := backedUp()
			tt.change(&st)
			f := apiWithStatus(catalog.RoleOperator, st)
			wantPage(t, f.visit("GET", backupsPath), 200, `"message bad" id="backup-state"`, "may not be restorable", "!It contains 3 files", "!message good", "!node n1:")
			wantPage(t, f.visit("GET", clusterPath), 200, "needs attention", backupsPath, "!message good")
			wantPage(t, f.visit("GET", Root), 200, `"guide bad"><h3><a href="/ui/backups">`, "!message good")
			for _, page := range []string{backupsPath, Root} {
				if n := strings.Count(f.visit("GET", page).Body.String(), tt.once); n != 1 {
					t.Errorf("%s says %q %d times, want once", page, tt.once, n)
				}
			}
		})
	}
}

func TestLowBackupSpaceSuggestsPurgeOnlyIfItHelps(t *testing.T) {
	const gib = 1 << 30
	for _, tt := range []struct {
		bytes    int64
		sameDisk bool
		want     []string
	}{
		{60 * gib, false, []string{"package purge"}},
		{43 << 10, false, []string{"Free up or add disk space", "!package purge"}},
		{43 << 10, true, []string{"Move the backup", "reserved for pushes", "!package purge"}},
	} {
		st := backedUp()
		st.Bucket.Bytes, st.Bucket.SameDisk = tt.bytes, tt.sameDisk
		st.Bucket.Space = &api.BackupSpace{SizeBytes: 91 * gib, FreeBytes: 31 * gib, ReserveBytes: 18 * gib, Low: true}
		wantPage(t, apiWithStatus(catalog.RoleOperator, st).visit("GET", backupsPath), 200, append(tt.want, "once only 18 GiB is free")...)
	}
}

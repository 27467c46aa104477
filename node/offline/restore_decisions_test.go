package offline_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
	"symkeep/node/offline"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// restoreWithBlobs returns a stopped machine with a backup file and the blobs of m.
func restoreWithBlobs(m *machinetest.Machine, file string) (*machinetest.Machine, api.RestoreResult) {
	m.T.Helper()
	fresh, result, err := m.RestoreWith(func(r *api.RestoreRequest) { r.Source, r.Blobs = file, []string{m.DataDir} })
	m.Check(err)
	return fresh, result
}

func idsOfNames(names []catalog.PackageName) (ids []catalog.PackageID) {
	for _, name := range names {
		ids = append(ids, name.ID)
	}
	return ids
}

func TestRestoreKeepsLaterDecisions(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, dir := machinetest.Start(t), t.TempDir()
		leaver, stays, late := n.NewToken("leaver"), n.NewToken("stays"), n.NewToken("late")
		rule := catalog.JobRule{Issuer: "https://ci.example", Audience: "symkeep", Claims: map[string]string{"project": "1"}, Grant: catalog.Grant{Role: catalog.RoleReader}, Created: time.Now()}
		n.Commit(raftfsm.PutJobRule{ID: "removed", Rule: rule}, raftfsm.PutJobRule{ID: "kept", Rule: rule})
		leak, shipped, deleted := n.Push("1", machinetest.NewFile(1, 200)), n.Push("2", machinetest.NewFile(2, 200)), n.Push("3", machinetest.NewFile(3, 200))
		n.SaveBackup(filepath.Join(dir, "monday.bak"))
		monday, _ := os.ReadFile(filepath.Join(dir, "monday.bak"))
		blobs := n.Snapshot()

		n.RevokeToken(leaver)
		n.Commit(raftfsm.RemoveJobRule{ID: "removed"}, raftfsm.PurgePackage{Package: leak}, raftfsm.PinPackage{Package: shipped, Pinned: true},
			raftfsm.DeletePackage{Package: deleted})
		n.Pass(schema.KeepTrashed * time.Millisecond)
		n.Await("an empty trash", func() bool { return n.FSM.Counts().Packages[catalog.StatePurged] == 2 })
		n.Commit(raftfsm.ChangeSettings{Access: &catalog.Access{Debuggers: true}})
		n.SaveBackup(filepath.Join(dir, "tuesday.bak"))
		n.RevokeToken(late)
		n.SaveBackup(filepath.Join(dir, "wednesday.bak"))
		n.Spoil(filepath.Join(dir, "wednesday.bak"))
		n.Halt()
		stranger := machinetest.Start(t)
		for stranger.FSM.AppliedIndex() <= n.FSM.AppliedIndex() {
			stranger.Commit(raftfsm.Tick{Millis: 1, At: time.Now()})
		}
		stranger.SaveBackup(filepath.Join(dir, "stranger.bak"))

		fresh, r := restoreWithBlobs(blobs, filepath.Join(dir, "monday.bak"))
		later := r.Later
		if filepath.Base(later.Backup) != "tuesday.bak" || len(later.Unreadable) != 1 || !strings.Contains(later.Unreadable[0], "wednesday.bak") {
			t.Errorf("compared with %q and skipped %q, want tuesday.bak and wednesday.bak", later.Backup, later.Unreadable)
		}
		if !slices.Equal(later.RevokedTokens, []api.Credential{{ID: leaver.ID, Label: "leaver"}}) || len(later.RemovedRules) != 1 || !later.TighterAccess {
			t.Errorf("later changes = %+v, want one token, one rule and tighter access", later)
		}
		if !slices.Equal(idsOfNames(r.Purged), []catalog.PackageID{leak}) || !slices.Equal(idsOfNames(later.Pinned), []catalog.PackageID{shipped}) || !r.Lacks() {
			t.Errorf("purged %v and pinned %v, want only %s and %s", r.Purged, later.Pinned, leak, shipped)
		}
		if report, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: fresh.DataDir}); err != nil || !report.OK {
			t.Errorf("Fsck = %+v, %v", report, err)
		}
		fresh.Boot()
		rules, _ := fresh.FSM.JobRules()
		if _, isKept := rules["kept"]; fresh.AcceptsToken(leaver) || !fresh.AcceptsToken(stays) || !isKept || len(rules) != 1 || !fresh.FSM.Access().Debuggers {
			t.Errorf("revoked token works: %t, other token works: %t, rules %v, access %+v", fresh.AcceptsToken(leaver), fresh.AcceptsToken(stays), rules, fresh.FSM.Access())
		}

		if err := os.WriteFile(filepath.Join(dir, "wednesday.bak"), monday, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, r := restoreWithBlobs(blobs, filepath.Join(dir, "tuesday.bak")); r.Later.Backup != "" || r.Lacks() {
			t.Errorf("restore of the newest backup = %+v, want no comparison", r)
		}
	})
}

func TestBucketRestoreKeepsLaterDecisions(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		leaver, f := m.NewToken("leaver"), machinetest.NewFile(1, 200)
		m.Push("first", f)
		m.BackUp()
		older := m.FSM.Bucket().Upload.Key
		file := filepath.Join(t.TempDir(), "catalog-only.bak")
		m.SaveBackup(file)
		m.RevokeToken(leaver)
		m.BackUp()

		fresh, r, err := m.Restore(older)
		if err != nil || r.Lacks() || r.Later.Backup != m.FSM.Bucket().Upload.Key {
			t.Fatalf("restore = %+v, %v, want a comparison with the newest backup", r, err)
		}
		if fresh.Boot().AcceptsToken(leaver) {
			t.Error("the revoked token works again")
		}

		restoreFile := func(change func(*api.RestoreRequest)) (*machinetest.Machine, api.RestoreResult) {
			fresh, r, err := m.RestoreWith(func(r *api.RestoreRequest) {
				r.Source = file
				change(r)
			})
			m.Check(err)
			return fresh, r
		}
		fresh, r = restoreFile(func(*api.RestoreRequest) {})
		if r.Lacks() || r.Blobs.InBucket != 1 || r.Blobs.Missing != 0 {
			t.Errorf("restore of a file whose blobs are in the bucket = %+v", r)
		}
		fresh.Boot().Serves(f)
		if _, r := restoreFile(func(r *api.RestoreRequest) { r.BucketCredentialsFile = "" }); !r.Lacks() || r.BucketError == "" {
			t.Errorf("restore without access to the bucket = %+v, want it incomplete", r)
		}
		if err := m.Objects.Delete(t.Context(), m.Row(f).ObjectKey()); err != nil {
			t.Fatal(err)
		}
		if _, r := restoreFile(func(*api.RestoreRequest) {}); !r.Lacks() || r.Blobs.Missing != 1 {
			t.Errorf("restore after the bucket has lost the blob = %+v, want it incomplete", r)
		}
	})
}

// TestRestorePausesRetention uses the previous feature level, at which nothing new may be stored.
func TestRestorePausesRetention(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := machinetest.New(t, buckettest.NewMemory())
		n.Level = raftfsm.PreviousFeature
		n.Boot()
		for i := range 3 {
			n.Push(fmt.Sprint(i), machinetest.NewFile(uint64(i+1), 200))
		}
		n.Commit(raftfsm.DeletePackage{Package: n.Push("trash", machinetest.NewFile(9, 200))})
		rules := api.RetentionRequest{Rules: &[]string{"last=1"}}
		if _, err := n.Retention.SetRetention(t.Context(), rules); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "symkeep.bak")
		n.SaveBackup(file)
		n.Halt()

		fresh, r := restoreWithBlobs(n, file)
		fresh.Boot()
		count := func(s catalog.State) int { return fresh.FSM.Counts().Packages[s] }
		if _, err := fresh.Retention.SetRetention(t.Context(), api.RetentionRequest{PinTags: &[]string{"v*", "release-*"}}); err != nil {
			t.Fatal(err)
		}
		fresh.Pass(schema.KeepTrashed * time.Millisecond)
		time.Sleep(11 * time.Minute)
		shown, err := fresh.Retention.ShowRetention(t.Context())
		if err != nil || !r.RetentionPaused || !shown.Paused || !shown.Next.IsZero() {
			t.Errorf("paused in the result: %t; retention = %+v, %v", r.RetentionPaused, shown, err)
		}
		if count(catalog.StateGood) != 3 || count(catalog.StateTrashed) != 1 || !slices.Equal(shown.Rules, *rules.Rules) {
			t.Fatalf("during the pause, the packages are %v and the rules %q", fresh.FSM.Counts().Packages, shown.Rules)
		}

		if saved, err := fresh.Retention.SetRetention(t.Context(), rules); err != nil || saved.Paused {
			t.Fatalf("saving the same rules = %+v, %v, want the pause to end", saved, err)
		}
		time.Sleep(11 * time.Minute)
		if count(catalog.StateGood) != 1 || count(catalog.StatePurged) != 1 {
			t.Errorf("after the pause, the packages are %v, want one good and one purged", fresh.FSM.Counts().Packages)
		}
	})
}

func TestRestoreKeepsStricterAccess(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.Start(t)
		for _, tt := range []struct{ restored, newer, want catalog.Access }{
			{newer: catalog.Access{API: true}, want: catalog.Access{API: true}},
			{newer: catalog.Access{Sources: true}, want: catalog.Access{Sources: true}},
			{restored: catalog.Access{Debuggers: true}, want: catalog.Access{Debuggers: true}},
			{catalog.Access{API: true, SourcesOpen: true}, catalog.Access{API: true}, catalog.Access{API: true}},
		} {
			dir := t.TempDir()
			file := filepath.Join(dir, "restored.bak")
			m.Commit(raftfsm.ChangeSettings{Access: &tt.restored})
			m.SaveBackup(file)
			m.Commit(raftfsm.ChangeSettings{Access: &catalog.Access{API: true, Debuggers: true, Sources: true}})
			m.SaveBackup(filepath.Join(dir, "between.bak")) // only the newest counts
			m.Commit(raftfsm.ChangeSettings{Access: &tt.newer})
			m.SaveBackup(filepath.Join(dir, "newest.bak"))

			fresh, r := restoreWithBlobs(m, file)
			if got := fresh.Boot().FSM.Access(); got != tt.want || r.Later.TighterAccess != (tt.want != tt.restored) {
				t.Errorf("%+v: the access is %+v, reported as tighter: %t", tt, got, r.Later.TighterAccess)
			}
			fresh.Halt()
		}
	})
}

// After a rollback, a backup with a higher log index may be older than a credential. It doesn't show that anybody revoked it.
func TestRestoreKeepsCredentialsAfterRollback(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, dir := machinetest.Start(t), t.TempDir()
		rolledBack := m.Snapshot()
		m.Pass(100 * raftfsm.MaxTick * time.Millisecond)
		m.SaveBackup(filepath.Join(dir, "before.bak"))
		m.Halt()

		token := rolledBack.Boot().NewToken("new")
		rule := catalog.JobRule{Issuer: "https://ci.example", Audience: "symkeep", Claims: map[string]string{"project": "1"}, Created: time.Now()}
		rule.Role = catalog.RoleReader
		rolledBack.Commit(raftfsm.PutJobRule{ID: "new", Rule: rule})
		rolledBack.SaveBackup(filepath.Join(dir, "after.bak"))
		fresh, r := restoreWithBlobs(rolledBack, filepath.Join(dir, "after.bak"))
		rules, err := fresh.Boot().FSM.JobRules()
		if err != nil || r.Later.Backup == "" || len(rules) != 1 || !fresh.AcceptsToken(token) {
			t.Errorf("after the comparison %+v, the rules are %v, %v, and the token works: %t", r.Later, rules, err, fresh.AcceptsToken(token))
		}
	})
}

func TestRestoreReportsOnlyWhatMatters(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, dir := machinetest.Start(t), t.TempDir()
		file := filepath.Join(dir, "monday.bak")
		pinned, purged := m.Push("pinned", machinetest.NewFile(1, 200)), m.Push("purged", machinetest.NewFile(2, 200))
		m.Commit(raftfsm.PinPackage{Package: pinned, Pinned: true})
		m.Purge(purged)
		m.SaveBackup(file)
		token := m.NewToken("later")
		m.SaveBackup(filepath.Join(dir, "tuesday.bak"))
		m.RevokeToken(token)
		m.SaveBackup(filepath.Join(dir, "unfinished.bak.tmp"))
		for name, age := range map[string]time.Duration{"newer.bak": -time.Hour, "older.bak": time.Hour, "notes.txt": -time.Hour} {
			path := filepath.Join(dir, name)
			m.Check(errors.Join(os.WriteFile(path, []byte("junk"), 0o600), os.Chtimes(path, time.Time{}, time.Now().Add(-age))))
		}
		_, r := restoreWithBlobs(m, file)
		if later := r.Later; filepath.Base(later.Backup) != "tuesday.bak" || len(later.Unreadable) != 1 || !strings.Contains(later.Unreadable[0], "newer.bak") {
			t.Errorf("compared with %q and skipped %q, want tuesday.bak and newer.bak", later.Backup, later.Unreadable)
		}
		if r.Lacks() || len(r.Later.Pinned) > 0 {
			t.Errorf("restore = %+v, want no decision from before the backup", r)
		}
	})
}

package bucketbackup_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
	"symkeep/raftfsm"
)

func TestBucketIncompleteBackup(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		m.Server.Limit.Store(30_000)
		wantError(t, "a proxy with a limit", second(m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: machinetest.BucketURL})), catalog.ErrConflict)
		large := m.Push("large", machinetest.NewFile(1, 300_000))
		m.Push("small", machinetest.NewFile(2, 300))
		m.BackUp()
		if run := m.FSM.Bucket().Upload; run.Unsent != 1 || len(run.Packages) != 1 || run.Packages[0].ID != large || m.IsOK() {
			t.Errorf("backup = %+v, want it to lack %s", run, large)
		}
		if _, r := m.Restores(1, true); !slices.Equal(r.Lacking, []catalog.PackageID{large}) {
			t.Errorf("restore lacks %v, want %s", r.Lacking, large)
		}
		m.Server.Limit.Store(0)
		m.Until("a complete backup", func(st api.BucketStatus) bool { return st.Upload.Lost == 0 })

		m.Halt()
		m.Server.Down.Store(true)
		time.AfterFunc(4*time.Minute, func() { m.Server.Down.Store(false) })
		m.Restores(2, false)
		m.Boot().Flip(machinetest.NewFile(2, 300))
		m.Restores(1, true)
	})
}

func TestBucketProof(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		var files []machinetest.File
		for i := range 120 {
			files = append(files, machinetest.NewFile(uint64(i), 100))
		}
		slices.SortFunc(files, func(a, b machinetest.File) int { return strings.Compare(a.Digest.String(), b.Digest.String()) })
		damaged := m.Push("damaged", files[30]) // beyond the sample of a restore
		m.Push("whole", slices.Concat(files[:30], files[31:])...)
		m.KeepLocal(time.Second)
		m.Until("cold files", func(st api.BucketStatus) bool { return st.ColdBlobs == len(files) })
		time.Sleep(5 * time.Second) // until the copies are gone
		m.BackUp()
		ended := func(st api.BucketStatus) bool { return st.Proof.Asked == 0 && st.Upload.Index >= st.BackupAsked }

		m.Flip(files[30])
		m.Link.Delay.Store(int64(time.Second))
		m.Must(m.Backups.StartBucketProof(t.Context()))
		m.Until("progress", func(st api.BucketStatus) bool { return st.Proof.Found.Sampled >= 90 })
		m.Halt()
		m.Link.Delay.Store(0)
		reads := m.Link.Reads.Load()
		m.Boot().Until("the end", ended)
		b := m.FSM.Bucket()
		if reads = m.Link.Reads.Load() - reads; reads > 40 || b.Compare.Sampled != len(files) || b.Compare.Lost != 1 || b.Compare.Packages[0].ID != damaged || !b.Proven.IsZero() {
			t.Errorf("after a restart and %d reads: %+v", reads, b)
		}
		if fresh, _ := m.Restores(1, true); fresh.Link.Reads.Load() > 20 {
			t.Errorf("a restore has requested %d blobs, want only a sample and the damaged one", fresh.Link.Reads.Load())
		}

		m.Purge(damaged)
		m.BackUp()
		m.Must(m.Backups.StartBucketProof(t.Context()))
		m.Until("a proof", func(st api.BucketStatus) bool { return !st.Proven.IsZero() })
	})
}

func TestBucketLifecycle(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		m.KeepLocal(10 * time.Second)
		m.BackUp()
		m.Compare()
		m.Server.Expires.Store(true)
		id := m.Push("first", f)
		if m.AwaitAlarm("tidy"); m.Row(f).Cold {
			t.Error("a file is cold under a rule that expires it")
		}
		wantError(t, "cold files", second(m.Backups.SetBucket(t.Context(), api.SetBucketRequest{KeepLocalMillis: new(int64(1000))})), catalog.ErrConflict)
		m.Server.Expires.Store(false)
		m.AwaitCopies(f, 0)

		for _, spoil := range []func(key string){
			func(key string) { m.Server.Archived.Store(key) },
			func(key string) { m.Objects.Delete(t.Context(), key) },
		} {
			spoil(m.Row(f).ObjectKey())
			m.BackUp()
			for _, run := range []catalog.BucketRun{m.FSM.Bucket().Upload, m.Compare()} {
				if !run.Faulty() || len(run.Packages) != 1 || run.Packages[0].ID != id || m.IsOK() {
					t.Errorf("result = %+v, want a fault of %s", run, id)
				}
			}
			m.Restores(0, true)
		}
	})
}

func TestBucketBackupIgnoresLaterPushes(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		m.BackUp()
		m.Link.Delay.Store(int64(10 * time.Second))
		m.Push("first", machinetest.NewFile(0, 100))
		asked := m.Must(m.Backups.StartBucketBackup(t.Context())).BackupAsked
		for i := uint64(1); m.FSM.Bucket().Backup.Index < asked; i++ { // one upload is always under way
			if time.Sleep(4 * time.Second); i > 8 {
				t.Fatal("the backup waits for later pushes")
			}
			m.Push(fmt.Sprint(i), machinetest.NewFile(i, 100))
		}
		m.Link.Delay.Store(0)
	})
}

// TestBucketLossIsNotOK looks at the status between the loss of an object and the end of the next backup.
func TestBucketLossIsNotOK(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		m.Push("first", f)
		m.BackUp()
		prove := func(when string) {
			m.Must(m.Backups.StartBucketProof(t.Context()))
			if m.Until("the end", func(st api.BucketStatus) bool { return st.Proof.Asked == 0 }); !m.FSM.Bucket().Proven.IsZero() {
				t.Errorf("the backup is proven %s", when)
			}
		}
		m.Objects.Delete(t.Context(), m.FSM.Bucket().Backup.Key)
		m.Until("a fault", func(api.BucketStatus) bool { return !m.IsOK() })
		m.Until("a new backup", func(api.BucketStatus) bool { return m.IsOK() })
		m.Restores(1, false)

		m.Objects.Delete(t.Context(), m.Row(f).ObjectKey())
		m.Link.Delay.Store(int64(10 * time.Second))
		m.Must(m.Backups.StartBucketBackup(t.Context()))
		if m.Until("the loss", func(api.BucketStatus) bool { return !m.Row(f).InBucket }); m.IsOK() {
			t.Error("the status is ok during the upload")
		}
		prove("during the upload")
		m.Link.Delay.Store(0)
		m.Until("the upload", func(st api.BucketStatus) bool { return st.Missed == 0 })

		m.Put(catalog.OwnerKey, "other\n")
		time.Sleep(repo.OwnerValid)
		prove("in the bucket of another cluster")
	})
}

func TestBucketChangedByOthers(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := machinetest.WithBucket(t)
		c.KeepLocal(time.Hour)
		c.Compare()
		c.BackUp()
		c.Objects.Delete(t.Context(), c.FSM.Bucket().Backup.Key)
		if run := c.Compare(); run.Bad != 1 {
			t.Errorf("comparison = %+v, want a missing catalog", run)
		}
		c.Until("a new backup", func(st api.BucketStatus) bool { return slices.Contains(c.List(catalog.CatalogPrefix), st.Backup.Key) })

		c.Server.Versioning.Store(false)
		if _, err := c.Backups.SetBucket(t.Context(), api.SetBucketRequest{}); err == nil || c.FSM.Bucket().Evicts() {
			t.Errorf("SetBucket = %v without versioning, want an error and no more cold files", err)
		}
		for _, on := range []bool{true, false} {
			c.Server.Versioning.Store(on)
			if c.BackUp(); c.FSM.Bucket().Evicts() != on {
				t.Errorf("a backup has not recorded that versioning is %t", on)
			}
		}
	})
}

func TestBucketWithArchivedObject(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, f := machinetest.WithBucket(t), machinetest.NewFile(1, 3000)
		c.Push("first", f, machinetest.NewFile(2, 3000))
		c.BackUp()
		c.Server.Archived.Store(c.Row(f).ObjectKey())
		if run := c.Compare(); run.Archived != 1 || run.Sampled != 1 || run.Bad != 0 {
			t.Errorf("comparison = %+v, want one of two objects archived", run)
		}
		c.Until("an alarm", func(st api.BucketStatus) bool { return len(st.Problems) > 0 })
		c.Server.Archived.Store("")
		c.Compare()
		c.Until("no alarm", func(st api.BucketStatus) bool { return len(st.Problems) == 0 })
	})
}

func TestBucketWarnsBeforeSASExpires(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.Start(t)
		m.Link.Cut.Store(true) // the stand-in does not speak Azure, and a short outage raises no alarm
		for _, days := range []int{4, 2} {
			end := time.Now().AddDate(0, 0, days).UTC().Format(time.RFC3339)
			os.WriteFile(m.CredentialsFile, []byte("BlobEndpoint=http://127.0.0.1:1\nsv=2021-08-06&sp=rwdl&se="+end+"&sig=c2ln\n"+strings.Repeat("\n", days)), 0o600)
			m.Leader.Propose(t.Context(), raftfsm.SetBucket{Settings: catalog.BucketSettings{URL: buckettest.AzureURL("http://127.0.0.1:1")}, At: time.Now()})
			time.Sleep(5 * time.Second)
			if problems := m.Backups.Status().Problems; strings.Contains(fmt.Sprint(problems), "SAS token expires") != (days == 2) {
				t.Errorf("%d days before the end, the problems are %q", days, problems)
			}
		}
	})
}

func TestSafetyDecisionStartsOneBackup(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		id := m.Push("1", machinetest.NewFile(1, 200))
		m.BackUp()
		wantBackups := func(after string, want uint64, change func()) {
			t.Helper()
			before := m.FSM.Bucket().Chain.Newest.Number
			change()
			time.Sleep(2 * catalog.SafetyBackupDelay)
			if got := m.FSM.Bucket().Chain.Newest.Number - before; got != want {
				t.Errorf("%d backups after %s, want %d", got, after, want)
			}
		}
		commit := func(cmd raftfsm.Command) func() { return func() { m.Commit(cmd) } }
		wantBackups("a burst of revocations", 1, func() {
			for i := range 10 {
				m.RevokeToken(m.NewToken(fmt.Sprint(i)))
				time.Sleep(2 * time.Second)
			}
		})
		wantBackups("a pin", 1, commit(raftfsm.PinPackage{Package: id, Pinned: true}))
		wantBackups("a release pin", 1, commit(raftfsm.PinRelease{Product: "app", Version: catalog.VersionKey("app", "1")}))
		wantBackups("tighter access", 1, commit(raftfsm.ChangeSettings{Access: &catalog.Access{Debuggers: true}}))
		wantBackups("looser access", 0, commit(raftfsm.ChangeSettings{Access: &catalog.Access{}}))
		wantBackups("removing an expired token", 0, func() {
			m.Commit(raftfsm.RevokeTokens{Hashes: []catalog.Digest{access.Hash(m.NewToken("job").Secret)}})
		})
	})
}

func TestUploadOfOneBlobFails(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, large := machinetest.WithBucket(t), machinetest.NewFile(100, 100_000)
		alarmed := func(st api.BucketStatus) bool { return strings.Contains(fmt.Sprint(st.Problems), "413") }
		calm := func(st api.BucketStatus) bool { return !alarmed(st) }
		c.Server.Limit.Store(10_000)
		id := c.Push("large", large)
		c.Until("an alarm", alarmed)
		for i := range 5 {
			f := machinetest.NewFile(uint64(i), 3000)
			c.Push(f.Name, f)
			wantUploadWithin(c, time.Second, f)
			for range 20 {
				if time.Sleep(time.Second); calm(c.Backups.Status()) {
					t.Fatal("the upload of another blob has ended the alarm")
				}
			}
		}
		c.Purge(id)
		c.Until("no alarm after the purge", calm)
		c.Push("again", large)
		c.Until("an alarm", alarmed)
		c.Server.Limit.Store(0)
		wantUploadWithin(c, 90*time.Second, large)
		c.Until("no alarm after the upload", calm)
	})
}

func wantUploadWithin(m *machinetest.Machine, limit time.Duration, f machinetest.File) {
	m.T.Helper()
	began := time.Now()
	m.Await("an upload", func() bool { return m.Row(f).InBucket })
	if took := time.Since(began); took > limit {
		m.T.Errorf("the upload of %s took %s, want at most %s", f.Name, took, limit)
	}
}

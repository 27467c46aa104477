package offline_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// backUpAltered changes the catalog of a stopped machine, and returns an unchecked backup of it, as older versions saved them.
func backUpAltered(m *machinetest.Machine, change func(*bolt.Tx) error) string {
	m.T.Helper()
	editCatalog(m, change)
	fsm, err := raftfsm.OpenReadOnly(m.Path("fsm.db"))
	m.Check(err)
	defer fsm.Close()
	m.FSM = fsm
	return string(m.BackupFile())
}

func TestRestoreNamesLostPackages(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		origin := machinetest.WithBucket(t)
		origin.Push("first", machinetest.NewFile(1, 300))
		origin.BackUp()
		second, third := origin.Push("second", machinetest.NewFile(2, 300)), origin.Push("third", machinetest.NewFile(3, 300))
		origin.Purge(origin.Push("purged", machinetest.NewFile(4, 300)))
		origin.BackUp()
		newest := origin.FSM.Bucket().Chain.Newest.Key
		intact := origin.Read(newest)
		origin.Halt()
		inconsistent := backUpAltered(origin.Fork(), dropCandidate)
		badRow := backUpAltered(origin.Fork(), func(tx *bolt.Tx) error {
			return tx.Bucket(schema.BucketPackages).Put([]byte(second), []byte("{"))
		})
		both := slices.Sorted(slices.Values([]catalog.PackageID{second, third}))
		for _, tt := range []struct {
			name, content string
			lost          []catalog.PackageID
			unknown       []string
			alarm         string
		}{
			{"inconsistent", inconsistent, both, nil, string(second)},
			{"corrupt package row", badRow, []catalog.PackageID{third}, []string{newest}, string(third)},
			{"wrong hash", inconsistent[:len(inconsistent)-4] + "abcd", both, []string{newest}, "cannot be identified"},
			{"truncated", intact[:20], nil, []string{newest}, "cannot be identified"},
		} {
			m := origin.Fork()
			m.Put(newest, tt.content)
			fresh, r, _ := m.RestoreAndServe(nil)
			var lost []catalog.PackageID
			for _, p := range r.LostPackages {
				lost = append(lost, p.ID)
			}
			if !slices.Equal(lost, tt.lost) || !slices.Equal(r.UnknownContents, tt.unknown) {
				t.Fatalf("%s: restore = %+v, want the lost packages %v and unknown contents in %v", tt.name, r, tt.lost, tt.unknown)
			}
			if alarms := fmt.Sprint(fresh.FSM.Alarms()); !strings.Contains(alarms, tt.alarm) {
				t.Errorf("%s: alarms = %s, want %q", tt.name, alarms, tt.alarm)
			}
			fresh.Halt()
		}
	})
}

func TestRestoreFindsUnlinkedBackupBehindCorruptOne(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		m.Push("first", machinetest.NewFile(1, 300))
		m.BackUp()
		m.Push("second", machinetest.NewFile(2, 300))
		m.CutDuringBackup(catalog.CatalogPrefix)
		m.Halt()
		m = m.Fork()
		m.Put(catalog.CatalogKey(time.Now().Add(time.Hour)), "corrupt")
		m.Restores(2, true)
	})
}

func TestRestoreWithUnreadableBackupOfSecondCluster(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		m.Push("first", machinetest.NewFile(1, 300))
		m.BackUp()
		newest := m.FSM.Bucket().Chain.Newest
		m.Halt()
		other := catalog.CatalogKey(time.Now().Add(-time.Hour))
		m.Objects.WriteObjection(t.Context(), repo.Objection{Against: newest.Number, From: "node n2", Backup: other})
		m.Restores(1, false) // the backup has expired
		m.Put(other, "corrupt")
		for _, archived := range []string{"", other} {
			m.Server.Archived.Store(archived)
			if _, r := m.Restores(1, true); !slices.Equal(r.UnknownContents, []string{other}) {
				t.Errorf("restore = %+v, want unknown contents in %s", r, other)
			}
		}
	})
}

func TestRestoreSelectsBackup(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		began := time.Now()
		m.Push("first", machinetest.NewFile(1, 300))
		m.BackUp()
		older := m.FSM.Bucket().Backup.Key
		time.Sleep(time.Minute)
		between := time.Now()
		time.Sleep(time.Minute)
		m.Push("second", machinetest.NewFile(2, 300))
		m.BackUp()
		newest := m.FSM.Bucket().Backup.Key
		m.Halt()

		if _, r, err := m.RestoreWith(func(r *api.RestoreRequest) { r.Before = between }); err != nil || r.Object != older || r.Later.Backup != newest {
			t.Errorf("restore from before the second push = %+v, %v, want %s compared with %s", r, err, older, newest)
		}
		_, _, err := m.RestoreWith(func(r *api.RestoreRequest) { r.Before = began.Add(-time.Hour) })
		wantError(t, "restore from before the first backup", err, catalog.ErrNotFound)

		m.Server.FailReads(newest, http.StatusForbidden)
		for _, object := range []string{"", older} {
			if _, r, err := m.Restore(object); err == nil {
				t.Errorf("restore of %q = %+v, want an error, because the denied backup may have packages and revocations", object, r)
			}
		}
		m.Server.FailReads(newest, 0)
		m.Put(newest, "corrupt")
		if _, r, err := m.Restore(newest); err == nil {
			t.Errorf("restore of a corrupt backup = %+v, want an error instead of another backup", r)
		}
		if _, r, err := m.Restore(older); err != nil || len(r.Later.Unreadable) != 1 {
			t.Errorf("restore of %s = %+v, %v, want it to name the unreadable newer backup", older, r, err)
		}
	})
}

// moreThanSample returns files in the order of their digests. A restore reads only the objects of the first ones.
func moreThanSample() (files []machinetest.File) {
	for i := range 20 {
		files = append(files, machinetest.NewFile(uint64(i), 100))
	}
	slices.SortFunc(files, func(a, b machinetest.File) int { return bytes.Compare(a.Digest[:], b.Digest[:]) })
	return files
}

func TestRestoreVerifiesObjects(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		files := moreThanSample()
		sampled, late := files[0], files[len(files)-1]
		m.Push("sampled", sampled)
		m.Push("late", late)
		m.Push("whole", files[1:len(files)-1]...)
		m.BackUp()
		keys := []string{m.Row(sampled).ObjectKey(), m.Row(late).ObjectKey()}
		m.Halt()
		for name, tt := range map[string]struct {
			fault   func(m *machinetest.Machine, key string)
			readAll bool
		}{
			"removed":   {fault: func(m *machinetest.Machine, key string) { m.Check(m.Objects.Delete(t.Context(), key)) }},
			"truncated": {fault: func(m *machinetest.Machine, key string) { m.Put(key, m.Read(key)[:10]) }},
			"archived":  {fault: func(m *machinetest.Machine, key string) { m.Server.Archived.Store(key) }},
			"corrupt":   {func(m *machinetest.Machine, key string) { m.Put(key, strings.Repeat("x", len(m.Read(key)))) }, true},
		} {
			for _, key := range keys {
				fork := m.Fork()
				tt.fault(fork, key)
				_, r, err := fork.RestoreWith(func(r *api.RestoreRequest) { r.ReadAll = tt.readAll && key == keys[1] })
				if err != nil || r.Servable != 2 || !r.Lacks() {
					t.Errorf("restore with %s %s = %+v, %v, want one incomplete package", key, name, r, err)
				}
			}
		}
	})
}

func TestRestoreNamesPurgedPackages(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		purged := m.Push("purged", f)
		m.Push("twin", f)
		m.BackUp()
		m.Purge(purged)
		m.Await("the list of purges", func() bool { return m.Read(catalog.PurgedKey) != "" })
		m.Halt() // before the backup that follows a purge
		if _, r := m.Restores(2, true); !slices.Equal(idsOfNames(r.Purged), []catalog.PackageID{purged}) {
			t.Errorf("the restore names %v as purged, want %s", r.Purged, purged)
		}
		m.Server.Archived.Store(catalog.PurgedKey)
		if _, r := m.Restores(2, true); !r.PurgesUnknown {
			t.Errorf("restore without the list = %+v, want a warning", r)
		}
	})
}

func TestRestoreNamesPackagesOfClone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		m.BackUp()
		m.Halt()
		clone := m.Fork().Boot()
		clone.Push("only in the clone", machinetest.NewFile(1, 300))
		other := catalog.CatalogKey(time.Now().Add(-time.Hour))
		m.Put(other, string(clone.BackupFile()))
		m.Check(m.Objects.WriteObjection(t.Context(), repo.Objection{Against: 1, From: "a clone", Backup: other}))
		if _, r := m.Restores(0, true); len(r.Others) != 1 || r.Others[0].Key != other || r.Objector != "a clone" {
			t.Errorf("restore = %+v, want it to name the clone and its backup", r)
		}
	})
}

func TestRestoreFromCopy(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, early, late := machinetest.WithDirectory(t), machinetest.NewFile(1, 300), machinetest.NewFile(2, 300)
		m.Push("early", early)
		m.BackUp()
		complete := m.FSM.Bucket().Backup.Key
		m.Push("late", late)
		m.BackUp()
		m.BackUp()
		key := m.Row(late).ObjectKey()
		m.Halt()
		m.Objects.Delete(t.Context(), key) // it arrived after the blobs were copied
		if _, r := m.Restores(1, true); r.NewestComplete != complete {
			t.Errorf("the restore names %q as complete, want %s", r.NewestComplete, complete)
		}

		restored, r, err := m.Restore(complete)
		if err != nil || r.Lacks() {
			t.Fatalf("restore of %s = %+v, %v", complete, r, err)
		}
		restored.Boot().Serves(early)
	})
}

func TestRestoreWithoutIntactCatalog(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, files := machinetest.WithBucket(t), []machinetest.File{machinetest.NewFile(1, 300), machinetest.NewFile(2, 300)}
		m.BackUp()
		m.Push("first", files...)
		m.BackUp()
		keys := m.List(catalog.CatalogPrefix)
		m.Halt()
		inconsistent := backUpAltered(m.Fork(), dropCandidate)
		for _, key := range keys {
			m.Put(key, inconsistent)
		}
		if _, r, served := m.RestoreAndServe(files); r.Corrupt == "" || r.Object != slices.Max(keys) || served == 0 {
			t.Errorf("restore = %+v serving %d files, want the newest backup with a warning, and some files", r, served)
		}
		for _, key := range keys {
			m.Put(key, "corrupt")
		}
		if _, r, err := m.Restore(""); err == nil {
			t.Errorf("restore without a readable backup = %+v, want an error", r)
		}
	})
}

// dropCandidate makes the indexes of a catalog inconsistent, and leaves all its pages valid.
func dropCandidate(tx *bolt.Tx) error {
	key, _ := tx.Bucket(schema.BucketCandidates).Cursor().First()
	return tx.Bucket(schema.BucketCandidates).Delete(key)
}

func TestRestoreWithoutChain(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		m.Push("first", machinetest.NewFile(1, 300))
		m.BackUp()
		m.Push("not in a backup", machinetest.NewFile(2, 300))
		m.Until("the upload", func(st api.BucketStatus) bool { return st.Waiting == 0 })
		m.Halt()
		m = m.Fork()
		remove := func(keys ...string) {
			for _, key := range keys {
				m.Check(m.Objects.Delete(t.Context(), key))
			}
		}
		remove(append(m.List(repo.LinkPrefix), repo.HeadKey)...)
		if _, r, _ := m.RestoreAndServe(nil); r.Servable != 1 || r.Lacks() || r.Blobs.Newer != 1 {
			t.Errorf("restore = %+v, want the first package, and one newer blob", r)
		}
		remove(m.List(catalog.CatalogPrefix)...)
		_, _, err := m.Restore("")
		wantError(t, "restore without a catalog", err, catalog.ErrNotFound)
	})
}

// A backup of another cluster neither replaces the chain's newest one nor revokes anything in an older one.
func TestRestoreIgnoresBackupOfStranger(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, stranger := machinetest.WithBucket(t), machinetest.Start(t)
		token := m.NewToken("ci")
		m.BackUp()
		own := m.FSM.Bucket().Backup.Key
		m.Halt()
		stranger.Pass(100 * raftfsm.MaxTick * time.Millisecond)
		m.Put(catalog.CatalogKey(time.Now().Add(time.Hour)), string(stranger.BackupFile()))
		for _, object := range []string{"", own} {
			fresh, r, err := m.Restore(object)
			if err != nil || r.Object != own || r.Later.Backup != "" || !fresh.Boot().AcceptsToken(token) {
				t.Errorf("restore of %q = %+v, %v, want %s with its token", object, r, err, own)
			}
		}
	})
}

func TestRestoreNoticesOverwrittenBackup(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		m.BackUp()
		older := m.Read(m.FSM.Bucket().Backup.Key)
		m.Push("first", machinetest.NewFile(1, 300))
		m.BackUp()
		newest := m.FSM.Bucket().Backup.Key
		m.Halt()
		m.Put(newest, older)
		if _, r := m.Restores(0, true); !slices.Equal(r.UnknownContents, []string{newest}) {
			t.Errorf("restore = %+v, want unknown contents in %s", r, newest)
		}
	})
}

// The object has the right size, and comes after the restore's sample.
func TestRestoreRemembersCorruptObject(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, files := machinetest.WithBucket(t), moreThanSample()
		f := files[len(files)-1]
		m.Push("first", files...)
		m.KeepLocal(time.Second)
		m.AwaitCopies(f, 0)
		m.Flip(f)
		m.Compare()
		m.BackUp()
		m.Halt()
		if _, r, served := m.RestoreAndServe([]machinetest.File{f}); r.Servable != 0 || served != 0 {
			t.Errorf("restore = %+v, want the package incomplete", r)
		}
	})
}

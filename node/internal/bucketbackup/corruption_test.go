package bucketbackup_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
	"symkeep/raftfsm/schema"
)

// verify does what `backup verify URL` does.
func verify(m *machinetest.Machine) api.RestoreResult {
	m.T.Helper()
	_, result, err := m.RestoreWith(func(r *api.RestoreRequest) { r.ReadAll = true })
	m.Check(err)
	return result
}

// TestBucketCorruptObjects breaks each kind of object. If the verification passes, the restore has to serve every file. Otherwise
// both have to name the loss. Then the original cluster has to repair the bucket. Without the tag slow, the seed picks one fault per object.
func TestBucketCorruptObjects(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		rnd := rand.New(rand.NewPCG(*firstSeed, 2))
		origin := machinetest.WithBucket(t)
		files := []machinetest.File{machinetest.NewFile(1, 300), machinetest.NewFile(2, 300)}
		origin.Purge(origin.Push("purged", machinetest.NewFile(3, 300)))
		first := origin.Push("first", files[0])
		origin.BackUp()
		origin.Push("second", files[1])
		origin.BackUp()
		origin.Objects.WriteObjection(t.Context(), repo.Objection{})
		blob, newest := origin.Row(files[0]).ObjectKey(), origin.FSM.Bucket().Chain.Newest
		origin.Halt()

		linkKey := func(n uint64) string { return fmt.Sprintf("%s%010d", repo.LinkPrefix, n) }
		faults := []string{"flipped", "truncated", "removed", "unreadable"}
		for _, key := range []string{blob, newest.Key, newest.Previous, linkKey(newest.Number), linkKey(newest.Number - 1),
			repo.HeadKey, repo.ObjectionKey, catalog.OwnerKey, catalog.PurgedKey} {
			for _, i := range rnd.Perm(len(faults))[:fulltest.Rounds(1, len(faults))] {
				what := key + " " + faults[i]
				m := origin.Fork()
				m.BreakObject(rnd, key, faults[i])
				namesLoss := func(r api.RestoreResult) bool {
					switch key {
					case blob:
						return slices.Equal(r.Lacking, []catalog.PackageID{first})
					case newest.Key:
						return r.Object == newest.Previous && strings.Contains(fmt.Sprint(r.Skipped), key) && slices.Contains(r.UnknownContents, key)
					}
					return key == catalog.PurgedKey && r.PurgesUnknown
				}
				verified := verify(m)
				fresh, restored, served := m.RestoreAndServe(files)
				fresh.Halt()
				passes := !verified.Lacks() && !restored.Lacks() && served == len(files)
				bothNameIt := namesLoss(verified) && namesLoss(restored) && served == restored.Servable
				if !passes && !bothNameIt {
					t.Errorf("%s: %d files served after the verification %+v and the restore %+v", what, served, verified, restored)
				}
				compared := m.Boot().CompareAll()
				if key == blob && !strings.Contains(fmt.Sprint(compared.Packages), string(first)) {
					t.Errorf("%s: the comparison %+v does not name package %s", what, compared, first)
				}
				if again := verify(m); again.Lacks() || again.Servable != len(files) {
					t.Errorf("%s: not repaired by the comparison %+v: %+v", what, compared, again)
				}
				m.BackUp()
				m.Halt()
			}
		}
	})
}

// TestBucketRewritesPurgeList breaks the list in ways that a reader cannot detect. The node keeps running, because an election would
// rewrite the list too.
func TestBucketRewritesPurgeList(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		purged := m.Push("purged", machinetest.NewFile(1, 300))
		m.Purge(purged)
		m.BackUp()
		for _, breakList := range []func(){
			func() { m.Put(catalog.PurgedKey, "") },
			func() { m.Objects.Delete(t.Context(), catalog.PurgedKey) },
		} {
			time.Sleep(time.Minute) // for pending uploads
			breakList()
			m.CompareAll()
			if list := m.Read(catalog.PurgedKey); list != string(purged)+"\n" {
				t.Errorf("list of purges = %q, want %s", list, purged)
			}
		}
	})
}

// TestBucketCorruptCatalog changes a row in a way that leaves all pages valid. Package raftfsm/backup tests random corruption.
func TestBucketCorruptCatalog(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, files := machinetest.WithBucket(t), []machinetest.File{machinetest.NewFile(1, 300), machinetest.NewFile(2, 300)}
		m.Push("first", files...)
		m.BackUp()
		good := m.FSM.Bucket().Backup.Key
		m.Halt()
		db, err := bolt.Open(m.Path("fsm.db"), 0o600, nil)
		if err != nil {
			t.Fatal(err)
		}
		db.Update(func(tx *bolt.Tx) error {
			key, _ := tx.Bucket(schema.BucketCandidates).Cursor().First()
			return tx.Bucket(schema.BucketCandidates).Delete(key)
		})
		db.Close()

		m.Boot().Backups.StartBucketBackup(t.Context())
		m.AwaitAlarm(string(catalog.AlarmDiverged), "is corrupt", "fsck --repair --data-dir")
		wantError(t, "proof", second(m.Backups.StartBucketProof(t.Context())), catalog.ErrConflict)
		if _, r := m.Restores(1, false); r.Object != good {
			t.Errorf("the newest backup is %s, want %s", r.Object, good)
		}

		corrupt := string(m.BackupFile()) // as an older version would have saved it
		skipped := catalog.CatalogKey(time.Now().Add(time.Minute))
		m.Put(skipped, corrupt)
		m.Halt()
		fresh, r, served := m.RestoreAndServe(files)
		if r.Object != good || len(r.Skipped) != 1 || served != len(files) {
			t.Errorf("restore = %+v serving %d files, want all files from %s", r, served, good)
		}
		if st := fresh.Must(fresh.Backups.TakeOverBucket(t.Context())); !st.Chain.Keeps(skipped) {
			t.Errorf("the take-over keeps %v, want %s", st.Chain.Kept, skipped)
		}
		list, err := fresh.Backups.ListBackups(t.Context())
		if !slices.ContainsFunc(list.Backups, func(b catalog.BackupEntry) bool { return b.Key == skipped && b.Kept }) {
			t.Errorf("backups = %+v, %v, want %s as kept", list, err, skipped)
		}
	})
}

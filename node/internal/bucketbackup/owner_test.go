package bucketbackup_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
)

// The external tests run the background tasks on a machine. The internal ones call single steps on a fixture.

// wantError expects an error of a kind.
func wantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: error = %v, want one that wraps %q", what, err, want)
	}
}

func second[T any](_ T, err error) error { return err }

func TestBucketOwner(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, purged, late := machinetest.WithBucket(t), machinetest.NewFile(1, 3000), machinetest.NewFile(2, 3000)
		expired, recent := catalog.CatalogKey(time.Now().AddDate(0, 0, -15)), catalog.CatalogKey(time.Now().AddDate(0, 0, -13))
		c.Put(expired, "x")
		c.Put(recent, "x")
		id := c.Push("purged", purged)
		c.BackUp()
		c.Compare()
		before, retired := c.List(""), c.Row(purged).ObjectKey()
		if slices.Contains(before, expired) || !slices.Contains(before, recent) {
			t.Errorf("the bucket has %q, want the catalogs of 14 days", before)
		}

		c.Put(catalog.OwnerKey, "other\n")
		time.Sleep(repo.OwnerValid)
		c.Push("late", late)
		c.Purge(id)
		c.Until("an alarm", func(st api.BucketStatus) bool { return len(st.Problems) > 0 && c.Row(purged).Retired })
		c.Compare()
		_, err := c.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: c.FSM.Bucket().URL})
		wantError(t, "bucket of another cluster", err, catalog.ErrConflict)
		if after := c.List(""); !slices.Equal(slices.Sorted(slices.Values(after)), slices.Sorted(slices.Values(before))) {
			t.Fatalf("the bucket of another cluster has %q, want %q", after, before)
		}

		c.Must(c.Backups.TakeOverBucket(t.Context()))
		time.Sleep(machinetest.UntilDeleted)
		c.Until("the purge and the upload", func(st api.BucketStatus) bool {
			return len(st.Problems) == 0 && slices.Equal(c.List(catalog.BlobPrefix), []string{c.Row(late).ObjectKey()})
		})
		c.Push("again", purged)
		c.BackUp()
		c.Put(retired, "a late upload")
		c.Put(catalog.Blob{Digest: catalog.Digest{7}, Gen: 1}.ObjectKey(), "of a newer catalog")
		c.BackUp()
		time.Sleep(machinetest.UntilDeleted)
		if run := c.Compare(); run.Unknown != 1 || run.Sampled != 2 || run.Bad != 0 || len(c.List(catalog.BlobPrefix)) != 3 {
			t.Errorf("comparison = %+v, want only the retired generation deleted", run)
		}
	})
}

func TestBucketSetBack(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		shared := m.Push("monday", machinetest.NewFile(1, 300))
		m.BackUp()
		old := m.Snapshot()
		m.Push("tuesday", machinetest.NewFile(2, 300))
		m.BackUp()
		newer := m.FSM.Bucket().Backup.Key
		m.Halt()

		old.Boot().AwaitAlarm(newer, "backup restore")
		own := old.Push("own", machinetest.NewFile(3, 300))
		wantError(t, "backup", second(old.Backups.StartBucketBackup(t.Context())), catalog.ErrConflict)
		if _, err := old.Backups.TakeOverBucket(t.Context()); !strings.Contains(fmt.Sprint(err), "app tuesday") || old.IsOK() || old.Link.Writes.Load() != 1 {
			t.Fatalf("take-over = %v after %d writes, want the package named, and only an objection", err, old.Link.Writes.Load())
		}
		old.Restores(2, false)

		old.Must(old.Backups.TakeOverDespiteNewer(t.Context()))
		old.BackUp()
		old.Purge(shared)
		old.Purge(own)
		time.Sleep(machinetest.UntilDeleted)
		old.WantObjects(2)
		if _, r, err := old.Restore(newer); err != nil || r.Servable != 2 {
			t.Errorf("restore of the kept backup = %+v, %v", r, err)
		}
		if _, r := old.Restores(0, false); len(r.Kept) != 1 || r.Blobs.Newer != 1 {
			t.Errorf("restore = %+v, want the kept backup and its blob named", r)
		}

		wantError(t, "own backup", second(old.Backups.DiscardBackup(t.Context(), api.DiscardBackupRequest{Key: old.FSM.Bucket().Backup.Key})), catalog.ErrNotFound)
		old.Must(old.Backups.DiscardBackup(t.Context(), api.DiscardBackupRequest{Key: newer}))
		time.Sleep(machinetest.UntilDeleted)
		if old.WantObjects(0); len(old.List(newer)) > 0 || !old.IsOK() {
			t.Errorf("after the discard: %+v", old.Backups.Status())
		}
	})
}

// TestBucketClone lets the clone save the first backup, so that it is the original that has to object.
func TestBucketClone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		id := m.Push("release", f)
		m.KeepLocal(time.Second)
		m.AwaitCopies(f, 0)
		clone := m.Snapshot().Boot()
		clone.Purge(id)
		time.Sleep(machinetest.UntilDeleted)
		m.Serves(f)
		m.AwaitAlarm("newer backup")
		clone.AwaitAlarm("two clusters")
		clone.Push("late", machinetest.NewFile(2, 300))

		clone.Halt()
		m.Must(m.Backups.TakeOverBucket(t.Context())) // no backup has the clone's push
		m.Until("ok", func(api.BucketStatus) bool { return m.IsOK() })
		m.Restores(1, false)
	})
}

func TestBucketInterruptedBackup(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		m.BackUp()
		stale := m.Read(repo.HeadKey)
		for i, part := range []string{catalog.CatalogPrefix, repo.LinkPrefix, repo.HeadKey} {
			m.Push(part, machinetest.NewFile(uint64(i), 300))
			m.CutDuringBackup(part)
			m.Halt()
			m.Restores(i+1, false)
			m.Link.Cut.Store(false)
			m.Boot().BackUp()
		}
		for _, spoil := range []func(){
			func() { m.Put(repo.HeadKey, stale) },
			func() { m.Put(repo.HeadKey, stale[:20]) },
			func() { m.Objects.Delete(t.Context(), repo.HeadKey) },
			func() { m.Objects.Delete(t.Context(), catalog.OwnerKey) },
			func() {
				m.Must(m.Backups.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
				m.Must(m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: machinetest.BucketURL}))
			},
		} {
			spoil()
			m.Restores(3, false)
			if m.BackUp(); !m.IsOK() || !strings.Contains(m.Read(repo.HeadKey), m.FSM.Bucket().Backup.Key) {
				t.Fatalf("the cluster has not repaired its chain: %+v", m.Backups.Status())
			}
		}
	})
}

func TestBucketTakeOverNamesPurges(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithBucket(t)
		id := m.Push("secret", machinetest.NewFile(1, 300))
		old := m.Snapshot()
		m.Purge(id)
		m.Await("the list of purges", func() bool { return m.Read(catalog.PurgedKey) != "" })
		m.BackUp()
		m.Halt()
		m.Server.Archived.Store(catalog.PurgedKey)
		m.Restores(0, true)
		m.Server.Archived.Store("")

		old.Boot().AwaitAlarm("newer backup")
		old.Must(old.Backups.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
		if old.Must(old.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: machinetest.BucketURL})).Writable() {
			t.Error("setting the bucket again has ended an objection")
		}
		if st := old.Must(old.Backups.TakeOverBucket(t.Context())); len(st.Revived) != 1 || st.Revived[0].ID != id {
			t.Errorf("the take-over names %v, want %s", st.Revived, id)
		}
	})
}

func TestBucketTakeOverAfterSkippedBackup(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		origin := machinetest.WithBucket(t)
		shared := origin.Push("first", machinetest.NewFile(1, 300))
		origin.BackUp()
		origin.Push("second", machinetest.NewFile(2, 300))
		origin.BackUp()
		newest := origin.FSM.Bucket().Chain.Newest
		origin.Halt()
		lastLink := fmt.Sprintf("%s%010d", repo.LinkPrefix, newest.Number)
		for _, broken := range [][]string{{newest.Key}, {newest.Key, repo.HeadKey, lastLink, catalog.OwnerKey, catalog.PurgedKey}} {
			m := origin.Fork()
			for _, key := range broken {
				m.Server.FailReads(key, http.StatusInternalServerError)
			}
			fresh, _ := m.Restores(1, true)
			fresh.Boot()
			fresh.Must(fresh.Backups.TakeOverBucket(t.Context()))
			fresh.Pass(8 * 24 * time.Hour) // a restored cluster deletes nothing for a week
			fresh.Purge(shared)
			time.Sleep(machinetest.UntilDeleted)
			fresh.AwaitAlarm("bucket discard " + newest.Key)
			fresh.Halt()
			m.Server.FailReads(newest.Key, 0)
			if _, r, err := m.Restore(newest.Key); err != nil || r.Servable != 2 {
				t.Errorf("restore of the recovered backup = %+v, %v, want 2 packages", r, err)
			}
		}
	})
}

// TestBucketRivalWithCorruptLink expects that a link counts if it exists, even if nobody can read it.
func TestBucketRivalWithCorruptLink(t *testing.T) {
	for _, fault := range []string{"truncated", "unreadable"} {
		t.Run(fault, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				m := machinetest.WithBucket(t)
				m.BackUp()
				old, head := m.Snapshot(), m.Read(repo.HeadKey)
				m.BackUp()
				link := fmt.Sprintf("%s%010d", repo.LinkPrefix, m.FSM.Bucket().Chain.Newest.Number)
				m.Halt()
				m.Put(repo.HeadKey, head) // so only the link shows the rival
				m.BreakObject(rand.New(rand.NewPCG(1, 1)), link, fault)
				old.Boot().Until("a rival", func(st api.BucketStatus) bool { return st.Chain.DisplacedBy == link })
			})
		})
	}
}

func awaitAdvice(m *machinetest.Machine, command string) {
	m.T.Helper()
	m.Until("the advice "+command, func(st api.BucketStatus) bool {
		return st.NotBackingUp != nil && strings.HasSuffix(st.NotBackingUp.Command, command)
	})
}

func TestBucketNotBackingUp(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		owner, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		owner.Push("monday", f)
		owner.KeepLocal(time.Second)
		owner.AwaitCopies(f, 0)
		owner.Push("just before the backup", machinetest.NewFile(5, 300))
		owner.BackUp()
		spare, _ := owner.Restores(2, false)
		awaitAdvice(spare.Boot(), "take-over --yes")
		failsCheck := func(m *machinetest.Machine) bool { return render.BucketFaults(m.Backups.Status())[0].Grave }
		if failsCheck(spare) || spare.HasAlarm(catalog.AlarmNotBackingUp) {
			t.Error("a drill without a push is reported as an error")
		}

		owner.Push("tuesday", machinetest.NewFile(2, 300))
		owner.BackUp()
		awaitAdvice(spare, "--data-dir NEW-DIR")
		spare.Push("only on the spare", machinetest.NewFile(3, 300))
		spare.AwaitAlarm(string(catalog.AlarmNotBackingUp), "--despite-newer")
		if !failsCheck(spare) {
			t.Error("a push that is not backed up passes the check")
		}

		spare.Must(spare.Backups.TakeOverDespiteNewer(t.Context()))
		spare.AwaitAlarm("two clusters are using this backup location")
		spare.Until("the end of the alarm", func(api.BucketStatus) bool { return !spare.HasAlarm(catalog.AlarmNotBackingUp) })
		awaitAdvice(owner, "--despite-newer") // a restore would lose tuesday
		owner.Push("wednesday", machinetest.NewFile(4, 300))
		owner.AwaitAlarm(string(catalog.AlarmNotBackingUp))
	})
}

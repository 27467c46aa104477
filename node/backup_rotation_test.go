package node

import (
	"os"
	"slices"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
)

// addDisk mounts an empty disk, continues the backups there, and returns it.
func (m machine) addDisk() string {
	m.t.Helper()
	disk := memoryDir(m.t)
	time.Sleep(2 * time.Second) // nobody changes a disk so quickly that both get a backup of the same name
	m.link.show(disk)
	m.must(m.c.RemoveBucket(m.t.Context(), api.RemoveBucketRequest{}))
	m.must(m.c.SetBucket(m.t.Context(), api.SetBucketRequest{URL: m.cfg.BackupDir}))
	m.backUp()
	return disk
}

// plug mounts a disk, and expects a complete backup on it without a command or a reported loss.
func (m machine) plug(disk string) {
	m.t.Helper()
	before := m.fsm.Bucket().Backup.Index
	m.link.show(disk)
	m.until("a backup on the returning disk", func(st api.BucketStatus) bool {
		return st.Backup.Index > before && st.Compare.Index >= st.CompareAsked
	})
	if time.Sleep(5 * time.Second); !m.isOK() || m.fsm.Bucket().Upload.Bad > 0 {
		m.t.Fatalf("the returning disk has the status %+v", m.backups.Status())
	}
}

func TestRotatingDisks(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := foundWithDirectory(t)
		first := m.cfg.BackupDir
		secret := m.push("secret", breakpad(1, 300))
		m.backUp() // so the first disk has more links than the second will
		second := m.addDisk()
		m.push("release", breakpad(2, 300))
		m.purge(secret)

		m.plug(first)
		time.Sleep(untilDeleted)
		m.wantObjects(1)
		m.plug(second)
		m.push("later", breakpad(3, 300))
		m.plug(first)
		if disks := m.fsm.Bucket().FormerDisks; len(disks) != 1 {
			t.Errorf("the catalog records %+v, want only the second disk", disks)
		}
		m.restores(2, false)
	})
}

// The clone has the cluster's ID and fewer links, and has pushed nothing that would give it away.
func TestReturningDiskOfClone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := foundWithDirectory(t)
		clone := m.snapshot()
		m.addDisk()
		for range 3 {
			m.backUp()
		}
		clone.boot().backUp()
		clone.halt()
		catalogs := clone.list(catalog.CatalogPrefix)

		m.link.show("")
		m.until("a conflict", func(st api.BucketStatus) bool { return st.NotBackingUp != nil })
		if now := m.list(catalog.CatalogPrefix); !slices.Equal(now, catalogs) {
			t.Errorf("the clone's disk has %q, want %q", now, catalogs)
		}
	})
}

func TestUnrecordedDisk(t *testing.T) {
	fulltest.Only(t)
	memnet.Simulate(t, func(t *testing.T) {
		m, older := foundWithDirectory(t), memoryDir(t)
		clone := m.snapshot()
		if err := os.CopyFS(older, os.DirFS(m.cfg.BackupDir)); err != nil {
			t.Fatal(err)
		}
		clone.link.show(memoryDir(t))
		clone.boot()
		clonesDisk := clone.addDisk()
		clone.push("only in the clone", breakpad(1, 300))
		clone.backUp()
		clonesBackup := clone.fsm.Bucket().Backup.Key
		clone.halt()
		m.push("own", breakpad(2, 300))
		for range 3 {
			m.backUp()
		}

		m.plug(older) // a copy of its own past
		m.link.show(clonesDisk)
		m.until("a conflict", func(st api.BucketStatus) bool { return st.NotBackingUp != nil })
		_, err := m.c.TakeOverBucket(t.Context())
		wantRefusal(t, err, "never had")
		if st := m.must(m.c.TakeOverDespiteNewer(t.Context())); !st.Chain.Keeps(clonesBackup) {
			t.Errorf("the take-over keeps %v, want %s", st.Chain.Kept, clonesBackup)
		}
	})
}

func TestReturningDiskLacksColdFiles(t *testing.T) {
	fulltest.Only(t)
	memnet.Simulate(t, func(t *testing.T) {
		m, f := foundWithDirectory(t), breakpad(1, 300)
		second := m.addDisk()
		m.push("cold", f)
		m.keepLocal(2 * time.Second)
		m.awaitCopies(f, 0)
		m.link.show("")
		m.untilProblem("mount the previous disk")
		m.link.show(second)
		m.untilWell()
		m.serves(f)
	})
}

func TestRestoreFromCopy(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, early, late := foundWithDirectory(t), breakpad(1, 300), breakpad(2, 300)
		m.push("early", early)
		m.backUp()
		complete := m.fsm.Bucket().Backup.Key
		m.push("late", late)
		m.backUp()
		m.backUp()
		key := m.row(late).ObjectKey()
		m.halt()
		m.objects.Delete(t.Context(), key) // it arrived after the blobs were copied
		if _, r := m.restores(1, true); r.NewestComplete != complete {
			t.Errorf("the restore names %q as complete, want %s", r.NewestComplete, complete)
		}

		restored, r, err := m.restore(complete)
		if err != nil || r.Lacks() {
			t.Fatalf("restore of %s = %+v, %v", complete, r, err)
		}
		restored.cfg.BackupDir = memoryDir(t)
		restored.boot().until("all files", func(st api.BucketStatus) bool { return st.OnlyCopies == 0 })
		_, err = restored.c.TakeOverBucket(t.Context())
		wantRefusal(t, err, "symkeep bucket set "+restored.cfg.BackupDir)
		restored.must(restored.c.SetBucket(t.Context(), api.SetBucketRequest{URL: restored.cfg.BackupDir}))
		restored.untilWell()
		restored.restores(1, false)
	})
}

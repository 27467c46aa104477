package bucketbackup_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/machinetest"
)

// addDisk mounts an empty disk, continues the backups there, and returns it.
func addDisk(m *machinetest.Machine) string {
	m.T.Helper()
	disk := clustertest.MemoryDir(m.T)
	time.Sleep(2 * time.Second) // nobody changes a disk so quickly that both get a backup of the same name
	m.Link.Show(disk)
	m.Must(m.Backups.RemoveBucket(m.T.Context(), api.RemoveBucketRequest{}))
	m.Must(m.Backups.SetBucket(m.T.Context(), api.SetBucketRequest{URL: m.BackupDir}))
	m.BackUp()
	return disk
}

// plug mounts a disk, and expects a complete backup on it without a command or a reported loss.
func plug(m *machinetest.Machine, disk string) {
	m.T.Helper()
	before := m.FSM.Bucket().Backup.Index
	m.Link.Show(disk)
	m.Until("a backup on the returning disk", func(st api.BucketStatus) bool {
		return st.Backup.Index > before && st.Compare.Index >= st.CompareAsked
	})
	if time.Sleep(5 * time.Second); !m.IsOK() || m.FSM.Bucket().Upload.Bad > 0 {
		m.T.Fatalf("the returning disk has the status %+v", m.Backups.Status())
	}
}

func TestRotatingDisks(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithDirectory(t)
		first := m.BackupDir
		secret := m.Push("secret", machinetest.NewFile(1, 300))
		m.BackUp() // so the first disk has more links than the second will
		second := addDisk(m)
		m.Push("release", machinetest.NewFile(2, 300))
		m.Purge(secret)

		plug(m, first)
		time.Sleep(machinetest.UntilDeleted)
		m.WantObjects(1)
		plug(m, second)
		m.Push("later", machinetest.NewFile(3, 300))
		plug(m, first)
		if disks := m.FSM.Bucket().FormerDisks; len(disks) != 1 {
			t.Errorf("the catalog records %+v, want only the second disk", disks)
		}
		m.Restores(2, false)
	})
}

// The clone has the cluster's ID and fewer links, and has pushed nothing that would give it away.
func TestReturningDiskOfClone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithDirectory(t)
		clone := m.Snapshot()
		addDisk(m)
		for range 3 {
			m.BackUp()
		}
		clone.Boot().BackUp()
		clone.Halt()
		catalogs := clone.List(catalog.CatalogPrefix)

		m.Link.Show("")
		m.Until("a conflict", func(st api.BucketStatus) bool { return st.NotBackingUp != nil })
		if now := m.List(catalog.CatalogPrefix); !slices.Equal(now, catalogs) {
			t.Errorf("the clone's disk has %q, want %q", now, catalogs)
		}
	})
}

func TestUnrecordedDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, older := machinetest.WithDirectory(t), clustertest.MemoryDir(t)
		clone := m.Snapshot()
		if err := os.CopyFS(older, os.DirFS(m.BackupDir)); err != nil {
			t.Fatal(err)
		}
		clone.Link.Show(clustertest.MemoryDir(t))
		clone.Boot()
		clonesDisk := addDisk(clone)
		clone.Push("only in the clone", machinetest.NewFile(1, 300))
		clone.BackUp()
		clonesBackup := clone.FSM.Bucket().Backup.Key
		clone.Halt()
		m.Push("own", machinetest.NewFile(2, 300))
		for range 3 {
			m.BackUp()
		}

		plug(m, older) // a copy of its own past
		m.Link.Show(clonesDisk)
		m.Until("a conflict", func(st api.BucketStatus) bool { return st.NotBackingUp != nil })
		_, err := m.Backups.TakeOverBucket(t.Context())
		wantRefusal(t, err, "never had")
		if st := m.Must(m.Backups.TakeOverDespiteNewer(t.Context())); !st.Chain.Keeps(clonesBackup) {
			t.Errorf("the take-over keeps %v, want %s", st.Chain.Kept, clonesBackup)
		}
	})
}

func TestReturningDiskLacksColdFiles(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithDirectory(t), machinetest.NewFile(1, 300)
		second := addDisk(m)
		m.Push("cold", f)
		m.KeepLocal(2 * time.Second)
		m.AwaitCopies(f, 0)
		m.Link.Show("")
		m.UntilProblem("mount the previous disk")
		m.Link.Show(second)
		m.UntilWell()
		m.Serves(f)
	})
}

func TestRestoredClusterMovesToOwnDirectory(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.WithDirectory(t)
		m.Push("first", machinetest.NewFile(1, 300))
		m.BackUp()
		m.Halt()
		restored, _ := m.Restores(1, false)
		restored.BackupDir = clustertest.MemoryDir(t)
		restored.Boot().Until("all files", func(st api.BucketStatus) bool { return st.OnlyCopies == 0 })
		_, err := restored.Backups.TakeOverBucket(t.Context())
		wantRefusal(t, err, "symkeep bucket set "+restored.BackupDir)
		restored.Must(restored.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: restored.BackupDir}))
		restored.UntilWell()
		restored.Restores(1, false)
	})
}

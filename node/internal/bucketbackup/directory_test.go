package bucketbackup_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/machinetest"
)

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if wantError(t, text, err, catalog.ErrConflict); err != nil && !strings.Contains(errmsg.Line(err), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestBackupDirOfWipedServer(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithDirectory(t), machinetest.NewFile(1, 3000)
		dir := m.BackupDir
		m.Push("first", f)
		m.BackUp()
		m.Halt()
		before := machinetest.TreeOf(t, dir)

		wiped := machinetest.New(t, m.Server)
		wiped.BackupDir = dir
		wiped.Boot().UntilProblem("symkeep backup restore " + dir + " --data-dir " + wiped.DataDir)
		wiped.Push("second", machinetest.NewFile(2, 3000))
		_, err := wiped.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: dir})
		wantRefusal(t, err, "belongs to cluster")
		_, err = wiped.Backups.StartBucketBackup(t.Context())
		wantRefusal(t, err, "backup restore")
		wiped.Halt()
		machinetest.WantTree(t, dir, before)

		early := machinetest.WithDirectory(t) // has started before its mount, and claimed the mount point
		early.Link.Show(dir)
		early.UntilProblem("symkeep backup restore")
		early.Push("third", machinetest.NewFile(3, 3000))
		time.Sleep(time.Minute)
		early.Halt()
		machinetest.WantTree(t, dir, before)

		restored, _ := m.Restores(1, false)
		restored.BackupDir = "" // a drill needs no setting, and then can't write
		restored.Boot().Serves(f)
		_, err = restored.Backups.TakeOverBucket(t.Context())
		wantRefusal(t, err, "SYMKEEP_BACKUP_DIR")
		restored.Halt()
		machinetest.WantTree(t, dir, before)

		restored.BackupDir = dir
		restored.Boot().Must(restored.Backups.TakeOverBucket(t.Context()))
		restored.UntilWell()
		m.Boot() // the old disk is back, and may need any object
		restored.UntilProblem("two clusters")
	})
}

// A snapshot from before the first backup has the ID of the owner, but must not claim the directory by itself.
func TestBackupDirOfEarlyClone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, dir := machinetest.Start(t), clustertest.MemoryDir(t)
		m.Halt()
		clone := m.CopyWith(m.Server)
		m.BackupDir, clone.BackupDir = dir, dir
		m.Boot().UntilWell()
		clone.Boot().UntilProblem("stop any copy")
		if clone.Link.Writes.Load() > 0 || !m.IsOK() {
			t.Errorf("the clone has written %d times, and the original says %+v", clone.Link.Writes.Load(), m.Backups.Status())
		}
	})
}

func TestBackupDirWithoutMount(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, cold, late, mountPoint := machinetest.WithDirectory(t), machinetest.NewFile(1, 3000), machinetest.NewFile(2, 3000), clustertest.MemoryDir(t)
		m.Push("cold", cold)
		_, err := m.Backups.SetBucket(t.Context(), api.SetBucketRequest{KeepLocalMillis: new(int64(2000))})
		wantRefusal(t, err, "--allow-unversioned")
		m.KeepLocal(2 * time.Second)
		m.AwaitCopies(cold, 0)

		m.Link.Show(mountPoint)
		m.Push("late", late)
		m.Must(m.Backups.StartBucketCompare(t.Context()))
		m.UntilProblem("check that it is mounted")
		if err := m.Download(cold); err == nil || errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("download of a cold file = %v, want a failure that is no miss", err)
		}
		_, err = m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: m.BackupDir})
		wantRefusal(t, err, "mounted")
		_, err = m.Backups.TakeOverBucket(t.Context())
		wantRefusal(t, err, "mounted")
		m.Halt()
		m.Boot().UntilProblem("mounted")
		m.Serves(late)
		if row, b := m.Row(cold), m.FSM.Bucket(); !row.Cold || b.Missed != 0 || b.Compare.Faulty() {
			t.Errorf("the missing mount counts as a loss: %+v, %+v", row, b)
		}

		m.Link.Show("")
		m.Link.ReadOnly.Store(true)
		m.UntilProblem("is read-only")
		m.Serves(cold)
		m.Link.ReadOnly.Store(false)
		m.UntilWell()

		// The disk is gone for good. Only the second command may begin again in the empty directory.
		m.Link.Show(mountPoint)
		m.Must(m.Backups.RemoveBucket(t.Context(), api.RemoveBucketRequest{LoseFiles: true}))
		time.Sleep(time.Minute)
		machinetest.WantTree(t, mountPoint, map[string]time.Time{})
		m.Must(m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: m.BackupDir}))
		m.BackUp()
	})
}

func TestBackupDirIsChosenByTheNode(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, dir, other := machinetest.WithBucket(t), clustertest.MemoryDir(t), clustertest.MemoryDir(t)
		_, err := m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: dir})
		wantRefusal(t, err, "--backup-dir")
		m.Halt()
		m.BackupDir = dir
		m.Boot().Push("first", machinetest.NewFile(1, 3000))
		for _, path := range []string{other, dir + "/below", dir + "/../" + filepath.Base(other)} {
			_, err := m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: path})
			wantRefusal(t, err, "--backup-dir")
		}
		if time.Sleep(time.Minute); m.FSM.Bucket().URL != machinetest.BucketURL || len(machinetest.TreeOf(t, dir))+len(machinetest.TreeOf(t, other)) > 0 {
			t.Fatalf("the bucket is %s, with files in %v and %v", m.FSM.Bucket().URL, machinetest.TreeOf(t, dir), machinetest.TreeOf(t, other))
		}

		foreign := []string{"newest.txt", "catalog/index.html", "blobs/00/notes"}
		for _, name := range foreign {
			os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700)
			os.WriteFile(filepath.Join(dir, name), []byte("mine"), 0o600)
		}
		m.Must(m.Backups.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
		m.UntilWell()
		m.Compare()
		time.Sleep(machinetest.UntilDeleted)
		for _, name := range foreign {
			if _, ok := machinetest.TreeOf(t, dir)[name]; !ok {
				t.Errorf("the foreign file %s is gone", name)
			}
		}

		m.Halt()
		m.BackupDir = other
		m.Boot().UntilProblem("symkeep bucket set " + other)
		machinetest.WantTree(t, other, map[string]time.Time{})
		m.Must(m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: other}))
		m.UntilWell()
		m.Restores(1, false)
	})
}

func TestBackupDirOnDataDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithDirectory(t), machinetest.NewFile(1, 3000)
		m.KeepLocal(2 * time.Second)
		m.Link.SameDisk.Store(true)
		m.UntilProblem("same disk")
		m.Push("first", f)
		m.BackUp()
		if time.Sleep(time.Minute); m.Row(f).Cold {
			t.Error("a file has become cold on the same disk")
		}
		m.KeepLocal(0)
		m.UntilWell()
		if m.IsOK() {
			t.Error("a backup on the same disk is reported as safe")
		}
		_, err := m.Backups.SetBucket(t.Context(), api.SetBucketRequest{KeepLocalMillis: new(int64(2000)), AllowUnversioned: true})
		wantRefusal(t, err, "same disk")
		m.Link.SameDisk.Store(false)
		if m.BackUp(); !m.IsOK() {
			t.Errorf("the backup is not ok on its own disk: %+v", m.Backups.Status())
		}
	})
}

// An operator has stopped the backups on purpose, so neither time, a restart nor a request for a backup may resume them.
func TestRemovedDirectoryIsNotClaimedAgain(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, emptied := machinetest.WithDirectory(t), clustertest.MemoryDir(t)
		m.Must(m.Backups.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
		m.Link.Show(emptied)
		m.Halt()
		m.Boot()
		time.Sleep(time.Minute)
		wantError(t, "backup", second(m.Backups.StartBucketBackup(t.Context())), repo.ErrNoBucket)
		machinetest.WantTree(t, emptied, map[string]time.Time{})

		m.Halt()
		m.BackupDir = clustertest.MemoryDir(t) // another directory is a new decision
		m.Boot().UntilWell()
	})
}

func TestBackupDirOfClusterWithoutBackup(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := machinetest.New(t, buckettest.NewMemory())
		m.BackupDir = clustertest.MemoryDir(t)
		m.Check(os.WriteFile(filepath.Join(m.BackupDir, catalog.OwnerKey), []byte("other\n"), 0o600))
		before := machinetest.TreeOf(t, m.BackupDir)
		m.Boot().UntilProblem(`"other"`)
		machinetest.WantTree(t, m.BackupDir, before)
	})
}

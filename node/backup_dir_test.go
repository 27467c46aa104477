package node

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/directory"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// A mount is one node's view of the backup directory. It runs in virtual time, and is on another disk than the data by default.
type mount struct {
	client   directory.Client
	shown    atomic.Value // the directory that appears instead of the requested one, as a string
	readOnly atomic.Bool
	sameDisk atomic.Bool
}

// show makes another directory appear at the path. An empty name ends that.
func (m *mount) show(dir string) { m.shown.Store(dir) }

func (m *mount) Do(ctx context.Context, r directory.Request) (directory.Response, error) {
	if dir, _ := m.shown.Load().(string); dir != "" {
		r.Dir = dir
	}
	if m.readOnly.Load() && !r.Op.OnlyReads() {
		return directory.Response{Fault: directory.ReadOnly}, nil
	}
	resp, err := m.client.Do(ctx, r)
	resp.SameDisk = m.sameDisk.Load()
	return resp, err
}

// treeOf returns the modification time of every file and folder, by its path.
func treeOf(t *testing.T, dir string) map[string]time.Time {
	tree := map[string]time.Time{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		info, err := e.Info()
		if err == nil {
			tree[path] = info.ModTime()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

func wantTree(t *testing.T, dir string, want map[string]time.Time) {
	t.Helper()
	if got := treeOf(t, dir); !maps.Equal(got, want) {
		t.Errorf("the directory has %v, want %v", got, want)
	}
}

func (c *bucketCluster) untilProblem(text string) {
	c.t.Helper()
	c.until("the problem "+text, func(st api.BucketStatus) bool { return strings.Contains(fmt.Sprint(st.Problems), text) })
}

func (c *bucketCluster) untilWell() {
	c.t.Helper()
	c.until("a backup without problems", func(st api.BucketStatus) bool { return st.Backup.Key != "" && st.Waiting == 0 && len(st.Problems) == 0 })
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if wantError(t, text, err, catalog.ErrConflict); err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestBackupDirOfWipedServer(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := foundWithDirectory(t), breakpad(1, 3000)
		dir := m.cfg.BackupDir
		m.push("first", f)
		m.backUp()
		m.halt()
		before := treeOf(t, dir)

		wiped := newMachine(t, m.server)
		wiped.cfg.BackupDir = dir
		wiped.boot().untilProblem("symkeep backup restore " + dir + " --data-dir " + wiped.cfg.DataDir)
		wiped.push("second", breakpad(2, 3000))
		_, err := wiped.c.SetBucket(t.Context(), api.SetBucketRequest{URL: dir})
		wantRefusal(t, err, "belongs to cluster")
		_, err = wiped.c.StartBucketBackup(t.Context())
		wantRefusal(t, err, "backup restore")
		wiped.halt()
		wantTree(t, dir, before)

		early := foundWithDirectory(t) // has started before its mount, and claimed the mount point
		early.link.show(dir)
		early.untilProblem("symkeep backup restore")
		early.push("third", breakpad(3, 3000))
		time.Sleep(time.Minute)
		early.halt()
		wantTree(t, dir, before)

		restored, _ := m.restores(1, false)
		restored.cfg.BackupDir = "" // a drill needs no setting, and then can't write
		restored.boot().serves(f)
		_, err = restored.c.TakeOverBucket(t.Context())
		wantRefusal(t, err, "SYMKEEP_BACKUP_DIR")
		restored.halt()
		wantTree(t, dir, before)

		restored.cfg.BackupDir = dir
		restored.boot().must(restored.c.TakeOverBucket(t.Context()))
		restored.untilWell()
		m.boot() // the old disk is back, and may need any object
		restored.untilProblem("two clusters")
	})
}

// A snapshot from before the first backup has the ID of the owner, but must not claim the directory by itself.
func TestBackupDirOfEarlyClone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, dir := newMachine(t, buckettest.NewMemory()).boot(), memoryDir(t)
		m.halt()
		clone := m.copyWith(m.server)
		m.cfg.BackupDir, clone.cfg.BackupDir = dir, dir
		m.boot().untilWell()
		clone.boot().untilProblem("stop any copy")
		if clone.link.writes.Load() > 0 || !m.isOK() {
			t.Errorf("the clone has written %d times, and the original says %+v", clone.link.writes.Load(), m.backups.Status())
		}
	})
}

func TestBackupDirWithoutMount(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, cold, late, mountPoint := foundWithDirectory(t), breakpad(1, 3000), breakpad(2, 3000), memoryDir(t)
		m.push("cold", cold)
		_, err := m.c.SetBucket(t.Context(), api.SetBucketRequest{KeepLocalMillis: new(int64(2000))})
		wantRefusal(t, err, "--allow-unversioned")
		m.keepLocal(2 * time.Second)
		m.awaitCopies(cold, 0)

		m.link.show(mountPoint)
		m.push("late", late)
		m.must(m.c.StartBucketCompare(t.Context()))
		m.untilProblem("check that it is mounted")
		if status, _ := m.get(cold.lookup()); status != 0 {
			t.Errorf("a cold file gets status %d, want a reset", status)
		}
		_, err = m.c.SetBucket(t.Context(), api.SetBucketRequest{URL: m.cfg.BackupDir})
		wantRefusal(t, err, "mounted")
		_, err = m.c.TakeOverBucket(t.Context())
		wantRefusal(t, err, "mounted")
		m.halt()
		m.boot().untilProblem("mounted")
		m.serves(late)
		if row, b := m.row(cold), m.fsm.Bucket(); !row.Cold || b.Missed != 0 || b.Compare.Faulty() {
			t.Errorf("the missing mount counts as a loss: %+v, %+v", row, b)
		}

		m.link.show("")
		m.link.readOnly.Store(true)
		m.untilProblem("is read-only")
		m.serves(cold)
		m.link.readOnly.Store(false)
		m.untilWell()

		// The disk is gone for good. Only the second command may begin again in the empty directory.
		m.link.show(mountPoint)
		m.must(m.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{LoseFiles: true}))
		time.Sleep(time.Minute)
		wantTree(t, mountPoint, map[string]time.Time{})
		m.must(m.c.SetBucket(t.Context(), api.SetBucketRequest{URL: m.cfg.BackupDir}))
		m.backUp()
	})
}

func TestBackupDirIsChosenByTheNode(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, dir, other := foundMachine(t, raftfsm.MaxFeature), memoryDir(t), memoryDir(t)
		_, err := m.c.SetBucket(t.Context(), api.SetBucketRequest{URL: dir})
		wantRefusal(t, err, "--backup-dir")
		m.halt()
		m.cfg.BackupDir = dir
		m.boot().push("first", breakpad(1, 3000))
		for _, path := range []string{other, dir + "/below", dir + "/../" + filepath.Base(other)} {
			_, err := m.c.SetBucket(t.Context(), api.SetBucketRequest{URL: path})
			wantRefusal(t, err, "--backup-dir")
		}
		if time.Sleep(time.Minute); m.fsm.Bucket().URL != testBucketURL || len(treeOf(t, dir))+len(treeOf(t, other)) > 0 {
			t.Fatalf("the bucket is %s, with files in %v and %v", m.fsm.Bucket().URL, treeOf(t, dir), treeOf(t, other))
		}

		foreign := []string{"newest.txt", "catalog/index.html", "blobs/00/notes"}
		for _, name := range foreign {
			os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700)
			os.WriteFile(filepath.Join(dir, name), []byte("mine"), 0o600)
		}
		m.must(m.c.RemoveBucket(t.Context(), api.RemoveBucketRequest{}))
		m.untilWell()
		m.compare()
		time.Sleep(untilDeleted)
		for _, name := range foreign {
			if _, ok := treeOf(t, dir)[name]; !ok {
				t.Errorf("the foreign file %s is gone", name)
			}
		}

		m.halt()
		m.cfg.BackupDir = other
		m.boot().untilProblem("symkeep bucket set " + other)
		wantTree(t, other, map[string]time.Time{})
		m.must(m.c.SetBucket(t.Context(), api.SetBucketRequest{URL: other}))
		m.untilWell()
		m.restores(1, false)
	})
}

func TestBackupDirOnDataDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := foundWithDirectory(t), breakpad(1, 3000)
		m.keepLocal(2 * time.Second)
		m.link.sameDisk.Store(true)
		m.untilProblem("same disk")
		m.push("first", f)
		m.backUp()
		if time.Sleep(time.Minute); m.row(f).Cold {
			t.Error("a file has become cold on the same disk")
		}
		m.keepLocal(0)
		m.untilWell()
		if m.isOK() {
			t.Error("a backup on the same disk is reported as safe")
		}
		_, err := m.c.SetBucket(t.Context(), api.SetBucketRequest{KeepLocalMillis: new(int64(2000)), AllowUnversioned: true})
		wantRefusal(t, err, "same disk")
		m.link.sameDisk.Store(false)
		if m.backUp(); !m.isOK() {
			t.Errorf("the backup is not ok on its own disk: %+v", m.backups.Status())
		}
	})
}

func TestBackupDirInCluster(t *testing.T) {
	fulltest.Only(t)
	memnet.Simulate(t, func(t *testing.T) {
		c, dir, local := &bucketCluster{}, memoryDir(t), memoryDir(t)
		var mounts [3]mount
		mounts[2].show(local)
		for i := range mounts {
			n := newTestNode(t, fmt.Sprint("n", i+1))
			n.cfg.directoryClient = &mounts[i]
			if i > 0 {
				n.cfg.Join, n.cfg.BackupDir = []string{c.nodes[0].gossip.Addr()}, dir
			}
			n.start()
			c.nodes = append(c.nodes, n)
		}
		c.testNode = c.nodes[0]
		awaitHealthy(t, c.nodes...)
		c.untilProblem("node n1: a node writes only to the directory in its own --backup-dir")
		c.halt()
		c.cfg.BackupDir = dir
		c.start()
		c.untilProblem("is not the directory that the other node sees")
		if c.fsm.Bucket().URL != "" {
			t.Fatal("nodes with different directories have claimed one")
		}
		mounts[2].show("")
		c.untilWell()
		wantTree(t, local, map[string]time.Time{})

		follower := 0
		for c.nodes[follower].leader.Leads() {
			follower++
		}
		other := foundWithDirectory(t)
		other.halt()
		if err := os.CopyFS(local, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		for i, wrong := range []string{local, other.cfg.BackupDir} {
			mounts[follower].show(wrong)
			c.untilProblem([]string{"see different directories", "the backup of another cluster"}[i])
			blobs, untouched := len(treeOf(t, wrong)), treeOf(t, other.cfg.BackupDir)
			for n := range 6 {
				c.push(fmt.Sprint(i, "-", n), breakpad(uint64(10*i+n), 300))
			}
			if c.backUp(); c.fsm.Bucket().Upload.Faulty() || !c.fsm.Bucket().Writable() || len(treeOf(t, wrong)) > blobs+1 { // a probe may be there
				t.Errorf("the bucket is %+v, and the wrong directory has %v", c.fsm.Bucket(), treeOf(t, wrong))
			}
			wantTree(t, other.cfg.BackupDir, untouched)
			mounts[follower].show("")
			c.untilWell()
		}
	})
}

func TestBackupDirInsideDataDir(t *testing.T) {
	cfg := DefaultConfig()
	for dir, valid := range map[string]bool{cfg.DataDir: false, cfg.DataDir + "/backup": false, cfg.DataDir + "-backup": true} {
		if cfg.BackupDir = dir; (cfg.Validate() == nil) != valid {
			t.Errorf("Validate with backup-dir %s = %v, want it valid: %t", dir, cfg.Validate(), valid)
		}
	}
}

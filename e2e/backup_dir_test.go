//go:build linux && slow

package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"symkeep/e2e/rig"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func newBackupMount(t *testing.T) *rig.Mount {
	if err := rig.Supported(); err != nil {
		t.Skip(err)
	}
	m, err := rig.NewMount(diskDir(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { mustDo(t, m.Unmount()) })
	return m
}

func mustDo(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// awaitBucketAlarm waits for a bucket alarm that contains a text, or for none if the text is empty.
func awaitBucketAlarm(t *testing.T, n *node, text string) {
	t.Helper()
	awaitStatus(t, n, "the bucket alarm "+text, func(st api.ClusterStatus) bool {
		i := slices.IndexFunc(st.Alarms, func(a catalog.Alarm) bool { return a.Code == catalog.AlarmBucket })
		if i < 0 || text == "" {
			return i < 0 && text == ""
		}
		return strings.Contains(st.Alarms[i].Text, text)
	})
}

// awaitUpload waits until a node has a file open for writing on the mount, or had one when it was killed.
func awaitUpload(t *testing.T, m *rig.Mount) {
	t.Helper()
	eventually(t, "an upload has begun", func() error {
		files, _ := filepath.Glob(filepath.Join(m.Backing, ".symkeep-tmp", "*"))
		for _, file := range files {
			if info, err := os.Stat(file); err == nil && info.Size() > 1<<20 {
				return nil
			}
		}
		return fmt.Errorf("no large file among %q", files)
	})
}

// TestBackupDirHangs stops the mount in the middle of an upload. A child process that inherited that file would hang too.
func TestBackupDirHangs(t *testing.T) {
	t.Parallel()
	m := newBackupMount(t)
	c := newCluster(t, 1, nil, "--backup-dir", m.Point)
	n := c.nodes[0]
	t.Cleanup(func() { m.Resume() })
	c.operator("bucket", "backup")
	mustDo(t, m.Sicken(rig.Sickness{HangSync: true}))
	keys := keysOf(t, mustPush(t, n.url(), "large", makeELF(t, c.dir, "large", 20<<20).path))
	awaitUpload(t, m)
	mustDo(t, m.Hang())

	maps.Copy(keys, keysOf(t, c.pushNew("during")))
	checkServed(t, keys, n)
	awaitBucketAlarm(t, n, "not responding")
	n.stop()
	n.start()
	maps.Copy(keys, keysOf(t, c.pushNew("restarted")))
	checkServed(t, keys, n)
	if blobs, _ := filepath.Glob(filepath.Join(m.Backing, "blobs/*/*")); len(blobs) > 0 {
		t.Errorf("objects that were never synced have a name: %q", blobs)
	}

	mustDo(t, m.Resume())
	mustDo(t, m.Sicken(rig.Sickness{}))
	c.operator("bucket", "backup")
	awaitBucketAlarm(t, n, "")
	if out := mustRun(t, 0, "", "backup", "verify", m.Point).stdout; !strings.Contains(out, "3 of 3 good packages") {
		t.Errorf("want three packages in the backup:\n%s", out)
	}
}

func TestBackupDirDisappears(t *testing.T) {
	t.Parallel()
	m := newBackupMount(t)
	c := newCluster(t, 3, nil, "--backup-dir", m.Point)
	n := c.nodes[0]
	cold := keysOf(t, c.pushNew("cold"))
	c.operator("bucket", "backup")
	c.operator("bucket", "set", "--keep-local", "1s", "--allow-unversioned")
	awaitStatus(t, n, "cold files", allCold)

	mustDo(t, m.Unmount())
	later := keysOf(t, c.pushNew("later"))
	awaitBucketAlarm(t, n, "mounted")
	for path := range cold {
		if resp, err := once(n, path); err == nil {
			resp.Body.Close()
			t.Errorf("a cold file gets status %d without the mount, want a reset", resp.StatusCode)
		}
		break
	}
	mustRun(t, 1, "mounted", "bucket", "backup", "--server", n.url())
	checkServed(t, later, c.nodes...)
	if entries, err := os.ReadDir(m.Point); err != nil || len(entries) > 0 {
		t.Fatalf("the empty mount point has %v: %v", entries, err)
	}

	mustDo(t, m.Mount())
	awaitBucketAlarm(t, n, "")
	c.operator("bucket", "backup")
	if st := runBucket(t, n.url(), "compare", "--all"); st.Compare.Faulty() || st.Upload.Bad > 0 {
		t.Errorf("the missing mount counts as a loss: %+v", st)
	}
	checkServed(t, cold, c.nodes...)
}

func TestBackupDirFullOrReadOnly(t *testing.T) {
	t.Parallel()
	dir := diskDir(t)
	if err := syscall.Mount("backup", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { mustDo(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	c := newCluster(t, 1, nil, "--backup-dir", dir)
	n := c.nodes[0]
	c.operator("bucket", "backup")
	keys := keysOf(t, mustPush(t, n.url(), "large", makeELF(t, c.dir, "large", 20<<20).path))
	awaitBucketAlarm(t, n, "is full")
	checkServed(t, keys, n)
	mustDo(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT, "size=100m"))
	c.operator("bucket", "backup")
	awaitBucketAlarm(t, n, "")

	eventually(t, "no file is open for writing", func() error { return syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, "") })
	awaitBucketAlarm(t, n, "ReadWritePaths=-"+dir)
	c.destroy()

	drill := &cluster{t: t, dir: diskDir(t)}
	drill.found(1, []string{"--restore-from", dir})
	checkServed(t, keys, drill.nodes[0])
}

// TestBackupDirBesideSavedFiles turns the setting on in the directory of an existing cron job, which must keep working.
func TestBackupDirBesideSavedFiles(t *testing.T) {
	t.Parallel()
	dir := diskDir(t)
	file := filepath.Join(dir, "night.bak")
	c := newCluster(t, 1, nil, "--backup-dir", dir)
	c.pushNew("first")
	c.operator("backup", "save", file)
	c.pushNew("second")
	newest := runBucket(t, c.nodes[0].url(), "backup").Backup.Key
	mustRun(t, 0, "", "backup", "prune", file, "--blobs", filepath.Join(dir, "blobs"), "--yes")
	c.operator("bucket", "compare", "--all")
	mustRun(t, 0, "", "backup", "verify", file)
	mustRun(t, 0, "", "backup", "verify", dir, "--object", newest)
	if out := mustRun(t, 0, "", "backup", "list", dir).stdout; !strings.Contains(out, newest) || !strings.Contains(out, "night.bak") {
		t.Errorf("want both kinds of backup:\n%s", out)
	}
	if out := c.operator("bucket", "status"); !strings.Contains(out, "not safe") {
		t.Errorf("a directory on the disk of the data is reported as safe:\n%s", out)
	}
}

//go:build slow

package bucketbackup_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
)

// TestFullBackupDisk fills a small ext4 disk with nightlies, purges them, and restores a later release from it.
func TestFullBackupDisk(t *testing.T) {
	for name, overfill := range map[string]bool{"up to the reserve": false, "to the last block": true} {
		t.Run(name, func(t *testing.T) {
			dir := smallDisk(t)
			memnet.Simulate(t, func(t *testing.T) {
				m := machinetest.New(t, buckettest.NewMemory())
				m.BackupDir = dir
				m.Boot().UntilWell()

				var nightlies []catalog.PackageID
				warned := false
				for m.FSM.Bucket().Upload.Lost == 0 {
					if len(nightlies) == 100 {
						t.Fatalf("the disk never fills up: %+v", m.Backups.Status())
					}
					warned = m.HasAlarm(catalog.AlarmBackupDiskLow)
					nightlies = append(nightlies, m.Push(fmt.Sprint("nightly", len(nightlies)), machinetest.NewFile(uint64(len(nightlies)), 600_000)))
					m.BackUp()
					time.Sleep(5 * time.Second)
				}
				st := m.Backups.Status()
				if !warned || m.IsOK() || st.Backup.Key == st.Upload.Key || !strings.Contains(fmt.Sprint(st.Problems), "symkeep package purge") {
					t.Errorf("warned in time: %t, and the full disk has the status %+v", warned, st)
				}
				if overfill {
					fillEveryBlock(t, filepath.Join(dir, "foreign"))
				}

				release := machinetest.NewFile(1000, 1_200_000)
				m.Push("release", release)
				for _, id := range nightlies {
					m.Purge(id)
				}
				time.Sleep(machinetest.UntilDeleted)
				m.Until("a complete backup without alarms", func(api.BucketStatus) bool { return m.IsOK() && len(m.FSM.Alarms()) == 0 })
				m.WantObjects(1)
				m.Halt()
				restored, _ := m.Restores(1, false)
				restored.Boot().Serves(release)
			})
		})
	}
}

func fillEveryBlock(t *testing.T, path string) {
	f, err := os.Create(path)
	for err == nil {
		if _, err = f.Write(make([]byte, 1024)); err == nil {
			err = f.Sync()
		}
	}
	f.Close()
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// smallDisk mounts an ext4 file system of 8 MiB, and returns its path.
func smallDisk(t *testing.T) string {
	t.Helper()
	image, dir := filepath.Join(t.TempDir(), "image"), t.TempDir()
	for _, command := range [][]string{{"mkfs.ext4", "-q", "-m", "0", image, "8M"}, {"mount", "-o", "loop", image, dir}} {
		out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
		if err != nil && os.Getenv("CI") == "" {
			t.Skipf("mounting a disk needs root: %v: %s", err, out)
		}
		if err != nil {
			t.Fatalf("%v: %v: %s", command, err, out)
		}
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", dir).CombinedOutput(); err != nil {
			t.Errorf("umount: %v: %s", err, out)
		}
	})
	return dir
}

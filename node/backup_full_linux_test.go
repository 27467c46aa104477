//go:build slow

package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/testenv/memnet"
)

// TestFullBackupDisk fills a small ext4 disk with nightlies, purges them, and restores a later release from it.
func TestFullBackupDisk(t *testing.T) {
	for name, overfill := range map[string]bool{"up to the reserve": false, "to the last block": true} {
		t.Run(name, func(t *testing.T) {
			dir := ownDisk(t, 8)
			memnet.Simulate(t, func(t *testing.T) {
				m := newMachine(t, buckettest.NewMemory())
				m.cfg.BackupDir = dir
				m.boot().untilWell()
				hasAlarm := func(code catalog.AlarmCode) bool {
					return slices.ContainsFunc(m.fsm.Alarms(), func(a catalog.Alarm) bool { return a.Code == code })
				}

				var nightlies []catalog.PackageID
				warned := false
				for m.fsm.Bucket().Upload.Lost == 0 {
					if len(nightlies) == 100 {
						t.Fatalf("the disk never fills up: %+v", m.backups.Status())
					}
					warned = hasAlarm(catalog.AlarmBackupDiskLow)
					nightlies = append(nightlies, m.push(fmt.Sprint("nightly", len(nightlies)), breakpad(uint64(len(nightlies)), 600_000)))
					m.backUp()
					time.Sleep(5 * time.Second)
				}
				st := m.backups.Status()
				if !warned || m.isOK() || st.Backup.Key == st.Upload.Key || !strings.Contains(fmt.Sprint(st.Problems), "symkeep package purge") {
					t.Errorf("warned in time: %t, and the full disk has the status %+v", warned, st)
				}
				if overfill {
					fillEveryBlock(t, filepath.Join(dir, "foreign"))
				}

				release := breakpad(1000, 1_200_000)
				m.push("release", release)
				for _, id := range nightlies {
					m.purge(id)
				}
				time.Sleep(untilDeleted)
				m.until("a complete backup without alarms", func(api.BucketStatus) bool { return m.isOK() && len(m.fsm.Alarms()) == 0 })
				m.wantObjects(1)
				m.halt()
				restored, _ := m.restores(1, false)
				restored.boot().serves(release)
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

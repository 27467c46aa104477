//go:build linux && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"symkeep/e2e/internal/shareaudit"
	"symkeep/e2e/rig"
)

// TestShareVolume takes the volume of a share away, and makes it read-only. The node serves HTTP throughout, and the share recovers.
func TestShareVolume(t *testing.T) {
	t.Parallel()
	dir := diskDir(t)
	volume, m := filepath.Join(dir, "volume"), shareaudit.Module{Name: "app", No: 1}
	if err := m.Write(shareaudit.FullPDB, filepath.Join(dir, "build"), m.Name); err != nil {
		t.Fatal(err)
	}
	os.Mkdir(volume, 0o755)
	mount := func(flags uintptr) error { return unix.Mount("tmpfs", volume, "tmpfs", flags, "size=8m") }
	if err := mount(unix.MS_RDONLY); err != nil {
		t.Skip("cannot mount a file system: ", err)
	}
	t.Cleanup(func() { unix.Unmount(volume, unix.MNT_DETACH) })
	n := (&cluster{t: t, dir: dir}).add("n1", "--share-unpacked-dir", volume)
	n.start()
	awaitShare := func(problem string) {
		t.Helper()
		eventually(t, fmt.Sprintf("a share with the problem %q", problem), func() error {
			st, err := n.status()
			if err != nil || len(st.Nodes) == 0 {
				return fmt.Errorf("no status: %w", err)
			}
			if alarms := fmt.Sprint(st.Alarms); !strings.Contains(alarms, problem) || st.Nodes[0].Shares[0].Current != (problem == "") || problem == "" && len(st.Alarms) > 0 {
				return fmt.Errorf("shares %+v, alarms %s", st.Nodes[0].Shares, alarms)
			}
			return nil
		})
		r := m.Request(shareaudit.FullPDB)
		if entries, _ := os.ReadDir(volume); problem != "" && len(entries) > 0 {
			t.Errorf("the unusable directory contains %v", entries)
		}
		if _, err := os.Stat(filepath.Join(volume, r.Name, r.ID, r.Name)); problem == "" && err != nil {
			t.Error(err)
		}
	}
	awaitShare("read-only file system")
	mustPush(t, n.url(), "app", filepath.Join(dir, "build"))
	if err := mount(unix.MS_REMOUNT); err != nil {
		t.Fatal(err)
	}
	awaitShare("")

	if err := unix.Unmount(volume, unix.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	awaitShare("was a mount point")
	n.kill()
	n.start()
	awaitShare("was a mount point")
	if err := mount(0); err != nil {
		t.Fatal(err)
	}
	awaitShare("")
}

// TestHungShare makes the writes to a share hang. The node accepts and serves a push, and stops without waiting for the share.
func TestHungShare(t *testing.T) {
	f := newFleet(t, rig.Config{Hosts: 1, Disk: rig.Disk{Kind: rig.DiskFUSE}})
	h := f.Host(1)
	volume := filepath.Join(h.DataDir(), "..", "share")
	h.SetFlags("--share-unpacked-dir", volume)
	f.must(h.Restart())
	awaitShare := func(isCurrent bool) {
		t.Helper()
		eventually(t, fmt.Sprintf("a share with current=%t", isCurrent), func() error {
			st, err := f.status(h)
			if shares := line(st, h).Shares; err == nil && (len(shares) != 1 || shares[0].Current != isCurrent) {
				return fmt.Errorf("shares %+v", shares)
			}
			return err
		})
	}
	awaitShare(true)

	f.must(h.Sicken(rig.Sickness{HangWrite: true, Only: "share"}))
	build, m := filepath.Join(f.dir, "build"), shareaudit.Module{Name: "app", No: 1}
	f.must(m.Write(shareaudit.FullPDB, build, m.Name))
	f.keep(mustPush(t, h.URL(), "app", build))
	f.served(h)
	awaitShare(false)
	f.must(h.Stop(time.Minute))

	f.must(h.Sicken(rig.Sickness{}))
	f.must(h.Start())
	awaitShare(true)
	r := m.Request(shareaudit.FullPDB)
	if _, err := os.Stat(filepath.Join(volume, r.Name, r.ID, r.Name)); err != nil {
		t.Error(err)
	}
}

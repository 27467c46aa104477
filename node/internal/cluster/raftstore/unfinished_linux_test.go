//go:build slow

package raftstore

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// TestSnapshotOnFullDisk ends a snapshot as Raft does, at each step at which the disk can become full. Raft repeats a failed
// snapshot, so anything that it leaves would keep the disk full.
func TestSnapshotOnFullDisk(t *testing.T) {
	const page = 4096
	for freePages := range 6 {
		t.Run(fmt.Sprintf("%d free pages", freePages), func(t *testing.T) {
			dir := t.TempDir()
			if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
				t.Skipf("mounting needs root: %v", err)
			}
			defer func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }()
			store, err := Open(dir, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			if err := os.WriteFile(filepath.Join(dir, "filler"), make([]byte, freeBytes(t, dir)-int64(freePages*page)), 0o600); err != nil {
				t.Fatal(err)
			}

			sink, err := beginSnapshot(store, 1)
			if err == nil {
				_, err = sink.Write(make([]byte, 8*page))
				_ = sink.Cancel() // it repeats the error
			}
			if !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("the snapshot ends with %v, want a full disk", err)
			}
			if left, err := os.ReadDir(filepath.Join(dir, "snapshots")); err != nil || len(left) > 0 {
				t.Errorf("the snapshot has left %v, %v", left, err)
			}
			if got := freeBytes(t, dir); got != int64(freePages*page) {
				t.Errorf("%d bytes are free, want %d as before", got, freePages*page)
			}
		})
	}
}

func freeBytes(t *testing.T, dir string) int64 {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		t.Fatal(err)
	}
	return int64(stat.Bavail) * stat.Bsize
}

//go:build slow

package savedcatalog

import (
	"bytes"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/store/bucket/buckettest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// TestFullDiskIsNoLoss matters because a take-over and a restore skip a lost catalog.
func TestFullDiskIsNoLoss(t *testing.T) {
	own, err := raftfsm.Open(filepath.Join(t.TempDir(), "fsm.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	w, err := backup.New(own, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	w.WriteTo(&file)
	w.Close()
	b := buckettest.Double(t).Open(t)
	b.Put(t.Context(), "whole", bytes.NewReader(file.Bytes()), int64(file.Len()))
	b.Put(t.Context(), "cut", bytes.NewReader(file.Bytes()), int64(file.Len()/2))
	if d, err := Compare(t.Context(), b, "cut", t.TempDir(), own); !d.Unreadable {
		t.Errorf("a cut catalog gives %v, want a loss", err)
	}
	for tmp, kib := t.TempDir(), 8; kib < 1024; kib += 8 {
		if err := syscall.Mount("tmpfs", tmp, "tmpfs", 0, fmt.Sprintf("size=%dk", kib)); err != nil {
			t.Skipf("mounting needs root: %v", err)
		}
		d, err := Compare(t.Context(), b, "whole", tmp, own)
		if syscall.Unmount(tmp, syscall.MNT_DETACH); d.Unreadable {
			t.Fatalf("with %d KiB of space, a whole catalog counts as lost: %v", kib, err)
		} else if err == nil {
			return
		}
	}
	t.Error("no disk was large enough")
}

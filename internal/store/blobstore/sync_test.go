package blobstore_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"symkeep/internal/store/blobstore"
	"symkeep/internal/testenv/syncfault"
)

// TestFailedIndexCommit fails each sync of local.db while a blob is stored. The index must never list a file that is gone.
func TestFailedIndexCommit(t *testing.T) {
	for sync := 1; sync <= 3; sync++ {
		dir, content := t.TempDir(), raw(1, 100)
		s, err := blobstore.Open(blobstore.Config{Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		syncfault.Run(t, syncfault.FailNth("local.db", sync, syscall.ENOSPC), func() { put(s, "a", content) })
		s.Close()
		s = open(t, blobstore.Config{Dir: dir})
		listed, _ := s.List([32]byte{}, 1)
		for _, e := range listed {
			if err := intact(s, e.Digest, content); err != nil {
				t.Errorf("sync %d: the index lists the blob, but %v", sync, err)
			}
		}
	}
}

// TestFailedSyncAtOpen expects that a full disk is not taken for a corrupt index.
func TestFailedSyncAtOpen(t *testing.T) {
	cfg := blobstore.Config{Dir: t.TempDir()}
	s, err := blobstore.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s.Close()
	syncfault.Run(t, syncfault.FailNth("local.db", 1, syscall.ENOSPC), func() { s, err = blobstore.Open(cfg) })
	if aside, _ := os.ReadDir(filepath.Join(cfg.Dir, "quarantine")); err == nil || len(aside) > 0 {
		t.Errorf("Open = %v with %v in quarantine, want an error and nothing", err, aside)
	}
}

func TestEpochIsSynced(t *testing.T) {
	var synced []string
	record := func(c syncfault.Call) syscall.Errno {
		synced = append(synced, filepath.Base(c.Path))
		return 0
	}
	t.Run("open", func(t *testing.T) { // its end makes synced safe to read
		dir := t.TempDir()
		syncfault.Run(t, record, func() {
			if s, err := blobstore.Open(blobstore.Config{Dir: dir}); err == nil {
				s.Close()
			}
		})
	})
	if len(synced) > 0 && !strings.Contains(strings.Join(synced, " "), "epoch blobs") {
		t.Errorf("Open syncs %q, want the epoch and then its directory", synced)
	}
}

// unreadableFS fails to open any blob.
type unreadableFS struct{ blobstore.OS }

func (unreadableFS) Open(string) (*os.File, error) { return nil, syscall.EMFILE }

// TestRebuildRetriesUnreadableFiles expects that a file isn't forgotten because one attempt to read it has failed.
func TestRebuildRetriesUnreadableFiles(t *testing.T) {
	dir := t.TempDir()
	s, err := blobstore.Open(blobstore.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	e := mustPut(t, s, "a", raw(1, 100))
	s.Close()
	blobstore.ForgetIndex(dir)
	for _, fs := range []blobstore.FS{unreadableFS{}, blobstore.OS{}} {
		if s, err = blobstore.Open(blobstore.Config{Dir: dir, FS: fs}); err != nil {
			t.Fatal(err)
		}
		if s.NeedsReconcile() {
			s.Reconcile(t.Context())
		}
		s.Close()
	}
	if !open(t, blobstore.Config{Dir: dir}).Has(e.Digest) {
		t.Error("the blob is not in the index")
	}
}

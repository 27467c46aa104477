package offline_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/node/internal/datadir"
	"symkeep/node/offline"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// TestFsckNewer expects that a catalog of a newer version is not reported as damaged, because operators would delete it.
func TestFsckNewer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := datadir.Open(dir); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "fsm.db")
	fsm, err := raftfsm.Open(path)
	if err := errors.Join(err, fsm.Close()); err != nil {
		t.Fatal(err)
	}
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		b := tx.Bucket([]byte("meta"))
		lowest, newer := fmt.Appendf(nil, `"feature":%d`, raftfsm.MinFeature), fmt.Appendf(nil, `"feature":%d`, raftfsm.MaxFeature+1)
		return b.Put([]byte("head"), bytes.Replace(b.Get([]byte("head")), lowest, newer, 1))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	if r, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: dir}); !errors.Is(err, raftfsm.ErrVersion) {
		t.Errorf("Fsck of a newer catalog = %+v, %v, want ErrVersion", r, err)
	}
}

func TestOfflineRefuses(t *testing.T) {
	t.Parallel()
	empty := t.TempDir()
	if _, err := offline.Recover(t.Context(), offline.RecoverConfig{DataDir: empty, Do: true}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("Recover of an empty directory = %v, want ErrNotFound", err)
	}
	if _, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: empty}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("Fsck of an empty directory = %v, want ErrNotFound", err)
	}
	if entries, err := os.ReadDir(empty); err != nil || len(entries) != 0 {
		t.Errorf("left behind in the directory: %v, %v", entries, err)
	}
	junk := filepath.Join(empty, "junk")
	if err := os.WriteFile(junk, []byte(strings.Repeat("junk", 1000)), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := offline.Restore(t.Context(), api.RestoreRequest{Source: junk, DataDir: filepath.Join(empty, "data")}, nil); !errors.Is(err, backup.ErrUnusable) {
		t.Errorf("Restore of junk = %v, want ErrUnusable", err)
	}
	if _, err := os.Stat(filepath.Join(empty, "data")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Restore of junk made the directory: %v", err)
	}
}

// TestFsckInterruptedCommit expects that a file without an index entry is a problem only after a clean stop. A node that is killed
// during a push leaves such files, and adopts them at its next start.
func TestFsckInterruptedCommit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := datadir.Open(dir); err != nil {
		t.Fatal(err)
	}
	content := []byte("int x;\n")
	path := blobstore.PathIn(filepath.Join(dir, "blobs"), sha256.Sum256(content))
	for _, killed := range []bool{false, true} {
		store, err := blobstore.Open(blobstore.Config{Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		stop, want := store.Close, 1
		if killed {
			stop, want = store.DB().Close, 0
		}
		writeBlob(t, path, content)
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		if r, err := offline.Fsck(t.Context(), offline.FsckConfig{DataDir: dir}); err != nil || r.Blobs != 1 || r.Unindexed != want {
			t.Errorf("killed %t: Fsck = %+v, %v, want %d unindexed files", killed, r, err, want)
		}
	}
}

func writeBlob(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w, err := cab.NewWriter(f, cab.Options{RawSize: int64(len(content)), Name: "a.c"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(content); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

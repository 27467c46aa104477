package offline_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/testenv/locktest"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/offline"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// TestRestoreUnreadable expects that a file that the user may not read is not reported as damaged. The error names the user
// and the file.
func TestRestoreUnreadable(t *testing.T) {
	c := clustertest.New(t)
	digest := catalog.Digest{1, 1}
	c.OpenBlob("a.sym", digest)
	dir := t.TempDir()
	file, data, blob := filepath.Join(dir, "symkeep.bak"), filepath.Join(dir, "data"), blobstore.PathIn(filepath.Join(dir, "blobs"), digest)
	saveBackup(t, c.FSM, file)
	if err := errors.Join(os.Mkdir(data, 0o700), os.MkdirAll(filepath.Dir(blob), 0o755), os.WriteFile(blob, nil, 0)); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() == 0 { // root may read everything
		const nobody = 65534
		if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o711), os.Chown(data, nobody, -1), syscall.Setresuid(nobody, nobody, 0)); err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := syscall.Setresuid(0, 0, 0); err != nil {
				t.Fatal(err)
			}
		}()
	}
	r, err := offline.Restore(t.Context(), api.RestoreRequest{Source: file, DataDir: data, Blobs: []string{filepath.Join(dir, "blobs")}}, nil)
	if !errors.Is(err, fs.ErrPermission) || !strings.Contains(errmsg.Line(err), blob+": permission denied for user ") || r.Blobs.Damaged != 0 {
		t.Errorf("Restore = %d damaged, %v, want none, and that permission to read %s was denied", r.Blobs.Damaged, err, blob)
	}
}

// TestRefusedRestoreLeavesNoLock expects that the next restore is not told that another one is running.
func TestRefusedRestoreLeavesNoLock(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "symkeep.bak")
	saveBackup(t, clustertest.New(t).FSM, file)
	locktest.LeavesNone(t, dir, func() error {
		_, err := offline.Restore(t.Context(), api.RestoreRequest{Source: file, DataDir: dir}, nil)
		if err == nil || !strings.Contains(err.Error(), "not empty") {
			t.Fatalf("Restore into a directory with a file = %v, want that it is not empty", err)
		}
		return nil
	})
}

func saveBackup(t *testing.T, fsm *raftfsm.FSM, file string) {
	t.Helper()
	b, err := backup.New(fsm, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	_, err = b.WriteTo(f)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

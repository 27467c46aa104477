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

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/node/cluster/clustertest"
	"symkeep/node/offline"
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
	b, err := backup.New(c.FSM, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	_, err = b.WriteTo(f)
	if err := errors.Join(err, f.Close(), os.Mkdir(data, 0o700), os.MkdirAll(filepath.Dir(blob), 0o755), os.WriteFile(blob, nil, 0)); err != nil {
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
	r, err := offline.Restore(t.Context(), offline.RestoreConfig{File: file, DataDir: data, Blobs: []string{filepath.Join(dir, "blobs")}})
	if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), blob+": permission denied for user ") || r.Blobs.Damaged != 0 {
		t.Errorf("Restore = %d damaged, %v, want none, and that permission to read %s was denied", r.Blobs.Damaged, err, blob)
	}
}

package backup_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/blobstore"
	"symkeep/ops"
	"symkeep/ops/backup"
	backupfile "symkeep/raftfsm/backup"
)

// TestPrune: a blob is deleted only if all backups can be read and none needs it.
func TestPrune(t *testing.T) {
	dir := t.TempDir()
	folder := filepath.Join(dir, "backup")
	blobs := filepath.Join(folder, "blobs")
	needed := map[string]bool{} // by both backups
	save := func(name string, packages int) (path string, all map[string]bool) {
		t.Helper()
		file := sampleBackup(t, packages)
		put(t, filepath.Join(folder, name), file)
		all = map[string]bool{}
		_, err := backupfile.Verify(strings.NewReader(file), func(b backupfile.Blob) error {
			all[blobstore.PathIn(blobs, b.Digest)], needed[blobstore.PathIn(blobs, b.Digest)] = true, true
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return filepath.Join(folder, name), all
	}
	old, inOld := save("old.bak", 3)
	latest, inLatest := save("new.bak", 5)
	for path := range needed {
		put(t, path, "blob")
	}
	nobody := blobstore.PathIn(blobs, catalog.Digest{1})
	notes := filepath.Join(blobs, "notes")
	put(t, nobody, "blob")
	put(t, notes, "text")
	there := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	run := func(args ...string) (string, error) {
		var out bytes.Buffer
		root := backup.Command(ops.Env{Stdout: &out, Stderr: &out, Now: time.Now})
		root.SilenceErrors, root.SilenceUsage = true, true
		root.SetArgs(append([]string{"prune", "--blobs", blobs}, args...))
		err := root.ExecuteContext(t.Context())
		return out.String(), err
	}
	refused := func(want string, args ...string) {
		t.Helper()
		if out, err := run(args...); err == nil || !strings.Contains(errmsg.Line(err), want) || !there(nobody) {
			t.Errorf("prune %q = %q, %v, want %q and no blob deleted", args, out, err, want)
		}
	}

	refused("old.bak is also a backup", latest, "--yes")
	refused("again with --yes", old, latest)
	whole, err := os.ReadFile(old)
	if err != nil {
		t.Fatal(err)
	}
	put(t, old, string(whole[:len(whole)-1]))
	refused("old.bak", old, latest, "--yes")
	put(t, old, string(whole))
	lock, err := backup.LockForSave(t.Context(), blobs)
	if err != nil {
		t.Fatal(err)
	}
	refused("a backup is being saved there", old, latest, "--yes")
	lock()
	put(t, filepath.Join(folder, "node-id"), "")
	refused("a node's data directory", old, latest, "--yes")
	if err := os.Remove(filepath.Join(folder, "node-id")); err != nil {
		t.Fatal(err)
	}

	if out, err := run(old, latest, "--yes"); err != nil || there(nobody) || !there(notes) || !strings.Contains(out, ", 1 blob (4 B) deleted") {
		t.Errorf("prune = %q, %v; blob of no backup there: %t", out, err, there(nobody))
	}
	for path := range needed {
		if !there(path) {
			t.Errorf("%s is gone, a backup needs it", path)
		}
	}
	if err := os.Remove(latest); err != nil {
		t.Fatal(err)
	}
	if out, err := run(old, "--yes"); err != nil {
		t.Errorf("prune = %q, %v", out, err)
	}
	gone := 0
	for path := range inLatest {
		if there(path) != inOld[path] {
			t.Errorf("%s there: %t, needed: %t", path, there(path), inOld[path])
		}
		if !there(path) {
			gone++
		}
	}
	if gone == 0 {
		t.Error("the backups need the same blobs")
	}
}

// TestPruneKeepsRecord expects that prune does not write an unchanged record again, because the disk may be full.
func TestPruneKeepsRecord(t *testing.T) {
	t.Chdir(t.TempDir())
	put(t, "b/first.bak", sampleBackup(t, 3))
	must(t, backup.Record(t.Context(), "b/blobs", "b/first.bak"))
	records, err := filepath.Glob("b/blobs/backups/*.record")
	must(t, err)
	written := time.Unix(1e9, 0)
	must(t, os.Chtimes(records[0], written, written))
	_, err = runBackup(t, "prune", "b/first.bak", "--blobs", "b/blobs", "--yes")
	must(t, err)
	after, err := os.Stat(records[0])
	must(t, err)
	if !after.ModTime().Equal(written) {
		t.Error("prune has replaced the record")
	}
}

func put(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

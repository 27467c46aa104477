package directory

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"
)

// newBackup returns a directory with an owner and more files, each of which contains its key.
func newBackup(t *testing.T, keys ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, key := range append(keys, "owner") {
		path := filepath.Join(dir, key)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(key), 0o600)))
	}
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// request returns a request that is valid for every kind of operation.
func request(op Op, dir, key string) Request {
	return Request{Op: op, Dir: dir, Key: key, Limit: time.Minute, Temp: "temp", Size: 100, Data: []byte("new")}
}

// wantEntries expects the paths of all files and folders in a directory.
func wantEntries(t *testing.T, dir string, want ...string) {
	t.Helper()
	var got []string
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, _ fs.DirEntry, err error) error {
		got = append(got, path)
		return err
	}))
	if !slices.Equal(got[1:], want) {
		t.Errorf("the directory has %q, want %q", got[1:], want)
	}
}

func TestEmptyMountPoint(t *testing.T) {
	dir := t.TempDir()
	for op := Read; op <= Measure; op++ {
		if resp := run(request(op, dir, "blobs/a"), nil); resp.Fault != NoBackup {
			t.Errorf("operation %d = %+v, want NoBackup", op, resp)
		}
		r := request(op, filepath.Join(dir, "gone"), "blobs/a")
		r.MayBeEmpty = true
		if resp := run(r, nil); resp.Fault != NoDirectory {
			t.Errorf("operation %d without a directory = %+v, want NoDirectory", op, resp)
		}
	}
	wantEntries(t, dir)
}

// Some file systems appear empty when they lose their server. If that happens during a request, an object must not count as lost or
// deleted, and no new backup may begin there.
func TestMountVanishesDuringRequest(t *testing.T) {
	for op, mounted := range map[Op]Fault{Read: Missing, List: 0, Remove: 0, Write: 0} {
		if resp := run(request(op, newBackup(t), "blobs/a"), nil); resp.Fault != mounted {
			t.Errorf("operation %d with its mount = %+v, want the fault %d", op, resp, mounted)
		}

		dir := t.TempDir()
		root, err := os.OpenRoot(dir)
		must(t, err)
		begun := operation{Request: request(op, dir, "blobs/a"), root: root, began: time.Now()} // after run has found the backup
		if _, err := begun.run(); err == nil || failed(err).Fault != NoBackup {
			t.Errorf("operation %d = %v, want NoBackup", op, err)
		}
		must(t, root.Close())
		wantEntries(t, dir)
	}
}

// The loss of some objects must not make a directory look like an empty mount point.
func TestAnyMarkerShowsBackup(t *testing.T) {
	for name, want := range map[string]Fault{"owner": Missing, "newest": Missing, "chain": Missing, "catalog": Missing, "notes.txt": NoBackup} {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		if resp := run(request(Read, dir, "blobs/a"), nil); resp.Fault != want {
			t.Errorf("read next to %s = %+v, want the fault %d", name, resp, want)
		}
	}
}

func TestOnlyFilesAreObjects(t *testing.T) {
	dir := newBackup(t, "blobs/a")
	if resp := run(request(Read, dir, "blobs"), nil); resp.Fault != NotAFile {
		t.Errorf("read of a folder = %+v, want NotAFile", resp)
	}
	for _, op := range []Op{Write, Remove} {
		if resp := run(request(op, dir, "blobs"), nil); resp.Fault == 0 {
			t.Errorf("operation %d on a folder has succeeded", op)
		}
	}
	wantEntries(t, dir, tempDir, "blobs", "blobs/a", "owner")
}

func TestKeysStayInside(t *testing.T) {
	outer := newBackup(t, "inner/owner")
	for _, op := range []Op{Read, Write, Remove} {
		if resp := run(request(op, filepath.Join(outer, "inner"), "../owner"), nil); resp.Fault != Failed {
			t.Errorf("operation %d = %+v, want Failed", op, resp)
		}
	}
	if got, _ := os.ReadFile(filepath.Join(outer, "owner")); string(got) != "owner" {
		t.Errorf("the file outside has %q", got)
	}
}

func TestObjectAppearsWithLastPiece(t *testing.T) {
	dir := newBackup(t)
	first, last := request(Write, dir, ""), request(Write, dir, "a")
	last.Offset = int64(len(first.Data))
	if resp := run(last, nil); resp.Fault == 0 {
		t.Error("an object without its first piece was published")
	}
	for _, r := range []Request{first, request(Discard, dir, ""), first} {
		if resp := run(r, nil); resp.Fault != 0 {
			t.Fatalf("%+v = %+v", r, resp)
		}
	}
	wantEntries(t, dir, tempDir, tempDir+"/temp", "owner")
	run(last, nil)
	if resp := run(request(Read, dir, "a"), nil); string(resp.Data) != "newnew" {
		t.Errorf("read = %+v, want both pieces", resp)
	}

	run(first, nil)
	if resp := run(request(Write, dir, "a"), nil); resp.Fault == 0 {
		t.Error("a write has used the temporary file of another one")
	}
}

func TestRemoveCleansUpOnlyAfterTest(t *testing.T) {
	for name, tt := range map[string]struct {
		dir  string
		want []string
	}{
		"unclaimed": {dir: t.TempDir()},
		"claimed":   {newBackup(t), []string{tempDir, "check", "owner"}},
	} {
		for _, op := range []Op{Write, Remove} {
			r := request(op, tt.dir, "check/a")
			r.MayBeEmpty = true
			if resp := run(r, nil); resp.Fault != 0 {
				t.Errorf("%s: operation %d = %+v", name, op, resp)
			}
		}
		wantEntries(t, tt.dir, tt.want...)
	}
}

func TestOnlyAbandonedFilesAreDeleted(t *testing.T) {
	dir, serverTime := newBackup(t, tempDir+"/abandoned", tempDir+"/slow"), time.Now().AddDate(0, 0, -1)
	for name, age := range map[string]time.Duration{
		tempDir: 0, tempDir + "/slow": abandonedAfter - time.Minute, tempDir + "/abandoned": abandonedAfter + time.Minute, "owner": 2 * abandonedAfter,
	} {
		must(t, os.Chtimes(filepath.Join(dir, name), time.Time{}, serverTime.Add(-age)))
	}
	run(request(Inspect, dir, ""), nil)
	wantEntries(t, dir, tempDir, tempDir+"/slow", "owner")
}

func TestListing(t *testing.T) {
	var want []string
	for i := range pageSize + 150 {
		want = append(want, fmt.Sprintf("blobs/%02d/%02d", i/90, i%90))
	}
	dir := newBackup(t, append([]string{"blobs/.snapshot/a", "blobs/@eaDir/a", "blobs/lost+found/a", "catalog/a"}, want...)...)
	var got []string
	r := request(List, dir, "bl")
	for _, more := range []bool{true, false} {
		resp := run(r, nil)
		if resp.Fault != 0 || resp.More != more {
			t.Fatalf("the page after %q has the fault %d, and continues: %t", r.After, resp.Fault, resp.More)
		}
		for _, f := range resp.Files {
			got, r.After = append(got, f.Key), f.Key
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the listing has %q, want each of the %d blobs once", got, len(want))
	}

	if resp := run(request(List, dir, "owner/"), nil); resp.Fault == 0 {
		t.Errorf("a folder that cannot be opened is listed as %+v", resp)
	}
}

// Callers make room in a full directory, and keep serving from a read-only one.
func TestFaultsOfSystemErrors(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has other error numbers")
	}
	for errno, want := range map[syscall.Errno]Fault{syscall.ENOSPC: Full, syscall.EROFS: ReadOnly, syscall.EACCES: Denied, syscall.EIO: Failed} {
		if got := failed(&fs.PathError{Op: "open", Path: "owner", Err: errno}); got.Fault != want {
			t.Errorf("%v gives %+v, want the fault %d", errno, got, want)
		}
	}

	dir := t.TempDir()
	must(t, os.Symlink("owner", filepath.Join(dir, "owner")))
	r := request(Write, dir, "a")
	r.MayBeEmpty = true
	if resp := run(r, nil); resp.Fault != Failed {
		t.Errorf("write next to an owner that cannot be opened = %+v, want Failed", resp)
	}
	wantEntries(t, dir, "owner")
}

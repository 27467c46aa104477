package bucket_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/directory"
)

// A mount runs requests in this process, after it has shown them to a test.
type mount struct {
	directory.Client
	before func(directory.Request) directory.Fault // may be nil
}

func (m *mount) Do(ctx context.Context, r directory.Request) (directory.Response, error) {
	if m.before != nil {
		if fault := m.before(r); fault != 0 {
			return directory.Response{Fault: fault}, nil
		}
	}
	return m.Client.Do(ctx, r)
}

func directoryAccess(t *testing.T, dir string) bucket.Access {
	u, err := bucket.Parse(dir)
	must(t, err)
	return bucket.Access{Directory: u, DataDir: t.TempDir(), Stall: 2 * time.Minute}
}

// openDirectory returns a bucket whose directory counts as a backup, although it has no object yet.
func openDirectory(t *testing.T) (b *bucket.Bucket, dir string, m *mount) {
	dir, m = t.TempDir(), &mount{}
	must(t, os.Mkdir(filepath.Join(dir, "chain"), 0o700))
	access := directoryAccess(t, dir)
	access.DirectoryClient = m
	return open(t, dir, access), dir, m
}

// filesIn returns the paths of all files, with slashes.
func filesIn(t *testing.T, dir string) (paths []string) {
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

func TestDirectory(t *testing.T) {
	b, _, m := openDirectory(t)
	t.Run("objects", func(t *testing.T) { testObjects(t, b) })
	t.Run("list", func(t *testing.T) { testList(t, b) })
	t.Run("outage", func(t *testing.T) {
		pages := 0
		m.before = func(directory.Request) directory.Fault {
			if pages++; pages == 2 {
				return directory.Failed
			}
			return 0
		}
		if got := count(t, b, "list/"); got != filled || pages != 3 {
			t.Errorf("%d objects in %d requests, want %d in 3", got, pages, filled)
		}
	})
	t.Run("cabinet", func(t *testing.T) {
		reads := 0
		m.before = func(r directory.Request) directory.Fault {
			if r.Op == directory.Read {
				reads++
			}
			return 0
		}
		testCabinet(t, b, func() int { return reads }, 4) // one for each MiB that has begun
	})
	t.Run("replaced", func(t *testing.T) {
		put(t, b, "replaced", random(2<<20))
		body, _, err := b.Get(t.Context(), "replaced", 0)
		must(t, err)
		defer body.Close()
		put(t, b, "replaced", make([]byte, 2<<20))
		_, err = io.ReadAll(body)
		wantError(t, err, bucket.ErrUnavailable, "replaced")
	})
	t.Run("check", func(t *testing.T) {
		if got, err := b.Check(t.Context()); err != nil || got != (bucket.Traits{SameDisk: true}) || count(t, b, "check/") != 0 {
			t.Errorf("Check = %+v, %v, want only SameDisk, and no object left", got, err)
		}
	})
}

func TestDirectoryWithoutMount(t *testing.T) {
	empty := t.TempDir()
	for dir, advice := range map[string]string{empty: "check that it is mounted", filepath.Join(empty, "below"): "does not exist"} {
		b := open(t, dir, directoryAccess(t, dir))
		_, statErr := b.Stat(t.Context(), "blobs/00/a")
		_, checkErr := b.Check(t.Context())
		for _, err := range []error{
			statErr, checkErr, b.Delete(t.Context(), "blobs/00/a"), b.Put(t.Context(), "owner", strings.NewReader("a"), 1),
			b.List(t.Context(), "blobs/", func(bucket.Object) error { return nil }),
		} {
			wantError(t, err, bucket.ErrRefused, advice)
		}
	}
	access := directoryAccess(t, empty)
	access.MayBeEmpty = true
	_, err := open(t, empty, access).Check(t.Context())
	if entries, _ := os.ReadDir(empty); err != nil || len(entries) > 0 {
		t.Errorf("the test of a new directory has left %v: %v", entries, err)
	}
}

func TestOtherDirectoryIsOnlyRead(t *testing.T) {
	own, dir, _ := openDirectory(t)
	put(t, own, "owner", []byte("a"))
	for _, access := range []bucket.Access{{}, directoryAccess(t, filepath.Dir(dir)), directoryAccess(t, filepath.Join(dir, "chain"))} {
		b := open(t, dir, access)
		wantError(t, b.Put(t.Context(), "owner", strings.NewReader("b"), 1), bucket.ErrRefused, "--backup-dir")
		wantError(t, b.Delete(t.Context(), "owner"), bucket.ErrRefused, "--backup-dir")
		if got, err := get(t, b, "owner", 0); err != nil || string(got) != "a" {
			t.Errorf("owner = %q, %v, want it unchanged", got, err)
		}
	}
}

func TestDirectoryIsNotLeft(t *testing.T) {
	b, dir, _ := openDirectory(t)
	outside := t.TempDir()
	if err := os.Symlink(outside, filepath.Join(dir, "blobs")); err != nil {
		t.Skip(err)
	}
	for _, key := range []string{"blobs/a", "../" + filepath.Base(outside) + "/a"} {
		if err := b.Put(t.Context(), key, strings.NewReader("a"), 1); err == nil || len(filesIn(t, outside)) > 0 {
			t.Errorf("Put(%q) = %v, and wrote %q outside", key, err, filesIn(t, outside))
		}
	}
}

func TestInterruptedWriteLeavesNoObject(t *testing.T) {
	b, dir, m := openDirectory(t)
	put(t, b, "object", []byte("old"))
	data := random(5 << 20)
	var duringWrite []string
	m.before = func(r directory.Request) directory.Fault {
		if r.Op == directory.Write && r.Offset > 0 {
			duringWrite = filesIn(t, dir)
			return directory.Full
		}
		return 0
	}
	wantError(t, b.Put(t.Context(), "object", bytes.NewReader(data), int64(len(data))), bucket.ErrRefused, "is full")
	if got, err := get(t, b, "object", 0); err != nil || string(got) != "old" || len(filesIn(t, dir)) != 1 || len(duringWrite) != 2 {
		t.Fatalf("object = %.10q, %v, with the files %q, and %q during the write", got, err, filesIn(t, dir), duringWrite)
	}

	// A crash leaves the temporary file, which a later probe deletes. Foreign files and running uploads stay.
	crashed, longAgo := duringWrite[0], time.Now().Add(-2*time.Hour)
	for _, name := range []string{crashed, "notes.txt", crashed + "2"} {
		must(t, os.WriteFile(filepath.Join(dir, name), data[:10], 0o600))
	}
	must(t, errors.Join(os.Chtimes(filepath.Join(dir, crashed), longAgo, longAgo), os.Chtimes(filepath.Join(dir, "notes.txt"), longAgo, longAgo)))
	_, err := b.Probe(t.Context())
	if want := []string{crashed + "2", "notes.txt", "object"}; err != nil || !slices.Equal(filesIn(t, dir), want) || count(t, b, ".") != 0 {
		t.Errorf("files = %q, %v, want %q, and the first not listed", filesIn(t, dir), err, want)
	}
}

// TestSystemdAdvice also keeps the advice in step with the unit.
func TestSystemdAdvice(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has systemd")
	}
	unit, err := os.ReadFile("../../../deploy/systemd/symkeep.service")
	if err != nil || !strings.Contains(string(unit), "\nProtectSystem=strict\n") || !strings.Contains(string(unit), "\nReadWritePaths=-/mnt -/srv -/backup\n") {
		t.Errorf("the unit must allow writes only where the advice says so: %v", err)
	}
	t.Setenv("STATE_DIRECTORY", "/var/lib/symkeep")
	for _, tt := range []struct {
		dir   string
		fault directory.Fault
		want  string
	}{
		{"/data/backup", directory.ReadOnly, "`[Service]` and `ReadWritePaths=-/data/backup`"},
		{"/backups/100% safe", directory.ReadOnly, "`ReadWritePaths=\"-/backups/100%% safe\"`"},
		{"/backup", directory.ReadOnly, "mount it read-write, or restart"},
		{"/home/backup", directory.Denied, "`ProtectHome=tmpfs` and `BindPaths=-/home/backup`"},
		{"/mnt/backup", directory.Denied, "make user ID"},
	} {
		access := directoryAccess(t, tt.dir)
		access.DirectoryClient = &mount{before: func(directory.Request) directory.Fault { return tt.fault }}
		_, err := open(t, tt.dir, access).Probe(t.Context())
		wantError(t, err, bucket.ErrRefused, tt.want)
	}
}

func TestParseDirectory(t *testing.T) {
	for raw, want := range map[string]string{
		"/mnt/backup/": "/mnt/backup", "/mnt//a/../b@c?key=1": "/mnt/b@c?key=1", `D:/backup\`: `D:\backup`, `D:\`: `D:\`, `\\nas\backup\`: `\\nas\backup`,
		"backup": "", "D:backup": "", "/mnt/a\nb": "", "/mnt/\xff": "", `\\`: "",
	} {
		u, err := bucket.Parse(raw)
		if u.IsDirectory() != (want != "") || (err == nil) != (want != "") || err == nil && u.String() != want {
			t.Errorf("Parse(%q) = %q, %v, want %q", raw, u, err, want)
		}
	}
}

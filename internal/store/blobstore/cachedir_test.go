package blobstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
)

// linkCache returns a data directory whose cache is a link to target.
func linkCache(t *testing.T, target string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Symlink(target, filepath.Join(dir, "cache")); err != nil {
		t.Skipf("cannot create a link: %v", err)
	}
	return dir
}

// TestChangeDuringWriteReachesNoLaterClient changes a file in a way that its attributes don't show.
func TestChangeDuringWriteReachesNoLaterClient(t *testing.T) {
	for _, later := range []time.Duration{0, time.Millisecond, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			s, c := openCache(t, 1000)
			b := raw(1, 200)
			f := c.Create(layoutOf(b))
			defer f.Release()
			f.Reserve(0, 2)
			f.Append(0, blockOf(b, 0))
			time.Sleep(time.Minute)
			if block, err := f.Locate(0, time.Now()); err == nil {
				block.Release()
			}
			flipByte(t, onlyFile(t, s))
			f.AcceptAttributes()
			f.Append(1, blockOf(b, 1))
			time.Sleep(later)
			if has(t, c, b) || !f.Dropped() {
				t.Errorf("%v after the last write, the cache still has the changed file", later)
			}
		})
	}
}

// A new file is verified once, and not by each of the clients that wait for it.
func TestNewFileIsTrustedAfterOneCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := openCache(t, 1000)
		b := raw(1, 100)
		mustFill(t, c, b)
		path := onlyFile(t, s)
		if info, err := os.Stat(path); err != nil || time.Since(info.ModTime()) <= 2*time.Second {
			t.Errorf("the file's time is not in the past (%v), so a write in the same tick would go unnoticed", err)
		}
		f := c.Use(layoutOf(b).Key)
		defer f.Release()
		locate := func() error {
			time.Sleep(time.Microsecond)
			block, err := f.Locate(0, time.Now())
			if err == nil {
				block.Release()
			}
			return err
		}
		if err := locate(); err != nil {
			t.Fatal(err)
		}
		flipByte(t, path)
		f.AcceptAttributes() // so only another check would notice
		if err := locate(); err != nil {
			t.Errorf("the second Locate = %v, want no new check", err)
		}
	})
}

func TestCacheDirectoryIsCreatedAgain(t *testing.T) {
	var log bytes.Buffer
	s, c := openCacheWith(t, blobstore.Config{Dir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(&log, nil))}, 1000)
	mustFill(t, c, raw(1, 300))
	os.RemoveAll(filepath.Join(s.Dir(), "cache"))
	mustFill(t, c, raw(2, 200))
	if !has(t, c, raw(2, 200)) || c.Bytes() != 200 || !strings.Contains(log.String(), "cache directory was deleted") {
		t.Errorf("%d bytes are cached, want 200 and a warning:\n%s", c.Bytes(), &log)
	}
}

func TestCacheForgetsDeletedFiles(t *testing.T) {
	s, c := openCacheWith(t, blobstore.Config{Dir: t.TempDir(), FS: &fullFS{}}, 1000)
	s.SetCaches(c)
	mustFill(t, c, raw(1, 300))
	deleted := onlyFile(t, s)
	mustFill(t, c, raw(2, 200))
	os.Remove(deleted)
	if s.ShrinkCaches(); c.Bytes() != 200 {
		t.Errorf("Bytes = %d, want the 200 that are left", c.Bytes())
	}
}

func TestCacheDeletesOnlyItsOwnFiles(t *testing.T) {
	target, digest := t.TempDir(), layoutOf(nil).Blob.String()
	foreign := []string{"notes.txt", digest, digest + ".1.raw.bak", digest + ".x.raw", digest + ".1.pdb", "abc.1.raw"}
	for _, name := range append(foreign, digest+".1.raw", digest+".27.gz") {
		os.WriteFile(filepath.Join(target, name), []byte("x"), 0o644)
	}
	foreign = append(foreign, digest+".2.raw")
	os.Mkdir(filepath.Join(target, digest+".2.raw"), 0o755)

	s, c := openCacheWith(t, blobstore.Config{Dir: linkCache(t, target)}, 1000)
	mustFill(t, c, raw(1, 300))
	if files, _ := os.ReadDir(target); len(files) != len(foreign)+1 {
		t.Errorf("the target of the link has %d files, want the foreign ones and a new one", len(files))
	}
	c.Erase(func(catalog.Digest) bool { return true })
	if got := left(t, s, "cache"); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(foreign))) {
		t.Errorf("files = %q, want %q", got, foreign)
	}
}

func TestCacheWaitsForTargetOfLink(t *testing.T) {
	target := filepath.Join(t.TempDir(), "unmounted")
	dir := linkCache(t, target)
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		_, c := openCacheWith(t, blobstore.Config{Dir: dir, Logger: slog.New(slog.NewTextHandler(&log, nil))}, 1000)
		if _, err := fill(c, raw(1, 100)); err == nil || !strings.Contains(log.String(), "which does not exist") {
			t.Errorf("a write without the target = %v, want an error and a warning:\n%s", err, &log)
		}
		os.Mkdir(target, 0o755)
		time.Sleep(time.Minute)
		mustFill(t, c, raw(1, 100))
	})
}

// twoDisks is a data disk and a cache disk of 1000 bytes each.
type twoDisks struct {
	blobstore.OS
	dataUsed, cacheUsed int64 // without the cached files
}

func (f *twoDisks) Usage(path string) (used, avail int64, err error) {
	if filepath.Base(path) != "cache" {
		return f.dataUsed, 1000 - f.dataUsed, nil
	}
	used = f.cacheUsed
	files, err := os.ReadDir(path)
	for _, file := range files {
		info, _ := file.Info()
		used += info.Size()
	}
	return used, 1000 - used, err
}

func TestCacheOnAnotherDisk(t *testing.T) {
	target, err := os.MkdirTemp("/dev/shm", "symkeep-cache")
	if err != nil {
		t.Skipf("there is no second file system: %v", err)
	}
	t.Cleanup(func() { os.RemoveAll(target) })
	disks := &twoDisks{dataUsed: 900}
	s, c := openCacheWith(t, blobstore.Config{Dir: linkCache(t, target), FS: disks}, 1e6)
	if !c.OnOtherDisk() {
		t.Skip("/dev/shm is on the same file system")
	}
	s.SetCaches(c)

	mustFill(t, c, raw(1, 400), raw(2, 400))
	s.ShrinkCaches()
	if _, err := s.Reserve(100); !errors.Is(err, catalog.ErrFull) || c.Bytes() != 800 {
		t.Errorf("with a full data disk, Reserve = %v and %d bytes are cached, want ErrFull and 800", err, c.Bytes())
	}
	mustFill(t, c, raw(3, 300))
	if has(t, c, raw(1, 400)) || c.Bytes() != 700 || c.Evicted() != 400 {
		t.Errorf("%d bytes are cached and %d evicted, want the oldest file to make room on the disk", c.Bytes(), c.Evicted())
	}
	if _, err := fill(c, raw(4, 900)); !errors.Is(err, catalog.ErrFull) {
		t.Errorf("a file above the disk's limit = %v, want ErrFull", err)
	}
	disks.dataUsed, disks.cacheUsed = 0, 250
	if s.ShrinkCaches(); c.Bytes() != 300 {
		t.Errorf("%d bytes are cached after another program has filled the disk, want 300", c.Bytes())
	}
}

func TestKeptFilesAreBounded(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var all blobstore.KeptFiles
		var opened []*os.File
		countOpen := func() (n int) {
			for _, f := range opened {
				if _, err := f.Stat(); err == nil {
					n++
				}
			}
			return n
		}
		var last *blobstore.KeptFile
		for i := range 3 * blobstore.MaxKeptFiles {
			path := filepath.Join(dir, fmt.Sprint(i))
			os.WriteFile(path, nil, 0o644)
			last = all.File(path)
			f, err := last.Acquire()
			if err != nil {
				t.Fatal(err)
			}
			opened = append(opened, f)
			last.Release()
		}
		if f, _ := last.Acquire(); f != opened[len(opened)-1] || countOpen() != blobstore.MaxKeptFiles {
			t.Errorf("%d files are open, want the last %d", countOpen(), blobstore.MaxKeptFiles)
		}
		time.Sleep(3 * time.Second)
		if last.Retire(); countOpen() != 1 {
			t.Errorf("%d files are open later, want only the one in use", countOpen())
		}
		if last.Release(); countOpen() != 0 {
			t.Error("a retired file is still open after its last use")
		}
	})
}

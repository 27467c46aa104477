package diskcache_test

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/diskcache"
)

type entry = diskcache.Entry[string, string]

// A cache has files named KEY.VALUE. Each costs at least 10 bytes.
type cache struct {
	*diskcache.Cache[string, string]
	t   *testing.T
	dir string

	mu      sync.Mutex
	removed []string
}

func open(t *testing.T, dir string, limit int64) *cache {
	t.Helper()
	c := &cache{t: t, dir: dir}
	var err error
	c.Cache, err = diskcache.Open(diskcache.Config[string, string]{
		Dir: dir, Limit: limit, Cost: func(size int64) int64 { return max(size, 10) },
		Parse: func(_ string, f fs.FileInfo) (string, string, bool) { return strings.Cut(f.Name(), ".") },
		Removed: func(e *entry) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.removed = append(c.removed, e.Name)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *cache) add(path string, size int) (added *entry, err error) {
	f, err := os.CreateTemp(filepath.Dir(c.dir), "new")
	if err != nil {
		return nil, err
	}
	f.Write(make([]byte, size))
	f.Close()
	err = c.Add(f.Name(), filepath.Dir(path), filepath.Base(path), func(e *entry) error { added = e; return nil })
	return added, err
}

func (c *cache) mustAdd(path string, size int) *entry {
	c.t.Helper()
	e, err := c.add(path, size)
	if err != nil {
		c.t.Fatal(err)
	}
	return e
}

// want compares the disk and the totals with a list of files.
func (c *cache) want(when string, want ...string) {
	c.t.Helper()
	got, _ := fs.Glob(os.DirFS(c.dir), "*/*.*")
	var bytes int64
	for _, path := range got {
		info, _ := os.Stat(filepath.Join(c.dir, path))
		bytes += info.Size()
	}
	if !slices.Equal(got, want) || c.Bytes() != bytes || c.Usage("a").Files+c.Usage("b").Files != int64(len(want)) {
		c.t.Fatalf("%s: files %q of %d bytes, counted as %+v and %+v, want %q", when, got, bytes, c.Usage("a"), c.Usage("b"), want)
	}
}

func TestEviction(t *testing.T) {
	c := open(t, filepath.Join(t.TempDir(), "cache"), 30)
	first := c.mustAdd("a/1.x", 1)
	c.mustAdd("a/2.x", 2)
	c.mustAdd("b/3.x", 3)
	c.Get("1")
	c.mustAdd("a/4.x", 4)
	c.want("above the limit", "a/1.x", "a/4.x", "b/3.x")
	c.mustAdd("a/1.x", 5)
	c.mustAdd("b/4.y", 6)
	c.Remove(first)
	c.want("after files were replaced", "a/1.x", "b/3.x", "b/4.y")
	c.Shrink(4)
	c.want("after a request for space", "b/4.y")
	c.mustAdd("a/5.x", 100)
	c.want("after a file above the limit", "a/5.x")
	c.mustAdd("a/6.x", 1)
	c.mustAdd("a/7.secret", 1)
	c.Erase(func(e *entry) bool { return e.Value == "secret" })
	c.want("after a purge", "a/6.x")
	if want := []string{"2.x", "1.x", "4.x", "3.x", "1.x", "4.y", "5.x", "7.secret"}; !slices.Equal(c.removed, want) {
		t.Errorf("Removed was called for %q, want %q", c.removed, want)
	}

	os.RemoveAll(c.dir)
	if _, _, err := c.OpenFile("6"); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("OpenFile of a deleted file = %v, want ErrNotFound", err)
	}
	c.mustAdd("a/8.x", 1)
	c.want("after the directory was deleted", "a/8.x")
}

func TestRestart(t *testing.T) {
	c := open(t, filepath.Join(t.TempDir(), "cache"), 100)
	for i, path := range []string{"a/2.x", "a/1.x", "b/3.x", "b/4.x"} {
		os.Chtimes(c.Path(c.mustAdd(path, 1)), time.Time{}, time.Unix(int64(1e9+i), 0))
	}
	c.Touch(c.Get("2"))
	foreign := filepath.Join(c.dir, "b", "notes")
	os.WriteFile(foreign, nil, 0o600)

	c = open(t, c.dir, 30)
	c.want("after a start with a lower limit", "a/2.x", "b/3.x", "b/4.x")
	if _, err := os.Stat(foreign); err != nil {
		t.Errorf("a file with another name: %v, want it ignored", err)
	}
	if err := c.EraseFolders(func(folder string) bool { return folder == "b" }); err != nil {
		t.Fatal(err)
	}
	c.want("after a folder was erased", "a/2.x")
	if _, err := os.Stat(filepath.Dir(foreign)); err == nil {
		t.Error("the erased folder is still there")
	}
	open(t, c.dir, 0).want("after a start without space")
}

// TestConcurrentUse expects that no file escapes the totals, and so the limit and a purge.
func TestConcurrentUse(t *testing.T) {
	c := open(t, filepath.Join(t.TempDir(), "cache"), 50)
	var users sync.WaitGroup
	for seed := range uint64(4) {
		users.Go(func() {
			random := rand.New(rand.NewPCG(seed, 1))
			for range 200 {
				key := string(rune('0' + random.IntN(8)))
				if _, err := c.add("a/"+key+".x", 1+random.IntN(20)); err != nil {
					t.Error(err)
				}
				if f, _, err := c.OpenFile(key); err == nil {
					f.Close()
				}
				c.Shrink(random.Int64N(2))
			}
		})
	}
	users.Wait()
	c.Erase(func(*entry) bool { return true })
	c.want("after a purge")
}

func TestShrinkIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, filepath.Join(t.TempDir(), "cache"), 100)
		c.mustAdd("a/read.1", 10)
		c.mustAdd("a/idle.1", 10)
		time.Sleep(time.Minute)
		c.Get("read")
		c.mustAdd("a/new.1", 10)
		c.ShrinkIdle(100)
		c.want("after ShrinkIdle", "a/new.1", "a/read.1")
	})
}

package blobstore_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
)

// A usedFS has 1000 bytes, of which a part is used.
type usedFS struct {
	blobstore.OS
	used int64
}

func (f *usedFS) Usage(string) (int64, int64, error) { return f.used, 1000 - f.used, nil }

// A cacheOn is a cache on a usedFS.
type cacheOn struct {
	fs    *usedFS
	bytes int64
}

func (c *cacheOn) Bytes() int64   { return c.bytes }
func (c *cacheOn) Shrink(n int64) { c.bytes, c.fs.used = c.bytes-n, c.fs.used-n }

// TestReclaim expects that a push gets the space of all caches together, and that a cache does not.
func TestReclaim(t *testing.T) {
	fs := &usedFS{used: 870}
	s := open(t, blobstore.Config{Dir: t.TempDir(), FS: fs})
	first, second := &cacheOn{fs, 100}, &cacheOn{fs, 100}
	s.SetCaches(first, second)
	if _, err := s.CreateFor(blobstore.ForCache, 200); !errors.Is(err, catalog.ErrFull) || fs.used != 870 {
		t.Errorf("CreateFor a cache = %v with %d bytes used, want ErrFull with 870", err, fs.used)
	}
	if _, err := s.Reserve(300); !errors.Is(err, catalog.ErrFull) || fs.used != 870 {
		t.Errorf("Reserve of more than the caches have = %v with %d bytes used, want ErrFull with 870", err, fs.used)
	}
	if _, err := s.Reserve(200); err != nil || first.bytes != 0 || second.bytes < 45 {
		t.Errorf("Reserve = %v with caches of %d and %d bytes, want success with 0 and about 50", err, first.bytes, second.bytes)
	}
	if s.ShrinkCaches(); second.bytes < 5 || second.bytes > 15 {
		t.Errorf("ShrinkCaches leaves %d bytes, want about 10", second.bytes)
	}
}

// TestShrinkDeletesAtOnce expects that the space of unpacked files is free when Shrink returns.
func TestShrinkDeletesAtOnce(t *testing.T) {
	dir := t.TempDir()
	c, err := blobstore.OpenCache(open(t, blobstore.Config{Dir: dir, FS: &fullFS{}}), 1e6)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if _, err := fill(c, raw(1, 300)); err != nil {
		t.Fatal(err)
	}
	c.Shrink(1)
	if files, err := os.ReadDir(filepath.Join(dir, "cache")); err != nil || len(files) > 0 {
		t.Errorf("files after Shrink = %v, %v, want none", files, err)
	}
}

// An essentialOn is a cacheOn of which requests use some bytes.
type essentialOn struct {
	cacheOn
	inUse int64
}

func (c *essentialOn) ShrinkIdle(n int64) { c.Shrink(max(0, min(n, c.bytes-c.inUse))) }

func TestEssentialCache(t *testing.T) {
	for _, tt := range []struct{ others, inUse, want int64 }{
		{others: 500, want: 20},
		{others: 930, want: 5},
		{others: 930, inUse: 15, want: 15},
		{others: 980, inUse: 15, want: 10},
	} {
		fs := &usedFS{used: tt.others + 20}
		s, c := open(t, blobstore.Config{Dir: t.TempDir(), FS: fs}), &essentialOn{cacheOn{fs, 20}, tt.inUse}
		s.SetCaches(c)
		if s.ShrinkCaches(); c.bytes != tt.want {
			t.Errorf("ShrinkCaches with %+v leaves %d bytes", tt, c.bytes)
		}
	}
}

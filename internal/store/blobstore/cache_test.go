package blobstore_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
)

const blockSize = 100

// openCache returns an empty cache, with its store.
func openCache(t *testing.T, max int64) (*blobstore.Store, *blobstore.Cache) {
	t.Helper()
	return openCacheWith(t, blobstore.Config{Dir: t.TempDir(), Now: time.Now}, max)
}

func openCacheWith(t *testing.T, cfg blobstore.Config, max int64) (*blobstore.Store, *blobstore.Cache) {
	t.Helper()
	s := open(t, cfg)
	c, err := blobstore.OpenCache(s, max)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return s, c
}

// awaitFiles returns once a directory has as few files: they are removed while nobody waits.
func awaitFiles(t *testing.T, s *blobstore.Store, dir string, most int) {
	t.Helper()
	for begun := time.Now(); len(left(t, s, dir)) > most; time.Sleep(time.Millisecond) {
		if time.Since(begun) > time.Minute {
			t.Fatalf("%s still has the files %q, want %d", dir, left(t, s, dir), most)
		}
	}
}

func layoutOf(b []byte) blobstore.CacheLayout {
	d := catalog.Digest(sha256.Sum256(b))
	key := blobstore.CacheKey{Digest: d, Form: blobstore.FormRaw}
	return blobstore.CacheLayout{Key: key, Blob: d, Size: int64(len(b)), Blocks: (len(b) + blockSize - 1) / blockSize, MaxBlock: blockSize}
}

func blockOf(b []byte, i int) []byte { return b[i*blockSize : min((i+1)*blockSize, len(b))] }

// fill stores all blocks of b, the last one first.
func fill(c *blobstore.Cache, b []byte) (catalog.Digest, error) {
	layout := layoutOf(b)
	f := c.Create(layout)
	defer f.Release()
	if !f.Reserve(0, layout.Blocks) {
		return layout.Blob, catalog.ErrFull
	}
	for i := layout.Blocks - 1; i >= 0; i-- {
		if err := f.Append(i, blockOf(b, i)); err != nil {
			return layout.Blob, err
		}
	}
	return layout.Blob, nil
}

func mustFill(t *testing.T, c *blobstore.Cache, contents ...[]byte) {
	t.Helper()
	for _, b := range contents {
		if _, err := fill(c, b); err != nil {
			t.Fatal(err)
		}
	}
}

// has reports whether the cache provides b. It fails the test if the cache provides other bytes.
func has(t *testing.T, c *blobstore.Cache, b []byte) bool {
	t.Helper()
	layout := layoutOf(b)
	f := c.Use(layout.Key)
	if f == nil {
		return false
	}
	defer f.Release()
	for i := range layout.Blocks {
		block, err := f.Locate(i, time.Now())
		if err != nil {
			return false
		}
		got, _ := io.ReadAll(io.NewSectionReader(block.File, block.Off, int64(block.Size)))
		block.Release()
		if !bytes.Equal(got, blockOf(b, i)) {
			t.Errorf("block %d has wrong bytes", i)
		}
	}
	return true
}

func onlyFile(t *testing.T, s *blobstore.Store) string {
	t.Helper()
	names := left(t, s, "cache")
	if len(names) != 1 {
		t.Fatalf("the cache has the files %q, want one", names)
	}
	return filepath.Join(s.Dir(), "cache", names[0])
}

func TestCacheEvictsTheLeastRecentlyUsed(t *testing.T) {
	_, c := openCache(t, 1000)
	a, b, d, e := raw(0, 300), raw(1, 300), raw(2, 300), raw(3, 250)
	mustFill(t, c, a, b, d)
	has(t, c, a)
	mustFill(t, c, e)
	if got := []bool{has(t, c, a), has(t, c, b), has(t, c, d), has(t, c, e)}; !slices.Equal(got, []bool{true, false, true, true}) {
		t.Errorf("the cache has %v, want all files except the second", got)
	}
	if _, err := fill(c, raw(5, 1001)); !errors.Is(err, catalog.ErrFull) || c.Bytes() != 850 {
		t.Errorf("a file above the limit: %v with %d bytes cached, want ErrFull with 850", err, c.Bytes())
	}
}

// TestCacheKeepsFilesInUse checks that open files count against the limit, because deleting them would not free their space.
func TestCacheKeepsFilesInUse(t *testing.T) {
	_, c := openCache(t, 1000)
	used := raw(0, 600)
	mustFill(t, c, used)
	f := c.Use(layoutOf(used).Key)
	if _, err := fill(c, raw(1, 500)); !errors.Is(err, catalog.ErrFull) {
		t.Errorf("500 bytes beside 600 in use = %v, want ErrFull", err)
	}
	mustFill(t, c, raw(2, 400), raw(3, 400))
	if !has(t, c, used) {
		t.Error("a file in use was evicted")
	}
	f.Release()
	mustFill(t, c, raw(1, 1000))
}

func TestCacheStoresRanges(t *testing.T) {
	_, c := openCache(t, 300)
	b := raw(0, 1000)
	f := c.Create(layoutOf(b))
	defer f.Release()
	for range 10 {
		if !f.Reserve(4, 7) {
			t.Fatal("clients with the same range got no room")
		}
	}
	if f.Reserve(0, 1) {
		t.Error("Reserve exceeded the limit")
	}
	for i := range 10 {
		f.Append(i, blockOf(b, i))
	}
	_, complete := c.Complete(layoutOf(b).Key)
	if !f.Has(4, 7) || f.Has(3, 5) || complete || c.Bytes() != 300 {
		t.Errorf("the cache has %d bytes, want only the reserved blocks", c.Bytes())
	}
	if got, err := f.ReadBlock(make([]byte, blockSize), 5); err != nil || !bytes.Equal(got, blockOf(b, 5)) {
		t.Errorf("ReadBlock(5) = %v, or wrong bytes", err)
	}
}

// TestCacheNeverExceedsLimit measures the directory after each write, while other goroutines fill, read and erase.
func TestCacheNeverExceedsLimit(t *testing.T) {
	const limit = 1500
	s, c := openCache(t, limit)
	var measuring sync.RWMutex // stops the writers, because listing a directory is not atomic
	var workers sync.WaitGroup
	for worker := range 6 {
		workers.Go(func() {
			for round := range 30 {
				b := raw((worker+round)%9, 550)
				measuring.RLock()
				fill(c, b)
				has(t, c, b)
				if round%7 == worker {
					c.Erase(func(d catalog.Digest) bool { return d == layoutOf(b).Blob })
				}
				measuring.RUnlock()

				measuring.Lock()
				var size int64
				for _, name := range left(t, s, "cache") {
					info, _ := os.Stat(filepath.Join(s.Dir(), "cache", name))
					size += info.Size()
				}
				if size > limit || size != c.Bytes() {
					t.Errorf("the directory has %d bytes, Bytes = %d, and the limit is %d", size, c.Bytes(), limit)
				}
				measuring.Unlock()
			}
		})
	}
	workers.Wait()
}

// TestCacheYields: what can be made again does not fill a disk that pushes need.
func TestCacheYields(t *testing.T) {
	fs := &fullFS{used: 87e7} // of 1e9
	_, c := openCacheWith(t, blobstore.Config{Dir: t.TempDir(), FS: fs}, 1e9)
	used, last := raw(0, 300), raw(2, 300)
	mustFill(t, c, used, raw(1, 300), last)
	if _, err := fill(c, make([]byte, 2e7)); !errors.Is(err, catalog.ErrFull) {
		t.Errorf("a file beyond the disk's limit for caches: %v, want ErrFull", err)
	}
	c.Shrink(0)
	c.Shrink(-1e9)
	if c.Bytes() != 900 {
		t.Errorf("%d bytes are kept where nothing has to go, want 900", c.Bytes())
	}
	f := c.Use(layoutOf(used).Key)
	defer f.Release()
	has(t, c, last)
	c.Shrink(301)
	if !has(t, c, used) || c.Bytes() != 300 {
		t.Errorf("%d bytes are kept after 301 had to go, want the 300 in use", c.Bytes())
	}
	c.Shrink(1e9)
	if c.Bytes() != 0 || f.Has(0, 1) {
		t.Errorf("%d bytes are kept where all have to go", c.Bytes())
	}

	b := raw(3, 300)
	late := c.Create(layoutOf(b))
	defer late.Release()
	late.Reserve(0, 3)
	fs.used = 89e7
	if err := late.Append(0, blockOf(b, 0)); !errors.Is(err, catalog.ErrFull) || late.Wants(1) {
		t.Errorf("Append after the disk has filled up = %v, want ErrFull and no more blocks", err)
	}
}

// TestCacheDiskFailed: after a failure of the disk nothing new is cached for a while.
func TestCacheDiskFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := openCache(t, 1000)
		dir := filepath.Join(s.Dir(), "cache")
		os.Remove(dir)
		os.WriteFile(dir, []byte("not a directory"), 0o644)
		if _, err := fill(c, raw(1, 100)); err == nil {
			t.Error("a write without the directory succeeded")
		}
		os.Remove(dir)
		if _, err := fill(c, raw(2, 100)); !errors.Is(err, catalog.ErrFull) {
			t.Errorf("a write right after that = %v, want ErrFull", err)
		}
		time.Sleep(time.Minute)
		mustFill(t, c, raw(2, 100))
		if c.Bytes() != 100 {
			t.Errorf("Bytes = %d, want 100", c.Bytes())
		}
	})
}

// flipByte changes a file in place.
func flipByte(t *testing.T, path string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[7] ^= 1
	later := time.Now().Add(time.Hour) // file systems tell times by the tick
	if err := errors.Join(os.WriteFile(path, b, 0o644), os.Chtimes(path, later, later)); err != nil {
		t.Fatal(err)
	}
}

// TestCacheNoticesChangedFiles checks that neither a reader nor the next write accepts a file that another program has changed.
func TestCacheNoticesChangedFiles(t *testing.T) {
	b := raw(1, 300)
	for name, change := range map[string]func(path string){
		"truncated": func(path string) { os.Truncate(path, 99) },
		"deleted":   func(path string) { os.Remove(path) },
		"written":   func(path string) { flipByte(t, path) },
	} {
		s, c := openCache(t, 1000)
		f := c.Create(layoutOf(b))
		f.Reserve(0, 3)
		f.Append(0, blockOf(b, 0))
		change(onlyFile(t, s))
		if err := f.Append(1, blockOf(b, 1)); err == nil || f.Has(0, 1) {
			t.Errorf("%s: Append = %v, want an error and no blocks", name, err)
		}
		f.Release()
		awaitFiles(t, s, "cache", 0)
		if mustFill(t, c, b); !has(t, c, b) {
			t.Errorf("%s: the file was not cached again", name)
		}
		change(onlyFile(t, s))
		if has(t, c, b) {
			t.Errorf("%s: a reader accepted the file", name)
		}
	}
}

// TestCacheVerifiesOldBlocks checks that old blocks are verified again, and not written again.
func TestCacheVerifiesOldBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := openCache(t, 1000)
		b := raw(1, 100)
		mustFill(t, c, b)
		path := onlyFile(t, s)
		written, _ := os.Stat(path)
		time.Sleep(24 * time.Hour)
		found := has(t, c, b)
		if now, err := os.Stat(path); !found || err != nil || !blobstore.SameFile(written, now) {
			t.Errorf("after a day: cached %t, %v, want the same file", found, err)
		}

		f := c.Use(layoutOf(b).Key)
		defer f.Release()
		locate := func() error {
			block, err := f.Locate(0, time.Now())
			if err == nil {
				block.Release()
			}
			return err
		}
		flipByte(t, path)
		f.AcceptAttributes() // as after a fault of the disk, which only the checksum shows
		time.Sleep(15 * time.Minute)
		if err := locate(); err != nil {
			t.Errorf("Locate 15 minutes after the last check = %v, want no new check", err)
		}
		if _, err := f.ReadBlock(make([]byte, blockSize), 0); err == nil {
			t.Error("ReadBlock accepted a corrupt block")
		}
		time.Sleep(time.Second)
		if locate() == nil {
			t.Error("Locate accepted a corrupt block more than 15 minutes after its last check")
		}
	})
}

func TestCacheStartsEmpty(t *testing.T) {
	s, c := openCache(t, 1000)
	b := raw(1, 300)
	mustFill(t, c, b)
	c.Close()
	if _, err := fill(c, raw(2, 1)); !errors.Is(err, catalog.ErrFull) {
		t.Errorf("a write after Close = %v, want ErrFull", err)
	}
	c, err := blobstore.OpenCache(s, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if has(t, c, b) || len(left(t, s, "cache")) > 0 {
		t.Errorf("after a restart the cache holds %q, want nothing", left(t, s, "cache"))
	}
	awaitFiles(t, s, "tmp", 0)
	if _, err := fill(c, raw(1, 1)); !errors.Is(err, catalog.ErrFull) || c.Bytes() != 0 {
		t.Errorf("cache of 0 bytes: %v, %d bytes", err, c.Bytes())
	}
}

func TestEraseStopsFilling(t *testing.T) {
	s, c := openCache(t, 1000)
	secret, other := raw(1, 300), raw(2, 300)
	mustFill(t, c, other)
	f := c.Create(layoutOf(secret))
	defer f.Release()
	f.Reserve(0, 3)
	f.Append(0, blockOf(secret, 0))
	c.Erase(func(d catalog.Digest) bool { return d == layoutOf(secret).Blob })
	f.Append(1, blockOf(secret, 1))
	if onlyFile(t, s); f.Has(0, 1) || !has(t, c, other) {
		t.Error("Erase did not delete exactly the selected blob")
	}
}

func FuzzDecodeEntry(f *testing.F) {
	f.Add(blobstore.EncodeEntry(blobstore.Entry{RawSize: 5, Name: "a.pdb", StoredAt: time.UnixMilli(1)}))
	f.Add(blobstore.EncodeEntry(blobstore.Entry{Packed: catalog.Packed{Container: catalog.ContainerGzip}}))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := blobstore.DecodeEntry(catalog.Digest{1}, b)
		if err != nil {
			return
		}
		again, err := blobstore.DecodeEntry(e.Digest, blobstore.EncodeEntry(e))
		if err != nil || again != e {
			t.Fatalf("decoded again = %+v, %v, want %+v", again, err, e)
		}
	})
}

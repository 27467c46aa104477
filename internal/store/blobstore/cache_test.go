package blobstore_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
)

// openCache returns an empty cache, with its store.
func openCache(t *testing.T, max int64) (*blobstore.Store, *blobstore.Cache) {
	t.Helper()
	s := open(t, blobstore.Config{Dir: t.TempDir()})
	c, err := blobstore.OpenCache(s, max)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return s, c
}

// awaitPours returns once no pour is under way.
func awaitPours(c *blobstore.Cache) {
	for c.Pouring() > 0 {
		time.Sleep(time.Millisecond)
	}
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

// rawSource has b as a raw form, to be written in one go unless it is told otherwise.
func rawSource(b []byte) blobstore.Source {
	return blobstore.Source{Digest: catalog.Digest(sha256.Sum256(b)), Form: blobstore.FormRaw, Size: int64(len(b)), Write: writes(b)}
}

// fill pours b and returns once it is kept, or why it is not.
func fill(c *blobstore.Cache, b []byte) (catalog.Digest, error) {
	src := rawSource(b)
	return src.Digest, pour(c, src)
}

func writes(b []byte) func(context.Context, cab.Lender) error {
	return func(_ context.Context, w cab.Lender) error {
		_, err := w.Write(b)
		return err
	}
}

// writesLent is writes for a source that makes a few groups ahead, in memory that it is lent as
// far as there is any; lent is told of how many bytes.
func writesLent(b []byte, lent func(int)) func(context.Context, cab.Lender) error {
	return func(_ context.Context, w cab.Lender) error {
		made := make(chan []byte, 4)
		go func() {
			defer close(made)
			for off := 0; off < len(b); off += cab.GroupSize {
				part := b[off:min(off+cab.GroupSize, len(b))]
				m := w.Lend(int64(off), len(part))
				lent(len(m))
				if m == nil {
					m = make([]byte, len(part))
				}
				copy(m, part)
				made <- m
			}
		}()
		var err error
		for m := range made {
			if err == nil {
				_, err = w.Write(m)
			}
		}
		return err
	}
}

func pour(c *blobstore.Cache, src blobstore.Source) error {
	tap, _, err := c.Pour(src)
	if err != nil {
		return err
	}
	defer tap.Close()
	if err := tap.Wait(context.Background(), src.Size); err != nil {
		return err
	}
	tap.Close() // the pour does not wait for it
	return tap.Outcome()
}

func cached(t *testing.T, c *blobstore.Cache, d catalog.Digest) []byte {
	t.Helper()
	f, ok := c.Get(d, blobstore.FormRaw)
	if !ok {
		return nil
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestCacheEvictsTheLeastRecentlyUsed(t *testing.T) {
	now := time.Now()
	dir := t.TempDir()
	s := open(t, blobstore.Config{Dir: dir, Now: func() time.Time { return now }})
	c, err := blobstore.OpenCache(s, 1000)
	if err != nil {
		t.Fatal(err)
	}
	var ds []catalog.Digest
	for i := range 3 {
		now = now.Add(2 * time.Minute)
		d, err := fill(c, raw(i, 300))
		if err != nil {
			t.Fatal(err)
		}
		ds = append(ds, d)
	}
	now = now.Add(2 * time.Minute)
	open0, ok := c.Get(ds[0], blobstore.FormRaw)
	if !ok {
		t.Fatal("the first entry is not there")
	}
	defer open0.Close()
	d3, err := fill(c, raw(3, 300))
	if err != nil {
		t.Fatal(err)
	}
	if cached(t, c, ds[1]) != nil {
		t.Error("the least recently used entry is still there")
	}
	if c.Bytes() != 900 {
		t.Errorf("Bytes = %d, want 900", c.Bytes())
	}
	d4, err := fill(c, raw(4, 900)) // evicts all, the open one too
	if err != nil {
		t.Fatal(err)
	}
	if b, err := io.ReadAll(open0); err != nil || !bytes.Equal(b, raw(0, 300)) {
		t.Errorf("an evicted file that is open reads %d bytes, %v", len(b), err)
	}
	if cached(t, c, d3) != nil || !bytes.Equal(cached(t, c, d4), raw(4, 900)) {
		t.Error("want the large entry alone")
	}
	if _, err := fill(c, raw(5, 1001)); !errors.Is(err, catalog.ErrFull) {
		t.Errorf("Pour beyond the bound: %v, want ErrFull", err)
	}
	if cached(t, c, d4) == nil {
		t.Error("a refused Pour evicted an entry")
	}
}

// The next form finds room without waiting for a file to be removed, and a large one is kept.
func TestCacheMakesRoom(t *testing.T) {
	s, c := openCache(t, 1600)
	for i, size := range []int{800, 800, 1599} {
		d, err := fill(c, raw(i, size))
		if err != nil {
			t.Fatal(err)
		}
		awaitFiles(t, s, "cache", 1)
		if cached(t, c, d) == nil || c.Bytes() != int64(size) {
			t.Errorf("%d bytes are kept, want the %d used last", c.Bytes(), size)
		}
	}
}

// TestCacheYields: what can be made again does not fill a disk that pushes need.
func TestCacheYields(t *testing.T) {
	fs := &fullFS{used: 87e7} // of 1e9
	c, err := blobstore.OpenCache(open(t, blobstore.Config{Dir: t.TempDir(), FS: fs}), 1e9)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	var ds []catalog.Digest
	for i := range 3 {
		d, err := fill(c, raw(i, 300))
		if err != nil {
			t.Fatal(err)
		}
		ds = append(ds, d)
	}
	if _, err := fill(c, make([]byte, 2e7)); !errors.Is(err, catalog.ErrFull) {
		t.Errorf("Pour beyond the mark for copies that others can keep: %v, want ErrFull", err)
	}
	c.Shrink(0)
	c.Shrink(-1e9)
	if c.Bytes() != 900 {
		t.Errorf("%d bytes are kept where nothing has to go, want 900", c.Bytes())
	}
	c.Shrink(301)
	if cached(t, c, ds[2]) == nil || c.Bytes() != 300 {
		t.Errorf("%d bytes are kept after 301 had to go, want the 300 used last", c.Bytes())
	}
	c.Shrink(1e9)
	if c.Bytes() != 0 {
		t.Errorf("%d bytes are kept where all have to go", c.Bytes())
	}
}

func TestCacheRefusesOtherBytes(t *testing.T) {
	s := open(t, blobstore.Config{Dir: t.TempDir()})
	c, err := blobstore.OpenCache(s, 1000)
	if err != nil {
		t.Fatal(err)
	}
	b := raw(1, 100)
	d := catalog.Digest(sha256.Sum256(b))
	boom := errors.New("boom")
	for name, write := range map[string]func(context.Context, cab.Lender) error{
		"too few": writes(b[:99]),
		"other":   writes(raw(2, 100)),
		"error":   func(_ context.Context, w cab.Lender) error { w.Write(b[:50]); return boom },
		"too many": func(_ context.Context, w cab.Lender) error {
			w.Write(b[:90])
			if n, err := w.Write(b); err == nil || n != 0 {
				t.Errorf("Write beyond the announced size = %d, %v", n, err)
			}
			return boom
		},
	} {
		if err := pour(c, blobstore.Source{Digest: d, Form: blobstore.FormRaw, Size: 100, Write: write}); err == nil {
			t.Errorf("Pour, %s: no error", name)
		}
	}
	if err := pour(c, blobstore.Source{Digest: d, Form: blobstore.FormPacked, Size: 100, Write: writes(b)}); !errors.Is(err, cab.ErrFormat) {
		t.Errorf("Pour of a packed form that is none = %v, want ErrFormat", err)
	}
	if cached(t, c, d) != nil || c.Bytes() != 0 || len(left(t, s, "cache")) > 0 {
		t.Errorf("refused bytes left %d bytes and files %q", c.Bytes(), left(t, s, "cache"))
	}
}

// TestCachePoursOnce: of several who want a form at once one has it made, and all read
// it while that goes on.
func TestCachePoursOnce(t *testing.T) {
	_, c := openCache(t, 1<<20)
	b := raw(1, 5000)
	src := rawSource(b)
	goOn := make(chan struct{})
	writers := 0
	src.Write = func(_ context.Context, w cab.Lender) error {
		writers++
		if _, err := w.Write(b[:2500]); err != nil {
			return err
		}
		<-goOn
		_, err := w.Write(b[2500:])
		return err
	}
	var taps []*blobstore.Tap
	for i := range 20 {
		tap, begun, err := c.Pour(src)
		if err != nil || begun != (i == 0) {
			t.Fatalf("Pour number %d = %t, %v, want the first one alone to begin", i, begun, err)
		}
		defer tap.Close()
		taps = append(taps, tap)
	}
	anew := src
	anew.Size++
	if _, _, err := c.Pour(anew); !errors.Is(err, catalog.ErrFull) {
		t.Errorf("Pour of a form with another size = %v, want ErrFull", err)
	}
	for _, tap := range taps { // what is there can be read
		got := make([]byte, 2500)
		if _, err := io.ReadFull(tap, got); err != nil || !bytes.Equal(got, b[:2500]) {
			t.Fatalf("the first half reads %v", err)
		}
	}
	close(goOn)
	for i, tap := range taps {
		var got bytes.Buffer
		if n, err := tap.WriteTo(&got); err != nil || n != 2500 || !bytes.Equal(got.Bytes(), b[2500:]) {
			t.Errorf("tap %d: the second half has %d bytes, %v", i, n, err)
		}
		if n, err := tap.Read(make([]byte, 1)); n != 0 || err != io.EOF {
			t.Errorf("tap %d at the end: Read = %d, %v, want EOF", i, n, err)
		}
	}
	if writers != 1 {
		t.Errorf("%d writers ran, want 1", writers)
	}
}

// TestCacheHoldsBytes: bytes wait in memory until readers have them, or for a while; what
// one that is slow has not read by then comes from the file.
func TestCacheHoldsBytes(t *testing.T) {
	s, c := openCache(t, 1<<30)
	b := raw(1, 5<<20)
	made := make(chan struct{})
	src := rawSource(b)
	src.Write = func(ctx context.Context, w cab.Lender) error {
		defer close(made)
		lent := 0
		err := writesLent(b, func(n int) { lent += n })(ctx, w)
		if lent != len(b) {
			t.Errorf("%d bytes could be made where they are kept, want all", lent)
		}
		return err
	}
	begun := time.Now() // so that a test that is held up later does not find the wait short
	tap, _, err := c.Pour(src)
	if err != nil {
		t.Fatal(err)
	}
	defer tap.Close()
	<-made
	stored := func() (n int64) {
		for _, name := range left(t, s, "cache") {
			if info, err := os.Stat(filepath.Join(s.Dir(), "cache", name)); err == nil {
				n += info.Size()
			}
		}
		return n
	}
	got := make([]byte, len(b))
	if _, err := io.ReadFull(tap, got[:1000]); err != nil {
		t.Fatal(err)
	}
	if n := stored(); n > 0 && time.Since(begun) < blobstore.HeldFor/2 {
		t.Errorf("%d bytes are in files while a reader has yet to read them", n)
	}
	awaitPours(c)
	if took := time.Since(begun); took < blobstore.HeldFor || stored() != int64(len(b)) || c.Held() != 0 {
		t.Errorf("after %v, %d bytes are in files and %d in memory, want all in a file after %v", took, stored(), c.Held(), blobstore.HeldFor)
	}
	if _, err := io.ReadFull(tap, got[1000:]); err != nil || !bytes.Equal(got, b) {
		t.Errorf("the slow reader: %v, right bytes %t", err, bytes.Equal(got, b))
	}
}

// TestCacheHoldsNoMore: forms that are larger than the memory for them, several at once and
// with readers of all speeds, come as they are.
func TestCacheHoldsNoMore(t *testing.T) {
	s, c := openCache(t, 1<<30)
	var g errgroup.Group
	for i := range 3 {
		b := bytes.Repeat(raw(i, 4099), (40<<20)/4099+i)
		src := rawSource(b)
		src.Write = func(_ context.Context, w cab.Lender) error {
			for n := 0; n < len(b); n = min(n+300_001, len(b)) {
				if _, err := w.Write(b[n:min(n+300_001, len(b))]); err != nil {
					return err
				}
				if held := c.Held(); held > blobstore.HeldMost+3*(2<<20) {
					return fmt.Errorf("%d bytes are held in memory", held)
				}
			}
			return nil
		}
		if i > 0 {
			src.Write = writesLent(b, func(int) {})
		}
		for k := range 3 {
			tap, _, err := c.Pour(src)
			if err != nil {
				t.Fatal(err)
			}
			g.Go(func() error {
				defer tap.Close()
				if k == 2 { // leaves early
					_, err := io.ReadFull(tap, make([]byte, 5<<20))
					return err
				}
				h := sha256.New()
				var err error
				if k == 1 { // slowly
					buf := make([]byte, 1<<20)
					for n := 0; err == nil; {
						n, err = tap.Read(buf)
						h.Write(buf[:n])
						time.Sleep(time.Millisecond)
					}
					err = notEOF(err)
				} else {
					_, err = tap.WriteTo(h)
				}
				if err == nil && catalog.Digest(h.Sum(nil)) != src.Digest {
					err = fmt.Errorf("reader %d of form %d has other bytes", k, i)
				}
				return err
			})
		}
	}
	if err := g.Wait(); err != nil {
		t.Error(err)
	}
	awaitPours(c)
	if c.Held() != 0 || len(left(t, s, "cache")) != 3 {
		t.Errorf("in the end %d bytes are held, files %q, want three", c.Held(), left(t, s, "cache"))
	}
}

func notEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// TestCacheAbandoned: the last reader who leaves ends the pour, and so does Close;
// neither leaves a file.
func TestCacheAbandoned(t *testing.T) {
	s := open(t, blobstore.Config{Dir: t.TempDir()})
	c, err := blobstore.OpenCache(s, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 2)
	src := blobstore.Source{Digest: catalog.Digest{1}, Form: blobstore.FormGzip, Size: 100}
	src.Write = func(ctx context.Context, w cab.Lender) error {
		_, err := w.Write(make([]byte, 10))
		<-ctx.Done()
		ended <- ctx.Err()
		return errors.Join(err, ctx.Err())
	}
	first, _, err := c.Pour(src)
	if err != nil {
		t.Fatal(err)
	}
	second, _, err := c.Pour(src)
	if err != nil {
		t.Fatal(err)
	}
	first.Close()
	if err := second.Wait(t.Context(), 10); err != nil || c.Pouring() != 1 {
		t.Errorf("with one reader left: Wait = %v, %d pours, want it to go on", err, c.Pouring())
	}
	second.Close()
	<-ended
	awaitPours(c)
	third, begun, err := c.Pour(src)
	if err != nil || !begun {
		t.Fatalf("Pour after the last one has ended = %t, %v, want it begun", begun, err)
	}
	defer third.Close()
	c.Close()
	if err := third.Wait(t.Context(), 100); !errors.Is(err, context.Canceled) {
		t.Errorf("Wait after Close = %v, want Canceled", err)
	}
	if _, _, err := c.Pour(src); !errors.Is(err, catalog.ErrFull) {
		t.Errorf("Pour after Close = %v, want ErrFull", err)
	}
	if c.Bytes() != 0 || len(left(t, s, "cache")) > 0 {
		t.Errorf("%d bytes and files %q are left", c.Bytes(), left(t, s, "cache"))
	}
}

// TestCacheDiskFailed: after a failure of the disk nothing new is poured for a while, and what is
// kept is given out all the same.
func TestCacheDiskFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := openCache(t, 1000)
		kept, err := fill(c, raw(1, 100))
		if err != nil {
			t.Fatal(err)
		}
		src := rawSource(raw(2, 100))
		src.Write = func(context.Context, cab.Lender) error {
			return &fs.PathError{Op: "write", Path: "cache/tmp-1", Err: syscall.EIO}
		}
		if err := pour(c, src); !errors.Is(err, syscall.EIO) {
			t.Errorf("pour to a broken disk = %v, want EIO", err)
		}
		if _, err := fill(c, raw(3, 100)); !errors.Is(err, catalog.ErrFull) {
			t.Errorf("pour right after that = %v, want ErrFull", err)
		}
		if cached(t, c, kept) == nil {
			t.Error("what was kept before is gone")
		}
		time.Sleep(time.Minute)
		if _, err := fill(c, raw(3, 100)); err != nil {
			t.Errorf("pour a minute later: %v", err)
		}
	})
}

// TestCacheWaitEnds: who waits for a form that nobody makes may give up.
func TestCacheWaitEnds(t *testing.T) {
	_, c := openCache(t, 1000)
	src := rawSource(raw(1, 100))
	src.Write = func(ctx context.Context, _ cab.Lender) error {
		<-ctx.Done()
		return ctx.Err()
	}
	tap, _, err := c.Pour(src)
	if err != nil {
		t.Fatal(err)
	}
	defer tap.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := tap.Wait(ctx, 1); !errors.Is(err, context.Canceled) {
		t.Errorf("Wait = %v, want Canceled", err)
	}
}

// TestCachePoursNothingAgain: who did not find a form, and asks to have it made when others
// just have, reads theirs.
func TestCachePoursNothingAgain(t *testing.T) {
	_, c := openCache(t, 1000)
	b := raw(1, 300)
	if _, err := fill(c, b); err != nil {
		t.Fatal(err)
	}
	src := rawSource(b)
	src.Write = func(context.Context, cab.Lender) error { return errors.New("made again") }
	tap, begun, err := c.Pour(src)
	if err != nil || begun {
		t.Fatalf("Pour = %t, %v, want what is there", begun, err)
	}
	if got, err := io.ReadAll(tap); err != nil || !bytes.Equal(got, b) {
		t.Errorf("it reads %d bytes, %v, want the %d of the form", len(got), err, len(b))
	}
	if err := tap.Close(); err != nil || cached(t, c, src.Digest) == nil || c.Bytes() != 300 {
		t.Errorf("after Close = %v: %d bytes are kept, want 300", err, c.Bytes())
	}
}

// TestCacheCutWhileRead: a file that is cut short while it is read ends there.
func TestCacheCutWhileRead(t *testing.T) {
	s, c := openCache(t, 1000)
	b := raw(1, 300)
	if _, err := fill(c, b); err != nil {
		t.Fatal(err)
	}
	tap, _, err := c.Pour(rawSource(b))
	if err != nil {
		t.Fatal(err)
	}
	defer tap.Close()
	if err := os.Truncate(filepath.Join(s.Dir(), "cache", left(t, s, "cache")[0]), 200); err != nil {
		t.Fatal(err)
	}
	if n, err := tap.WriteTo(io.Discard); n != 200 || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("WriteTo = %d, %v, want 200 and an unexpected end", n, err)
	}
}

// TestCacheDropsChangedFiles: a file that somebody has cut short or written to is not given
// out, and made again.
func TestCacheDropsChangedFiles(t *testing.T) {
	s, c := openCache(t, 1000)
	b := raw(1, 300)
	for name, change := range map[string]func(path string) error{
		"cut short": func(path string) error { return os.Truncate(path, 299) },
		"written to": func(path string) error {
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			if err != nil {
				return err
			}
			_, err = f.WriteAt([]byte{b[7] + 1}, 7)
			later := time.Now().Add(time.Second) // file systems tell times by the tick
			return errors.Join(err, f.Close(), os.Chtimes(path, later, later))
		},
	} {
		for _, found := range []bool{true, false} { // by Get, or by the next Pour
			d, err := fill(c, b)
			if err != nil {
				t.Fatal(err)
			}
			if err := change(filepath.Join(s.Dir(), "cache", left(t, s, "cache")[0])); err != nil {
				t.Fatal(err)
			}
			if found {
				if got := cached(t, c, d); got != nil || c.Bytes() != 0 {
					t.Errorf("%s: %d bytes are given out, and %d kept", name, len(got), c.Bytes())
				}
				awaitFiles(t, s, "cache", 0)
			}
			if _, err := fill(c, b); err != nil || !bytes.Equal(cached(t, c, d), b) {
				t.Errorf("%s, then made again: %v, want the whole form", name, err)
			}
		}
	}
}

// Raw bytes are trusted for a while after their digest was checked, and never
// across a restart.
func TestCacheTrustsNoOldBytes(t *testing.T) {
	now := time.Now()
	s := open(t, blobstore.Config{Dir: t.TempDir(), Now: func() time.Time { return now }})
	c, err := blobstore.OpenCache(s, 1000)
	if err != nil {
		t.Fatal(err)
	}
	d, err := fill(c, raw(1, 300))
	if err != nil {
		t.Fatal(err)
	}
	now = now.Add(14 * time.Minute)
	if cached(t, c, d) == nil {
		t.Error("an entry of 14 minutes is gone")
	}
	now = now.Add(2 * time.Minute)
	if cached(t, c, d) != nil || c.Bytes() != 0 {
		t.Errorf("an entry of 16 minutes is given out; %d bytes are kept", c.Bytes())
	}
	awaitFiles(t, s, "cache", 0)
	if _, err := fill(c, raw(1, 300)); err != nil || cached(t, c, d) == nil {
		t.Errorf("filled again: %v, want the entry back", err)
	}
	if err := os.WriteFile(filepath.Join(s.Dir(), "cache", "tmp-1"), raw(9, 500), 0o644); err != nil {
		t.Fatal(err)
	}
	if c, err = blobstore.OpenCache(s, 1000); err != nil {
		t.Fatal(err)
	}
	if cached(t, c, d) != nil || len(left(t, s, "cache")) > 0 {
		t.Errorf("after a restart the cache holds %q, want nothing", left(t, s, "cache"))
	}
	awaitFiles(t, s, "tmp", 0)
	if c, err = blobstore.OpenCache(s, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := fill(c, raw(1, 1)); !errors.Is(err, catalog.ErrFull) || c.Bytes() != 0 {
		t.Errorf("cache of 0 bytes: Pour %v, %d bytes", err, c.Bytes())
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

func TestEraseStopsPour(t *testing.T) {
	s, c := openCache(t, 1<<20)
	src := rawSource([]byte("secret"))
	src.Blob, src.Write = src.Digest, func(ctx context.Context, _ cab.Lender) error {
		<-ctx.Done()
		return ctx.Err()
	}
	tap, _, err := c.Pour(src)
	if err != nil {
		t.Fatal(err)
	}
	defer tap.Close()
	c.Erase(func(d catalog.Digest) bool { return d == src.Blob })
	awaitFiles(t, s, "cache", 0)
}

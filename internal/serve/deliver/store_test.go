package deliver_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
)

// blobs has packed blobs in memory, which look like copies on other nodes.
type blobs struct {
	packed map[catalog.Digest][]byte

	mu       sync.Mutex
	suspects int
	farthest int64 // offset that was read
}

type blob struct {
	*bytes.Reader
	of *blobs
}

func (b *blobs) OpenBlob(_ context.Context, d catalog.Digest) (deliver.Blob, error) {
	return blob{bytes.NewReader(b.packed[d]), b}, nil
}

func (b *blobs) Suspect(catalog.Digest, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.suspects++
}

func (b blob) ReadAt(p []byte, off int64) (int, error) {
	b.of.mu.Lock()
	b.of.farthest = max(b.of.farthest, off)
	b.of.mu.Unlock()
	return b.Reader.ReadAt(p, off)
}

func (blob) Close() error   { return nil }
func (blob) File() *os.File { return nil }

// newStore returns a store with one blob.
func newStore(t *testing.T, content []byte, cache *blobstore.Cache) (*deliver.Store, *blobs, catalog.Digest) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "packed"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w, err := cab.NewWriter(f, cab.Options{RawSize: int64(len(content)), Name: "app.debug"})
	if err == nil {
		_, err = w.Write(content)
	}
	if err == nil {
		_, err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	packed, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	d := catalog.Digest(sha256.Sum256(content))
	b := &blobs{packed: map[catalog.Digest][]byte{d: packed}}
	cfg := deliver.Config{Pace: deliver.Pace{Stall: time.Minute, MinRate: 1 << 10}, ReachTimeout: time.Minute, StreamBytes: 16 << 20}
	return deliver.New(t.Context(), cfg, b, cache), b, d
}

// newCache returns an empty cache that is open until the test ends.
func newCache(t *testing.T) *blobstore.Cache {
	t.Helper()
	store, err := blobstore.Open(blobstore.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	cache, err := blobstore.OpenCache(store, 64<<20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cache.Close)
	return cache
}

// noise returns n bytes that cannot be compressed.
func noise(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{1}).Read(b)
	return b
}

func soon() time.Time { return time.Now().Add(300 * time.Millisecond) }

// hold reserves all memory except but bytes. It fails if some of it is in use.
func hold(t *testing.T, st *deliver.Store, but int64) (release func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	release, err := st.HoldMemory(ctx, but)
	if err != nil {
		t.Fatalf("memory that nobody uses is not free: %v", err)
	}
	return release
}

// readAll returns all bytes of an answer, and closes it.
func readAll(a *deliver.Answer, until time.Time) ([]byte, error) {
	defer a.Close()
	b, err := a.Body(until, deliver.Span{N: a.Size}, nil)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	return io.ReadAll(b)
}

// TestUnpackingWaitsForMemory checks that a blob is not unpacked without memory, also if the answer goes
// through the cache.
func TestUnpackingWaitsForMemory(t *testing.T) {
	content := noise(3 << 20)
	for name, cache := range map[string]*blobstore.Cache{"direct": nil, "through the cache": newCache(t)} {
		st, _, d := newStore(t, content, cache)
		read := func(until time.Time) ([]byte, error) {
			a, err := st.Open(deliver.Variant{Digest: d}, until)
			if err != nil {
				t.Fatal(err)
			}
			return readAll(a, until)
		}
		release := hold(t, st, 0)
		if _, err := read(soon()); err == nil {
			t.Errorf("%s: an answer without memory, want an error", name)
		}
		for cache != nil && cache.Pouring() > 0 {
			time.Sleep(time.Millisecond)
		}
		release()
		if got, err := read(time.Now().Add(time.Minute)); err != nil || !bytes.Equal(got, content) {
			t.Errorf("%s: %d bytes, %v; want the %d of the file", name, len(got), err, len(content))
		}
	}
}

// elfFile returns an ELF file with one section. Its section headers are at the end.
func elfFile(name string, content []byte) []byte {
	le, head := binary.LittleEndian, make([]byte, 64)
	names := "\x00" + name + "\x00.shstrtab\x00"
	copy(head, "\x7fELF\x02\x01\x01")
	le.PutUint16(head[16:], 3)  // ET_DYN
	le.PutUint16(head[18:], 62) // x86-64
	le.PutUint32(head[20:], 1)
	le.PutUint64(head[40:], uint64(64+len(content)+len(names)))
	le.PutUint16(head[52:], 64)
	le.PutUint16(head[58:], 64)
	le.PutUint16(head[60:], 3)
	le.PutUint16(head[62:], 2)
	table := make([]byte, 3*64)
	section := func(i, name, kind, off, size int) {
		h := table[i*64:]
		le.PutUint32(h, uint32(name))
		le.PutUint32(h[4:], uint32(kind))
		le.PutUint64(h[24:], uint64(off))
		le.PutUint64(h[32:], uint64(size))
	}
	section(1, 1, 1, 64, len(content))
	section(2, 2+len(name), 3, 64+len(content), len(names))
	return bytes.Join([][]byte{head, content, []byte(names), table}, nil)
}

// TestSectionsWaitForMemory checks that a search for a section waits for memory, and releases it before the
// section itself needs memory.
func TestSectionsWaitForMemory(t *testing.T) {
	info := noise(3 << 20)
	st, b, d := newStore(t, elfFile(".debug_info", info), nil)
	release := hold(t, st, 0)
	if _, err := st.OpenSection(d, ".debug_info", soon()); !errors.Is(err, catalog.ErrUnavailable) || b.farthest > 1<<20 {
		t.Errorf("without memory: %v after reading at %d, want ErrUnavailable and no read at the end", err, b.farthest)
	}
	release()
	release = hold(t, st, 4<<20) // enough for either, not for both
	a, err := st.OpenSection(d, ".debug_info", time.Now().Add(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := readAll(a, time.Now().Add(time.Minute)); err != nil || !bytes.Equal(got, info) {
		t.Errorf("section: %d bytes, %v; want %d", len(got), err, len(info))
	}
	release()
	hold(t, st, 0)()
	if _, err := st.OpenSection(d, ".nope", time.Now().Add(time.Minute)); !errors.Is(err, deliver.ErrNoForm) {
		t.Errorf("a section that is not there: %v, want ErrNoForm", err)
	}
}

// A failing writer returns an error for every write.
type failing struct{ err error }

func (f failing) Write([]byte) (int, error) { return 0, f.err }

// TestCacheDiskFull checks that a copy is not reported as damaged if the cache cannot store its bytes.
func TestCacheDiskFull(t *testing.T) {
	st, b, d := newStore(t, noise(3<<20), nil)
	full := &fs.PathError{Op: "write", Path: "cache/tmp-1", Err: syscall.ENOSPC}
	if err := st.WriteRaw(t.Context(), d, failing{full}); !errors.Is(err, full) || b.suspects > 0 {
		t.Errorf("to a full disk: %v and %d suspects, want %v and none", err, b.suspects, full)
	}
	b.packed[d][len(b.packed[d])-20_000] ^= 1
	if err := st.WriteRaw(t.Context(), d, io.Discard); !errors.Is(err, cab.ErrCorrupt) || b.suspects == 0 {
		t.Errorf("from a damaged copy: %v and %d suspects, want ErrCorrupt and the copy", err, b.suspects)
	}
}

// TestRepairedCopy checks that reused buffers do not keep the error of a damaged copy.
func TestRepairedCopy(t *testing.T) {
	st, b, d := newStore(t, noise(100_000), nil)
	for i := range 20 {
		b.packed[d][len(b.packed[d])-20_000] ^= 1
		if damaged, err := i%2 == 0, st.WriteRaw(t.Context(), d, io.Discard); (err != nil) != damaged {
			t.Fatalf("WriteRaw = %v, and the copy is damaged: %t", err, damaged)
		}
	}
}

func TestEraseDropsAnswers(t *testing.T) {
	st, b, d := newStore(t, []byte("secret"), nil)
	open := func() error {
		_, err := st.Open(deliver.Variant{Digest: d, Form: deliver.Raw}, time.Now().Add(time.Minute))
		return err
	}
	if err := open(); err != nil {
		t.Fatal(err)
	}
	clear(b.packed)
	if st.Erase(func(other catalog.Digest) bool { return other != d }); open() != nil {
		t.Error("Erase of other blobs dropped the answer")
	}
	if st.Erase(func(other catalog.Digest) bool { return other == d }); open() == nil {
		t.Error("the answer is still in memory after Erase")
	}
}

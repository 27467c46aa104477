package deliver_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
)

const member = "app.debug"

// A testFile is a blob with the expected bytes of its forms.
type testFile struct {
	digest catalog.Digest
	packed []byte
	forms  map[deliver.Form][]byte
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// noise returns n bytes that cannot be compressed.
func noise(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{1}).Read(b)
	return b
}

// largeFile has 32 groups in 16 runs.
var largeFile = sync.OnceValue(func() testFile {
	raw := noise(32*cab.GroupSize - 5)
	for off := 0; off < len(raw); off += cab.GroupSize {
		clear(raw[off : off+600<<10])
	}
	return pack(raw)
})

func pack(raw []byte) testFile {
	f := must(os.CreateTemp("", "packed"))
	defer os.Remove(f.Name())
	defer f.Close()
	w := must(cab.NewWriter(f, cab.Options{RawSize: int64(len(raw)), Name: member}))
	must(w.Write(raw))
	must(w.Close())
	return describe(raw, must(os.ReadFile(f.Name())))
}

func describe(raw, packed []byte) testFile {
	r := must(cab.Open(bytes.NewReader(packed), int64(len(packed))))
	var gzipped []byte
	in, out := make([]byte, cab.RunRoom), make([]byte, cab.RunRoom)
	for _, run := range r.Runs() {
		gzipped = append(gzipped, must(r.EncodeRun(out, run, must(r.ReadRun(in, run))))...)
	}
	return testFile{sha256.Sum256(raw), packed, map[deliver.Form][]byte{deliver.Raw: raw, deliver.Gzip: gzipped, deliver.Cabinet: packed}}
}

// blobs has one packed file, which is on this node or looks like a copy on another one.
type blobs struct {
	packed []byte
	path   string // empty if the file is remote
	delay  time.Duration

	down     atomic.Bool  // opens and reads fail
	read     atomic.Int64 // bytes
	suspects atomic.Int64
	open     atomic.Int64
}

func (b *blobs) OpenBlob(context.Context, catalog.Digest) (deliver.Blob, error) {
	if b.down.Load() {
		return nil, catalog.ErrUnavailable
	}
	b.open.Add(1)
	if b.path == "" {
		return &blob{of: b}, nil
	}
	f, err := os.Open(b.path)
	return &blob{of: b, file: f}, err
}

func (b *blobs) Suspect(catalog.Digest, error) { b.suspects.Add(1) }

type blob struct {
	of   *blobs
	file *os.File
}

func (b *blob) ReadAt(p []byte, off int64) (int, error) {
	if len(p) > 64<<10 { // not the header
		time.Sleep(b.of.delay)
	}
	if b.of.down.Load() {
		return 0, catalog.ErrUnavailable
	}
	b.of.read.Add(int64(len(p)))
	if b.file != nil {
		return b.file.ReadAt(p, off)
	}
	return bytes.NewReader(b.of.packed).ReadAt(p, off)
}

func (b *blob) Close() error {
	b.of.open.Add(-1)
	if b.file != nil {
		return b.file.Close()
	}
	return nil
}

func (b *blob) Size() int64    { return int64(len(b.of.packed)) }
func (b *blob) File() *os.File { return b.file }

// A disk is half empty until a test fills it, and may be slow.
type disk struct {
	blobstore.OS
	full  atomic.Bool
	usage func() // called for each look at the free space, which precedes each write of the cache
}

func (d *disk) Usage(string) (used, avail int64, err error) {
	if d.usage != nil {
		d.usage()
	}
	if d.full.Load() {
		return 99e9, 1e9, nil
	}
	return 50e9, 50e9, nil
}

type options struct {
	remote bool
	cache  int64 // bytes
	memory int64 // default 64 MiB
}

// A world is a Store with one blob.
type world struct {
	*deliver.Store
	t        *testing.T
	file     testFile
	blobs    *blobs
	disk     *disk
	cache    *blobstore.Cache
	cacheDir string
	memory   int64
}

// newWorld also checks at the end of the test that all memory, replicas and cached files were released.
func newWorld(t *testing.T, file testFile, o options) *world {
	t.Helper()
	dir := t.TempDir()
	w := &world{t: t, file: file, blobs: &blobs{packed: file.packed}, disk: &disk{}, cacheDir: filepath.Join(dir, "cache"), memory: o.memory}
	if w.memory == 0 {
		w.memory = 64 << 20
	}
	if !o.remote {
		w.blobs.path = filepath.Join(t.TempDir(), "packed")
		if err := os.WriteFile(w.blobs.path, file.packed, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	store := must(blobstore.Open(blobstore.Config{Dir: dir, FS: w.disk, Now: time.Now}))
	w.cache = must(blobstore.OpenCache(store, o.cache))
	cfg := deliver.Config{ReachTimeout: 8 * time.Second, StreamBytes: w.memory}
	w.Store = deliver.New(t.Context(), cfg, w.blobs, w.cache)
	t.Cleanup(func() {
		w.awaitIdle()
		w.cache.Close()
		store.Close()
	})
	return w
}

// awaitIdle waits until the store holds nothing.
func (w *world) awaitIdle() {
	w.t.Helper()
	for end := time.Now().Add(time.Minute); w.MemoryUsed() != 0 || w.blobs.open.Load() != 0 || w.cache.InUse() != 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("%d bytes of memory, %d replicas and %d cached files are still in use", w.MemoryUsed(), w.blobs.open.Load(), w.cache.InUse())
		}
	}
}

// passes returns how often the packed file was read since the last call. A local replica is read once for each decompression, and
// a remote one once for each transfer.
func (w *world) passes() float64 {
	return float64(w.blobs.read.Swap(0)) / float64(len(w.file.packed))
}

func soon() time.Time { return time.Now().Add(8 * time.Second) }

// A request describes one client.
type request struct {
	form    deliver.Form
	part    deliver.Span  // zero: everything
	after   time.Duration // when it starts
	perMiB  time.Duration // how slowly it reads
	stallAt int           // it stops reading after this many bytes,
	stall   time.Duration // for this time
}

// A client receives one body, and compares it with the expected bytes.
type client struct {
	net.Conn
	request
	w        *world
	body     *deliver.Download
	want     []byte
	received int
	reset    bool
	cause    atomic.Pointer[deliver.Cause]
}

func (c *client) BreakOff()                 { c.reset = true }
func (c *client) Abort(cause deliver.Cause) { c.cause.CompareAndSwap(nil, &cause) }

// Write compares after its delay, to notice a buffer that is reused too early.
func (c *client) Write(p []byte) (int, error) {
	if c.received+len(p) > c.stallAt {
		time.Sleep(c.stall)
		c.stall = 0
	}
	time.Sleep(c.perMiB * time.Duration(len(p)) >> 20)
	if used := c.w.MemoryUsed(); used > c.w.memory {
		c.w.t.Errorf("%d bytes of memory are in use, but the budget is %d", used, c.w.memory)
	}
	if !bytes.HasPrefix(c.want[c.received:], p) {
		c.w.t.Errorf("%+v: wrong bytes after offset %d", c.request, c.received)
		return 0, errors.New("wrong bytes")
	}
	c.received += len(p)
	return len(p), nil
}

// begin does what a handler does before it sends the header.
func (w *world) begin(r request) (*client, error) {
	v := deliver.Variant{Digest: w.file.digest, Form: r.form}
	if r.form == deliver.Cabinet {
		v.Member = member
	}
	a, err := w.Open(v, soon())
	if err != nil {
		return nil, err
	}
	defer a.Close()
	if r.part.N == 0 {
		r.part.N = a.Size
	}
	c := &client{request: r, w: w, want: w.file.forms[r.form][r.part.Off:r.part.End()]}
	c.body, err = a.Body(soon(), r.part, c)
	return c, err
}

// download fails the test unless the client gets the exact bytes, or a reset.
func (w *world) download(r request) error {
	time.Sleep(r.after)
	c, err := w.begin(r)
	if err != nil {
		return err
	}
	defer c.body.Close()
	_, err = io.Copy(struct{ io.Writer }{c}, c.body)
	if complete := c.received == len(c.want); complete != (err == nil) || complete == c.reset {
		w.t.Errorf("%+v: %d of %d bytes, reset %t, %v", r, c.received, len(c.want), c.reset, err)
	}
	return err
}

func (w *world) mustDownload(r request) {
	w.t.Helper()
	if err := w.download(r); err != nil {
		w.t.Errorf("%+v: %v", r, err)
	}
}

// crowd runs the requests at once, and returns how many failed.
func (w *world) crowd(requests []request) (failed int) {
	var failures atomic.Int64
	var clients sync.WaitGroup
	for _, r := range requests {
		clients.Go(func() {
			if w.download(r) != nil {
				failures.Add(1)
			}
		})
	}
	clients.Wait()
	return int(failures.Load())
}

func (o options) String() string { return fmt.Sprintf("remote=%t,cache=%d", o.remote, o.cache>>20) }

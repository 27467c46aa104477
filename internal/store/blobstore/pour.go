package blobstore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/durable"
)

// A Source makes one form of a blob.
type Source struct {
	Blob   catalog.Digest // of the raw bytes
	Digest catalog.Digest // of the raw bytes for their form, else of the packed file
	Form   Form
	Size   int64 // bytes of the form
	// Write writes them, checked as far as their form has checksums. It gives up when
	// ctx ends. What it makes in memory that w lends is not copied.
	Write func(ctx context.Context, w cab.Lender) error
}

const (
	// heldMost bounds the bytes of all pours that are in memory, and not in their files yet.
	heldMost = 64 << 20
	// heldFor is how long bytes wait there for readers, when all have been made.
	heldFor = time.Second

	chunkSize = 2 << 20

	// unfitFor is how long nothing new is poured after the disk failed.
	unfitFor = time.Minute
)

// A pour is one form on its way into the cache. Whoever asks for it meanwhile reads
// what is there already. Its bytes stay in memory first, so that readers need not wait for
// the file, nor share the processors with the one who writes it: that is for when there is
// no more room, or they are through.
type pour struct {
	c      *Cache
	src    Source
	space  *reservation
	ctx    context.Context
	cancel context.CancelFunc

	file *os.File  // to write to
	sum  hash.Hash // of what is in the file, for a raw form

	mu     sync.Mutex
	path   string        // of its file, wherever that is now
	made   int64         // bytes that are there: those in the file, then those of the chunks
	stored int64         // in the file
	chunks []*chunk      // of what comes after those in the file; the last ones may be only lent yet
	direct bool          // the next bytes go straight into the file: nothing is lent meanwhile
	err    error         // why there will be no more
	moved  chan struct{} // closed and replaced when one of these changes
	taps   int           // open ones
	behind int           // of those, not at the end
}

// A chunk is a part of a form in memory.
type chunk struct {
	b    []byte       // chunkSize of them, there as long as somebody has the chunk
	uses atomic.Int32 // by the pour, and by taps that read it
}

var chunks = sync.Pool{New: func() any { return &chunk{b: make([]byte, chunkSize)} }}

// hold returns an empty chunk, or nil if there are enough.
func (c *Cache) hold() *chunk {
	if c.held.Add(chunkSize) > heldMost {
		c.held.Add(-chunkSize)
		return nil
	}
	k := chunks.Get().(*chunk)
	k.uses.Store(1)
	return k
}

// unhold ends one use of a chunk.
func (c *Cache) unhold(k *chunk) {
	if k.uses.Add(-1) == 0 {
		chunks.Put(k)
		c.held.Add(-chunkSize)
	}
}

// errAbandoned ends a pour that nobody reads.
var errAbandoned = errors.New("blob cache: no request is waiting for this entry anymore")

// Pour begins to make a form, or joins those who have it made, and returns a Tap to
// read from while it comes; begun tells which. Once all bytes are there, and raw ones
// have been compared with the digest, Get gives them out, and so does Pour. When the
// last Tap is closed before that, making them stops. The error wraps catalog.ErrFull if the
// cache or the disk has no room, or has failed lately: serve without it then.
func (c *Cache) Pour(src Source) (tap *Tap, begun bool, err error) {
	k := cacheKey{src.Digest, src.Form}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, false, fmt.Errorf("blob cache: closed: %w", catalog.ErrFull)
	}
	if p, ok := c.pours[k]; ok {
		if p.src.Size == src.Size { // else it is packed anew
			if tap, err := p.tap(); err == nil {
				return tap, false, nil
			}
		}
		return nil, false, fmt.Errorf("blob cache: blob %s: the previous attempt is still shutting down: %w", src.Digest, catalog.ErrFull)
	}
	if tap := c.tapKept(k, src); tap != nil {
		return tap, false, nil
	}
	if time.Since(c.failed) < unfitFor {
		return nil, false, fmt.Errorf("blob cache: a disk error occurred less than %v ago: %w", unfitFor, catalog.ErrFull)
	}
	p, err := c.newPour(k, src)
	if err != nil {
		return nil, false, err
	}
	if tap, err = p.tap(); err != nil {
		p.remove()
		return nil, false, err
	}
	c.pours[k] = p
	c.filling += src.Size
	c.working.Go(func() { c.run(k, p) })
	return tap, true, nil
}

// tapKept returns a Tap of a pour that has ended well, nil if there is none to be trusted.
// c.mu is held.
func (c *Cache) tapKept(k cacheKey, src Source) *Tap {
	el, ok := c.entries[k]
	if !ok || c.old(el) || el.Value.(*cached).file.Size() != src.Size {
		return nil
	}
	f, ok := c.open(el)
	if !ok {
		return nil
	}
	p := &pour{c: c, src: src, made: src.Size, stored: src.Size, moved: make(chan struct{}), taps: 1, behind: 1}
	return &Tap{p: p, f: f}
}

// newPour makes room and an empty file. c.mu is held: that keeps the bound exact.
func (c *Cache) newPour(k cacheKey, src Source) (*pour, error) {
	if el, ok := c.entries[k]; ok { // its file was not to be opened, or it has grown old
		c.remove(el)
	}
	if !c.evict(src.Size) {
		return nil, fmt.Errorf("blob cache: blob %s: %d bytes exceed the limit of %d: %w", src.Digest, src.Size, c.max, catalog.ErrFull)
	}
	space, err := c.reserve(ForCache, src.Size)
	if err != nil {
		return nil, err
	}
	p := &pour{c: c, src: src, space: space, path: c.newPath(), moved: make(chan struct{})}
	p.file, err = os.OpenFile(p.path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		space.release()
		return nil, FullError(err)
	}
	if src.Form == FormRaw {
		p.sum = sha256.New()
	}
	p.ctx, p.cancel = context.WithCancel(c.base)
	return p, nil
}

// remove gives up the file and the room of a pour.
func (p *pour) remove() {
	p.file.Close()
	_ = durable.Remove(p.path)
	p.space.release()
}

// run makes the file and puts it into the cache.
func (c *Cache) run(k cacheKey, p *pour) {
	defer p.cancel()
	err := p.fill()
	if err == nil {
		err = p.check()
	}
	p.dropChunks()
	var file os.FileInfo
	if err == nil {
		file, err = p.rename(c.path(k))
	}
	if err != nil {
		p.remove() // before others wait for c.mu: that of a large file takes long
	}
	c.mu.Lock()
	delete(c.pours, k)
	c.filling -= p.src.Size
	if err == nil {
		c.entries[k] = c.order.PushFront(&cached{k, p.src.Blob, file, c.now()})
		c.bytes += file.Size()
		p.space.release()
	} else if disk := new(fs.PathError); errors.As(err, &disk) || errors.Is(err, catalog.ErrFull) {
		c.failed = time.Now()
	}
	c.mu.Unlock()
	p.advance(0, 0, err)
	c.makeRoom()
}

// fill has the source make the bytes, and then all of them in the file.
func (p *pour) fill() error {
	err := p.src.Write(p.ctx, &pourWriter{p})
	if err == nil && p.made == p.src.Size {
		p.awaitTaps()
		for err == nil && len(p.chunks) > 0 {
			err = p.storeFirst()
		}
	}
	if cerr := p.file.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("blob cache: blob %s: %w", p.src.Digest, FullError(err))
	}
	if p.stored != p.src.Size {
		return fmt.Errorf("blob cache: blob %s: got %d bytes in format %s, expected %d", p.src.Digest, p.made, p.src.Form, p.src.Size)
	}
	return nil
}

// awaitTaps returns once every reader has all bytes, or they have waited for long enough.
func (p *pour) awaitTaps() {
	most := time.NewTimer(heldFor)
	defer most.Stop()
	for {
		p.mu.Lock()
		behind, moved := p.behind, p.moved
		p.mu.Unlock()
		if behind == 0 {
			return
		}
		select {
		case <-moved:
		case <-most.C:
			return
		case <-p.ctx.Done():
			return
		}
	}
}

// pourWriter lets the taps run. It refuses more bytes than announced.
type pourWriter struct{ p *pour }

// Write implements io.Writer.
func (w *pourWriter) Write(b []byte) (n int, err error) {
	p := w.p
	if int64(len(b)) > p.src.Size-p.made {
		return 0, errors.New("received more bytes than expected")
	}
	for n < len(b) && err == nil {
		var k int
		if err = p.ctx.Err(); err == nil {
			k, err = p.take(b[n:])
		}
		n += k
	}
	return n, err
}

// Lend implements cab.Lender.
func (w *pourWriter) Lend(off int64, n int) []byte {
	p := w.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.direct {
		return nil
	}
	b := p.room(off)
	if len(b) < n {
		return nil
	}
	return b[:n]
}

// room returns the memory where bytes from off on belong, up to the end of a chunk, or nil if
// neither this pour nor another one has any to spare. p.mu is held.
func (p *pour) room(off int64) []byte {
	off -= p.stored
	i := int(off / chunkSize)
	for len(p.chunks) <= i {
		k := p.c.hold()
		if k == nil {
			return nil
		}
		p.chunks = append(p.chunks, k)
	}
	return p.chunks[i].b[off%chunkSize:]
}

// take puts some bytes into memory, where they may be already, or into the file if there is
// no room.
func (p *pour) take(b []byte) (n int, err error) {
	for {
		p.mu.Lock()
		to := p.room(p.made)
		p.direct = to == nil && len(p.chunks) == 0
		p.mu.Unlock()
		switch {
		case to != nil:
			if n = min(len(to), len(b)); &to[0] != &b[0] {
				copy(to, b)
			}
			p.advance(int64(n), 0, nil)
			return n, nil
		case p.direct:
			if n, err = p.store(b); n > 0 {
				p.advance(int64(n), int64(n), nil)
			}
			return n, err
		}
		if err := p.storeFirst(); err != nil {
			return 0, err
		}
	}
}

// storeFirst moves the first chunk into the file.
func (p *pour) storeFirst() error {
	if err := p.ctx.Err(); err != nil {
		return err
	}
	p.mu.Lock()
	first, n := p.chunks[0], min(p.made-p.stored, chunkSize)
	p.mu.Unlock()
	if _, err := p.store(first.b[:n]); err != nil {
		return err
	}
	p.mu.Lock()
	p.chunks = slices.Delete(p.chunks, 0, 1)
	p.stored += n
	p.mu.Unlock()
	p.c.unhold(first)
	return nil
}

func (p *pour) store(b []byte) (int, error) {
	if p.sum != nil {
		p.sum.Write(b)
	}
	n, err := p.file.Write(b)
	p.space.use(int64(n))
	return n, err
}

// dropChunks gives up what is in memory.
func (p *pour) dropChunks() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range p.chunks {
		p.c.unhold(k)
	}
	p.chunks = nil
}

// check compares raw bytes with their digest and a packed file with its hashes. Those
// who read along have had them meanwhile, as checked as a stream is.
func (p *pour) check() error {
	if p.src.Form == FormGzip {
		return nil
	}
	var got catalog.Digest
	if p.src.Form == FormRaw {
		got = catalog.Digest(p.sum.Sum(nil))
	} else {
		f, err := durable.Open(p.path)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := cab.Verify(p.ctx, f, p.src.Size)
		if err != nil {
			return fmt.Errorf("blob cache: blob %s: %w", p.src.Digest, err)
		}
		got = catalog.Digest(info.PackedSHA256)
	}
	if got != p.src.Digest {
		return fmt.Errorf("blob cache: blob %s: the content in format %s has the wrong hash %s: %w", p.src.Digest, p.src.Form, got, cab.ErrCorrupt)
	}
	return nil
}

func (p *pour) rename(path string) (os.FileInfo, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := durable.Rename(p.path, path); err != nil {
		return nil, err
	}
	p.path = path
	return os.Stat(path)
}

// advance notes more bytes, and how many of them are in the file, or the end.
func (p *pour) advance(made, stored int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.made += made
	p.stored += stored
	p.err = err
	p.announce()
}

// announce wakes up who waits for a change. p.mu is held.
func (p *pour) announce() {
	close(p.moved)
	p.moved = make(chan struct{})
}

// tap opens the file for one more reader.
func (p *pour) tap() (*Tap, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil, errAbandoned
	}
	f, err := durable.Open(p.path)
	if err != nil {
		return nil, err
	}
	p.taps++
	p.behind++
	return &Tap{p: p, f: f}, nil
}

// untap ends the pour with its last reader, unless all bytes are there.
func (p *pour) untap() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.taps--; p.taps == 0 && p.made < p.src.Size {
		p.cancel()
	}
}

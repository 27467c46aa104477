package deliver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/sleep"
)

// A response that has begun cannot be repeated safely, so it waits for a peer that is restarting or paused. The wait must end well
// before elfutils gives up, after 90 seconds, and starts the retry that corrupts its cache.
const (
	outageTimeouts = 3 // multiples of Config.ReachTimeout
	outagePause    = 250 * time.Millisecond
)

// midResponse stands for the deadline of a reader whose response has begun.
var midResponse time.Time

// A reader reads a part of a content for one request. One goroutine uses it at a time.
type reader struct {
	content *content
	src     *source
	memory  *memory
	begun   time.Time

	fillsCache     bool
	foundNoRoom    bool // in the cache
	outlastsOutage bool // see outageTimeouts

	head   []byte // not read yet
	stream *stream
	cursor *cursor
	wait   clientWait
	skip   int   // bytes of the current block that are behind the reader
	left   int64 // bytes of the part that are not read yet
	toEnd  bool  // the part ends with the content

	replica     *replica // nil until a block has to be loaded
	inputStream *stream  // the packed blocks of a remote replica, if the reader makes other blocks from them
	input       *cursor  // in inputStream
	aheadOf     int      // the last block for which readAhead has run
}

// An extent is the unread bytes of the current block, either in memory or in a file.
type extent struct {
	block     *block // pinned; nil if the bytes are in a file
	disk      diskCopy
	file      blobstore.FileBlock // of disk
	off       int64               // in the block or the file
	size      int
	endsBlock bool // else the part ends within the block
}

func (e extent) bytes() []byte { return e.block.data[e.off:][:e.size] }

// newReader returns a reader of a part of c. The caller closes it.
func (st *Store) newReader(c *content, part Span) *reader {
	first, end, skip := c.blocksOf(part)
	headSize := int64(len(c.head))
	r := &reader{
		content: c, src: st.sources.join(st, c.layout.Blob), memory: st.memory, begun: time.Now(),
		head: c.head[min(part.Off, headSize):min(part.End(), headSize)],
		skip: skip, left: part.N, toEnd: part.End() == c.size, aheadOf: -1,
	}
	r.memory.mu.Lock()
	defer r.memory.mu.Unlock()
	r.stream = r.src.stream(c)
	r.cursor = r.stream.addCursor(first, end, &r.wait)
	return r
}

// prepare verifies the first block, and opens the replica if any block has to be loaded. A request calls it before it sends the
// header, so that it can try again after an error. It fails if the block is not ready at until.
func (r *reader) prepare(until time.Time) error {
	if r.cursor.next == r.cursor.end {
		return nil
	}
	r.memory.mu.Lock()
	complete := r.stream.allOnDisk(r.cursor.next, r.cursor.end)
	r.memory.mu.Unlock()
	if !complete {
		if err := r.connect(until); err != nil {
			return err
		}
	}
	e, err := r.current(until)
	if err == nil {
		r.consume(e, 0)
	}
	return err
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (n int, err error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	if len(r.head) > 0 {
		n = copy(p, r.head)
		r.consumeHead(n)
		return n, nil
	}
	for n == 0 && len(p) > 0 {
		e, err := r.current(midResponse)
		if err != nil {
			return 0, err
		}
		if e.block != nil {
			n = copy(p, e.bytes())
		} else if n, err = e.file.File.ReadAt(p[:min(len(p), e.size)], e.off); err != nil {
			r.discard(e.disk)
		}
		r.consume(e, n)
	}
	return n, nil
}

// current returns the unread bytes of the current block. The caller must call consume, and must not wait for the client before that.
func (r *reader) current(until time.Time) (extent, error) {
	if err := r.src.stopped(); err != nil {
		return extent{}, err
	}
	if r.cursor.next == r.cursor.end {
		return extent{}, r.wrongLength()
	}
	e, err := r.locate(until)
	if err != nil {
		return extent{}, err
	}
	r.readAheadOnce()

	e.off += int64(r.skip)
	e.size -= r.skip
	left := r.left - int64(len(r.head))
	hasSurplus := int64(e.size) > left || int64(e.size) == left && r.cursor.next+1 < r.cursor.end
	if r.toEnd && hasSurplus {
		r.consume(e, 0)
		return extent{}, r.wrongLength()
	}
	e.endsBlock = int64(e.size) <= left
	e.size = int(min(int64(e.size), left))
	return e, nil
}

// wrongLength reports a replica whose blocks don't add up to the size in its header.
func (r *reader) wrongLength() error {
	err := fmt.Errorf("blob %s: the data does not have the length that the header says: %w", r.src.digest, cab.ErrCorrupt)
	r.src.fail(err)
	return err
}

// locate returns the whole current block, from a file or else from memory.
func (r *reader) locate(until time.Time) (extent, error) {
	var giveUp time.Time
	for {
		if e, ok := r.locateReady(); ok {
			return e, nil
		}
		if giveUp.IsZero() {
			giveUp = time.Now().Add(outageTimeouts * r.src.st.cfg.ReachTimeout)
		}
		b, err := r.awaitBlock(until)
		if b != nil {
			return extent{block: b, size: len(b.data)}, nil
		}
		if err == nil {
			continue
		}
		mayRetry := r.outlastsOutage && until.IsZero() && isOutage(err) && time.Now().Before(giveUp)
		if !mayRetry || !sleep.For(r.src.ctx, outagePause) {
			return extent{}, cmp.Or(r.src.stopped(), err)
		}
		if r.replica != nil {
			r.replica.retry()
		}
	}
}

// isOutage reports whether a block may become available again.
func isOutage(err error) bool {
	return (errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded)) && !errors.Is(err, errRepacked)
}

// locateReady ends the wait for the client. It returns the whole current block if a file has it, or if it is in memory and the reader
// prefers that.
func (r *reader) locateReady() (extent, bool) {
	i, now := r.cursor.next, time.Now()
	r.memory.mu.Lock()
	r.wait.end(now)
	if b := r.stream.blocks[i]; r.cursor.inMemory && b != nil && b.data != nil && now.Sub(b.loaded) <= blobstore.TrustTime {
		defer r.memory.mu.Unlock()
		r.memory.pin(b)
		return extent{block: b, size: len(b.data)}, true
	}
	r.stream.findCachedFile()
	disk := r.stream.disk()
	r.memory.mu.Unlock()
	if disk == nil || !disk.Has(i, i+1) {
		return extent{}, false
	}
	file, err := disk.Locate(i, r.begun)
	if err != nil {
		r.discard(disk)
		return extent{}, false
	}
	return extent{disk: disk, file: file, off: file.Off, size: file.Size}, true
}

// awaitBlock returns the current block in memory, pinned. It returns nil if the block has just reached the disk, and needs no load.
func (r *reader) awaitBlock(until time.Time) (*block, error) {
	if err := r.connect(r.deadline(until)); err != nil {
		return nil, err
	}
	r.renewReservations()
	var b *block
	err := r.memory.await(r.src, r.deadline(until), func() bool {
		if r.stream.onDisk(r.cursor.next) {
			return true
		}
		b = r.stream.pinBlock(r.replica, r.cursor.next, immediately)
		if b != nil && b.data == nil {
			r.stream.noteWait(r.replica)
		}
		return b != nil
	})
	if err != nil || b == nil {
		return nil, err
	}
	var timeout <-chan time.Time
	if r.replica.remote && !until.IsZero() { // the first block gets the whole link, so that the response begins in time
		timeout = time.After(time.Until(until))
	} else {
		r.readAheadOnce()
	}
	select {
	case <-b.done:
		err = b.err
	case <-r.src.ctx.Done():
		err = r.src.stopped()
	case <-timeout:
		err = errmsg.Errorf(catalog.ErrUnavailable, "blob %s: the first block did not arrive in time", r.src.digest)
	}
	if err != nil {
		r.memory.release(b)
		return nil, err
	}
	return b, nil
}

// deadline returns until, or the time limit for a running response if until is zero.
func (r *reader) deadline(until time.Time) time.Time {
	if until.IsZero() {
		return time.Now().Add(r.src.st.cfg.ReachTimeout)
	}
	return until
}

// connect prepares the reader for loading blocks, unless it has done so.
func (r *reader) connect(until time.Time) error {
	if r.replica != nil {
		return nil
	}
	rep, err := r.src.open(until)
	if err != nil {
		return err
	}
	key := r.content.layout.Key
	if key.Form != blobstore.FormRaw && key.Digest != rep.info.PackedSHA256 {
		r.src.st.answers.drop(r.src.digest)
		return fmt.Errorf("blob %s: %w", r.src.digest, errRepacked)
	}
	r.replica = rep
	if rep.remote && key.Form != blobstore.FormPacked {
		r.memory.mu.Lock()
		r.inputStream = r.src.stream(rep.packedContent())
		r.input = r.inputStream.addCursor(r.stream.runOf(rep, r.cursor.next), r.stream.runOf(rep, r.cursor.end-1)+1, &r.wait)
		r.input.inMemory = true
		r.memory.mu.Unlock()
	}
	if r.fillsCache {
		r.reserveCache()
	}
	return nil
}

func (r *reader) readAheadOnce() {
	if r.replica != nil && r.aheadOf != r.cursor.next {
		r.aheadOf = r.cursor.next
		r.readAhead()
	}
}

func (r *reader) consumeHead(n int) {
	r.head = r.head[n:]
	r.left -= int64(n)
}

// consume moves the reader past the first n bytes of an extent, and releases its block or file. The time until the next call of
// current counts as a wait for the client.
func (r *reader) consume(e extent, n int) {
	r.skip += n
	r.left -= int64(n)
	if e.block == nil {
		e.file.Release()
	}
	r.memory.mu.Lock()
	defer r.memory.mu.Unlock()
	if e.endsBlock && n == e.size {
		r.skip = 0
		r.wait.finishBlock()
		r.stream.advance(r.cursor)
		if r.input != nil && r.stream.runOf(r.replica, r.cursor.next) > r.input.next {
			r.inputStream.advance(r.input)
		}
	}
	if e.block != nil {
		r.memory.unpin(e.block)
	}
	r.wait.begin(time.Now())
	r.eachCursor(func(s *stream, _ *cursor) { s.finishIfUnused() })
}

// pass moves the reader past n bytes that were sent together with the previous block.
func (r *reader) pass(n int) error {
	for n > 0 {
		e, err := r.current(midResponse)
		if err != nil {
			return err
		}
		step := min(n, e.size)
		r.consume(e, step)
		n -= step
	}
	return nil
}

// discard stops using a file that is unreadable or has changed. Loads replace its blocks.
func (r *reader) discard(disk diskCopy) {
	disk.Discard()
	r.src.st.answers.drop(r.src.digest)
}

func (r *reader) eachCursor(f func(*stream, *cursor)) {
	f(r.stream, r.cursor)
	if r.input != nil {
		f(r.inputStream, r.input)
	}
}

// Close releases everything that the reader uses.
func (r *reader) Close() {
	r.memory.mu.Lock()
	r.eachCursor((*stream).removeCursor)
	r.memory.mu.Unlock()
	r.src.leave()
}

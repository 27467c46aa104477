package deliver

import (
	"fmt"
	"io"
	"os"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
)

// A reader reads a part of a content for one request. One goroutine uses it at a time.
type reader struct {
	content    *content
	src        *source
	memory     *memory
	fillsCache bool

	head   []byte // not read yet
	stream *stream
	cursor *cursor
	skip   int   // bytes of the current block that are behind the reader
	left   int64 // bytes of the part that are not read yet
	toEnd  bool  // the part ends with the content

	disk diskCopy
	file *os.File // of disk

	replica     *replica // nil until a block has to be loaded
	inputStream *stream  // the packed blocks of a remote replica, if the reader makes other blocks from them
	input       *cursor  // in inputStream
	aheadOf     int      // the last block for which readAhead has run
}

// An extent is the unread bytes of the current block, either in memory or in the reader's file.
type extent struct {
	block     *block // pinned; nil if the bytes are in the file
	off       int64  // in the block or the file
	size      int
	endsBlock bool // else the part ends within the block
}

func (e extent) bytes() []byte { return e.block.data[e.off:][:e.size] }

// newReader returns a reader of a part of c. The caller closes it.
func (st *Store) newReader(c *content, part Span) *reader {
	first, end, skip := c.blocksOf(part)
	headSize := int64(len(c.head))
	r := &reader{
		content: c, src: st.sources.join(st, c.layout.Blob), memory: st.memory,
		head: c.head[min(part.Off, headSize):min(part.End(), headSize)],
		skip: skip, left: part.N, toEnd: part.End() == c.size, aheadOf: -1,
	}
	r.memory.mu.Lock()
	defer r.memory.mu.Unlock()
	r.stream = r.src.stream(c)
	r.cursor = r.stream.addCursor(first, end)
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

// hasDiskCopy reports whether the blocks of the reader are in a file, or are going to be.
func (r *reader) hasDiskCopy() bool {
	r.memory.mu.Lock()
	defer r.memory.mu.Unlock()
	s, i := r.stream, r.cursor.next
	return s.onDisk(i) || s.cached != nil && s.cached.Wants(i)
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
		e, err := r.current(time.Time{})
		if err != nil {
			return 0, err
		}
		if e.block != nil {
			n = copy(p, e.bytes())
		} else if n, err = r.file.ReadAt(p[:min(len(p), e.size)], e.off); err != nil {
			r.discardDisk()
		}
		r.consume(e, n)
	}
	return n, nil
}

// WriteTo implements io.WriterTo. It passes files to the ReadFrom method of w, which may use sendfile.
func (r *reader) WriteTo(w io.Writer) (int64, error) {
	before := r.left
	var err error
	if len(r.head) > 0 {
		var n int
		n, err = w.Write(r.head)
		r.consumeHead(n)
	}
	for err == nil && r.left > 0 {
		err = r.writeBlock(w)
	}
	return before - r.left, err
}

// writeBlock writes the rest of the current block.
func (r *reader) writeBlock(w io.Writer) error {
	e, err := r.current(time.Time{})
	if err != nil {
		return err
	}
	if e.block == nil {
		return r.writeFromFile(w, e)
	}
	if r.memory.beginSending(e.block) {
		n, err := w.Write(e.bytes())
		r.memory.endSending(e.block)
		r.consume(e, n)
		return err
	}
	// Slow clients have pinned as many blocks as they may. This one waits with a small copy, so that its block can be evicted.
	r.consume(e, 0)
	return r.memory.withPiece(r.src, r.deadline(time.Time{}), func(piece []byte) error {
		_, err := io.CopyBuffer(struct{ io.Writer }{w}, io.LimitReader(r, int64(e.size)), piece)
		return err
	})
}

// writeFromFile writes an extent of the file. If the file ends early, the next call loads the rest of the block.
func (r *reader) writeFromFile(w io.Writer, e extent) error {
	if _, err := r.file.Seek(e.off, io.SeekStart); err != nil {
		r.discardDisk()
		return nil
	}
	n, err := io.Copy(w, &io.LimitedReader{R: r.file, N: int64(e.size)})
	truncated := err == nil && n < int64(e.size)
	if truncated || isFileError(err) {
		r.discardDisk()
	}
	r.consume(e, int(n))
	return err
}

// current returns the unread bytes of the current block. The caller must call consume. until is zero once the response has begun.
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
	for {
		if e, ok := r.locateOnDisk(); ok {
			return e, nil
		}
		b, err := r.awaitBlock(until)
		if err != nil {
			return extent{}, err
		}
		if b != nil {
			return extent{block: b, size: len(b.data)}, nil
		}
	}
}

// locateOnDisk returns the whole current block if a file has it.
func (r *reader) locateOnDisk() (extent, bool) {
	i := r.cursor.next
	r.memory.mu.Lock()
	disk := r.stream.disk()
	r.memory.mu.Unlock()
	available := disk != nil && disk.Has(i, i+1)
	if disk != r.disk || !available { // an open file keeps its disk space after it was deleted
		r.closeFile()
	}
	if !available {
		return extent{}, false
	}
	r.disk = disk
	var e extent
	var err error
	if r.file == nil {
		r.file, err = disk.Open()
	}
	if err == nil {
		e.off, e.size, err = disk.Locate(r.file, i)
	}
	if err != nil {
		r.discardDisk()
	}
	return e, err == nil
}

// awaitBlock returns the current block in memory, pinned. It returns nil if the block has just reached the disk, and needs no load.
func (r *reader) awaitBlock(until time.Time) (*block, error) {
	if err := r.connect(r.deadline(until)); err != nil {
		return nil, err
	}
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
		err = fmt.Errorf("blob %s: the first block did not arrive in time: %w", r.src.digest, catalog.ErrUnavailable)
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
		r.input = r.inputStream.addCursor(r.stream.runOf(rep, r.cursor.next), r.stream.runOf(rep, r.cursor.end-1)+1)
		r.input.indirect = true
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

// consume moves the reader past the first n bytes of an extent, and unpins its block.
func (r *reader) consume(e extent, n int) {
	r.skip += n
	r.left -= int64(n)
	r.memory.mu.Lock()
	defer r.memory.mu.Unlock()
	if e.endsBlock && n == e.size {
		r.skip = 0
		r.stream.advance(r.cursor)
		if r.input != nil && r.stream.runOf(r.replica, r.cursor.next) > r.input.next {
			r.inputStream.advance(r.input)
		}
	}
	if e.block != nil {
		r.memory.unpin(e.block)
	}
}

// discardDisk stops using a file that is unreadable or has changed. Loads replace its blocks.
func (r *reader) discardDisk() {
	r.disk.Discard()
	r.closeFile()
	r.src.st.answers.drop(r.src.digest)
}

func (r *reader) closeFile() {
	if r.file != nil {
		r.file.Close()
		r.file = nil
	}
}

// Close releases everything that the reader uses.
func (r *reader) Close() {
	r.closeFile()
	r.memory.mu.Lock()
	r.stream.removeCursor(r.cursor)
	if r.input != nil {
		r.inputStream.removeCursor(r.input)
	}
	r.memory.mu.Unlock()
	r.src.leave()
}

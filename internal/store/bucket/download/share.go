package download

import (
	"context"
	"io"
	"maps"
	"slices"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
)

// blockSize is the unit of a shared download, in bytes.
const blockSize = 1 << 20

const (
	recentBlocks = 16 // in memory, for all objects together
	idleStreams  = 8  // for each object
)

// maxGap is the number of blocks that a stream reads through, because readers ask for neighbours in any order.
const maxGap = 4

// Objects are the objects that readers on this node have open. They are safe for concurrent use.
type Objects struct {
	store  *blobstore.Store
	recent recent

	mu       sync.Mutex
	joinable map[catalog.Digest]*Object
	readers  map[*Object]int
}

// NewObjects returns Objects whose temporary files are in store.
func NewObjects(store *blobstore.Store) *Objects {
	return &Objects{store: store, joinable: map[catalog.Digest]*Object{}, readers: map[*Object]int{}}
}

// An Object downloads each block of an object once for all its readers, when the first one needs it. The latest blocks are in
// memory, and all blocks of a larger object are in a temporary file, so no reader waits for a slower one. If the disk has no space,
// a reader that falls behind gets its own stream. The readers verify the bytes.
type Object struct {
	src    Source
	ctx    context.Context // ends with the last reader, or with a purge
	cancel context.CancelFunc
	spool  spool
	recent *recent

	mu      sync.Mutex
	cursors []*cursor // the latest use comes last
}

// A cursor is a stream, and the number of its next block.
type cursor struct {
	stream  *Stream
	next    int64
	loading *block // nil while no goroutine uses the stream
}

// A block has its data or error when done is closed.
type block struct {
	no   int64
	done chan struct{}
	data []byte
	err  error
}

// Join returns the shared download of an object, creating it if necessary. The caller counts as a reader until ctx ends. The
// download is closed when its last reader leaves.
func (s *Objects) Join(ctx context.Context, src Source) *Object {
	row := src.Row
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.joinable[row.Digest]
	if o == nil || o.src.Row.ObjectKey() != row.ObjectKey() {
		o = &Object{src: src, recent: &s.recent, spool: spool{store: s.store, size: row.Packed.Size, off: row.Packed.Size <= blockSize}}
		o.ctx, o.cancel = context.WithCancel(context.Background())
		s.joinable[row.Digest] = o
	}
	s.readers[o]++
	context.AfterFunc(ctx, func() {
		if s.leave(o) {
			o.close()
		}
	})
	return o
}

// leave unregisters one reader and reports whether it was the last, in which case the caller closes the object.
func (s *Objects) leave(o *Object) (last bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers[o]--
	if s.readers[o] > 0 {
		return false
	}
	delete(s.readers, o)
	if s.joinable[o.src.Row.Digest] == o {
		delete(s.joinable, o.src.Row.Digest)
	}
	return true
}

// Forget makes the next reader of a blob begin a new download.
func (s *Objects) Forget(d catalog.Digest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.joinable, d)
}

// Erase ends the downloads of the blobs that retired selects, and removes their bytes.
func (s *Objects) Erase(retired func(catalog.Digest) bool) {
	s.mu.Lock()
	all := slices.Collect(maps.Keys(s.readers))
	s.mu.Unlock()
	for _, o := range all {
		if retired(o.src.Row.Digest) {
			s.Forget(o.src.Row.Digest)
			o.close()
		}
	}
}

// Fill fills p with the bytes from off on, which must exist. If ctx ends, the download continues for the other readers.
func (o *Object) Fill(ctx context.Context, p []byte, off int64) error {
	for len(p) > 0 {
		skip := off % blockSize
		n := min(int64(len(p)), blockSize-skip)
		if err := o.readBlock(ctx, off/blockSize, skip, p[:n]); err != nil {
			return err
		}
		p, off = p[n:], off+n
	}
	return nil
}

// readBlock fills buf with the bytes of a block that follow the first skip bytes.
func (o *Object) readBlock(ctx context.Context, no, skip int64, buf []byte) error {
	for !o.spool.read(no, skip, buf) {
		data, loading := o.request(no)
		o.closeIdle(idleStreams)
		if data == nil {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-loading.done:
			}
			if loading.err != nil {
				return loading.err
			}
			if loading.no != no {
				continue
			}
			data = loading.data
		}
		copy(buf, data[skip:])
		break
	}
	return nil
}

// request returns the data of block no if it is in memory. Otherwise it picks or opens the nearest stream, starts loading that
// stream's next block, and returns the block to wait for, which may be an earlier one than no.
func (o *Object) request(no int64) ([]byte, *block) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if data := o.recent.get(o, no); data != nil {
		return data, nil
	}
	var c *cursor
	for _, other := range o.cursors {
		isNear := other.next <= no && no <= other.next+maxGap
		if isNear && (c == nil || other.next > c.next) {
			c = other
		}
	}
	if c == nil {
		c = &cursor{stream: o.src.Stream(o.ctx, no*blockSize), next: no}
	}
	o.remove(c)
	o.cursors = append(o.cursors, c)
	if c.loading == nil {
		c.loading = &block{no: c.next, done: make(chan struct{})}
		go o.load(c, c.loading)
	}
	return nil, c.loading
}

// load downloads a cursor's next block into memory and the spool, and wakes its readers. After an error, it discards the cursor.
func (o *Object) load(c *cursor, b *block) {
	defer close(b.done)
	b.data = make([]byte, min(blockSize, o.src.Row.Packed.Size-b.no*blockSize))
	_, b.err = io.ReadFull(c.stream, b.data)
	if b.err == nil {
		o.spool.write(b.no, b.data)
	}
	o.mu.Lock()
	good := b.err == nil && o.ctx.Err() == nil
	if good {
		o.recent.put(o, b.no, b.data)
		c.next, c.loading = b.no+1, nil
	} else {
		o.remove(c)
	}
	o.mu.Unlock()
	if !good {
		c.stream.Close()
	}
}

// remove drops a cursor from the list. The caller holds mu.
func (o *Object) remove(c *cursor) {
	o.cursors = slices.DeleteFunc(o.cursors, func(other *cursor) bool { return other == c })
}

// closeIdle closes idle streams, keeping the given number of most recently used ones.
func (o *Object) closeIdle(except int) {
	o.mu.Lock()
	idle := slices.DeleteFunc(slices.Clone(o.cursors), func(c *cursor) bool { return c.loading != nil })
	idle = idle[:max(0, len(idle)-except)]
	for _, c := range idle {
		o.remove(c)
	}
	o.mu.Unlock()
	for _, c := range idle {
		c.stream.Close()
	}
}

// close cancels the downloads, and releases the temporary file and the cached blocks.
func (o *Object) close() {
	o.cancel()
	o.closeIdle(0)
	o.spool.close()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.recent.forget(o)
}

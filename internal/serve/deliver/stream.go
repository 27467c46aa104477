package deliver

import (
	"slices"
	"time"

	"symkeep/internal/store/blobstore"
)

// A stream is the sequence of blocks of one form of a source. memory.mu guards its state, and the callers of its methods hold that
// lock unless a comment says otherwise.
type stream struct {
	src    *source
	memory *memory
	layout blobstore.CacheLayout

	blocks     map[int]*block // in memory, or being loaded
	cursors    []*cursor
	readers    int                   // all cursors so far
	rangeBytes int64                 // of all small ranges so far
	local      *replicaFile          // may be nil
	cached     *blobstore.CachedFile // may be nil
	filler     filler
	watch      *time.Timer // see watchForStalls
}

// A block is a part of a stream in memory. data or err is set when done is closed.
type block struct {
	stream *stream
	index  int

	done   chan struct{}
	buffer *[bufferSize]byte
	data   []byte
	err    error
	loaded time.Time

	pins      int
	queued    bool // for the disk cache
	postponed bool // see filler
}

// A cursor is the position of a reader in a stream. It tells the memory which blocks will be needed, and when.
type cursor struct {
	next, end int           // the reader needs the blocks from next to end-1
	inMemory  bool          // it needs them in memory even if they are on the disk, to make other blocks or small ranges from them
	kept      bool          // see keptRanges
	fills     bool          // the cache had room for its blocks; only its reader uses this
	wait      *clientWait   // of its reader
	passed    int           // number of blocks
	moved     time.Time     // when it reached next
	pace      time.Duration // its average time per block; 0 before the first one
}

// stream returns the stream that has the blocks of c. The caller holds memory.mu.
func (s *source) stream(c *content) *stream {
	st := s.streams[c.layout.Key]
	if st == nil {
		st = &stream{src: s, memory: s.st.memory, layout: c.layout, blocks: map[int]*block{}}
		s.streams[c.layout.Key] = st
	}
	if !st.local.usable() {
		st.local = c.local
	}
	st.findCachedFile()
	return st
}

// disk returns the file that may have blocks of the stream, or nil.
func (s *stream) disk() diskCopy {
	switch {
	case s.local.usable():
		return s.local
	case s.cached != nil:
		return s.cached
	}
	return nil
}

func (s *stream) onDisk(i int) bool { return s.allOnDisk(i, i+1) }

func (s *stream) allOnDisk(first, end int) bool {
	disk := s.disk()
	return disk != nil && disk.Has(first, end)
}

// available reports whether a reader can get block i without starting a load.
func (s *stream) available(i int) bool { return s.blocks[i] != nil || s.onDisk(i) }

// due estimates how soon a reader will need block i in memory.
func (s *stream) due(i int, now time.Time) time.Duration {
	onDisk := s.onDisk(i)
	soonest := never
	for _, c := range s.cursors {
		if i < c.next || i >= c.end || c.wait.isStalled(now) {
			continue
		}
		if !onDisk || c.inMemory && i-c.next <= remoteReadAhead {
			soonest = min(soonest, c.due(i, now))
		}
	}
	return soonest
}

// due estimates how soon the reader will have finished block i. While it does not advance, it counts as slower and slower.
func (c *cursor) due(i int, now time.Time) time.Duration {
	const fastest, slowest = 100 * time.Microsecond, time.Minute
	pace := min(max(c.pace, now.Sub(c.moved), fastest), slowest)
	return time.Duration(i-c.next+1) * pace
}

// addCursor registers a reader of the blocks from first to end-1. The caller must call removeCursor.
func (s *stream) addCursor(first, end int, wait *clientWait) *cursor {
	c := &cursor{next: first, end: end, wait: wait, moved: time.Now()}
	s.watchForStalls()
	s.cursors = append(s.cursors, c)
	s.readers++
	return c
}

// advance moves a cursor to the next block.
func (s *stream) advance(c *cursor) {
	now := time.Now()
	if took := now.Sub(c.moved); c.passed == 0 {
		c.pace = took
	} else {
		c.pace += (took - c.pace) / 8
	}
	c.moved = now
	c.next++
	c.passed++
	if passed := s.blocks[c.next-1]; passed != nil {
		s.memory.settle(passed)
	}
}

func (s *stream) removeCursor(c *cursor) {
	s.cursors = slices.DeleteFunc(s.cursors, func(other *cursor) bool { return other == c })
	s.settleAll()
	s.finishIfUnused()
	if len(s.cursors) == 0 {
		s.stopWatching()
	}
}

func (s *stream) settleAll() {
	for _, b := range s.blocks {
		s.memory.settle(b)
	}
}

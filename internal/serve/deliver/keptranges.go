package deliver

import (
	"sync"
	"time"

	"symkeep/internal/sys/lru"
)

// Some tools read a file in many small ranges, which share blocks. So the reader of a small range stays open for a moment.
// It keeps the replica open and its last block in memory, where the next request finds them.
const (
	smallRange    = 4 << 20 // bytes
	maxKeptRanges = 32
	keepRangeFor  = 2 * time.Second
)

// keptRanges has the readers of the small ranges that were sent last.
type keptRanges struct {
	mu      sync.Mutex
	readers lru.Map[rangeEnd, *keptRange]
}

// A rangeEnd is the offset at which the next range would begin.
type rangeEnd struct {
	stream *stream
	off    int64
}

type keptRange struct {
	r      *reader
	expiry *time.Timer
}

// keep takes over the reader of a part, and closes the reader of the range that the part continues.
func (all *keptRanges) keep(r *reader, part Span) {
	r.markKept()
	key, kept := rangeEnd{r.stream, part.End()}, &keptRange{r: r}
	var replaced []*keptRange
	all.mu.Lock()
	for _, off := range []int64{part.Off, part.End()} {
		if old, ok := all.readers.Delete(rangeEnd{r.stream, off}); ok {
			replaced = append(replaced, old)
		}
	}
	kept.expiry = time.AfterFunc(keepRangeFor, func() { all.expire(key, kept) })
	all.readers.Put(key, kept, 1)
	replaced = append(replaced, all.readers.Trim(maxKeptRanges)...)
	all.mu.Unlock()
	for _, old := range replaced {
		old.expiry.Stop()
		old.r.Close()
	}
}

// expire closes a reader, unless keep has replaced it.
func (all *keptRanges) expire(key rangeEnd, kept *keptRange) {
	all.mu.Lock()
	present, _ := all.readers.Peek(key)
	if present == kept {
		all.readers.Delete(key)
	}
	all.mu.Unlock()
	if present == kept {
		kept.r.Close()
	}
}

// expectMoreRanges prepares the reader of a small range of n bytes.
func (r *reader) expectMoreRanges(n int64) {
	r.memory.mu.Lock()
	defer r.memory.mu.Unlock()
	r.cursor.inMemory = true
	r.stream.rangeBytes += n
	r.fillsCache = r.stream.rangeBytes >= minCachedRanges
}

// markKept makes a reader that has finished need only its current blocks, and no room in the cache.
func (r *reader) markKept() {
	r.memory.mu.Lock()
	defer r.memory.mu.Unlock()
	r.eachCursor(func(s *stream, c *cursor) {
		c.kept, c.end = true, min(c.end, c.next+1)
		s.finishIfUnused()
	})
}

package addrmap

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// A Cache holds the unpacked pages of all open indexes, in bounded memory. Reading a cached page takes no lock. If the cache is
// full, it evicts the oldest page that nobody has read since the last round of evictions.
type Cache struct {
	limit int64

	mu    sync.Mutex
	bytes int64
	queue list.List // of *slot, the next candidate for eviction first
}

// A slot is the place of a page in the file, and in the cache.
type slot struct {
	first  uint64 // key
	offset int64
	size   int
	sum    uint32

	page   atomic.Pointer[page] // nil if the page is not cached
	read   atomic.Bool
	queued *list.Element // guarded by the mutex of the cache
}

// NewCache returns a cache for up to limit bytes. All pages of an index take up to four times the size of its file.
func NewCache(limit int64) *Cache { return &Cache{limit: limit} }

// Bytes returns the memory that the cached pages use.
func (c *Cache) Bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

func (s *slot) cached() *page {
	if !s.read.Load() { // most reads do not write, so cores can share the slot
		s.read.Store(true)
	}
	return s.page.Load()
}

func (c *Cache) add(s *slot, p *page) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.queued != nil {
		return // another goroutine has read the page at the same time
	}
	s.page.Store(p)
	s.read.Store(false)
	s.queued = c.queue.PushBack(s)
	c.bytes += p.bytes()
	for chances := c.queue.Len(); c.bytes > c.limit; chances-- {
		oldest := c.queue.Front().Value.(*slot)
		if oldest.read.Swap(false) && chances > 0 {
			c.queue.MoveToBack(oldest.queued)
		} else {
			c.evict(oldest)
		}
	}
}

func (c *Cache) drop(slots []slot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range slots {
		if slots[i].queued != nil {
			c.evict(&slots[i])
		}
	}
}

func (c *Cache) evict(s *slot) {
	c.bytes -= s.page.Swap(nil).bytes()
	c.queue.Remove(s.queued)
	s.queued = nil
}

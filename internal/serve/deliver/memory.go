package deliver

import (
	"math"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
)

const (
	bufferSize = cab.RunRoom // every block has a buffer of this size

	// longestQueue limits the blocks that wait for the disk cache. With a slow disk, more of them would only displace the blocks that
	// the slower clients of a crowd still need.
	longestQueue = 16

	// spareFor is how long a spare block may keep the blocks of other streams from becoming spare.
	spareFor = 5 * time.Second

	// A block is due immediately if a reader is waiting for it, eventually if only the disk cache needs it, and never otherwise.
	immediately time.Duration = 0
	eventually  time.Duration = never - 1
	never       time.Duration = math.MaxInt64
)

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// A memory is the budget for the buffers of all downloads. A block is either pinned, while it is loaded, sent or cached, or it is
// idle. Idle blocks are evicted whenever a more urgent block needs their memory. No block is pinned while a client is waited for,
// and the disk may pin only a part of the budget, so both can be as slow as they like without blocking loads.
type memory struct {
	window    int64 // bytes; only blocks that a reader is waiting for may exceed this
	maxQueued int   // blocks that may wait for the disk cache
	maxSpare  int   // idle blocks that are kept for clients that have yet to arrive

	mu     sync.Mutex // also guards all streams, blocks and cursors
	used   int64      // bytes
	idle   map[*block]struct{}
	spare  []*block // the oldest comes first
	queued int
	freed  chan struct{} // closed when memory may have become available; nil while nobody waits

	lastWait time.Time // when a client last had to wait for decompression
}

func newMemory(limit int64) *memory {
	blocks := int(limit / bufferSize)
	return &memory{
		window:    limit * 5 / 8, // the garbage collector lets the heap grow to twice its live size
		maxQueued: min(blocks/4, longestQueue),
		maxSpare:  blocks / 8,
		idle:      map[*block]struct{}{},
	}
}

// await calls try with m.mu held, and again whenever memory was freed, until it returns true.
func (m *memory) await(s *source, until time.Time, try func() bool) error {
	for first := true; ; first = false {
		m.mu.Lock()
		if try() {
			m.mu.Unlock()
			return nil
		}
		if m.freed == nil {
			m.freed = make(chan struct{})
		}
		freed := m.freed
		m.mu.Unlock()
		if first {
			s.st.counters.waits.Add(1)
		}
		if err := awaitFreed(s, freed, until); err != nil {
			return err
		}
	}
}

func awaitFreed(s *source, freed <-chan struct{}, until time.Time) error {
	begun := time.Now()
	defer func() { s.st.counters.waitTime.Add(int64(time.Since(begun))) }()
	select {
	case <-freed:
		return nil
	case <-s.ctx.Done():
		return s.stopped()
	case <-time.After(time.Until(until)):
		return errmsg.Errorf(catalog.ErrUnavailable, "blob %s: %w", s.digest, errNoMemory)
	}
}

// take reserves n bytes for a block that is due after some time, and evicts blocks that are due later if necessary. The caller
// holds m.mu.
func (m *memory) take(st *Store, n int64, due time.Duration) bool {
	for m.used+n > m.window {
		victim, victimDue := m.leastUrgent()
		if victim == nil || victimDue <= due {
			break
		}
		m.free(victim)
	}
	limit := m.window
	if due == immediately {
		limit = st.ceiling
	}
	if m.used+n > limit {
		return false
	}
	m.used += n
	return true
}

// give returns n bytes to the budget. The caller holds m.mu.
func (m *memory) give(n int64) {
	m.used -= n
	m.wake()
}

func (m *memory) wake() {
	if m.freed != nil {
		close(m.freed)
		m.freed = nil
	}
}

// leastUrgent returns the idle block that will be needed last, or nil. Evicting the least recently used block instead would make
// every reader miss as soon as a crowd is spread over more than the window. The caller holds m.mu.
func (m *memory) leastUrgent() (victim *block, latest time.Duration) {
	now := time.Now()
	for b := range m.idle {
		due := b.stream.due(b.index, now)
		if victim == nil || due > latest {
			victim, latest = b, due
		}
		if due == never {
			break
		}
	}
	return victim, latest
}

// pin keeps a block from being evicted. The caller holds m.mu.
func (m *memory) pin(b *block) {
	b.pins++
	delete(m.idle, b)
}

// unpin reverts pin. The caller holds m.mu.
func (m *memory) unpin(b *block) {
	b.pins--
	m.settle(b)
}

// release is unpin for a caller that does not hold m.mu.
func (m *memory) release(b *block) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unpin(b)
}

// clientsAreWaiting reports whether decompression is the bottleneck of any download.
func (m *memory) clientsAreWaiting() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.lastWait) < busyFor
}

// settle decides what happens to a block after its use or its readers have changed. The caller holds m.mu.
func (m *memory) settle(b *block) {
	s := b.stream
	valid := s.blocks[b.index] == b && s.src.ctx.Err() == nil
	if valid && b.data != nil {
		s.offerToCache(b)
	}
	if b.pins > 0 {
		return
	}
	now := time.Now()
	if valid && (s.due(b.index, now) != never || m.keepSpare(b, now)) {
		m.idle[b] = struct{}{}
		m.wake()
		return
	}
	m.free(b)
}

// keepSpare reports whether to keep a block that no reader needs. Clients of a crowd arrive one after another, so the blocks that
// the first one has passed first are the most useful. The caller holds m.mu.
func (m *memory) keepSpare(b *block, now time.Time) bool {
	if b.stream.onDisk(b.index) || b.stream.isStalled(now) {
		return false
	}
	if slices.Contains(m.spare, b) {
		return true
	}
	if len(m.spare) == m.maxSpare {
		isOutdated := func(old *block) bool { return old.stream != b.stream && now.Sub(old.loaded) > spareFor }
		i := slices.IndexFunc(m.spare, isOutdated)
		if i < 0 {
			return false
		}
		old := m.spare[i]
		m.spare = slices.Delete(m.spare, i, i+1)
		if old.pins == 0 && old.stream.due(old.index, now) == never {
			m.free(old)
		}
	}
	m.spare = append(m.spare, b)
	return true
}

// free releases a block that is not pinned. The caller holds m.mu.
func (m *memory) free(b *block) {
	if b.stream.blocks[b.index] == b {
		delete(b.stream.blocks, b.index)
	}
	delete(m.idle, b)
	m.spare = slices.DeleteFunc(m.spare, func(other *block) bool { return other == b })
	buffers.Put(b.buffer)
	b.buffer, b.data = nil, nil
	m.give(bufferSize)
}

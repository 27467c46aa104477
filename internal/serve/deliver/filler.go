package deliver

import (
	"slices"
	"time"

	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/sleep"
)

const (
	// busyFor is how long the processors count as the bottleneck after a client has waited for decompression.
	busyFor = 50 * time.Millisecond
	// maxYield is how long postponed blocks may wait for other downloads.
	maxYield = 10 * time.Second
)

// A filler writes the blocks of a stream to the disk cache, in goroutines of its own, and never delays a client.
//
// If too many blocks are waiting for the disk, further ones are skipped. They are also skipped while a single client is faster than
// decompression, because writing them would take a processor from it. Skipped blocks are made again after the download if the
// replica is local. Otherwise that would need a second transfer, so a later download adds them.
type filler struct {
	queue     []*block  // pinned
	running   bool      // a goroutine works on the queue
	workers   int       // that goroutine, and those that write postponed blocks
	postponed []int     // skipped blocks
	lastWait  time.Time // when a client last had to wait for decompression
}

// noteWait records that a client has to wait for a load. The caller holds memory.mu.
func (s *stream) noteWait(rep *replica) {
	if !rep.remote && s.layout.Key.Form == blobstore.FormRaw {
		s.filler.lastWait = time.Now()
		s.memory.lastWait = s.filler.lastWait
	}
}

// offerToCache queues or skips a loaded block if the cached file wants it. The caller holds memory.mu.
func (s *stream) offerToCache(b *block) {
	m, f := s.memory, &s.filler
	if b.queued || s.cached == nil || !s.cached.Wants(b.index) {
		return
	}
	hasOnlyReader := s.readers == 1 && len(s.cursors) == 1
	if m.queued == m.maxQueued || hasOnlyReader && time.Since(f.lastWait) < busyFor {
		if !b.postponed && !s.src.replica.Load().remote {
			b.postponed = true
			f.postponed = append(f.postponed, b.index)
		}
		return
	}
	if !f.running {
		f.running = s.startWorker(s.writeQueue)
		if !f.running {
			return
		}
	}
	b.queued = true
	m.queued++
	m.pin(b)
	f.queue = append(f.queue, b)
}

// startWorker runs work in a goroutine that keeps the source open. It reports false if the source is closed. The caller holds
// memory.mu.
func (s *stream) startWorker(work func()) bool {
	if !s.src.retain() {
		return false
	}
	s.filler.workers++
	go func() {
		defer s.src.leave()
		work()
		s.memory.mu.Lock()
		defer s.memory.mu.Unlock()
		s.filler.workers--
		s.releaseIfUnused()
	}()
	return true
}

// writeQueue writes blocks until the queue is empty.
func (s *stream) writeQueue() {
	m, f := s.memory, &s.filler
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(f.queue) > 0 {
		b, file := f.queue[0], s.cached
		f.queue = f.queue[1:]
		if file != nil {
			m.mu.Unlock()
			_ = file.Append(b.index, b.data) // the downloads continue without the cache
			m.mu.Lock()
		}
		b.queued = false
		m.queued--
		m.unpin(b)
	}
	f.running = false
}

// resumeFilling starts to write the postponed blocks, after the last reader has left or stalled. The caller holds memory.mu.
func (s *stream) resumeFilling() {
	isQueued := func(i int) bool { return s.blocks[i] != nil && s.blocks[i].queued }
	blocks := slices.DeleteFunc(s.filler.postponed, isQueued)
	s.filler.postponed = nil
	if len(blocks) > 0 {
		s.startWorker(func() { s.writePostponed(blocks) })
	}
}

// writePostponed loads and writes blocks one by one, while no client is waiting for decompression.
func (s *stream) writePostponed(blocks []int) {
	yieldUntil := time.Now().Add(maxYield)
	for _, i := range blocks {
		for s.memory.clientsAreWaiting() && time.Now().Before(yieldUntil) {
			if !sleep.For(s.src.ctx, busyFor) {
				return
			}
		}
		if err := s.writeBlock(i); err != nil {
			return // a later download adds the rest
		}
	}
}

// writeBlock loads and writes block i, if the cached file still wants it and there is memory to spare.
func (s *stream) writeBlock(i int) error {
	m := s.memory
	var b *block
	m.mu.Lock()
	file := s.cached
	if file != nil && file.Wants(i) {
		b = s.pinBlock(s.src.replica.Load(), i, eventually)
	}
	m.mu.Unlock()
	if b == nil {
		return nil
	}
	defer m.release(b)
	<-b.done
	if b.err != nil {
		return b.err
	}
	return file.Append(i, b.data)
}

package deliver

import (
	"slices"
	"time"
)

// A client may be as slow as it likes, so it must not keep anything from other clients while a download waits for it. A slow client
// uses the cached file only for the moments in which it is sent something. If it stalls, its blocks leave the memory, too.

const (
	// slowAfter is how long a download may wait for its client without counting as slow.
	slowAfter = 5 * time.Second
	// stalledAfter is the length of a single wait that counts as a stall. It is longer than the waits of a steady, slow client, whose
	// block would otherwise be loaded again for each write.
	stalledAfter = 20 * time.Second
)

// A clientWait measures how long a reader waits for its client, as opposed to waiting for blocks. memory.mu guards it.
type clientWait struct {
	since  time.Time     // zero while the reader is working
	recent time.Duration // of earlier waits; each finished block halves it
}

func (w *clientWait) begin(now time.Time) { w.since = now }

func (w *clientWait) end(now time.Time) {
	w.recent = min(w.recent+w.current(now), 4*slowAfter)
	w.since = time.Time{}
}

func (w *clientWait) finishBlock() { w.recent /= 2 }

func (w *clientWait) current(now time.Time) time.Duration {
	if w.since.IsZero() {
		return 0
	}
	return now.Sub(w.since)
}

func (w *clientWait) isSlow(now time.Time) bool    { return w.recent+w.current(now) > slowAfter }
func (w *clientWait) isStalled(now time.Time) bool { return w.current(now) > stalledAfter }

// needsCachedFile reports whether any reader of the stream is working, or will be soon.
func (s *stream) needsCachedFile(now time.Time) bool {
	return slices.ContainsFunc(s.cursors, func(c *cursor) bool {
		return !c.kept && (c.wait.since.IsZero() || !c.wait.isSlow(now))
	})
}

// isStalled reports whether the stream has readers, and all their clients are stalled.
func (s *stream) isStalled(now time.Time) bool {
	isMoving := func(c *cursor) bool { return !c.wait.isStalled(now) }
	return len(s.cursors) > 0 && !slices.ContainsFunc(s.cursors, isMoving)
}

// watchForStalls starts the timer that releases what stalled clients no longer need. They cannot do that themselves, because they are
// blocked in a write.
func (s *stream) watchForStalls() {
	if s.watch == nil {
		s.watch = time.AfterFunc(time.Second, s.releaseForStalled)
	}
}

func (s *stream) stopWatching() {
	if s.watch != nil {
		s.watch.Stop()
		s.watch = nil
	}
}

// releaseForStalled runs every second while the stream has readers. The caller does not hold memory.mu.
func (s *stream) releaseForStalled() {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	s.stopWatching()
	if len(s.cursors) == 0 {
		return
	}
	s.settleAll()
	s.finishIfUnused()
	s.watchForStalls()
}

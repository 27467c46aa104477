package deliver

import (
	"time"

	"symkeep/internal/store/blobstore"
)

// This file decides what enters the disk cache.

const (
	// minCachedRanges is how many bytes of a file must be requested in ranges before they are cached. Less is usually a tool's look
	// at the headers.
	minCachedRanges = 256 << 10

	// maxAsked bounds the forms that askedBefore remembers.
	maxAsked = 4096
)

// reserveCache asks the disk cache for room for the blocks that a reader is going to load. The requested form has priority over the
// packed bytes that it is made from.
func (r *reader) reserveCache() {
	st, rep := r.src.st, r.replica
	if st.cache == nil {
		return
	}
	if st.worthCaching(r.content, rep) {
		r.foundNoRoom = !r.stream.reserveCache(r.cursor)
	}
	if r.input != nil && len(rep.runs) > 1 {
		r.inputStream.reserveCache(r.input)
	}
}

// renewReservations asks for room again if the reader has lost it, because its client was slow or the cached file was discarded.
func (r *reader) renewReservations() {
	r.eachCursor(func(s *stream, c *cursor) {
		r.memory.mu.Lock()
		s.findCachedFile()
		lost := c.fills && c.next < c.end && !s.onDisk(c.next) && (s.cached == nil || !s.cached.Wants(c.next))
		r.memory.mu.Unlock()
		if lost {
			s.reserveCache(c)
		}
	})
}

// worthCaching reports whether a download should add its form to the cache.
func (st *Store) worthCaching(c *content, rep *replica) bool {
	key := c.layout.Key
	switch key.Form {
	case blobstore.FormPacked:
		return rep.remote
	case blobstore.FormGzip: // it is cheap to create
		return st.askedBefore(key)
	}
	inBurst := !rep.remote && c.size <= maxBurstBytes && st.burst.active()
	return !inBurst || st.askedBefore(key)
}

// askedBefore reports whether a form was requested before.
func (st *Store) askedBefore(key blobstore.CacheKey) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	if _, ok := st.asked[key]; ok {
		return true
	}
	if len(st.asked) >= maxAsked {
		clear(st.asked)
	}
	st.asked[key] = struct{}{}
	return false
}

// reserveCache makes the cached file want the remaining blocks of a cursor, and reports whether they fit. A slow client gets room for
// only one block at a time. The caller does not hold memory.mu.
func (s *stream) reserveCache(c *cursor) bool {
	s.memory.mu.Lock()
	s.findCachedFile()
	if s.cached == nil && s.src.stopped() == nil {
		s.cached = s.src.st.cache.Create(s.layout)
	}
	file, first, end := s.cached, c.next, c.end
	if c.wait.isSlow(time.Now()) {
		end = min(end, first+1)
	}
	s.memory.mu.Unlock()
	c.fills = file != nil && file.Reserve(first, end)
	return c.fills
}

// findCachedFile makes the stream use the file that the cache has now, if any.
func (s *stream) findCachedFile() {
	if s.cached != nil && s.cached.Dropped() {
		s.releaseCachedFile()
	}
	if cache := s.src.st.cache; s.cached == nil && cache != nil && s.src.stopped() == nil {
		s.cached = cache.Use(s.layout.Key)
	}
}

// finishIfUnused writes the postponed blocks and then releases the cached file, if no reader needs it for now.
func (s *stream) finishIfUnused() {
	if !s.needsCachedFile(time.Now()) {
		s.resumeFilling()
		s.releaseIfUnused()
	}
}

// releaseIfUnused lets the cache evict the file of a stream that nobody uses, even if other forms of the blob are being downloaded.
func (s *stream) releaseIfUnused() {
	if s.filler.workers == 0 && !s.needsCachedFile(time.Now()) {
		s.releaseCachedFile()
	}
}

func (s *stream) releaseCachedFile() {
	if s.cached != nil {
		s.cached.Release()
		s.cached = nil
	}
}

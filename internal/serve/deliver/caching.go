package deliver

import "symkeep/internal/store/blobstore"

// This file decides what enters the disk cache.

const (
	// minCachedRange is the size from which a range is cached. Smaller ones are usually a tool's look at the headers.
	minCachedRange = 4 << 20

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
		r.stream.reserveCache(r.cursor)
	}
	if r.input != nil && len(rep.runs) > 1 {
		r.inputStream.reserveCache(r.input)
	}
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

// reserveCache makes the cached file want the remaining blocks of a cursor, if they fit. The caller does not hold memory.mu.
func (s *stream) reserveCache(c *cursor) {
	s.memory.mu.Lock()
	s.findCachedFile()
	if s.cached == nil && s.src.stopped() == nil {
		s.cached = s.src.st.cache.Create(s.layout)
	}
	file, first, end := s.cached, c.next, c.end
	s.memory.mu.Unlock()
	if file != nil {
		file.Reserve(first, end)
	}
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

// releaseIfUnused lets the cache evict the file of a stream that nobody uses, even if other forms of the blob are being downloaded.
func (s *stream) releaseIfUnused() {
	if len(s.cursors) == 0 && s.filler.workers == 0 {
		s.releaseCachedFile()
	}
}

func (s *stream) releaseCachedFile() {
	if s.cached != nil {
		s.cached.Release()
		s.cached = nil
	}
}

package deliver

import (
	"sync/atomic"
	"time"
)

// Stats counts what a Store and its secondary stores have done so far. The cache figures leave out the downloads that never use the
// disk cache: small answers, and the packed bytes of a local replica.
type Stats struct {
	CacheHits   int64 // downloads that found all their blocks in the disk cache
	CacheMisses int64 // other downloads, except for those in CacheNoRoom
	CacheNoRoom int64 // downloads whose blocks should have been cached, but did not fit

	MemoryWaits    int64 // how often a download had to wait for memory
	MemoryWaitTime time.Duration
}

type counters struct {
	hits, misses, noRoom atomic.Int64
	waits, waitTime      atomic.Int64
}

// Stats returns the present counts.
func (st *Store) Stats() Stats {
	c := st.counters
	return Stats{
		CacheHits: c.hits.Load(), CacheMisses: c.misses.Load(), CacheNoRoom: c.noRoom.Load(),
		MemoryWaits: c.waits.Load(), MemoryWaitTime: time.Duration(c.waitTime.Load()),
	}
}

// addDownload counts the download of a prepared reader.
func (c *counters) addDownload(r *reader) {
	switch {
	case r.content.local != nil:
	case r.replica == nil:
		c.hits.Add(1)
	case r.foundNoRoom:
		c.noRoom.Add(1)
	default:
		c.misses.Add(1)
	}
}

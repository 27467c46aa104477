package deliver

import (
	"time"

	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
)

// How many packed blocks a reader requests in advance. Twelve are enough for 100 MB/s at a round trip of 80 ms.
const (
	remoteReadAhead     = 12
	sequentialReadAhead = 2
)

// readAheadStep is how much the read-ahead grows with each block, because some clients only read the start of a file.
const readAheadStep = 4

// readAheadTime limits the read-ahead to what a reader will use within this time. So a slow client takes little memory, and a slow
// link is not flooded.
const readAheadTime = time.Second

// readAhead starts the loads of the blocks after the current one, as far as there is memory for them.
func (r *reader) readAhead() {
	rep := r.replica
	if rep.hasFailed() { // each reader would request the bad block again and again
		return
	}
	depth, transfers := cab.Window(), remoteReadAhead
	switch {
	case rep.sequential():
		depth, transfers = sequentialReadAhead, sequentialReadAhead
	case rep.remote && r.input == nil: // its own blocks are the packed ones
		depth = transfers
	}

	r.memory.mu.Lock()
	defer r.memory.mu.Unlock()
	if r.wait.isSlow(time.Now()) {
		return
	}
	r.stream.loadAhead(rep, r.cursor, depth, func(int) bool { return true })
	if r.input != nil {
		r.inputStream.loadAhead(rep, r.input, transfers, r.needsRun)
	}
}

// loadAhead starts the loads of up to depth blocks after the cursor, if they are needed. The caller holds memory.mu.
func (s *stream) loadAhead(rep *replica, c *cursor, depth int, needed func(i int) bool) {
	depth = min(depth, readAheadStep*(c.passed+1))
	if c.pace > 0 {
		depth = min(depth, max(1, int(readAheadTime/c.pace)))
	}
	now := time.Now()
	for i := c.next + 1; i < min(c.next+1+depth, c.end); i++ {
		if s.available(i) || !needed(i) {
			continue
		}
		b := s.pinBlock(rep, i, c.due(i, now))
		if b == nil {
			return
		}
		s.memory.unpin(b)
	}
}

// needsRun reports whether the reader will have to make a block from run i. The caller holds memory.mu.
func (r *reader) needsRun(i int) bool {
	first, end := i, i+1
	if r.stream.layout.Key.Form == blobstore.FormRaw {
		first, end = r.replica.runs[i].First, min(r.replica.runs[i].End, r.cursor.end)
	}
	for block := first; block < end; block++ {
		if !r.stream.available(block) {
			return true
		}
	}
	return false
}

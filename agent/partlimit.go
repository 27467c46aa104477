package agent

import (
	"sync"

	blob "symkeep/internal/api/upload"
)

const (
	// minPartLimit is the smallest limit for the body of a part. One block fits into it.
	minPartLimit = 50_000
	// firstGrowAfter is how many full parts must succeed before a reduced limit doubles.
	firstGrowAfter = 2
	// growBackoff multiplies that number each time the larger parts fail again.
	growBackoff = 8
)

// A partLimit adapts the size of parts to the network path. Status 413 proves that a proxy has a body limit, so it lowers the size
// permanently. A dropped connection may be a body limit or a bad link, so the size grows back, and does so more and more rarely if the
// larger parts keep failing. All sizes are in bytes. It is safe for concurrent use.
type partLimit struct {
	mu        sync.Mutex
	size      int64
	ceiling   int64 // size never grows beyond it
	failed    int64 // size of the last dropped part; 0 once a part of that size has succeeded
	grown     bool  // size has grown since the last dropped part
	growAfter int64 // in full parts
	sent      int64 // since size last changed
}

func newPartLimit() *partLimit {
	return &partLimit{size: blob.MaxPartBytes, ceiling: blob.MaxPartBytes, growAfter: firstGrowAfter}
}

// current returns the limit for the body of the next part.
func (l *partLimit) current() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.size
}

// rejected records that a proxy responded to a part with status 413.
func (l *partLimit) rejected(size int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ceiling = min(l.ceiling, max(size/2, minPartLimit))
	l.size = min(l.size, l.ceiling)
}

// dropped records that a part got no response, possibly because of its size.
func (l *partLimit) dropped(size int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed > 0 && l.grown {
		l.growAfter *= growBackoff
	}
	l.size = min(l.size, max(size/2, minPartLimit))
	l.failed = size
	l.grown = false
	l.sent = 0
}

// succeeded records that a node accepted a part.
func (l *partLimit) succeeded(size int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if size >= l.failed*95/100 { // full parts vary a little, because they end at a block boundary
		l.failed = 0
		l.growAfter = firstGrowAfter
	}
	l.sent += size
	if l.size < l.ceiling && l.sent >= l.growAfter*l.size {
		l.size = min(2*l.size, l.ceiling)
		l.grown = true
		l.sent = 0
	}
}

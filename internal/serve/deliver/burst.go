package deliver

import (
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
)

// A debugger that opens a dump downloads many files in a row, and keeps its own copies. Writing a cache file would compete with the
// next download. So during such a burst, a file enters the disk cache only when it is requested a second time.
const (
	burstFiles    = 6 // within burstWindow
	burstWindow   = time.Second
	maxBurstBytes = 64 << 20 // larger files are always cached, because decompressing them again takes long
)

// A burstDetector remembers when the last few packed blobs were opened for decompression.
type burstDetector struct {
	mu     sync.Mutex
	times  [burstFiles]time.Time // a ring
	blobs  [burstFiles]catalog.Digest
	oldest int
}

// record ignores repeated requests for a blob.
func (b *burstDetector) record(d catalog.Digest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if slices.Contains(b.blobs[:], d) {
		return
	}
	b.times[b.oldest], b.blobs[b.oldest] = time.Now(), d
	b.oldest = (b.oldest + 1) % burstFiles
}

func (b *burstDetector) active() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.times[b.oldest]) < burstWindow
}

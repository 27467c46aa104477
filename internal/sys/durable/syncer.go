package durable

import (
	"os"
	"sync"
	"time"
)

const (
	// A burst is more than burstSyncs within burstTime.
	burstSyncs = 16
	burstTime  = 100 * time.Millisecond
	gatherTime = 3 * time.Millisecond // in which more files join a batch
)

// A Syncer makes small files and folders durable. During a burst, such as the first backup, it syncs their whole file system once for
// many of them, which is several times faster. It doesn't do so otherwise, because that also waits for the writes of other programs.
// It is safe for concurrent use, and nil syncs each file by itself.
type Syncer struct {
	mu        sync.Mutex
	counted   int // syncs since countedAt
	countedAt time.Time
	batches   map[uint64]*batch // that files can still join or have to wait for, by file system
}

// A batch is one sync of a file system.
type batch struct {
	isOpen bool // guarded by Syncer.mu
	done   chan struct{}
	err    error
}

// Sync is f.Sync.
func (s *Syncer) Sync(f *os.File) error {
	if s == nil || !s.inBurst() {
		return f.Sync()
	}
	fileSystem, ok := syncableFileSystem(f)
	if !ok {
		return f.Sync()
	}
	b, previous, isFirst := s.join(fileSystem)
	if isFirst {
		time.Sleep(gatherTime)
		if previous != nil {
			<-previous.done
		}
		s.seal(b)
		b.err = syncFileSystem(f)
		close(b.done)
	}
	if <-b.done; b.err != nil {
		return b.err
	}
	return writeError(f)
}

func (s *Syncer) inBurst() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.countedAt) > burstTime {
		s.counted, s.countedAt = 0, time.Now()
	}
	s.counted++
	return s.counted > burstSyncs
}

// join returns a batch that has not begun yet. If it is new, the caller runs it after previous, which may be nil.
func (s *Syncer) join(fileSystem uint64) (b, previous *batch, isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous = s.batches[fileSystem]
	if previous != nil && previous.isOpen {
		return previous, nil, false
	}
	if s.batches == nil {
		s.batches = map[uint64]*batch{}
	}
	b = &batch{isOpen: true, done: make(chan struct{})}
	s.batches[fileSystem] = b
	return b, previous, true
}

func (s *Syncer) seal(b *batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b.isOpen = false
}

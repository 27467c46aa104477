package audit

import (
	"bytes"
	"sync"
	"time"
)

const (
	queueLength   = 1024                   // lines that wait for the reader or the disk
	writePatience = 100 * time.Millisecond // of Lines.Write
)

// Lines writes the lines of a log in the background, so that nobody who logs waits for a slow disk or for a pipe that
// nobody reads. Lines that cannot be written are dropped, and a line in their place says how many.
// The node uses it for its own log, too.
type Lines struct {
	write   func(line []byte) error
	missing func(n int) []byte // makes the line that says that n lines are missing
	changed func(err error)    // called when writes begin to fail, and with nil when they work again; may be nil
	broken  bool               // the last write failed; of the goroutine that writes

	mu      sync.Mutex
	queue   []queuedLine
	dropped int           // since the last line of the queue
	written chan struct{} // closed once the queue is empty; nil while nothing is written
	hangs   bool          // somebody waited for written in vain
	closed  bool
}

type queuedLine struct {
	line   []byte
	before int // lines that are missing before this one
}

// NewLines returns Lines that call write for one line at a time.
func NewLines(write func(line []byte) error, missing func(n int) []byte) *Lines {
	return &Lines{write: write, missing: missing}
}

// Add queues a line, which the caller must not change afterwards. It does not block.
func (l *Lines) Add(line []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || len(l.queue) == queueLength {
		l.dropped++
		return
	}
	l.queue = append(l.queue, queuedLine{line, l.dropped})
	l.dropped = 0
	l.start()
}

// Drop counts a line as missing.
func (l *Lines) Drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropped++
}

// Write implements io.Writer for one line. It waits until the line is written, because the process may crash next, but
// for 100 ms at most, and not at all if the last wait was in vain and that line is still not written.
func (l *Lines) Write(line []byte) (int, error) {
	l.Add(bytes.Clone(line))
	l.mu.Lock()
	hangs := l.hangs
	l.mu.Unlock()
	if !hangs {
		l.Flush(writePatience)
	}
	return len(line), nil
}

// Flush waits until the queue is written, or until patience ends. It reports whether everything is written.
func (l *Lines) Flush(patience time.Duration) bool {
	l.mu.Lock()
	written := l.written
	l.mu.Unlock()
	if written == nil {
		return true
	}
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-written:
		return true
	case <-timer.C:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hangs = l.written == written
	return !l.hangs
}

// Close is Flush for the last time: lines that are added later are dropped. If it reports false, a write may go on.
func (l *Lines) Close(patience time.Duration) bool {
	l.mu.Lock()
	l.closed = true
	if l.dropped > 0 {
		l.start()
	}
	l.mu.Unlock()
	return l.Flush(patience)
}

// start begins to write unless that is under way. The caller holds mu.
func (l *Lines) start() {
	if l.written == nil {
		l.written = make(chan struct{})
		go l.writeQueue()
	}
}

// writeQueue ends when the queue is empty. If lines are still missing then because writes fail, the next line tries
// again to say so.
func (l *Lines) writeQueue() {
	missing, works := 0, true
	for {
		l.mu.Lock()
		var next queuedLine
		if len(l.queue) > 0 {
			next, l.queue = l.queue[0], l.queue[1:]
		} else {
			next.before, l.dropped = l.dropped, 0
		}
		missing += next.before
		if next.line == nil && (missing == 0 || !works) {
			l.dropped = missing
			close(l.written)
			l.written, l.hangs = nil, false
			l.mu.Unlock()
			return
		}
		l.mu.Unlock()
		if missing > 0 {
			if works = l.put(l.missing(missing)); works {
				missing = 0
			}
		}
		if next.line != nil {
			if works = l.put(next.line); !works {
				missing++
			}
		}
	}
}

// put writes a line and reports whether that worked.
func (l *Lines) put(line []byte) bool {
	err := l.write(line)
	if broken := err != nil; broken != l.broken {
		l.broken = broken
		if l.changed != nil {
			l.changed(err)
		}
	}
	return err == nil
}

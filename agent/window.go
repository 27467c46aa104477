package agent

import (
	"context"
	"sync"
	"time"

	blob "symkeep/internal/api/upload"
)

const (
	// linkRate is the speed up to which a window fills a distant link, in bytes per second for each of Config.Uploads.
	linkRate = 62.5e6
	// maxRequests limits the requests of a push unless Config.Uploads is higher. A node accepts 64 uploads at a time.
	maxRequests = 32
	// maxGrowth is the largest ratio between a window and its size on a local network.
	maxGrowth = 8
	// leastWeight is the number of bytes that a small request counts as, because it waits for disks.
	leastWeight = blob.MaxPartBytes / smallLanes
)

// A window limits the bytes that a push has sent without an answer. On a local network these are Config.Uploads parts. On a link
// with a long round trip the window grows while answers are prompt. It shrinks when they are late, because requests that share a
// slow link would run into time limits.
type window struct {
	least, most int64 // limits of size
	requests    int   // limit of running
	prompt      time.Duration
	turn        chan struct{} // capacity 1; full while the first caller in line waits for room
	freed       chan struct{} // capacity 1

	mu         sync.Mutex
	size, used int64
	running    int
}

func newWindow(uploads int, roundTrip time.Duration) *window {
	w := &window{
		least: int64(uploads) * blob.MaxPartBytes, requests: max(uploads, min(maxGrowth*uploads, maxRequests)),
		prompt: 4*roundTrip + 250*time.Millisecond, turn: make(chan struct{}, 1), freed: make(chan struct{}, 1),
	}
	w.most = max(w.least, min(int64(uploads)*int64(roundTrip.Seconds()*linkRate), int64(w.requests)*blob.MaxPartBytes))
	w.size = min(w.least*5/2, w.most)
	return w
}

// acquire waits until a request with a body of that size may start. The caller calls release with the result of the request.
func (w *window) acquire(ctx context.Context, bytes int) (release func(error), err error) {
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	weight := int64(max(bytes, leastWeight))
	for !w.tryAcquire(weight) {
		select {
		case <-w.freed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	began := time.Now()
	return func(err error) { w.release(weight, time.Since(began), err) }, nil
}

func (w *window) tryAcquire(weight int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running == w.requests || w.used+weight > w.size {
		return false
	}
	w.running++
	w.used += weight
	return true
}

func (w *window) release(weight int64, took time.Duration, err error) {
	w.mu.Lock()
	w.running--
	w.used -= weight
	switch {
	case err == nil && took <= w.prompt:
		w.size = min(w.size+weight, w.most)
	case took > stallTimeout/2: // the link is so slow that only one part at a time is safe
		w.size = max(w.size-weight, blob.MaxPartBytes)
	case w.size < w.least:
		w.size = min(w.size+weight/2, w.least)
	default:
		w.size = max(w.size-weight/2, w.least)
	}
	w.mu.Unlock()
	select {
	case w.freed <- struct{}{}:
	default:
	}
}

package blobstore

import "sync"

// minGroup is the number of waiting blobs from which one sync of the file system is cheaper.
const minGroup = 3

// A syncGroup replaces the syncs of many small blobs by one sync of their file system. It adds no pause: a group consists of
// the callers that arrive while the disk works for the previous group.
type syncGroup struct {
	syncAll func() bool   // reports whether it has made all earlier changes durable; nil if the system cannot do that
	turn    chan struct{} // capacity 1: held by the first caller of a group while it syncs

	mu   sync.Mutex
	next *syncRound // nil if nobody waits
}

// A syncRound is one group. synced is set before done is closed.
type syncRound struct {
	blobs  int
	synced bool
	done   chan struct{}
}

// sync makes the caller's earlier writes for a number of blobs durable. If enough blobs are waiting, they share one file system sync.
// Otherwise, or if that fails, it calls alone to sync just the caller's files.
func (g *syncGroup) sync(blobs int, alone func() error) error {
	if g.syncAll == nil {
		return alone()
	}
	r, first := g.join(blobs)
	if first {
		g.turn <- struct{}{}
		defer func() { <-g.turn }()
		g.mu.Lock()
		g.next = nil // the sync may miss the changes of later callers
		g.mu.Unlock()
		if r.blobs >= minGroup {
			r.synced = g.syncAll()
		}
		close(r.done)
	}
	<-r.done
	if r.synced {
		return nil
	}
	return alone()
}

// join adds the caller to the next group, and reports whether it is the first member, which performs the sync.
func (g *syncGroup) join(blobs int) (r *syncRound, first bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	first = g.next == nil
	if first {
		g.next = &syncRound{done: make(chan struct{})}
	}
	g.next.blobs += blobs
	return g.next, first
}

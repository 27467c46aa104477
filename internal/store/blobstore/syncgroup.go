package blobstore

import "sync"

// minGroup is the number of waiting syncs from which one sync of the file system is cheaper.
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
	callers int
	synced  bool
	done    chan struct{}
}

// sync makes the caller's earlier writes durable. If enough callers are waiting, they share one file system sync. Otherwise, or if
// that fails, it calls alone to sync just the caller's files.
func (g *syncGroup) sync(alone func() error) error {
	if g.syncAll == nil {
		return alone()
	}
	r, first := g.join()
	if first {
		g.turn <- struct{}{}
		defer func() { <-g.turn }()
		g.mu.Lock()
		g.next = nil // the sync may miss the changes of later callers
		g.mu.Unlock()
		if r.callers >= minGroup {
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
func (g *syncGroup) join() (r *syncRound, first bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.next == nil {
		g.next = &syncRound{done: make(chan struct{})}
	}
	g.next.callers++
	return g.next, g.next.callers == 1
}

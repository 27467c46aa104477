// Package requestlog stores the latest requests of debuggers while people test the settings of their debugger. It
// only stores requests from the addresses of these people, in memory. It deletes them if nobody has asked for
// them for api.DebuggerTestTime.
package requestlog

import (
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
)

const (
	maxRequests  = api.MaxDebuggerRequests
	maxAddresses = 256 // watched at the same time
	maxTests     = 32  // of one address
)

// Requests has the latest requests to one node. A nil Requests has none and stores none.
type Requests struct {
	watching atomic.Bool

	mu      sync.Mutex
	watched map[netip.Addr]*watch
}

type watch struct {
	until    time.Time
	requests []api.DebuggerRequest // the latest one last
	tests    []test                // the latest one last
}

// A test has its start by the clock of this node, so it does not matter whether the clocks of the nodes agree.
type test struct {
	id    string
	start time.Time
}

// startOf returns when a test was first mentioned, or the zero time if id is empty.
func (w *watch) startOf(id string, now time.Time) time.Time {
	if id == "" {
		return time.Time{}
	}
	if at := slices.IndexFunc(w.tests, func(t test) bool { return t.id == id }); at >= 0 {
		return w.tests[at].start
	}
	if len(w.tests) == maxTests {
		w.tests = slices.Delete(w.tests, 0, 1)
	}
	w.tests = append(w.tests, test{id, now})
	return now
}

// Watching reports whether somebody watches any address, so that Add must be called. It is fast, because it
// only reads an atomic value.
func (r *Requests) Watching() bool { return r != nil && r.watching.Load() }

// Add stores a request if somebody watches its address.
func (r *Requests) Add(from netip.Addr, q api.DebuggerRequest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removeExpired(q.Time)
	w := r.watched[normalize(from)]
	if w == nil {
		return
	}
	if len(w.requests) == maxRequests {
		i := w.leastImportant()
		w.requests = slices.Delete(w.requests, i, i+1)
	}
	w.requests = append(w.requests, q)
}

// leastImportant returns the index of the request to drop. A refusal stays until its path is requested again, because a test must not
// pass only because the debugger has sent many other requests.
func (w *watch) leastImportant() int {
	for i, q := range w.requests {
		isRefused := q.Withheld != "" || q.TokenError != "" || q.Status == http.StatusUnauthorized || q.Status == http.StatusNotAcceptable
		isRepeated := slices.ContainsFunc(w.requests[i+1:], func(later api.DebuggerRequest) bool { return later.Path == q.Path })
		isCurrent := len(w.tests) == 0 || !q.Time.Before(w.tests[len(w.tests)-1].start)
		if !isRefused || isRepeated || !isCurrent {
			return i
		}
	}
	return 0
}

// Watch returns the latest requests from an address, latest last. It also makes Add store further requests
// from this address for api.DebuggerTestTime. Unless testID is empty, it omits those from before the first call with this ID.
func (r *Requests) Watch(from netip.Addr, testID string, now time.Time) []api.DebuggerRequest {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removeExpired(now)
	from = normalize(from)
	w := r.watched[from]
	if w == nil {
		if len(r.watched) >= maxAddresses {
			return nil
		}
		if r.watched == nil {
			r.watched = map[netip.Addr]*watch{}
		}
		w = &watch{}
		r.watched[from] = w
	}
	w.until = now.Add(api.DebuggerTestTime)
	r.watching.Store(true)
	start := w.startOf(testID, now)
	var list []api.DebuggerRequest
	for _, q := range w.requests {
		if !q.Time.Before(start) {
			q.AgeMillis = now.Sub(q.Time).Milliseconds()
			list = append(list, q)
		}
	}
	return list
}

// removeExpired removes the addresses that nobody watches any more. The caller holds r.mu.
func (r *Requests) removeExpired(now time.Time) {
	for from, w := range r.watched {
		if now.After(w.until) {
			delete(r.watched, from)
		}
	}
	r.watching.Store(len(r.watched) > 0)
}

// normalize returns one address for all loopback addresses, because a browser may use another one than a
// debugger.
func normalize(a netip.Addr) netip.Addr {
	if a = a.Unmap().WithZone(""); a.IsLoopback() || !a.IsValid() {
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return a
}

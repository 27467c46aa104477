package gate

import (
	"net/netip"
	"sync"
	"time"

	"symkeep/symhttp/conns"
)

const (
	failuresFree    = 10 // failed logins of an address in failuresEvery without a delay
	failuresEvery   = time.Minute
	failurePause    = time.Second
	maxFailureAddrs = 4096 // addresses; all others share one counter
)

// LoginFailed counts a failed login from an address. If there were too many, it blocks for a second.
func (g *Gate) LoginFailed(from netip.Addr) {
	if g.failures.add(from, time.Now()) {
		time.Sleep(failurePause)
	}
}

// failures counts the failed logins of each network.
type failures struct {
	mu     sync.Mutex
	since  time.Time
	counts map[netip.Prefix]int
}

// add counts a failed login, and reports whether the server has to delay the answer.
func (f *failures) add(ip netip.Addr, now time.Time) bool {
	from := conns.Network(ip)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.counts == nil || now.Sub(f.since) >= failuresEvery {
		f.since, f.counts = now, map[netip.Prefix]int{}
	}
	if _, known := f.counts[from]; !known && len(f.counts) >= maxFailureAddrs {
		from = netip.Prefix{}
	}
	f.counts[from]++
	return f.counts[from] > failuresFree
}

package gate

import (
	"net/netip"
	"sync"
	"time"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/symhttp/conns"
)

const (
	failuresFree    = 10 // failed logins of an address in failuresEvery without a delay
	failuresEvery   = time.Minute
	failurePause    = time.Second
	maxFailureAddrs = 4096 // addresses; all others share one counter
	maxWrongSecrets = 4096
)

// LoginFailed counts a failed login from an address. If there were too many, it blocks for a second.
func (g *Gate) LoginFailed(from netip.Addr) {
	if g.failures.add(from, time.Now()) {
		time.Sleep(failurePause)
	}
}

func (g *Gate) secretFailed(from netip.Addr, _ string) { g.LoginFailed(from) }

// debuggerFailed is LoginFailed for the first request with a secret. A debugger repeats its secret for every module of a dump, and
// a repeated secret is no new guess.
func (g *Gate) debuggerFailed(from netip.Addr, secret string) {
	if !g.failures.repeated(access.Hash(secret)) {
		g.LoginFailed(from)
	}
}

// failures counts the failed logins of each network.
type failures struct {
	mu     sync.Mutex
	since  time.Time
	counts map[netip.Prefix]int
	seen   map[catalog.Digest]bool // hashes of wrong secrets
}

// repeated records a wrong secret, and reports whether it was recorded before.
func (f *failures) repeated(hash catalog.Digest) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.seen[hash] {
		return true
	}
	if f.seen == nil || len(f.seen) >= maxWrongSecrets {
		f.seen = map[catalog.Digest]bool{}
	}
	f.seen[hash] = true
	return false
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

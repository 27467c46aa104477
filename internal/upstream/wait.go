package upstream

import (
	"strconv"
	"strings"
	"time"
)

// This file has the decisions about time. They follow from one rule: a client gets a file through the cluster if it would get the file
// from the upstream directly.
//
//   - A fetch does not depend on a client. It ends after GiveUp without a byte.
//   - A client waits for a fetch as long as it would wait for the upstream: see WaiterOf.
//   - The time in which a server answers nothing, not even probes, counts towards the wait of every client, including later ones. So a
//     dead server costs one wait, and a slow file does not affect other files. A Monitor measures this time.

const (
	// GiveUp is how long a request continues without a byte from the upstream.
	GiveUp = 5 * time.Minute
	// Patience is the Wait.Patience of clients without a known time limit, and of the nodes themselves.
	Patience = 130 * time.Second
	// ShortHold is a time for an answer that proxies accept. Our settings for haproxy and nginx give up after 20 s.
	ShortHold = 15 * time.Second
	// HeadStart is how long an upstream may take before the next one is asked, too. So the first upstream is preferred, but a slow one
	// does not delay the files of the others.
	HeadStart = 500 * time.Millisecond
	// Stalled is how long a download may stand still before the next upstream is asked, too.
	Stalled = 12 * time.Second
	// LateFailure is the time after which a client may repeat its request at once, or ask for the cabinet. A failure that has taken this
	// long answers the requests of the next RepeatWithin, too.
	LateFailure, RepeatWithin = 10 * time.Second, 2 * time.Second

	connectTimeout = 12 * time.Second // even a slow server accepts connections quickly

	// After these times without any answer of a server, a node sends a probe, tells the other nodes, and shows the server as down.
	probeAfter  = 4 * time.Second
	reportAfter = 7 * time.Second
	downAfter   = 25 * time.Second // plus the time of the latest answer

	maxProbePause = 15 * time.Second
	slowFailure   = 2 * time.Second // if a server fails faster, asking it costs a debugger no more than a miss
	margin        = time.Second     // for an answer to reach the client before its own time limit
)

// A Wait says how long a Finder waits. With the zero value, it starts no fetch, and returns only what its node knows.
type Wait struct {
	Until time.Time
	// Patience is how long the client would wait for the upstream. The Finder does not wait for a server that has been silent longer.
	Patience time.Duration
	Relay    Relay
}

// A Late is the answer for a client whose wait ends while the fetch still runs.
type Late uint8

// Values of Late.
const (
	LateUnavailable Late = iota // status 503, because an unknown client may remember a miss
	LateReset                   // the client remembers every status as a miss
	LateMiss                    // status 404: the client remembers no miss, but would skip other servers or files after an error
)

// A Waiter describes how a client waits for a file. A node cannot begin its answer before it has verified the whole file. If one request
// cannot wait that long, the node redirects the client to the same path.
type Waiter struct {
	Patience time.Duration // see Wait
	Late     Late

	hold      time.Duration // of one request
	total     time.Duration // of all requests
	streams   bool          // the total does not apply while the upstream sends the file
	redirects int           // that the client follows
}

// A Caller is the part of a request that shows how its client waits.
type Caller struct {
	Agent      string // header User-Agent
	Timeout    string // header Symbol-Agent-Receive-Timeout of SymSrv, in milliseconds
	Debuginfod bool   // the request has this protocol
	Proxied    bool
	Login      bool // the request has the header Authorization
}

// WaiterOf returns how a client waits. The limits are the defaults in the sources of the clients, and for SymSrv in the documentation
// of SymProxy.
func WaiterOf(c Caller) Waiter {
	w := waiter(Patience+2*margin, LateUnavailable)
	switch {
	case strings.Contains(c.Agent, "elfutils/"):
		w = waiter(90*time.Second, LateReset)
		w.redirects = 5
	case strings.HasPrefix(c.Agent, "Microsoft-Symbol-Server/"):
		w = waiter(symSrvLimit(c), LateReset)
		w.total *= 2 // it would wait once for the plain name, and once for the cabinet
	case strings.HasPrefix(c.Agent, "Ghidra"):
		w = waiter(10*time.Second, LateMiss)
		w.total *= 2
	case strings.HasPrefix(c.Agent, "Go-http-client/"): // symkeep fetch expects an answer within a minute, and then asks again
		w.hold = ShortHold
	case c.Agent == "" && c.Debuginfod: // LLVM
		w = waiter(90*time.Second, LateMiss)
		w.streams = false
	case c.Agent == "": // dotnet-symbol and SOS
		w = waiter(4*time.Minute, LateMiss)
		w.streams, w.redirects = false, 20
		if c.Login { // they would not send the header again
			w.redirects = 0
		}
	}
	if c.Proxied && w.redirects > 0 {
		w.hold = min(w.hold, ShortHold)
	}
	return w
}

// waiter returns the Waiter for a client that gives up a request after a time.
func waiter(limit time.Duration, late Late) Waiter {
	return Waiter{Patience: limit - 2*margin, Late: late, hold: limit - margin, total: limit - margin, streams: true, redirects: 9}
}

func symSrvLimit(c Caller) time.Duration {
	if ms, err := strconv.ParseUint(c.Timeout, 10, 32); err == nil && ms > 0 {
		return min(max(time.Duration(ms)*time.Millisecond, 3*margin), GiveUp)
	}
	if strings.HasSuffix(c.Agent, "/6.13.0009.1140") { // PerfView
		return time.Minute
	}
	return 30 * time.Second
}

// Hold returns how long a request may wait if the client has been redirected a number of times.
func (w Waiter) Hold(redirected int) time.Duration {
	if left := w.left(redirected); left > 0 {
		return min(left, w.hold)
	}
	return w.hold
}

// Continues reports whether a client whose request has waited for Hold should be redirected once more.
func (w Waiter) Continues(redirected int, downloading bool) bool {
	return redirected < w.redirects && (downloading && w.streams || w.left(redirected+1) > 0)
}

func (w Waiter) left(redirected int) time.Duration {
	return w.total - time.Duration(min(redirected, w.redirects))*w.hold
}

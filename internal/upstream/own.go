package upstream

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strconv"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// This file has what is special about own upstreams: their paths, and what clusters tell each other.

// Headers in which a node sends a Relay.
const (
	HeaderHops    = "X-Symkeep-Hops"
	HeaderOwnOnly = "X-Symkeep-Own-Only"
)

// MaxHops is the value of Relay.Hops at which a cluster answers from its packages alone. So a request ends even if sites name each other.
const MaxHops = 3

// A Relay limits where a cluster may send a request. The zero value is for the request of a debugger.
type Relay struct {
	Hops    int  `json:"hops,omitempty"`     // how many clusters have passed the request on
	OwnOnly bool `json:"own_only,omitempty"` // no foreign server may be asked, such as for a name that is private at another site
}

// ParseRelay reads the values of HeaderHops and HeaderOwnOnly. Both only take options away, so they need no trust.
func ParseRelay(hops, ownOnly []byte) Relay {
	r := Relay{OwnOnly: len(ownOnly) > 0}
	if len(hops) > 0 {
		n, _ := strconv.Atoi(string(hops))
		r.Hops = min(max(n, 1), MaxHops)
	}
	return r
}

// setRelay adds the headers for the next cluster. Counting begins at the first own upstream.
func (c *Client) setRelay(h http.Header, r Relay) {
	if c.upstream.Own || r.Hops > 0 {
		h.Set(HeaderHops, strconv.Itoa(r.Hops+1))
	}
	if r.OwnOnly {
		h.Set(HeaderOwnOnly, "1")
	}
}

// OwnOnly returns a finder that asks no foreign server. It still returns their cached files.
func (f Finder) OwnOnly() Finder {
	return func(checksum string, w Wait) Result {
		w.Relay.OwnOnly = true
		return f(checksum, w)
	}
}

// ownPlaces is places for an own upstream, which has the paths of debuginfod and of SymSrv.
func (l *layout) ownPlaces(u catalog.Upstream, k symid.Key) (all []place) {
	for _, p := range []catalog.Protocol{catalog.ProtocolDebuginfod, catalog.ProtocolSymSrv} {
		for _, at := range l.places(catalog.Upstream{URL: u.URL, Protocol: p}, k) {
			at.guessed = p != u.Protocol
			all = append(all, at)
		}
	}
	return all
}

// lacksProtocol reports whether an own upstream has refused a path because it speaks only the other protocol. The debuginfod of elfutils
// says so with the status of an outage.
func lacksProtocol(resp *http.Response, p place) bool {
	if resp.StatusCode == http.StatusServiceUnavailable {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 64))
		return bytes.HasPrefix(text, []byte("webapi error"))
	}
	return p.guessed && slices.Contains([]int{http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusNotImplemented}, resp.StatusCode)
}

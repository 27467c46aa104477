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

// This file handles internal upstreams (added with --own): which paths to request, and the headers that symkeep clusters exchange.

// Headers in which a node sends a Relay.
const (
	HeaderHops    = "X-Symkeep-Hops"
	HeaderOwnOnly = "X-Symkeep-Own-Only"
)

// MaxHops is the hop count at which a cluster stops forwarding a request and only checks its own packages. This prevents loops between
// sites that use each other as upstreams.
const MaxHops = 3

// A Relay restricts where a cluster may forward a request. The zero value describes a request that came directly from a debugger.
type Relay struct {
	Hops    int  `json:"hops,omitempty"`     // how many clusters have forwarded the request
	OwnOnly bool `json:"own_only,omitempty"` // skip third-party servers, for example because the name is private at another site
}

// ParseRelay parses the values of HeaderHops and HeaderOwnOnly. They can only restrict a request, so they are safe to accept from any
// client.
func ParseRelay(hops, ownOnly []byte) Relay {
	r := Relay{OwnOnly: len(ownOnly) > 0}
	if len(hops) > 0 {
		n, _ := strconv.Atoi(string(hops))
		r.Hops = min(max(n, 1), MaxHops)
	}
	return r
}

// setRelay adds the relay headers to an outgoing request. Hop counting starts at the first internal upstream.
func (c *Client) setRelay(h http.Header, r Relay) {
	if c.upstream.Own || r.Hops > 0 {
		h.Set(HeaderHops, strconv.Itoa(r.Hops+1))
	}
	if r.OwnOnly {
		h.Set(HeaderOwnOnly, "1")
	}
}

// OwnOnly returns a finder that does not query third-party servers. It still returns files already cached from them.
func (f Finder) OwnOnly() Finder {
	return func(checksum string, w Wait) Result {
		w.Relay.OwnOnly = true
		return f(checksum, w)
	}
}

// ownPlaces returns the paths to try on an internal upstream: the debuginfod paths, then the SymSrv paths. Those that do not belong to
// the configured protocol are marked as guessed.
func (l *layout) ownPlaces(u catalog.Upstream, k symid.Key) (all []place) {
	for _, p := range []catalog.Protocol{catalog.ProtocolDebuginfod, catalog.ProtocolSymSrv} {
		for _, at := range l.places(catalog.Upstream{URL: u.URL, Protocol: p}, k) {
			at.guessed = p != u.Protocol
			all = append(all, at)
		}
	}
	return all
}

// isUnsupportedProtocol reports whether an internal upstream rejected a path because it only supports the other protocol. The elfutils
// debuginfod server uses status 503 for that, so the start of the body is read to distinguish it from an outage.
func isUnsupportedProtocol(resp *http.Response, p place) bool {
	if resp.StatusCode == http.StatusServiceUnavailable {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 64))
		return bytes.HasPrefix(text, []byte("webapi error"))
	}
	return p.guessed && slices.Contains([]int{http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusNotImplemented}, resp.StatusCode)
}

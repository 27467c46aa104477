package debugger

import (
	"net/http"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/symhttp"
)

const (
	// waitParameter counts in the query how often a node has redirected a waiting client to the same path.
	waitParameter = "symkeep-wait"
	// firstHold is how long every request may wait. Only half of the connections may wait longer, so that own files stay reachable.
	firstHold = 3 * time.Second
)

// A foreignRequest is a request that may have to wait for an upstream. internal/upstream/wait.go decides how long.
type foreignRequest struct {
	rc     *fasthttp.RequestCtx
	lookup symid.Lookup
	start  time.Time
	relay  upstream.Relay
	only   []string // names of the upstreams whose files the client may get; empty means those of the finders

	fallback     bool // a package has a stripped file
	fallbackRank int  // of that file

	waiter     upstream.Waiter // zero before identify
	redirected int
	crowded    bool // too many other requests wait
}

func (r *foreignRequest) mayRead(upstreamName string) bool {
	return len(r.only) == 0 || slices.Contains(r.only, upstreamName)
}

// identify finds out how the client waits. Most requests do not need that, because this node knows their result.
func (r *foreignRequest) identify() {
	rc := r.rc
	r.redirected = rc.QueryArgs().GetUintOrZero(waitParameter)
	has := func(name string) bool { return len(rc.Request.Header.Peek(name)) > 0 }
	r.waiter = upstream.WaiterOf(upstream.Caller{
		Agent: string(rc.UserAgent()), Timeout: string(rc.Request.Header.Peek("Symbol-Agent-Receive-Timeout")), Debuginfod: fromDebuginfod(r.lookup),
		Proxied: api.Proxied(has), Login: has("Authorization"),
	})
}

// await returns the result of a finder when it is final, when the client should get the file from the upstream, or when the request
// cannot wait any longer.
func (d *Handler) await(r *foreignRequest, find upstream.Finder) (found upstream.Result) {
	checksum := header(r.rc, "SymbolChecksum")
	if found = find(checksum, upstream.Wait{Relay: r.relay}); found.File != nil || !found.Unknown() && !found.Pending() && !found.Continues() {
		return found
	}
	r.identify()
	hold := r.waiter.Hold(r.redirected)
	settled := func(after time.Duration) bool {
		if latest := find(checksum, upstream.Wait{Until: r.start.Add(min(after, hold)), Patience: r.waiter.Patience, Relay: r.relay}); !latest.Unknown() {
			found = latest
		}
		return !found.Unknown() && !found.Pending() || after >= hold
	}
	if settled(firstHold) {
		return found
	}
	defer d.waiting.Add(-1)
	r.crowded = int(d.waiting.Add(1)) > d.server.Config().MaxConns/2
	for after := upstream.ShortHold; !r.crowded; after += upstream.ShortHold {
		if settled(after) || r.upstreamURL(found) != "" {
			break
		}
	}
	return found
}

// upstreamURL returns the address at which the client may download a file that is still arriving, or "".
func (r *foreignRequest) upstreamURL(found upstream.Result) string {
	download := found.With(upstream.Downloading)
	if download != nil && r.mayRead(download.Upstream) && download.Cabinet == r.lookup.Packed && r.lookup.Section == "" {
		return download.Redirect
	}
	return ""
}

// answerWithoutFile answers a request for which the upstreams have supplied nothing so far. It returns errMiss if 404 or the file of
// the package is the best answer.
func (r *foreignRequest) answerWithoutFile(found upstream.Result) (lookupResult, error) {
	pending, downloading := found.Unknown() || found.Pending(), found.With(upstream.Downloading) != nil
	r.explain(found)
	switch {
	case r.upstreamURL(found) != "":
		r.redirect(r.upstreamURL(found))
		return statusOf(http.StatusFound), nil
	case pending && !r.crowded && r.waiter.Continues(r.redirected, downloading):
		query := r.rc.QueryArgs()
		query.SetUint(waitParameter, r.redirected+1)
		r.redirect(sameResource(symhttp.RawPath(r.rc)) + "?" + query.String())
	case r.fallback && !downloading:
		return 0, errMiss
	case r.waiter.Late == upstream.LateReset && (pending || found.Continues()):
		symhttp.Reset(r.rc)
	case r.waiter.Late == upstream.LateUnavailable && pending:
		symhttp.Empty(r.rc, http.StatusServiceUnavailable)
	default:
		return 0, errMiss
	}
	return resultPending, nil
}

// sameResource returns a relative reference to an escaped path. It keeps the token in front of the path, and the prefix of a proxy.
func sameResource(escaped string) string {
	_, leaf := path.Split(escaped)
	return "./" + leaf
}

func (r *foreignRequest) redirect(location string) {
	symhttp.Empty(r.rc, http.StatusFound)
	r.rc.Response.Header.Set("Location", location)
}

// explain sets the headers that say why an upstream may have the file, although the client does not get it. Most reasons name hosts or
// secrets, so only readers of the API get them.
func (r *foreignRequest) explain(found upstream.Result) {
	for _, a := range found.Answers {
		reason := "upstream " + a.Upstream
		switch {
		case a.Full:
			reason = a.Reason
		case a.Outcome == upstream.Asking || a.Outcome == upstream.Downloading:
			reason += " has not sent the file yet"
		case a.Outcome == upstream.Down || a.Outcome == upstream.Failed:
			reason += " failed: run symkeep find for details"
		default:
			continue
		}
		r.rc.Response.Header.Add(upstream.HeaderReason, strconv.QuoteToASCII(reason))
		if a.Full || a.Outcome == upstream.Down {
			r.rc.Response.Header.Set(upstream.HeaderDown, a.Upstream)
		}
	}
}

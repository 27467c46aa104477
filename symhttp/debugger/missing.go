package debugger

import (
	"bytes"
	"net/http"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/symid"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// finish adds an answered lookup that came at a time to the list of missing symbols, if its file was not found or was refused. If a
// person opened the address in a browser, the request does not count, and the answer explains why the symbol is not served. A path
// that is not a key has a lookup without keys.
func (d *Handler) finish(rc *fasthttp.RequestCtx, r *resolution, at time.Time) {
	notFound := rc.Response.StatusCode() == http.StatusNotFound
	withheld := string(rc.Response.Header.Peek(api.HeaderWithheld))
	switch {
	case len(r.lookup.Keys) == 0:
		return
	case withheld != "" && withheld != api.WithheldUpstream:
		d.countRefusal(rc, r.lookup, refusalOf(rc, withheld), at)
		return
	}
	d.retractChallenge(rc, r.lookup, at)
	switch {
	case !notFound:
	case symhttp.FromBrowser(rc):
		d.server.ExplainMiss(rc)
	case r.probe || isProbe(rc):
		d.addBinaryHint(rc, r.lookup)
	case r.outOfScope || !r.missing && d.isOutOfScope(gate.ScopeOf(rc), r.lookup):
		rc.SetUserValue(outOfScopeKey{}, true)
		d.countRefusal(rc, r.lookup, api.RefusedScope, at)
	default:
		from, _ := d.proxies.Client(rc)
		d.cfg.Misses.Add(&r.symbol, from, at)
	}
}

type outOfScopeKey struct{} // user value of a request that got 404 only because of its token's scope

func isProbe(rc *fasthttp.RequestCtx) bool { return len(rc.Request.Header.Peek(api.HeaderProbe)) > 0 }

// refusalOf returns why a request got no file. withheld is a value of api.HeaderWithheld, or empty if the request was not authorized.
func refusalOf(rc *fasthttp.RequestCtx, withheld string) api.Refusal {
	switch {
	case gate.DebuggerTokenError(rc) != nil:
		return api.RefusedInvalidToken
	case withheld == api.WithheldSource:
		return api.RefusedSource
	case withheld == api.WithheldEmbedded:
		return api.RefusedEmbedded
	}
	return api.RefusedNoToken
}

// countUnauthorized counts a request that was refused before its path was parsed.
func (d *Handler) countUnauthorized(rc *fasthttp.RequestCtx) {
	if l, err := symid.ParseLookup(symhttp.RawPath(rc)); err == nil {
		d.countRefusal(rc, l, refusalOf(rc, ""), time.Now())
	}
}

func (d *Handler) countRefusal(rc *fasthttp.RequestCtx, l symid.Lookup, why api.Refusal, at time.Time) {
	if symhttp.FromBrowser(rc) || isProbe(rc) {
		return
	}
	from, _ := d.proxies.Client(rc)
	symbol := d.cfg.Refusals.Refused(l, why)
	d.cfg.Refusals.Add(&symbol, from, at)
}

var basicScheme = []byte("Basic ")

// retractChallenge takes back the refusal of a client that has now sent its token. Visual Studio, WinDbg and Python send a password
// only after a 401.
func (d *Handler) retractChallenge(rc *fasthttp.RequestCtx, l symid.Lookup, at time.Time) {
	if !gate.DebuggerHasToken(rc) || !bytes.HasPrefix(rc.Request.Header.Peek("Authorization"), basicScheme) {
		return
	}
	from, _ := d.proxies.Client(rc)
	for _, why := range []api.Refusal{api.RefusedNoToken, api.RefusedSource, api.RefusedEmbedded} {
		symbol := d.cfg.Refusals.Refused(l, why)
		d.cfg.Refusals.Retract(&symbol, from, at)
	}
}

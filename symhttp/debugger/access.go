package debugger

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// authorize checks whether a debugger may read symbols, and otherwise answers the request. secret
// comes from the path, and may be empty.
func (d *Handler) authorize(rc *fasthttp.RequestCtx, secret string) bool {
	err := d.gate.AuthorizeDebugger(rc, secret)
	d.server.AuditDebugger(rc)
	if err == nil {
		return true
	}
	d.counts.add(routeNone, resultRefused, time.Now())
	if !errors.Is(err, api.ErrRefused) {
		d.quiet.Warn("cannot complete lookup", "err", err)
		symhttp.Reset(rc)
		return false
	}
	refuse(rc)
	d.countUnauthorized(rc)
	d.cfg.Origins.allow(rc)
	return false
}

// isSource reports whether a lookup asks for a source file or a source bundle.
func isSource(l symid.Lookup) bool {
	return len(l.Keys) > 0 && catalog.SymbolKindOf(l.Keys[0]) == catalog.SymbolSource
}

// lacksTokenForSources reports whether a request may not read source code, and has sent no token.
func lacksTokenForSources(rc *fasthttp.RequestCtx) bool {
	return !gate.MayReadSources(rc) && !gate.DebuggerHasToken(rc)
}

// withhold answers a request that may not read source code. Without a token it is refused, so that the debugger can ask for one.
// With a token, it is a miss. So it is for a client without a User-Agent: dotnet-symbol sends none, and stops using a server after
// a 401. what is a value of api.HeaderWithheld.
func withhold(rc *fasthttp.RequestCtx, what string) lookupResult {
	if gate.DebuggerHasToken(rc) || len(rc.UserAgent()) == 0 {
		symhttp.Miss(rc)
	} else {
		refuse(rc)
	}
	rc.Response.Header.Set(api.HeaderWithheld, what)
	return resultRefused
}

// refuse answers a debugger without a valid token. Elfutils would remember a 401 as a miss for ten
// minutes. It does not remember a reset, or a 406, which it supports since version 0.186.
func refuse(rc *fasthttp.RequestCtx) {
	switch version, ok := elfutils(string(rc.Request.Header.UserAgent())); {
	case !ok:
		symhttp.Empty(rc, http.StatusUnauthorized)
		rc.Response.Header.Set("WWW-Authenticate", symhttp.Challenge)
		if err := gate.DebuggerTokenError(rc); err != nil {
			rc.Response.Header.Set(api.HeaderTokenError, err.Error())
		}
	case version >= 186:
		symhttp.Empty(rc, http.StatusNotAcceptable)
	default:
		symhttp.Reset(rc)
	}
}

// elfutils returns the version of elfutils in a header such as elfutils/0.188,Linux/x86_64,debian/12, in
// thousandths.
func elfutils(agent string) (version int, ok bool) {
	_, text, ok := strings.Cut(agent, "elfutils/")
	if !ok {
		return 0, false
	}
	major, minor, _ := strings.Cut(text, ".")
	minor = minor[:len(minor)-len(strings.TrimLeft(minor, "0123456789"))]
	m, _ := strconv.Atoi(major)
	n, _ := strconv.Atoi(minor)
	return 1000*m + n, true
}

// setCaching says how long a file may be cached. Only the client itself may cache a source file, or the answer to a request
// with a token, because a proxy would serve them to anybody.
func setCaching(rc *fasthttp.RequestCtx, l symid.Lookup) {
	h := &rc.Response.Header
	if gate.DebuggerHasToken(rc) || isSource(l) {
		h.Set("Cache-Control", "private, max-age=86400")
		return
	}
	h.Set("Cache-Control", "public, max-age=86400")
	if len(rc.Request.Header.Peek("X-Forwarded-For")) > 0 {
		h.Set("X-Accel-Expires", "60") // nginx asks again after that many seconds, and so notices that the file needs a token now
	}
}

// location returns the Location header for the file of a key. If the path had a secret, the location is
// relative, so that the redirected path has the secret, too.
func location(rc *fasthttp.RequestCtx, k symid.Key) string {
	path := (&url.URL{Path: "/" + k.Paths()[0]}).EscapedPath()
	if !gate.HadSecretInPath(rc) {
		return path
	}
	return strings.Repeat("../", strings.Count(symhttp.RawPath(rc), "/")-1) + path[1:]
}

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
	"symkeep/internal/symid"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// authorize checks whether a debugger may read symbols, and otherwise answers the request. secret
// comes from the path, and may be empty.
func (d *Handler) authorize(rc *fasthttp.RequestCtx, secret string) bool {
	err := d.gate.AuthorizeDebugger(rc, secret)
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
	d.cfg.Origins.allow(rc)
	return false
}

// refuse answers a debugger without a valid token. Elfutils would remember a 401 as a miss for ten
// minutes. It does not remember a reset, or a 406, which it supports since version 0.186.
func refuse(rc *fasthttp.RequestCtx) {
	switch version, ok := elfutils(string(rc.Request.Header.UserAgent())); {
	case !ok:
		symhttp.Empty(rc, http.StatusUnauthorized)
		rc.Response.Header.Set("WWW-Authenticate", symhttp.Challenge)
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

// cacheControl returns the Cache-Control header of a file. If the request needed a token, only the client
// itself may cache the file.
func cacheControl(rc *fasthttp.RequestCtx) string {
	if gate.DebuggerHasToken(rc) {
		return "private, max-age=86400"
	}
	return "public, max-age=86400"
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

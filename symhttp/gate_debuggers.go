package symhttp

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/symid"
)

// Debuggers that cannot send a header or a password send their secret in the path, as in /t/skd_.../app.pdb/ID/app.pdb.
// The server does not accept secrets for the API there, because paths appear in logs.
var (
	secretPath      = []byte("t/sk")
	errSecretInPath = unauthorized("only debuggers may send a token in the path: set SYMKEEP_TOKEN, or send the header Authorization: Bearer TOKEN")
)

// cutSecret removes the secret from the path of a request, and returns it. It must run first, because caches,
// logs and metrics use the path. It returns an empty text if there is no secret.
func cutSecret(rc *fasthttp.RequestCtx) string {
	uri := rc.Request.Header.RequestURI()
	start := 0
	if len(uri) > 0 && uri[0] != '/' { // absolute form
		if i := bytes.Index(uri, []byte("://")); i > 0 {
			start = i + len("://") + max(0, bytes.IndexByte(uri[i+len("://"):], '/'))
		}
	}
	rest := bytes.TrimLeft(uri[start:], "/")
	if !bytes.HasPrefix(rest, secretPath) {
		return ""
	}
	rest = rest[len("t/"):]
	end := bytes.IndexAny(rest, "/?#")
	if end < 0 {
		end = len(rest)
	}
	secret := string(rest[:end])
	if !access.IsSecret(secret) {
		return ""
	}
	rc.Request.SetRequestURI(string(uri[:start]) + "/" + string(bytes.TrimPrefix(rest[end:], []byte("/"))))
	rc.SetUserValue(cutKey{}, true)
	return secret
}

type (
	cutKey   struct{} // user value of a request whose path had a secret
	tokenKey struct{} // user value of a request with a valid token
)

// authorizeDebugger checks whether a debugger may read symbols, and otherwise answers the request. secret
// comes from the path, and may be empty.
func (h *public) authorizeDebugger(rc *fasthttp.RequestCtx, secret string) bool {
	err := h.gate.authorizeDebugger(rc, secret)
	if err == nil {
		return true
	}
	h.metrics.lookups.add(routeNone, resultRefused, time.Now())
	if !errors.Is(err, api.ErrRefused) {
		h.debuggers.quiet.Warn("lookup not answered", "err", err)
		reset(rc)
		return false
	}
	refuseDebugger(rc)
	h.cfg.Origins.allow(rc)
	return false
}

// authorizeDebugger returns an error that wraps api.ErrRefused if a request to read symbols is not allowed.
func (g *gate) authorizeDebugger(rc *fasthttp.RequestCtx, secret string) error {
	if strings.HasPrefix(secret, string(access.API)) {
		return errSecretInPath
	}
	t, err := g.login(rc, cmp.Or(secret, secretOf(&rc.Request.Header)))
	if err != nil {
		return err
	}
	if t != nil {
		rc.SetUserValue(tokenKey{}, t)
		return nil
	}
	a, err := g.access()
	if err == nil && a.Debuggers {
		err = api.ErrRefused
	}
	return err
}

// refuseDebugger answers a debugger without a valid token. Elfutils would remember a 401 as a miss for ten
// minutes. It does not remember a reset, or a 406, which it supports since version 0.186.
func refuseDebugger(rc *fasthttp.RequestCtx) {
	switch version, ok := elfutils(string(rc.Request.Header.UserAgent())); {
	case !ok:
		empty(rc, http.StatusUnauthorized)
		rc.Response.Header.Set("WWW-Authenticate", challenge)
	case version >= 186:
		empty(rc, http.StatusNotAcceptable)
	default:
		reset(rc)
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
	if rc.UserValue(tokenKey{}) != nil {
		return "private, max-age=86400"
	}
	return "public, max-age=86400"
}

// location returns the Location header for the file of a key. If the path had a secret, the location is
// relative, so that the redirected path has the secret, too.
func location(rc *fasthttp.RequestCtx, k symid.Key) string {
	path := (&url.URL{Path: "/" + k.Paths()[0]}).EscapedPath()
	if rc.UserValue(cutKey{}) == nil {
		return path
	}
	return strings.Repeat("../", strings.Count(rawPath(rc), "/")-1) + path[1:]
}

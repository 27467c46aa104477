package gate

import (
	"bytes"
	"cmp"
	"errors"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// Debuggers that cannot send a header or a password send their secret in the path, as in /t/skd_.../app.pdb/ID/app.pdb.
var secretPath = []byte("t/sk")

// ErrSecretInPath refuses a request for the API that has a secret in its path, because paths appear in logs.
var ErrSecretInPath = unauthorized(remedy.Say("set SYMKEEP_TOKEN, or send the header Authorization: Bearer TOKEN"),
	"only debuggers may send a token in the path")

// ErrDebuggerToken explains a refusal of AuthorizeDebugger to clients that show the text of an error.
var ErrDebuggerToken = unauthorized(remedy.Say("prefix the path with /t/TOKEN using a debugger token, or send the header Authorization: Bearer TOKEN"),
	"no valid token")

type (
	cutKey   struct{} // user value of a request whose path had a secret
	tokenKey struct{} // user value of a request with a valid token
)

// CutSecret removes the secret from the path of a request, and returns it. It must run first, because caches,
// logs and metrics use the path. It returns an empty text if there is no secret.
func CutSecret(rc *fasthttp.RequestCtx) string {
	uri := rc.Request.Header.RequestURI()
	start := 0
	if len(uri) > 0 && uri[0] != '/' { // absolute form
		if i := bytes.Index(uri, []byte("://")); i > 0 {
			start = i + len("://") + max(0, bytes.IndexByte(uri[i+len("://"):], '/'))
		}
	}
	rest := bytes.TrimLeft(uri[start:], "/")
	if !bytes.EqualFold(rest[:min(len(rest), len(secretPath))], secretPath) {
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

// HadSecretInPath reports whether CutSecret has removed a secret from the path of a request.
func HadSecretInPath(rc *fasthttp.RequestCtx) bool { return rc.UserValue(cutKey{}) != nil }

// AuthorizeDebugger returns an error that wraps api.ErrRefused if a request to read symbols is not allowed. secret is the
// result of CutSecret.
//
// An invalid token counts as none, because a debugger would lose even the open symbols without saying why. An API token that others
// could read is refused, so that its owner stops sending it.
func (g *Gate) AuthorizeDebugger(rc *fasthttp.RequestCtx, secret string) error {
	t, err := g.debuggerLogin(rc, secret)
	if errors.Is(err, api.ErrRefused) {
		rc.SetUserValue(tokenErrorKey{}, err)
	}
	if _, isInvalid := errors.AsType[invalidTokenError](err); isInvalid {
		t, err = nil, nil
	}
	if err != nil {
		return err
	}
	if t != nil {
		rc.SetUserValue(tokenKey{}, t)
		return g.limitSources(rc, t, catalog.Access.ClosesDebuggerSources)
	}
	a, err := g.withoutToken(rc)
	if err == nil && a.Debuggers {
		err = api.ErrRefused
	}
	return err
}

func (g *Gate) debuggerLogin(rc *fasthttp.RequestCtx, secretInPath string) (*catalog.Token, error) {
	if strings.HasPrefix(secretInPath, string(access.API)) {
		return nil, ErrSecretInPath
	}
	return g.login(rc, access.Canonical(cmp.Or(secretInPath, HeaderSecret(&rc.Request))), g.debuggerFailed)
}

// ClosesOnlySources reports whether debuggers get symbols without a token, but no source code.
func (g *Gate) ClosesOnlySources() bool {
	a, _ := g.catalog.Access()
	return a.ClosesSources() && !a.Debuggers
}

// DebuggerHasToken reports whether AuthorizeDebugger has found a valid token in a request.
func DebuggerHasToken(rc *fasthttp.RequestCtx) bool { return rc.UserValue(tokenKey{}) != nil }

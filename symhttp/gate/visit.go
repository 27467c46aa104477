package gate

import (
	"context"
	"net/netip"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
)

// A visit is the request of a browser for a page of the web interface. The page calls /api/v1 with the token
// of the visitor.
type visit struct {
	token   *catalog.Token // nil if the visitor has none
	session catalog.Digest // see access.Caller
	refused error          // error of the login, for example because the token is not valid
	from    netip.Addr
	private bool // nobody else can read the request on its way

	foreignHost error // the result of checkHost
	outsider    error // the result of checkOutsider
}

type visitKey struct{}

// BeginVisit logs in the person who requests a page of the web interface, and returns ctx with the result. It returns no error,
// because the page has to show it: the calls of the page fail instead.
func (g *Gate) BeginVisit(ctx context.Context, rc *fasthttp.RequestCtx) context.Context {
	v := &visit{foreignHost: g.checkHost(rc), outsider: g.checkOutsider(rc)}
	v.from, v.private = g.proxies.Client(rc)
	v.token, v.refused = g.login(rc, HeaderSecret(&rc.Request), g.secretFailed)
	v.session = sessionOf(rc)
	return context.WithValue(ctx, visitKey{}, v)
}

// JoinVisit gives a call of a page the token and the address of the visitor in ctx. It returns false if ctx does not come
// from BeginVisit.
func JoinVisit(ctx context.Context, rc *fasthttp.RequestCtx) bool {
	v, ok := ctx.Value(visitKey{}).(*visit)
	if ok {
		rc.SetUserValue(visitKey{}, v)
	}
	return ok
}

// BeforeLogin reports whether a request is the call of a page whose visitor has sent no token, or the question of `symkeep login`
// whether it needs one.
func BeforeLogin(rc *fasthttp.RequestCtx) bool {
	v := visitOf(rc)
	if v == nil {
		hasCredentials := HeaderSecret(&rc.Request) != "" || len(rc.Request.Header.PeekCanonical(authorizationHeader)) > 0 || rc.UserValue(sessionKey{}) != nil
		return string(rc.RequestURI()) == "/api/v1/whoami" && !hasCredentials
	}
	return v.token == nil && v.refused == nil && HeaderSecret(&rc.Request) == ""
}

// visitOf returns the visit to which a call from the web interface belongs, or nil if the request came from
// the network.
func visitOf(rc *fasthttp.RequestCtx) *visit {
	v, _ := rc.UserValue(visitKey{}).(*visit)
	return v
}

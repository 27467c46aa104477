package gate

import (
	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// AuthorizeScope rejects an authorized request if its token is scoped, and does not have the role that a route requires of scoped tokens.
func AuthorizeScope(rc *fasthttp.RequestCtx, need catalog.Role) error {
	t := rc.UserValue(callerKey{}).(*access.Caller).Token
	if t.Role.Includes(need) || !t.Scope().Limited() {
		return nil
	}
	return errmsg.New(api.ErrRefused, remedy.UseUnscopedToken.With(), "token %s (%s) is a scoped token, which this request does not accept", t.ID(), t.Label)
}

// ReadsAllProducts reports whether the token of an authorized request is not limited to some products.
func ReadsAllProducts(rc *fasthttp.RequestCtx) bool {
	return len(rc.UserValue(callerKey{}).(*access.Caller).Token.Scope().Products) == 0
}

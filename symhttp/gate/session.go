package gate

import (
	"errors"

	"github.com/valyala/fasthttp"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// Sessions checks the cookies of the web interface.
type Sessions interface {
	// SessionCookie returns the name of the cookie.
	SessionCookie() string
	// OpenSession returns the session in a cookie, or a catalog.ErrNotFound if it has ended. A node without a cluster returns the
	// zero value.
	OpenSession(cookie string) (access.Session, error)
}

var (
	errSessionEnded   = unauthorized(remedy.Say("log in again"), "the login has ended")
	errSessionInClear = unauthorized(remedy.Say("use https://"), "the login cookie was sent over plain HTTP, where others can read it")
)

type sessionKey struct{} // user value of a request with a login cookie: the session's ID, or the zero digest if it is not valid

// sessionSecret returns the secret of the token behind a request's cookie, or an empty text if it has no cookie.
func (g *Gate) sessionSecret(rc *fasthttp.RequestCtx) (string, error) {
	if g.sessions == nil || len(rc.Request.Header.Peek("Cookie")) == 0 { // debuggers send none
		return "", nil
	}
	cookie := rc.Request.Header.Cookie(g.sessions.SessionCookie())
	if len(cookie) == 0 {
		return "", nil
	}
	rc.SetUserValue(sessionKey{}, catalog.Digest{})
	if _, private := g.proxies.Client(rc); !private {
		return "", errSessionInClear
	}
	s, err := g.sessions.OpenSession(string(cookie))
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return "", errSessionEnded
	case err != nil:
		return "", errmsg.Errorf(catalog.ErrUnavailable, "session: %v", err)
	}
	rc.SetUserValue(sessionKey{}, s.ID)
	return s.Secret, nil
}

// sessionOf returns the ID of the session that sessionSecret has found in a request, or the zero value.
func sessionOf(rc *fasthttp.RequestCtx) catalog.Digest {
	id, _ := rc.UserValue(sessionKey{}).(catalog.Digest)
	return id
}

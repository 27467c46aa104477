package symhttp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp/conns"
	"symkeep/symhttp/gate"
)

// A refusal is an error with a status of its own, because it concerns HTTP itself.
type refusal struct {
	status int
	err    error
}

func (r *refusal) Error() string { return r.err.Error() }
func (r *refusal) Unwrap() error { return r.err }

// Refuse returns an error for a malformed request, which Fail answers with the given status. It wraps catalog.ErrInvalid.
func Refuse(status int, format string, args ...any) error {
	return &refusal{status, errmsg.Errorf(catalog.ErrInvalid, format, args...)}
}

// RefuseWith is like Refuse for an error with a remedy.
func RefuseWith(status int, r remedy.Remedy, format string, args ...any) error {
	return errmsg.Advise(Refuse(status, format, args...), r)
}

// Fail answers with an error as JSON. It is the only function that turns errors into status codes.
func (s *Server) Fail(rc *fasthttp.RequestCtx, err error) {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		err = errmsg.Errorf(catalog.ErrUnavailable, "request timed out: %v", err)
	}
	e := api.NewError(err, s.cfg.Node)
	var r *refusal
	if errors.As(err, &r) {
		e.Status = r.status
	}
	if errors.As(err, new(*gate.LoginError)) {
		e.Status = http.StatusUnauthorized
	}
	var off *upload.OffsetError
	if errors.As(err, &off) {
		rc.Response.Header.Set(api.HeaderUploadOffset, strconv.FormatInt(off.Acked, 10))
	}
	switch e.Status {
	case http.StatusUnauthorized:
		fromScript := len(rc.Request.Header.Peek(api.HeaderScript)) > 0
		if !fromScript { // the browser would hold the request while it asks for a password
			rc.Response.Header.Set("WWW-Authenticate", Challenge)
		}
	case http.StatusServiceUnavailable:
		rc.Response.Header.Set("Retry-After", "1")
	case http.StatusInternalServerError:
		s.log.Error("request failed", "route", string(rc.Path()), "err", err)
	}
	if s.cfg.IsOnlyNode != nil && s.cfg.IsOnlyNode() {
		rc.Response.Header.Set(api.HeaderOnlyNode, "true")
	}
	rc.SetUserValue(failureKey{}, e)
	s.Reply(rc, e.Status, api.ErrorBody{Error: e})
}

// Challenge asks a client for the secret of a token, as the password of any user.
const Challenge = `Basic realm="symkeep"`

// Reply answers with a JSON value and the headers of Stamp.
func (s *Server) Reply(rc *fasthttp.RequestCtx, status int, value any) {
	b, err := json.Marshal(value)
	if err != nil {
		s.log.Error("cannot encode response as JSON", "route", string(rc.Path()), "err", err)
		status, b = http.StatusInternalServerError, []byte(`{"error":{"code":"internal","message":"cannot encode the response as JSON"}}`)
	}
	s.Stamp(rc)
	rc.SetStatusCode(status)
	rc.SetContentType("application/json")
	rc.Response.Header.Set("Cache-Control", "no-store")
	rc.SetBody(append(b, '\n'))
}

// Stamp adds headers with the name of this node, its cluster, and the log index that it has applied.
func (s *Server) Stamp(rc *fasthttp.RequestCtx) {
	h := &rc.Response.Header
	h.Set(api.HeaderIndex, strconv.FormatUint(s.self.AppliedIndex(), 10))
	h.Set(api.HeaderNode, s.cfg.Node)
	if id := s.self.ClusterID(); id != "" {
		h.Set(api.HeaderCluster, string(id))
	}
}

// Miss tells a debugger that there is no such file, with an empty 404 that must not be cached. Some clients store any body as the
// file, whatever the status is.
func Miss(rc *fasthttp.RequestCtx) { Empty(rc, http.StatusNotFound) }

// Empty answers with a status and no body.
func Empty(rc *fasthttp.RequestCtx, status int) {
	rc.Response.ResetBody()
	rc.SetStatusCode(status)
	rc.Response.Header.SetCanonical(cacheControlName, noStore)
	rc.Response.Header.SetContentLength(0)
}

var cacheControlName, noStore = []byte("Cache-Control"), []byte("no-store")

// Text answers a person or a probe with plain text.
func Text(rc *fasthttp.RequestCtx, status int, body string) {
	rc.SetStatusCode(status)
	rc.SetContentType("text/plain; charset=utf-8")
	rc.Response.Header.Set("Cache-Control", "no-store")
	rc.SetBodyString(body)
	rc.Response.Header.SetContentLength(len(body))
}

// Reset ends the connection with a RST and no answer. All debuggers retry after that, which is not true for any status code.
func Reset(rc *fasthttp.RequestCtx) {
	conn := rc.Conn().(*conns.Conn)
	rc.HijackSetNoResponse(true)
	rc.Hijack(func(net.Conn) { conn.BreakOff() }) // fasthttp closes it afterwards
}

// panicked answers a request whose handler panicked. Debuggers get a reset: they
// would remember a 500.
func (s *Server) panicked(rc *fasthttp.RequestCtx, r any) {
	s.log.Error("request handler panicked", "route", string(rc.Path()), "err", fmt.Sprint(r), "stack", string(debug.Stack()))
	rc.Response.Reset()
	if s.public == nil || s.public.inGroup(RawPath(rc)) {
		rc.SetConnectionClose()
		s.Fail(rc, errmsg.New(nil, remedy.Say("see the server log for details"), "internal error"))
		return
	}
	Reset(rc)
}

// malformed answers what is not HTTP, or too much of it, without a body.
func (s *Server) malformed(rc *fasthttp.RequestCtx, err error) {
	status := http.StatusBadRequest
	var tooBig *fasthttp.ErrSmallBuffer
	var netErr net.Error
	switch {
	case errors.As(err, &tooBig):
		status = http.StatusRequestHeaderFieldsTooLarge
	case errors.As(err, &netErr) && netErr.Timeout():
		status = http.StatusRequestTimeout
	case errors.Is(err, fasthttp.ErrorInvalidURI):
		status = http.StatusNotFound // no key looks like that
	}
	rc.Response.Reset()
	Empty(rc, status)
}

// RawPath returns the path of a request without the query. It neither decodes nor cleans the path. A # belongs to the path,
// because some clients escape nothing.
func RawPath(rc *fasthttp.RequestCtx) string {
	uri := rc.Request.Header.RequestURI()
	if len(uri) == 0 || uri[0] != '/' {
		return string(rc.URI().PathOriginal()) // absolute form
	}
	path, _, _ := strings.Cut(string(uri), "?")
	return path
}

// Clip shortens a text from a request, so that a message can quote it.
func Clip(s string) string { return render.Clip(s, 80) }

package symhttp

import (
	"net/http"

	"github.com/valyala/fasthttp"

	"symkeep/symhttp/openapi"
)

// expect decides on "Expect: 100-continue" before the client sends the body. If the header is enough for an answer, the server
// sends the answer and closes the connection.
func (s *Server) expect(rc *fasthttp.RequestCtx) (status int) {
	defer func() {
		if r := recover(); r != nil {
			s.panicked(rc, r)
			status = http.StatusInternalServerError
		}
	}()
	defer s.conns.BeforeContinue(rc)()
	if s.answerEarly(rc) {
		return rc.Response.StatusCode()
	}
	return http.StatusContinue
}

// answerEarly answers a request from its header, and reports whether that was possible.
func (s *Server) answerEarly(rc *fasthttp.RequestCtx) bool {
	path := RawPath(rc)
	if !s.public.inGroup(path) {
		if rc.IsGet() || rc.IsHead() || IsPage(path) || s.public.debuggers.TakesBody(path) {
			return false // there is no body, or the handler limits it
		}
		Miss(rc)
		return true
	}
	r, args, _ := s.find(string(rc.Method()), path)
	if r == nil {
		s.serve(rc, path)
		return true
	}
	rq := &Request{RequestCtx: rc, Server: s, Args: args}
	if err := s.authorize(rq, r); err != nil {
		s.failRoute(rc, r, err)
		s.audit(rc, &r.Route, args)
		return true
	}
	answered, err := r.early(rq)
	if err != nil {
		s.failRoute(rc, r, err)
	}
	return answered || err != nil
}

// early calls Handler.Early, or does its default.
func (h Handler) early(rq *Request) (answered bool, err error) {
	if h.Early != nil {
		return h.Early(rq)
	}
	if n, limit := int64(rq.Request.Header.ContentLength()), rq.Server.cfg.JSONBytes; h.Request != openapi.Content && n > limit {
		return false, Refuse(http.StatusRequestEntityTooLarge, "the request body is too large: %d bytes, the limit is %d", n, limit)
	}
	return false, nil
}

package symhttp

import (
	"context"
	"reflect"

	"symkeep/symhttp/openapi"

	"github.com/valyala/fasthttp"
)

// A handler answers the requests of a route.
type handler struct {
	handle func(rc *fasthttp.RequestCtx, args []string)
	openapi.Call
}

// queryParam returns a parameter in the query. If T is a slice, the parameter may be repeated.
func queryParam[T any](name, about string) openapi.Param {
	return openapi.Param{Name: name, In: "query", About: about, Of: reflect.TypeFor[T]()}
}

// headerParam returns a parameter in a header.
func headerParam[T any](name, about string) openapi.Param {
	return openapi.Param{Name: name, In: "header", About: about, Of: reflect.TypeFor[T]()}
}

// required returns p as a parameter that every request must have.
func required(p openapi.Param) openapi.Param {
	p.Needed = true
	return p
}

// call returns a context for one call into the node. It contains the caller of the request and a time limit.
func (s *Server) call(rc *fasthttp.RequestCtx) (context.Context, context.CancelFunc) {
	return context.WithTimeout(withCaller(s.base, rc), callTimeout)
}

// query returns a handler that sends the result of f. f reads params from the query.
func query[T any](s *Server, f func(context.Context, *fasthttp.RequestCtx) (T, error), params ...openapi.Param) handler {
	return handler{Call: openapi.Call{Answer: reflect.TypeFor[T](), Params: params}, handle: func(rc *fasthttp.RequestCtx, _ []string) {
		ctx, cancel := s.call(rc)
		defer cancel()
		v, err := f(ctx, rc)
		s.result(rc, v, err)
	}}
}

// receiveContent returns a handler for a request whose body is not JSON. It sends the result of f, which
// reads the body.
func receiveContent[T any](s *Server, f func(rc *fasthttp.RequestCtx, args []string) (T, error), params ...openapi.Param) handler {
	return handler{Call: openapi.Call{Request: openapi.Content, Answer: reflect.TypeFor[T](), Params: params}, handle: func(rc *fasthttp.RequestCtx, args []string) {
		v, err := f(rc, args)
		s.result(rc, v, err)
	}}
}

// oneByOne makes requests wait for each other. If there are many packages, each of these requests needs a
// processor for a second.
func (a *agents) oneByOne(h handler) handler {
	handle := h.handle
	h.handle = func(rc *fasthttp.RequestCtx, args []string) {
		a.scans.Lock()
		defer a.scans.Unlock()
		handle(rc, args)
	}
	return h
}

// withOptional marks the body of a request as optional in the description of the API. Its type is R.
func withOptional[R any](h handler) handler {
	h.Request, h.Optional = reflect.TypeFor[R](), true
	return h
}

// show returns a handler that sends the result of f.
func show[T any](s *Server, f func(context.Context) (T, error)) handler {
	return query(s, func(ctx context.Context, _ *fasthttp.RequestCtx) (T, error) { return f(ctx) })
}

// change returns a handler that passes the JSON body to f, and sends the result.
func change[R, T any](s *Server, f func(context.Context, R) (T, error)) handler {
	return handler{Call: openapi.Call{Request: reflect.TypeFor[R](), Answer: reflect.TypeFor[T]()}, handle: func(rc *fasthttp.RequestCtx, args []string) {
		var r R
		if err := s.read(rc, &r); err != nil {
			s.fail(rc, err)
			return
		}
		show(s, func(ctx context.Context) (T, error) { return f(ctx, r) }).handle(rc, args)
	}}
}

// done is the JSON answer of calls without a result.
type done struct{}

// withoutResult converts f to a function with the result done.
func withoutResult[R any](f func(context.Context, R) error) func(context.Context, R) (done, error) {
	return func(ctx context.Context, r R) (done, error) { return done{}, f(ctx, r) }
}

package symhttp

import (
	"context"
	"reflect"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/symhttp/openapi"
)

// A Handler answers the requests of a route, and describes them for the OpenAPI document.
type Handler struct {
	// Handle answers a request that the server has authorized. If it returns an error, the server answers with the error.
	Handle func(*Request) error
	// Early decides on a request with "Expect: 100-continue" before the client sends the body. If it answers or returns an error,
	// the server closes the connection. If Early is nil, the server only checks the size of a JSON body.
	Early func(*Request) (answered bool, err error)
	// AuditPart returns the part of the JSON body that AuditBody logs, or nil for nothing. If it is nil, the log has the whole body.
	AuditPart func(body []byte) []byte
	openapi.Call

	drains         bool // see Draining
	filtered       bool // see Route.Filtered
	allProducts    bool // see Route.ForAllProducts
	forPushers     bool // see Route.FilteredForPushers
	forDebuggers   bool // see Route.ForDebuggers
	nonDestructive bool // see Route.NonDestructive
	metadataOnly   bool // see Route.MetadataOnly
}

// Answer returns a handler that sends the result of f as JSON. f reads params from the request.
func Answer[T any](f func(*Request) (T, error), params ...openapi.Param) Handler {
	return Handler{Call: openapi.Call{Answer: reflect.TypeFor[T](), Params: params}, Handle: func(rq *Request) error {
		v, err := f(rq)
		if err == nil {
			rq.Reply(v)
		}
		return err
	}}
}

// Query is Answer for an f that needs the context of Request.Call.
func Query[T any](f func(context.Context, *Request) (T, error), params ...openapi.Param) Handler {
	return Answer(func(rq *Request) (T, error) {
		ctx, cancel := rq.Call()
		defer cancel()
		return f(ctx, rq)
	}, params...)
}

// Show returns a handler for a request without input. It sends the result of f.
func Show[T any](f func(context.Context) (T, error)) Handler {
	return Query(func(ctx context.Context, _ *Request) (T, error) { return f(ctx) })
}

// Change returns a handler that passes the JSON body to f, and sends the result.
func Change[R, T any](f func(context.Context, R) (T, error)) Handler {
	h := Answer(func(rq *Request) (answer T, err error) {
		var r R
		if err := rq.ReadJSON(&r); err != nil {
			return answer, err
		}
		ctx, cancel := rq.Call()
		defer cancel()
		ctx = api.WithRevision(ctx, catalog.Revision(rq.Request.Header.Peek(api.HeaderRevision)))
		return f(withChange(ctx, rq), r)
	})
	h.Request = reflect.TypeFor[R]()
	return h
}

// Content is Answer for a request whose body is not JSON. f reads the body with Receive. early is Handler.Early.
func Content[T any](f func(*Request) (T, error), early func(*Request) (bool, error), params ...openapi.Param) Handler {
	h := Answer(f, params...)
	h.Request, h.Early = openapi.Content, early
	return h
}

// Done is the JSON answer of calls without a result.
type Done struct{}

// WithoutResult converts f to a function with the result Done.
func WithoutResult[R any](f func(context.Context, R) error) func(context.Context, R) (Done, error) {
	return func(ctx context.Context, r R) (Done, error) { return Done{}, f(ctx, r) }
}

// OneAtATime returns a handler whose requests wait for each other, and for the requests of all other such handlers of the server.
// It is for requests that read all packages. Their time depends on the catalog, so Request.Call does not limit it.
func OneAtATime(h Handler) Handler {
	handle := h.Handle
	h.Handle = func(rq *Request) error {
		body, err := rq.ReadBody(rq.Server.cfg.JSONBytes) // before the lock, because the client may be slow
		if err != nil {
			return err
		}
		rq.body, rq.unlimited = body, true
		rq.Server.expensive <- struct{}{}
		defer func() { <-rq.Server.expensive }()
		return handle(rq)
	}
	return h
}

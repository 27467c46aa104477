package access

import (
	"context"

	"symkeep/internal/catalog"
)

// A Caller is who sent a request, as far as this node knows.
type Caller struct {
	Token  catalog.Token // the zero value if no token came with the request
	Origin catalog.Origin

	Session catalog.Digest // Session.ID if the token came in a browser's cookie

	OwnsDataDir bool // the request came through the socket in the data directory, which never needs a token
}

type callerKey struct{}

// WithCaller returns a context that names the caller.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller that the context names; the zero value is the node itself.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

type scopeKey struct{}

// WithScope returns a context for a request that may read only within a scope.
func WithScope(ctx context.Context, s catalog.Scope) context.Context {
	if s.Equal(ScopeOf(ctx)) {
		return ctx
	}
	return context.WithValue(ctx, scopeKey{}, s)
}

// ScopeOf returns what the request of a context may read. The node itself may read everything.
func ScopeOf(ctx context.Context) catalog.Scope {
	s, _ := ctx.Value(scopeKey{}).(catalog.Scope)
	return s
}

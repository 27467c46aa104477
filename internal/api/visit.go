package api

import "context"

type unencryptedKey struct{}

// WithUnencryptedVisit marks the context of a request for a page that others could read on its way. The node accepts no login in it.
func WithUnencryptedVisit(ctx context.Context) context.Context {
	return context.WithValue(ctx, unencryptedKey{}, true)
}

// IsUnencryptedVisit reports whether ctx was marked by WithUnencryptedVisit.
func IsUnencryptedVisit(ctx context.Context) bool { return ctx.Value(unencryptedKey{}) != nil }

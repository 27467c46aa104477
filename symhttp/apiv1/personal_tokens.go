package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/symhttp"
)

// A PersonalTokenRegistry lets single sign-on users manage their own read-only tokens.
type PersonalTokenRegistry interface {
	ListPersonalTokens(ctx context.Context) (api.PersonalTokens, error)
	CreatePersonalToken(ctx context.Context, r api.PersonalTokenRequest) (api.TokenResponse, error)
	RevokePersonalToken(ctx context.Context, r api.RevokePersonalTokenRequest) (api.Token, error)
	EndSession(ctx context.Context) (api.Token, error)
}

// PersonalTokens returns the routes for the caller's own tokens.
func PersonalTokens(node PersonalTokenRegistry) symhttp.Group {
	list := forSessions(symhttp.Show(node.ListPersonalTokens))
	create := forSessions(symhttp.Strict(symhttp.Change(node.CreatePersonalToken)))
	revoke := forSessions(symhttp.Change(node.RevokePersonalToken))
	logout := forBrowsers(symhttp.Show(node.EndSession))
	return group(
		symhttp.Get("/api/v1/personal-tokens", reader, list, "list your own tokens after single sign-on").Filtered(),
		symhttp.Post("/api/v1/personal-tokens", reader, symhttp.AuditBody, create, "create a read-only token for yourself after single sign-on").Filtered(),
		symhttp.Post("/api/v1/personal-tokens/revoke", reader, symhttp.AuditBody, revoke, "revoke one of your own tokens after single sign-on").Filtered(),
		symhttp.Post("/api/v1/logout", reader, symhttp.AuditRequest, logout, "end your browser session on all nodes").Filtered(),
	)
}

// forBrowsers returns a handler that rejects a request unless it has a login cookie or comes from a single sign-on session.
func forBrowsers(h symhttp.Handler) symhttp.Handler {
	handle := h.Handle
	h.Handle = func(rq *symhttp.Request) error {
		if who := access.CallerOf(rq.Context()); who.Session.IsZero() && !who.Token.IsSession() {
			return api.ErrNoSession
		}
		return handle(rq)
	}
	return h
}

// forSessions returns a handler that rejects everything but a single sign-on session, before it reads the body.
func forSessions(h symhttp.Handler) symhttp.Handler {
	handle := h.Handle
	h.Handle = func(rq *symhttp.Request) error {
		if !access.CallerOf(rq.Context()).Token.IsSession() {
			return api.ErrNoSession
		}
		return handle(rq)
	}
	return h
}

package api

import (
	"context"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// ErrNoSession rejects a request about personal tokens from any other kind of login.
var ErrNoSession = errmsg.New(ErrRefused, remedy.Say("log in to the web interface with single sign-on, and open the Connect page"),
	"personal tokens can only be managed in a single sign-on session")

// PersonalTokens is the response to GET /api/v1/personal-tokens.
type PersonalTokens struct {
	Tokens      []Token `json:"tokens"`
	MaxLifetime int64   `json:"max_lifetime_ms"` // 0 if the caller may not create any
}

// PersonalTokenRequest is the body of POST /api/v1/personal-tokens.
type PersonalTokenRequest struct {
	Name     string `json:"name"`                  // such as laptop; the label also contains the owner's name
	Debugger bool   `json:"debugger,omitempty"`    // otherwise, it is a reader token for the API
	Lifetime int64  `json:"lifetime_ms,omitempty"` // default: the longest allowed
}

// RevokePersonalTokenRequest is the body of POST /api/v1/personal-tokens/revoke.
type RevokePersonalTokenRequest struct {
	ID string `json:"id"` // of the token
}

// PersonalTokens lists the tokens of the user who has logged in with single sign-on.
func (c *Client) PersonalTokens(ctx context.Context) (PersonalTokens, error) {
	return get[PersonalTokens](ctx, c, "/api/v1/personal-tokens")
}

// CreatePersonalToken creates a read-only token for the user who has logged in with single sign-on.
func (c *Client) CreatePersonalToken(ctx context.Context, r PersonalTokenRequest) (TokenResponse, error) {
	return post[TokenResponse](ctx, c, "/api/v1/personal-tokens", r)
}

// RevokePersonalToken revokes one of the user's own tokens, and returns it.
func (c *Client) RevokePersonalToken(ctx context.Context, r RevokePersonalTokenRequest) (Token, error) {
	return post[Token](ctx, c, "/api/v1/personal-tokens/revoke", r)
}

// EndSession revokes the single sign-on session that sends the request, and returns it.
func (c *Client) EndSession(ctx context.Context) (Token, error) {
	return post[Token](ctx, c, "/api/v1/logout", struct{}{})
}

package api

import (
	"context"
	"time"

	"symkeep/internal/catalog"
)

// This file has the settings that say which requests need a token, and the tokens.

// Values of a ClusterAccess.
const (
	AccessOpen  = "open"  // everybody may send requests
	AccessToken = "token" // requests need a token
)

// ClusterAccess answers GET /api/v1/cluster/access, and an AccessRequest.
type ClusterAccess struct {
	API       string `json:"api"`               // commands, pushes and metrics; one of the Access constants
	Debuggers string `json:"debuggers"`         // lookups of symbols; one of the Access constants
	Sources   string `json:"sources,omitempty"` // AccessToken if source files need a token, even if symbols do not
	Warning   string `json:"warning,omitempty"` // after a change that leaves the limit of a token useless

	// LocalOnly says that the API is open only to the machine of the node that answers.
	LocalOnly bool `json:"local_only,omitempty"`
}

// NewClusterAccess converts the settings to their JSON form. localOnly says that the node requires a token from other machines,
// whatever the settings are.
func NewClusterAccess(a catalog.Access, localOnly bool) ClusterAccess {
	text := map[bool]string{false: AccessOpen, true: AccessToken}
	out := ClusterAccess{API: text[a.API], Debuggers: text[a.Debuggers], LocalOnly: localOnly && !a.API}
	if a.ClosesSources() {
		out.Sources = AccessToken
	}
	return out
}

// AccessRequest is the body of POST /api/v1/cluster/access. Empty fields do not change the setting.
type AccessRequest struct {
	API       string `json:"api,omitempty"`       // for commands, pushes and metrics; one of the Access constants
	Debuggers string `json:"debuggers,omitempty"` // for symbol downloads; one of the Access constants
	Sources   string `json:"sources,omitempty"`   // for source files; one of the Access constants
}

// A Token describes a token without its secret. Only the answer to a TokenRequest has the secret.
type Token struct {
	ID       string       `json:"id"`    // identifies the token without revealing it
	Label    string       `json:"label"` // says who uses the token
	Role     catalog.Role `json:"role"`
	Products []string     `json:"products,omitempty"` // that a pusher may change, or a reader may read; none means all of them
	Debugger bool         `json:"debugger,omitempty"` // the token can only read symbols
	Creator  string       `json:"creator,omitempty"`
	Created  time.Time    `json:"created_at"`
	Expires  time.Time    `json:"expires_at,omitzero"` // missing if the token does not expire
	Used     time.Time    `json:"used_at,omitzero"`    // last use, with an error of about an hour; missing if it was never used
	Expired  bool         `json:"expired,omitempty"`   // according to the clock of the node that answers

	NoSources bool     `json:"no_sources,omitempty"` // a reader gets no source files
	PusherOf  []string `json:"pusher_of,omitempty"`  // products for which a push-only token has the full pusher role

	Owner    string `json:"owner,omitempty"`    // the single sign-on user whose session or personal token this is
	Personal bool   `json:"personal,omitempty"` // its owner has created it after single sign-on

	OwnerNames []string `json:"owner_names,omitempty"` // other addresses and names of the owner, which may be unverified
}

// NewToken converts a token of the catalog to its JSON form.
func NewToken(t catalog.Token, now time.Time) Token {
	out := Token{
		ID: t.ID(), Label: t.Label, Role: t.Role, Products: t.Products, NoSources: t.NoSources, Debugger: t.Debugger, Creator: t.Creator,
		Created: t.Created, Expires: t.Expires, Used: t.Used, Expired: t.Expired(now), PusherOf: t.PusherOf, Personal: t.Personal,
	}
	if t.Owner != nil {
		out.Owner, out.OwnerNames = t.Owner.Name, t.Owner.OtherNames
	}
	return out
}

// TokenRequest is the body of POST /api/v1/tokens.
type TokenRequest struct {
	Label    string       `json:"label"` // name of the user or job with the token; 1 to 128 bytes
	Role     catalog.Role `json:"role"`
	Products []string     `json:"products,omitempty"`    // of a pusher or reader
	Debugger bool         `json:"debugger,omitempty"`    // the role must be reader
	Lifetime int64        `json:"lifetime_ms,omitempty"` // in milliseconds; 0 means that it never expires

	NoSources bool `json:"no_sources,omitempty"` // a reader gets no source files
}

// TokenResponse answers a TokenRequest.
type TokenResponse struct {
	Secret string `json:"secret"` // the token itself, which no other response contains
	Token

	Warning string `json:"warning,omitempty"` // why the limit of the token protects nothing yet
	LimitHints
}

// LimitHints say how the limit of a new token or rule may give less or more than the operator expects.
type LimitHints struct {
	Warnings []string `json:"warnings,omitempty"` // what may not work as intended
	Notes    []string `json:"notes,omitempty"`    // what else the operator should know

	Advisories Advisories `json:"advisories,omitempty"` // the parts of warnings and notes that end with a remedy
}

// TokensResponse answers GET /api/v1/tokens. It omits expired tokens of CI jobs.
type TokensResponse struct {
	Tokens []Token `json:"tokens"`
}

// RevokeRequest is the body of POST /api/v1/tokens/revoke. Tokens has ids or labels.
type RevokeRequest struct {
	Tokens []string `json:"tokens"`          // IDs or labels
	Owner  string   `json:"owner,omitempty"` // instead of Tokens: all sessions and personal tokens of the person with this name
}

// RevokeResponse answers a RevokeRequest.
type RevokeResponse struct {
	Revoked   []Token `json:"revoked"`
	Operators int     `json:"operators"` // number of valid tokens for operators that are left
}

// Access returns which requests need a token.
func (c *Client) Access(ctx context.Context) (ClusterAccess, error) {
	return get[ClusterAccess](ctx, c, "/api/v1/cluster/access")
}

// SetAccess changes which requests need a token.
func (c *Client) SetAccess(ctx context.Context, r AccessRequest) (ClusterAccess, error) {
	return post[ClusterAccess](ctx, c, "/api/v1/cluster/access", r)
}

// CreateToken creates a token. Only the answer has the secret, so if the answer is lost, revoke the token and
// create another one.
func (c *Client) CreateToken(ctx context.Context, r TokenRequest) (TokenResponse, error) {
	return post[TokenResponse](ctx, c, "/api/v1/tokens", r)
}

// Tokens lists the tokens of the cluster.
func (c *Client) Tokens(ctx context.Context) (TokensResponse, error) {
	return get[TokensResponse](ctx, c, "/api/v1/tokens")
}

// RevokeTokens revokes tokens. If one of them does not exist, it revokes none.
func (c *Client) RevokeTokens(ctx context.Context, r RevokeRequest) (RevokeResponse, error) {
	return post[RevokeResponse](ctx, c, "/api/v1/tokens/revoke", r)
}

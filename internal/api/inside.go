package api

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"symkeep/internal/catalog"
)

// NewInsideClient returns a client for the web interface of a node. It sends requests with t, inside the
// process.
func NewInsideClient(t http.RoundTripper) *Client {
	h := &http.Client{Transport: t, CheckRedirect: stay}
	return &Client{caller: caller{base: "http://node", http: h}, fresh: h}
}

// Identity answers GET /api/v1/whoami. It describes the permissions of the client.
type Identity struct {
	Role     catalog.Role `json:"role"`
	Label    string       `json:"label,omitempty"`    // label of the token; empty if the request had no token
	Products []string     `json:"products,omitempty"` // that it may read, and that a pusher may change; none means all of them
	Expires  time.Time    `json:"expires_at,omitzero"`

	Debugger  bool     `json:"debugger,omitempty"`   // the token can only download symbols and sources
	NoSources bool     `json:"no_sources,omitempty"` // the client gets no source files from the API, except through PusherOf and AlsoReads
	PusherOf  []string `json:"pusher_of,omitempty"`  // products for which a push-only token has the full pusher role

	AlsoReads []catalog.Grant `json:"also_reads,omitempty"` // what the reader rules of a login allow in addition

	SingleSignOn bool `json:"single_sign_on,omitempty"` // the token is a browser session that can manage personal tokens
}

// Grant returns the client's permissions.
func (i Identity) Grant() catalog.Grant {
	return catalog.Grant{Role: i.Role, Products: i.Products, NoSources: i.NoSources, PusherOf: i.PusherOf}
}

// Limited reports whether the client may read only a part of the catalog.
func (i Identity) Limited() bool {
	return i.token().Scope().Limited()
}

// MayReadSources reports whether the client gets the source files of a product from the API.
func (i Identity) MayReadSources(product string) bool {
	return !i.NoSources || !i.token().ClosedScope().HidesSourcesOf(product)
}

func (i Identity) token() catalog.Token {
	return catalog.Token{Grant: i.Grant(), AlsoReads: i.AlsoReads}
}

// Identity returns the permissions of this client.
func (c *Client) Identity(ctx context.Context) (Identity, error) {
	return get[Identity](ctx, c, "/api/v1/whoami")
}

// loginPath is whoami with a line in the audit log.
const loginPath = "/api/v1/whoami?login=true"

// LogIn is Identity, but the node records a login with this client's token in its audit log.
func (c *Client) LogIn(ctx context.Context) (Identity, error) {
	return get[Identity](ctx, c, loginPath)
}

// LogInWith is LogIn for another token.
func (c *Client) LogInWith(ctx context.Context, secret string) (Identity, error) {
	var out Identity
	req, err := c.request(ctx, "GET", loginPath, nil)
	if err != nil {
		return out, err
	}
	req.Header.Set(HeaderToken, secret)
	resp, err := c.send(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	return out, json.NewDecoder(resp.Body).Decode(&out)
}

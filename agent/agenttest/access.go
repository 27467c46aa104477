package agenttest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// A door lets requests in: all of them until somebody closes it, and then those with a valid token.
type door struct {
	access api.ClusterAccess
	tokens map[string]api.Token // by secret
}

// admit refuses a request without a token if one is needed.
func (c *Cluster) admit(r *http.Request) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := &c.office.door
	secret := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	if _, ok := d.tokens[secret]; ok || d.access.API != api.AccessToken || !strings.HasPrefix(r.URL.Path, "/api/") {
		return nil
	}
	return fmt.Errorf("a token is needed: %w", api.ErrRefused)
}

func (d *door) set(r api.AccessRequest) (api.ClusterAccess, error) {
	if r.API == api.AccessToken && !slices.ContainsFunc(d.list().Tokens, func(t api.Token) bool { return t.Role == catalog.RoleOperator }) {
		return d.access, fmt.Errorf("no operator has a token: %w", catalog.ErrConflict)
	}
	if r.API != "" {
		d.access.API = r.API
	}
	if r.Debuggers != "" {
		d.access.Debuggers = r.Debuggers
	}
	return d.access, nil
}

func (d *door) list() api.TokensResponse {
	list := api.TokensResponse{Tokens: []api.Token{}}
	for _, t := range d.tokens {
		list.Tokens = append(list.Tokens, t)
	}
	slices.SortFunc(list.Tokens, func(a, b api.Token) int { return strings.Compare(a.Label, b.Label) })
	return list
}

func (d *door) create(r api.TokenRequest) (api.TokenResponse, error) {
	kind, now := access.API, time.Now()
	if r.Debugger {
		kind = access.Debugger
	}
	secret := access.NewSecret(kind)
	row := catalog.Token{Hash: access.Hash(secret), Debugger: r.Debugger, Grant: catalog.Grant{Role: r.Role, Products: r.Products}, Label: r.Label, Created: now}
	if r.Lifetime > 0 {
		row.Expires = now.Add(time.Duration(r.Lifetime) * time.Millisecond)
	}
	if err := row.Validate(); err != nil {
		return api.TokenResponse{}, err
	}
	d.tokens[secret] = api.NewToken(row, now)
	return api.TokenResponse{Secret: secret, Token: d.tokens[secret]}, nil
}

func (d *door) revoke(r api.RevokeRequest) (out api.RevokeResponse, err error) {
	for secret, t := range d.tokens {
		switch {
		case slices.Contains(r.Tokens, t.ID) || slices.Contains(r.Tokens, t.Label):
			out.Revoked = append(out.Revoked, t)
			delete(d.tokens, secret)
		case t.Role == catalog.RoleOperator:
			out.Operators++
		}
	}
	if len(out.Revoked) == 0 {
		err = fmt.Errorf("token %q: %w", r.Tokens, catalog.ErrNotFound)
	}
	return out, err
}

package api

import (
	"context"
	"time"

	"symkeep/internal/catalog"
)

// This file has the requests for CI jobs, which log in without a stored secret.

// A JobRule allows CI jobs to log in if their OIDC token has this issuer, this audience and all claims. It is
// also the body of POST /api/v1/cluster/trust, which ignores ID, Creator, Created and Warning.
type JobRule struct {
	ID       string            `json:"id,omitempty"` // derived from the conditions and permissions
	Issuer   string            `json:"issuer"`       // URL of the OpenID Connect provider
	Audience string            `json:"audience"`     // that ID tokens must have
	Claims   map[string]string `json:"claims"`       // required values by claim name, with * as a wildcard
	Role     catalog.Role      `json:"role"`
	Products []string          `json:"products,omitempty"` // that a pusher may change, or a reader may read; none means all of them
	Label    string            `json:"label,omitempty"`    // an optional name for the rule
	Creator  string            `json:"creator,omitempty"`
	Created  time.Time         `json:"created_at,omitzero"`
	Warning  string            `json:"warning,omitempty"` // reason why the rule does not work yet
	LimitHints

	NoSources bool `json:"no_sources,omitempty"` // a reader gets no source files

	// Wildcards says that * in a claim value matches any text, which is true for every new rule with a *. Clients set it in
	// such a request, so that an older node rejects the rule instead of storing one that never matches.
	Wildcards bool   `json:"wildcards,omitempty"`
	KeysURL   string `json:"jwks_url,omitempty"` // where the signing keys are; by default, they are discovered on the issuer's host

	// PersonalTokenMillis lets single sign-on users create read-only tokens, with at most this lifetime.
	PersonalTokenMillis int64 `json:"personal_tokens_ms,omitempty"`

	// Replace, in a request, removes the other rules with this label. Without it, a new rule needs an unused label, or none.
	Replace bool `json:"replace,omitempty"`
}

// NewJobRule converts a rule of the catalog to its JSON form.
func NewJobRule(id string, r catalog.JobRule) JobRule {
	return JobRule{
		ID: id, Issuer: r.Issuer, Audience: r.Audience, Claims: r.Claims, Role: r.Role, Products: r.Products, NoSources: r.NoSources,
		Label: r.Label, Creator: r.Creator, Created: r.Created.Truncate(time.Second), Wildcards: r.Wildcards, KeysURL: r.KeysURL,
		PersonalTokenMillis: r.PersonalTokenMillis,
	}
}

// JobRules answers GET /api/v1/cluster/trust.
type JobRules struct {
	Rules []JobRule `json:"rules"`
}

// RemoveJobRuleRequest is the body of POST /api/v1/cluster/trust/remove.
type RemoveJobRuleRequest struct {
	ID string `json:"id"` // ID or label of the rule
}

const exchangePath = "/api/v1/token/exchange"

// ExchangeRequest is the body of POST /api/v1/token/exchange, which needs no token of the cluster.
type ExchangeRequest struct {
	IDToken string `json:"id_token"` // OIDC token of the CI job
}

// ExchangeResponse answers an ExchangeRequest.
type ExchangeResponse struct {
	Secret  string    `json:"secret"` // a token for the cluster
	Expires time.Time `json:"expires_at"`
}

// JobRules lists the rules for CI jobs.
func (c *Client) JobRules(ctx context.Context) (JobRules, error) {
	return get[JobRules](ctx, c, "/api/v1/cluster/trust")
}

// AddJobRule adds a rule for CI jobs. If the same rule exists, only its label and its limit for personal tokens change.
func (c *Client) AddJobRule(ctx context.Context, r JobRule) (JobRule, error) {
	return post[JobRule](ctx, c, "/api/v1/cluster/trust", r)
}

// RemoveJobRule removes a rule for CI jobs, and returns it. Tokens that jobs have already got through the
// rule stay valid until they expire.
func (c *Client) RemoveJobRule(ctx context.Context, r RemoveJobRuleRequest) (JobRule, error) {
	return post[JobRule](ctx, c, "/api/v1/cluster/trust/remove", r)
}

// ExchangeToken exchanges the OIDC token of a CI job for a token of the cluster.
func (c *Client) ExchangeToken(ctx context.Context, r ExchangeRequest) (ExchangeResponse, error) {
	return post[ExchangeResponse](ctx, c, exchangePath, r)
}

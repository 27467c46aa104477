package api

import (
	"context"

	"symkeep/internal/catalog"
)

// Retention answers GET /api/v1/cluster/retention. It has the rules that decide how long packages are stored.
type Retention struct {
	Rules   []string `json:"rules"`    // in the form of catalog.ParseRetentionRules; the first rule that applies decides
	PinTags []string `json:"pin_tags"` // patterns of Git tags whose packages are never deleted

	Warnings []string `json:"warnings,omitempty"` // about rules that probably do not do what their author means
	catalog.RetentionRounds
}

// RetentionRequest is the body of POST /api/v1/cluster/retention, which replaces the settings that are not
// nil. It is also the body of POST .../retention/preview, which changes nothing.
type RetentionRequest struct {
	Rules   *[]string `json:"rules,omitempty"`
	PinTags *[]string `json:"pin_tags,omitempty"`
	Limit   int       `json:"limit,omitempty"` // for preview: number of packages to list, at most MaxRetentionPreview; 0 means 1000
}

// MaxRetentionPreview bounds the packages in one RetentionPreview.
const MaxRetentionPreview = 100_000

// A RetentionPreview has the effect that rules would have now.
type RetentionPreview struct {
	Retention
	Packages int                 `json:"packages"` // number of good packages
	Delete   int                 `json:"delete"`
	Freed    int64               `json:"freed_bytes"`  // on the disk of each node with a copy
	Shared   int64               `json:"shared_bytes"` // that stay, because other packages have the same files
	ByRule   []RetentionCount    `json:"by_rule"`
	Listed   []RetentionDecision `json:"listed"` // first the packages to delete, then those to keep; newest first
}

// A RetentionCount has the number of packages to which one rule applies.
type RetentionCount struct {
	Rule   string `json:"rule"` // empty for pinned packages, and for packages to which no rule applies
	Keep   int    `json:"keep"`
	Delete int    `json:"delete"`
}

// A RetentionDecision is the decision about one package.
type RetentionDecision struct {
	Package catalog.PackageID `json:"package"`
	Product string            `json:"product"`
	Version string            `json:"version"`
	Branch  string            `json:"branch,omitempty"`
	Delete  bool              `json:"delete"`
	Rule    string            `json:"rule,omitempty"`
	Why     string            `json:"why"`
}

// Retention returns the rules that decide how long packages are stored.
func (c *Client) Retention(ctx context.Context) (Retention, error) {
	return get[Retention](ctx, c, "/api/v1/cluster/retention")
}

// SetRetention changes the rules that decide how long packages are stored.
func (c *Client) SetRetention(ctx context.Context, r RetentionRequest) (Retention, error) {
	return post[Retention](ctx, c, "/api/v1/cluster/retention", r)
}

// PreviewRetention returns which packages rules would delete now.
func (c *Client) PreviewRetention(ctx context.Context, r RetentionRequest) (RetentionPreview, error) {
	return post[RetentionPreview](ctx, c, "/api/v1/cluster/retention/preview", r)
}

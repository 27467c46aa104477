package api

import (
	"context"
	"net/url"
	"path"

	"symkeep/internal/catalog"
)

// An AcceptRequest is POST /api/v1/releases/accept. It has patterns, or a version with gaps.
type AcceptRequest struct {
	Product  string       `json:"product"`
	Patterns []string     `json:"patterns,omitempty"` // as in ReleaseRequest.Ignore
	Version  string       `json:"version,omitempty"`
	Gaps     []ReleaseGap `json:"gaps,omitempty"` // from a check of Version
	Reason   string       `json:"reason,omitempty"`
}

// AddGaps adds the gaps that can be accepted, and returns the others.
func (q *AcceptRequest) AddGaps(gaps []ReleaseGap) (others []ReleaseGap) {
	for _, g := range gaps {
		if !g.Acceptable() {
			others = append(others, g)
			continue
		}
		short := ReleaseGap{Kind: g.Kind, Platform: g.Platform, After: g.After, Folder: g.Folder}
		for _, file := range g.Files {
			short.Files = append(short.Files, path.Base(file))
		}
		q.Gaps = append(q.Gaps, short)
	}
	return others
}

// Acceptable reports whether an acceptance can cover gaps of this kind.
func (k GapKind) Acceptable() bool {
	return k != GapLost && k != GapOtherBuild && k != GapFailed && k != GapUnfinished && k != ""
}

// Acceptable reports whether an acceptance can cover the gap.
func (g ReleaseGap) Acceptable() bool { return g.Kind.Acceptable() && len(g.Files) > 0 }

// A WithdrawRequest is POST /api/v1/releases/withdraw.
type WithdrawRequest struct {
	Product  string   `json:"product"`
	Patterns []string `json:"patterns,omitempty"` // as the acceptances have them
	Version  string   `json:"version,omitempty"`  // withdraws all gaps that were accepted in this version
}

// Acceptances answers GET /api/v1/releases/accepted. After a change, it has the stored or withdrawn acceptances.
type Acceptances struct {
	Acceptances []catalog.Acceptance `json:"acceptances"`
}

// AcceptGaps stores acceptances.
func (c *Client) AcceptGaps(ctx context.Context, q AcceptRequest) (Acceptances, error) {
	return post[Acceptances](ctx, c, "/api/v1/releases/accept", q)
}

// WithdrawAcceptances removes acceptances.
func (c *Client) WithdrawAcceptances(ctx context.Context, q WithdrawRequest) (Acceptances, error) {
	return post[Acceptances](ctx, c, "/api/v1/releases/withdraw", q)
}

// Acceptances returns the acceptances of a product.
func (c *Client) Acceptances(ctx context.Context, product string) (Acceptances, error) {
	return get[Acceptances](ctx, c, "/api/v1/releases/accepted?product="+url.QueryEscape(product))
}

package api

import (
	"context"
	"strconv"

	"symkeep/internal/audit"
)

// AuditPage answers GET /api/v1/cluster/audit. It has the newest entries of the audit logs of all nodes,
// newest first.
type AuditPage struct {
	Entries []audit.Entry     `json:"entries"`
	Unasked map[string]string `json:"unasked,omitempty"` // reason why the entries of a node are missing, by node name
}

// MaxAudit bounds one AuditPage.
const MaxAudit = 1000

// Audit returns the newest changes and refused requests, at most limit.
func (c *Client) Audit(ctx context.Context, limit int) (AuditPage, error) {
	var out AuditPage
	_, err := c.call(ctx, "GET", "/api/v1/cluster/audit?limit="+strconv.Itoa(limit), nil, &out)
	return out, err
}

// Audit returns the newest entries in the audit log of one member.
func (p *PeerClient) Audit(ctx context.Context, addr string, limit int) ([]audit.Entry, error) {
	var out []audit.Entry
	_, err := p.at(addr).call(ctx, "GET", "/peer/v1/audit?limit="+strconv.Itoa(limit), nil, &out)
	return out, err
}

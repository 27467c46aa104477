package api

import (
	"context"
	"strconv"

	"symkeep/internal/auth/audit"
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
	return get[AuditPage](ctx, c, "/api/v1/cluster/audit?limit="+strconv.Itoa(limit))
}

package api

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"symkeep/internal/auth/audit"
)

// AuditPage answers GET /api/v1/cluster/audit. It has the newest entries of the audit logs of all nodes,
// newest first.
type AuditPage struct {
	Entries []audit.Entry     `json:"entries"`
	Unasked map[string]string `json:"unasked,omitempty"` // reason why the entries of a node are missing, by node name
	Next    time.Time         `json:"next,omitzero"`     // value of before for the next page
}

// MaxAudit bounds one AuditPage.
const MaxAudit = 1000

// An AuditQuery selects a page of the audit log.
type AuditQuery struct {
	Before time.Time // zero for the first page
	Limit  int
}

// Encode returns the query string.
func (q AuditQuery) Encode() string {
	v := url.Values{"limit": {strconv.Itoa(q.Limit)}}
	if !q.Before.IsZero() {
		v.Set("before", q.Before.UTC().Format(time.RFC3339Nano))
	}
	return v.Encode()
}

// Audit returns a page of changes and refused requests.
func (c *Client) Audit(ctx context.Context, q AuditQuery) (AuditPage, error) {
	return get[AuditPage](ctx, c, "/api/v1/cluster/audit?"+q.Encode())
}

package report

import (
	"context"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster/members"
)

// auditTimeout is how long a member may take to read its audit log.
const auditTimeout = 3 * time.Second

// AuditLog returns a page of the audit logs of all members, newest first.
func (r *Reporter) AuditLog(ctx context.Context, q api.AuditQuery) (api.AuditPage, error) {
	page := api.AuditPage{Entries: []audit.Entry{}, Unasked: map[string]string{}}
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	asked := api.AuditQuery{Before: q.Before, Limit: min(q.Limit+1, api.MaxAudit)} // one more shows whether there is a next page
	isTooNew := func(e audit.Entry) bool { return !q.Before.IsZero() && !e.Time.Before(q.Before) }
	for a := range members.Ask(ctx, r.fsm.Members(), func(ctx context.Context, m catalog.Member) ([]audit.Entry, error) {
		if m.ID == r.self {
			return r.OwnAuditLog(asked)
		}
		return r.cfg.Peers.Audit(ctx, r.members.AddrOf(m), asked)
	}) {
		switch {
		case a.Err != nil:
			page.Unasked[a.Member.Name] = errmsg.Line(a.Err)
		case slices.ContainsFunc(a.Value, isTooNew):
			page.Unasked[a.Member.Name] = "its version of symkeep can only list its newest entries"
		}
		page.Entries = append(page.Entries, slices.DeleteFunc(a.Value, isTooNew)...)
	}
	slices.SortStableFunc(page.Entries, func(a, b audit.Entry) int { return b.Time.Compare(a.Time) })
	if len(page.Entries) >= asked.Limit {
		page.Entries, page.Next = firstEntries(page.Entries, q.Limit)
	}
	return page, nil
}

// firstEntries returns at most limit entries, and the time below which the others follow. Entries with the same time stay on one page,
// unless they fill it.
func firstEntries(all []audit.Entry, limit int) (first []audit.Entry, next time.Time) {
	omitted := all[min(limit, len(all)-1)].Time
	end := slices.IndexFunc(all, func(e audit.Entry) bool { return e.Time.Equal(omitted) })
	if end == 0 {
		end = limit
	}
	return all[:end], all[end-1].Time
}

// OwnAuditLog returns a page of the audit log of this node.
func (r *Reporter) OwnAuditLog(q api.AuditQuery) ([]audit.Entry, error) {
	return r.cfg.Audit.Latest(q.Before, q.Limit)
}

package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// A Checker collects problems, audit logs and the state of repair from all members.
type Checker interface {
	// CheckCluster looks for problems.
	CheckCluster(ctx context.Context) (api.CheckReport, error)
	ClearAlarms(ctx context.Context, r api.AlarmRequest) error
	// AuditLog returns a page of the entries of all members, the newest first.
	AuditLog(ctx context.Context, q api.AuditQuery) (api.AuditPage, error)
	ReplStatus(ctx context.Context) (api.ReplResponse, error)
	SetRepl(ctx context.Context, r api.ReplRequest) (api.ReplResponse, error)
}

// Checks returns the routes for checks, alarms, the audit log, repair and scrub.
func Checks(node Checker) symhttp.Group {
	h := checks{node}
	return group(
		symhttp.Get("/api/v1/cluster/check", reader, symhttp.Show(node.CheckCluster), "check the cluster for problems"),
		symhttp.Post("/api/v1/cluster/alarms/clear", operator, symhttp.AuditBody, symhttp.Change(symhttp.WithoutResult(node.ClearAlarms)), "clear alarms"),
		symhttp.Get("/api/v1/cluster/audit", operator, symhttp.Query(h.auditLog, auditParams...), "list recent changes and rejected requests from the audit log"),
		symhttp.Get("/api/v1/cluster/repl", reader, symhttp.Show(node.ReplStatus), "show the progress of repair and scrub on each node"),
		symhttp.Post("/api/v1/cluster/repl", operator, symhttp.AuditBody, symhttp.Change(node.SetRepl), "change the repair and scrub settings, or start a scrub"),
	)
}

type checks struct{ node Checker }

var auditParams = []openapi.Param{
	openapi.InQuery[string]("before", "the `next` value from the previous page"),
	openapi.InQuery[int]("limit", "1 to 1000 entries, 100 by default"),
}

func (h checks) auditLog(ctx context.Context, rq *symhttp.Request) (api.AuditPage, error) {
	q, err := rq.AuditQuery()
	if err != nil {
		return api.AuditPage{}, err
	}
	return h.node.AuditLog(ctx, q)
}

package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/symhttp"
)

// UpstreamSettings shows, changes and tests the servers that nodes ask for files that no package has.
type UpstreamSettings interface {
	ListUpstreams(ctx context.Context) (api.Upstreams, error)
	AddUpstream(ctx context.Context, r api.AddUpstreamRequest) (api.Upstreams, error)
	RemoveUpstream(ctx context.Context, r api.RemoveUpstreamRequest) (api.Upstreams, error)
	ChangePublicNames(ctx context.Context, r api.PublicNamesRequest) (api.Upstreams, error)
	TestUpstreams(ctx context.Context, r api.TestUpstreamsRequest) (api.UpstreamTests, error)
}

// Upstreams returns the routes of /api/v1/cluster/upstreams. The list is for operators, because its patterns may be the names of
// secret products. The audit log does not get the body of a new upstream, because a refused one may have a password in its URL.
func Upstreams(node UpstreamSettings) symhttp.Group {
	return group(
		symhttp.Get("/api/v1/cluster/upstreams", operator, symhttp.Show(node.ListUpstreams), "list upstream servers"),
		symhttp.Post("/api/v1/cluster/upstreams", operator, symhttp.AuditRequest, symhttp.Strict(symhttp.Change(node.AddUpstream)), "add an upstream server"),
		symhttp.Post("/api/v1/cluster/upstreams/remove", operator, symhttp.AuditBody, symhttp.Change(node.RemoveUpstream), "remove an upstream server"),
		symhttp.Post("/api/v1/cluster/upstreams/public", operator, symhttp.AuditRequest, symhttp.Strict(symhttp.Change(node.ChangePublicNames)), "change which pushed file names upstream servers may receive"),
		symhttp.Post("/api/v1/cluster/upstreams/test", operator, symhttp.AuditBody, symhttp.Change(node.TestUpstreams), "test upstream servers from every node"),
	)
}

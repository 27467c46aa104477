package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/symhttp"
)

// A PolicyStore shows and changes which findings are errors in every package.
type PolicyStore interface {
	ShowPolicy(ctx context.Context) (api.ClusterPolicy, error)
	// SetPolicy returns a catalog.ErrInvalid for a code that does not exist or must not be allowed.
	SetPolicy(ctx context.Context, r api.PolicyRequest) (api.ClusterPolicy, error)
}

// Policy returns the routes of /api/v1/cluster/policy.
func Policy(node PolicyStore) symhttp.Group {
	return group(
		symhttp.Get("/api/v1/cluster/policy", reader, symhttp.Show(node.ShowPolicy), "show the validation policy of the cluster").FilteredForPushers(),
		symhttp.Post("/api/v1/cluster/policy", operator, symhttp.AuditBody, symhttp.Change(node.SetPolicy), "change the validation policy of the cluster"),
	)
}

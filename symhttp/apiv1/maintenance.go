package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/symhttp"
)

// A Maintainer changes the leader, the layout, the feature level and the key of the cluster.
type Maintainer interface {
	// MaintainMember announces that a member will be away, or cancels the announcement.
	MaintainMember(ctx context.Context, r api.NodeRequest) error
	// TransferLeader returns when another node leads. If the request names a node, it must be that node.
	TransferLeader(ctx context.Context, r api.NodeRequest) error
	// PlanLayout changes nothing; the zero request describes the present layout.
	PlanLayout(ctx context.Context, r api.LayoutRequest) (api.LayoutPlan, error)
	// ApplyLayout changes weights and the number of replicas. An error that wraps
	// catalog.ErrConflict says that the layout has changed since the plan.
	ApplyLayout(ctx context.Context, r api.LayoutRequest) (api.LayoutPlan, error)
	FeatureStatus(ctx context.Context) (api.FeatureStatus, error)
	RaiseFeature(ctx context.Context, r api.FeatureRequest) (api.FeatureStatus, error)
	// ChangeKeys does the next step of a change of the cluster key.
	ChangeKeys(ctx context.Context, r api.KeysRequest) (api.KeysProgress, error)
}

// Maintenance returns the routes for the maintenance of members, the layout, upgrades and the cluster key.
func Maintenance(node Maintainer) symhttp.Group {
	h := maintenance{node}
	return group(
		symhttp.Post("/api/v1/cluster/maintenance", operator, symhttp.AuditBody, onMember(node.MaintainMember), "start or end a maintenance window for a node"),
		symhttp.Post("/api/v1/cluster/transfer-leader", operator, symhttp.AuditBody, symhttp.Change(symhttp.WithoutResult(node.TransferLeader)), "transfer leadership to another voter"),
		symhttp.Get("/api/v1/cluster/layout", reader, symhttp.Show(h.showLayout), "show the layout, which assigns replicas to nodes"),
		symhttp.Post("/api/v1/cluster/layout/plan", reader, symhttp.AuditRefusal, symhttp.Change(node.PlanLayout), "preview which replicas a layout change would move"),
		symhttp.Post("/api/v1/cluster/layout/apply", operator, symhttp.AuditBody, symhttp.Change(node.ApplyLayout), "change the layout"),
		symhttp.Get("/api/v1/cluster/feature", reader, symhttp.Show(node.FeatureStatus), "show the feature level in use"),
		symhttp.Post("/api/v1/cluster/feature", operator, symhttp.AuditBody, symhttp.Change(node.RaiseFeature), "raise the feature level"),
		symhttp.Post("/api/v1/cluster/keys", operator, symhttp.AuditRequest, symhttp.Change(node.ChangeKeys), "run the next step of a cluster key change"),
	)
}

type maintenance struct{ node Maintainer }

func (h maintenance) showLayout(ctx context.Context) (api.LayoutPlan, error) {
	return h.node.PlanLayout(ctx, api.LayoutRequest{})
}

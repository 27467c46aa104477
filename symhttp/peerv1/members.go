package peerv1

import (
	"context"
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// Membership changes the members, the leader, the feature level and the key of the cluster. All methods but TakeKeys return
// api.ErrNotLeader if this node does not lead.
type Membership interface {
	// MemberLeaves removes a member.
	MemberLeaves(ctx context.Context, d peerapi.Departure) error
	// HandOver makes another voter lead, any if to is empty.
	HandOver(ctx context.Context, to catalog.NodeID) error
	// RaiseLevel raises the feature level.
	RaiseLevel(ctx context.Context, level int) error
	// TakeKeys replaces the keys of this node. It returns a catalog.ErrConflict if the node has other keys than the leader expects.
	TakeKeys(ctx context.Context, r peerapi.KeysChange) error
	// StepKeys does the next step of a change of the cluster key.
	StepKeys(ctx context.Context, r api.KeysRequest) (api.KeysProgress, error)
}

// Members returns the routes that change the cluster as a whole.
func Members(node Membership) symhttp.Group {
	h := members{node}
	return group(
		route("POST", "/peer/v1/leave", symhttp.Query(h.leave), "remove a member that is leaving the cluster"),
		route("POST", "/peer/v1/transfer-leader", symhttp.Query(h.handOver), "transfer leadership"),
		route("POST", "/peer/v1/feature", symhttp.Change(symhttp.WithoutResult(h.raiseLevel)), "raise the feature level"),
		route("POST", "/peer/v1/keys", symhttp.Change(symhttp.WithoutResult(node.TakeKeys)), "replace this node's cluster key"),
		route("POST", "/peer/v1/keys/step", symhttp.Change(node.StepKeys), "run the next step of a cluster key rotation"),
	)
}

type members struct{ node Membership }

func (h members) leave(ctx context.Context, rq *symhttp.Request) (symhttp.Done, error) {
	id := rq.Query("node")
	if len(id) != nodeIDLength {
		return symhttp.Done{}, symhttp.Refuse(http.StatusBadRequest, "invalid node %q: expected a 36-character node ID", symhttp.Clip(id))
	}
	return symhttp.Done{}, h.node.MemberLeaves(ctx, peerapi.Departure{Node: catalog.NodeID(id), UnlessNeeded: rq.Query("unless") == "needed"})
}

func (h members) handOver(ctx context.Context, rq *symhttp.Request) (symhttp.Done, error) {
	to := rq.Query("to")
	if to != "" && len(to) != nodeIDLength {
		return symhttp.Done{}, symhttp.Refuse(http.StatusBadRequest, "invalid node %q: expected a 36-character node ID or an empty value", symhttp.Clip(to))
	}
	return symhttp.Done{}, h.node.HandOver(ctx, catalog.NodeID(to))
}

func (h members) raiseLevel(ctx context.Context, r api.FeatureRequest) error {
	return h.node.RaiseLevel(ctx, r.Level)
}

package node

import (
	"cmp"
	"context"
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/node/cluster"
	"symkeep/node/leader"
	"symkeep/raftfsm"
)

// ShowPolicy returns the policy for every package.
func (n *Node) ShowPolicy(context.Context) (api.ClusterPolicy, error) {
	if n.consensus() == nil {
		return api.ClusterPolicy{}, leader.ErrNoCluster
	}
	return api.NewClusterPolicy(catalog.PolicyOf(n.settings().Policy)), nil
}

// SetPolicy changes the policy for every package that is validated from now on. A
// verdict that was given stays.
func (n *Node) SetPolicy(ctx context.Context, r api.PolicyRequest) (api.ClusterPolicy, error) {
	if n.consensus() == nil {
		return api.ClusterPolicy{}, leader.ErrNoCluster
	}
	if err := n.leader.ConfirmApplied(ctx); err != nil { // what is not named stays as it is, wherever that was set
		return api.ClusterPolicy{}, fmt.Errorf("policy: %w", err)
	}
	old := catalog.PolicyOf(n.settings().Policy)
	next := old
	if r.Allow != nil {
		next.Allow = *r.Allow
	}
	if r.Deny != nil {
		next.Deny = *r.Deny
	}
	next, err := validate.ParsePolicy(next.Allow, next.Deny)
	if err := cmp.Or(err, cluster.CheckPolicy(ctx, n.leader, n.fsm, next)); err != nil {
		return api.ClusterPolicy{}, err
	}
	if _, err := n.leader.Propose(ctx, raftfsm.ChangeSettings{Policy: &next}); err != nil {
		return api.ClusterPolicy{}, err
	}
	audit.DescribeSetting(ctx, "the policy", old.String(), next.String())
	n.log.Info("policy changed", "policy", next.String())
	return n.ShowPolicy(ctx)
}

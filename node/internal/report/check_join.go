package report

import (
	"context"
	"maps"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// foreignSeeds returns the join addresses of this node that lead to another cluster, each with that cluster's ID.
func (r *Reporter) foreignSeeds(ctx context.Context) map[string]catalog.ClusterID {
	foreign := map[string]catalog.ClusterID{}
	for seed, responses := range r.cfg.Gossip.Survey(ctx, r.cfg.Gossip.Seeds()) {
		for _, response := range responses {
			if response.Cluster == "" || response.Cluster == r.cfg.ClusterID() {
				continue
			}
			where := seed
			if response.Addr != seed {
				where += " (" + response.Addr + ")"
			}
			foreign[where] = response.Cluster
		}
	}
	return foreign
}

func (in *inspection) joinAddresses(l *checklist) string {
	const advice = "correct --join; if these nodes should be one cluster, export the packages of the other cluster, and restart its nodes with empty data directories"
	for _, v := range in.views {
		foreign := in.checks[v.member.ID].ForeignSeeds
		for _, seed := range slices.Sorted(maps.Keys(foreign)) {
			l.add(api.CheckError, v.member.Name, advice, "its join address %s belongs to another cluster, %s", seed, foreign[seed])
		}
	}
	return "no node has found another cluster at its join addresses"
}

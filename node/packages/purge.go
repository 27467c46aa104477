package packages

import (
	"context"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
)

// purgeLimit returns the products for whose readers the caller's purge blocks upstream copies. An empty limit means all readers.
func (s *Service) purgeLimit(ctx context.Context) catalog.Limit {
	if s.fsm.FeatureLevel() < raftfsm.FeatureReleases {
		return nil
	}
	return cluster.LimitOf(ctx, s.fsm)
}

// upstreamWarning says who can get the files from an upstream after the caller has purged them. It is empty if the cluster has no
// upstreams other than the presets, whose files are public.
func (s *Service) upstreamWarning(ctx context.Context) string {
	isPrivate := func(u catalog.Upstream) bool { return !u.IsPreset() }
	if !slices.ContainsFunc(s.fsm.Upstreams(), isPrivate) {
		return ""
	}
	if s.fsm.FeatureLevel() < raftfsm.FeatureReaders {
		return "if an upstream has a copy of these files, readers can still get it from there"
	}
	limit := s.purgeLimit(ctx)
	if len(limit) == 0 {
		return "if an upstream has a copy of these files, that copy is permanently blocked for all readers, including other teams"
	}
	return "if an upstream has a copy of these files, your purge blocks it only for tokens scoped to " + strings.Join(limit, ", ") +
		"; other readers can still download it. To block it for everyone, ask an operator to run the purge instead"
}

package retention

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm"
)

// unpinOtherTags ends the pins of the former tag patterns after the settings have become next, and returns what it has unpinned.
func (s *Service) unpinOtherTags(ctx context.Context, next catalog.Settings) (*api.TaggedPackages, error) {
	unpinned, err := s.unpinnedBy(ctx, next)
	if err != nil {
		return nil, err
	}
	if _, err := s.cluster.Propose(ctx, raftfsm.UnpinOtherTags{PinTags: next.PinPatterns()}); err != nil {
		return nil, err
	}
	audit.Describe(ctx, "unpinned %s with other tags", render.Count(unpinned.Packages, "package"))
	return unpinned, nil
}

package node

import (
	"errors"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// TestPinsBeforeTheRaise expects that the API protects a release, and the packages of every tag, from deletion by ID.
func TestPinsBeforeTheRaise(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s, ctx := startSimulation(t, 1, raftfsm.PreviousFeature), t.Context()
		wantConflict := func(what string, err error) {
			t.Helper()
			if !errors.Is(err, catalog.ErrConflict) {
				t.Errorf("%s: %v, want a conflict", what, err)
			}
		}
		member, _ := s.pushBinaries("shop", "1.0", nil, "shop")
		proposed, _ := s.pushBinaries("shop", "1.0", map[string]string{catalog.LabelChange: "7"}, "trial")
		_, err := s.c.PinRelease(ctx, api.PinReleaseRequest{Product: "shop", Version: "1.0"})
		s.check(err)
		wantConflict("deleting a member", s.c.Delete(ctx, member, api.DeleteRequest{}))
		s.check(s.c.Delete(ctx, proposed, api.DeleteRequest{}))

		tagged, _ := s.pushBinaries("shop", "2.0", map[string]string{catalog.LabelTag: "2.0"}, "shop")
		wantConflict("deleting a tagged package", s.c.Delete(ctx, tagged, api.DeleteRequest{}))
		s.check(s.c.Unpin(ctx, tagged, api.DeleteRequest{}))
		s.check(s.c.Delete(ctx, tagged, api.DeleteRequest{}))
	})
}

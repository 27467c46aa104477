package packages_test

import (
	"crypto/sha1"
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
		_, err := s.API.PinRelease(ctx, api.PinReleaseRequest{Product: "shop", Version: "1.0"})
		s.check(err)
		wantConflict("deleting a member", s.API.Delete(ctx, member, api.DeleteRequest{}))
		s.check(s.API.Delete(ctx, proposed, api.DeleteRequest{}))

		tagged, _ := s.pushBinaries("shop", "2.0", map[string]string{catalog.LabelTag: "2.0"}, "shop")
		wantConflict("deleting a tagged package", s.API.Delete(ctx, tagged, api.DeleteRequest{}))
		s.check(s.API.Unpin(ctx, tagged, api.DeleteRequest{}))
		s.check(s.API.Delete(ctx, tagged, api.DeleteRequest{}))
	})
}

// pushTwoCheckouts pushes a tagged build, and a later one of the same program whose commit is only read from Git.
func pushTwoCheckouts(s *releaseSimulation, version string) (tagged, later catalog.PackageID) {
	push := func(commit string, labels map[string]string) catalog.PackageID {
		s.origin.Commit = commit
		binary := withBuildID("shop", s.library, sha1.Sum([]byte(version+commit)))
		return s.pushFiles("shop", version, labels, catalog.StateGood, []pushedBinary{binary})
	}
	return push("aaaaaaa", map[string]string{catalog.LabelTag: "v" + version}), push("bbbbbbb", nil)
}

func TestPinCommit(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := startSimulation(t, 1, raftfsm.MaxFeature)
		_, later := pushTwoCheckouts(s, "1.0")
		s.origin.Commit = "bbbcccc"
		s.pushBinaries("shop", "1.0", nil, "tool")
		s.pushBinaries("shop", "2.0", nil, "tool")
		pin := func(version, commit string) (api.PinCommitResponse, error) {
			return s.API.PinCommit(t.Context(), api.PinCommitRequest{Product: "shop", Version: version, Commit: commit})
		}
		for _, tt := range []struct {
			version, commit string
			want            error
		}{{"1.0", "bbb", catalog.ErrInvalid}, {"1.0", "ddd", catalog.ErrNotFound}, {"1.0", "", catalog.ErrNotFound}, {"2.0", "bbbc", catalog.ErrConflict}} {
			if _, err := pin(tt.version, tt.commit); !errors.Is(err, tt.want) {
				t.Errorf("adding %q to %s = %v, want %v", tt.commit, tt.version, err, tt.want)
			}
		}
		added, err := pin("v1.0", "BBBB")
		if counted := s.status("1.0", nil).Packages; err != nil || len(added.Packages) != 1 || len(counted) != 2 || counted[0].ID != later {
			t.Errorf("added %v, %v, and %d packages count, want the tagged one and %s", added, err, len(counted), later)
		}
	})
}

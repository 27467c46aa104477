package packages

import (
	"context"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/node/internal/cluster"
)

// sharersListed is how many other packages a plan names for each file that a purge does not erase.
const sharersListed = 10

// addPurgeLimits describes the copies that the purge of a plan leaves, and those that it erases only later.
func (s *Service) addPurgeLimits(ctx context.Context, listed int, out *api.PackagesPlan) error {
	out.Bucket = render.PurgeInBucket(s.fsm.Bucket(), s.fsm.FrozenFor(), s.fsm.Alarms())
	out.Upstreams = s.upstreamWarning(ctx)
	shared, err := s.fsm.SharedFiles(ctx, out.Packages)
	if err != nil {
		return err
	}
	out.SharedFiles = len(shared)
	purged := map[catalog.PackageID]bool{}
	for _, id := range out.Packages {
		purged[id] = true
	}
	readable := s.fsm.Within(access.ScopeOf(ctx))
	for _, f := range shared[:min(len(shared), listed)] {
		file, err := s.fsm.FileWith(f.Package, f.Digest)
		if err != nil {
			return err
		}
		others, more, err := readable.OtherPackagesWith(f.Digest, purged, sharersListed)
		if err != nil {
			return err
		}
		out.Remaining = append(out.Remaining, api.SharedFile{Path: file.Path, Packages: others, More: more})
	}
	return nil
}

// upstreamWarning says who can get the files from an upstream after the caller has purged them. It is empty if the cluster has no
// upstreams other than the presets, whose files are public.
func (s *Service) upstreamWarning(ctx context.Context) string {
	isPrivate := func(u catalog.Upstream) bool { return !u.IsPreset() }
	if !slices.ContainsFunc(s.fsm.Upstreams(), isPrivate) {
		return ""
	}
	limit := cluster.LimitOf(ctx)
	if len(limit) == 0 {
		return "if an upstream has a copy of these files, that copy is permanently blocked for all readers, including other teams"
	}
	return "if an upstream has a copy of these files, your purge blocks it only for tokens scoped to " + strings.Join(limit, ", ") +
		"; other readers can still download it. To block it for everyone, ask an operator to run the purge instead"
}

package report

import (
	"context"
	"maps"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/replication"
)

// lostBlobs counts the blobs that packages need and no running member has. Some of them may be on members that are not
// running now. Blobs that only deleted packages need are counted separately.
func (r *Reporter) lostBlobs(ctx context.Context) (replication.LostBlobs, error) {
	away := r.awayMembers()
	if fewest, any := r.fsm.MinHolders(0); !any || fewest > len(away) {
		return replication.LostBlobs{}, nil
	}
	return r.cfg.Replicator.Lost(ctx, away)
}

func (r *Reporter) awayMembers() (away []catalog.NodeID) {
	for _, m := range r.members.All() {
		if !r.members.Alive(m.ID) {
			away = append(away, m.ID)
		}
	}
	return away
}

// CountCopies counts the copies on running members. It reads all blobs of the catalog, so ClusterStatus does not do it.
func (r *Reporter) CountCopies(ctx context.Context) (api.RunningCopies, error) {
	away := r.awayMembers()
	out := api.RunningCopies{Away: len(away), Wanted: r.cfg.Membership.CopiesWithout()}
	blobs, err := r.cfg.Replicator.Reachable(ctx, away)
	if err != nil || len(blobs) == 0 {
		return out, err
	}
	out.Fewest = slices.Min(slices.Collect(maps.Keys(blobs)))
	for copies := range out.Wanted {
		out.Under += blobs[copies]
	}
	return out, nil
}

// CopiesComplete reports whether this node has all copies that it should have, and no blob that packages need is lost.
func (r *Reporter) CopiesComplete(ctx context.Context) bool {
	if st, err := r.cfg.Replicator.Status(); err != nil || !st.Synced || st.Missing > 0 {
		return false
	}
	lost, err := r.lostBlobs(ctx)
	if err != nil {
		return false
	}
	fewest, ok := r.fsm.MinHolders(lost.Deleted) // a lost blob is not counted as a missing copy
	return !ok || fewest > 0
}

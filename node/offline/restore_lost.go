package offline

import (
	"cmp"
	"context"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/raftfsm"
)

// reportLostPackages adds to the result the packages that are only in the newer backups that the restore had to skip. It also lists
// the skipped backups whose packages cannot all be identified.
func (r *restore) reportLostPackages(ctx context.Context, fsm *raftfsm.FSM) error {
	seen := map[catalog.PackageID]bool{}
	for _, key := range r.skippedKeys {
		if key == r.result.Object { // another cluster has overwritten the original
			r.result.UnknownContents = append(r.result.UnknownContents, key)
			continue
		}
		r.report("looking for lost packages in %s", key)
		packages, complete := savedcatalog.Salvage(ctx, r.bucket, key, r.tmp(), fsm)
		for _, p := range packages {
			if !seen[p.ID] && savedcatalog.IsAccepted(p) { // the newest backup decides, because it may record a failure or a purge
				r.result.LostPackages = append(r.result.LostPackages, catalog.PackageName{ID: p.ID, Product: p.Product, Version: p.Version})
			}
			seen[p.ID] = true
		}
		if !complete {
			r.result.UnknownContents = append(r.result.UnknownContents, key)
		}
		inChain := key <= r.history.newest.Key
		if complete && inChain { // it includes the packages of all older backups
			break
		}
	}
	slices.SortFunc(r.result.LostPackages, func(a, b catalog.PackageName) int { return cmp.Compare(a.ID, b.ID) })
	return ctx.Err()
}

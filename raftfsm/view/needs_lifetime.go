package view

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// ExtendLifetimes raises the remaining lifetimes of packages, so that every needed file lasts as long as the package that needs it.
// Packages that are not in lifetimes are kept forever. It traces all packages in lifetimes, and does not use the Needs argument.
func (views Views) ExtendLifetimes(ctx context.Context, _ *Needs, lifetimes map[catalog.PackageID]time.Duration) error {
	n, err := views.Trace(ctx, slices.Sorted(maps.Keys(lifetimes)), TraceCandidates)
	if err == nil {
		n.Extend(lifetimes)
	}
	return err
}

// Extend is like Views.ExtendLifetimes, but raises only the lifetimes of the doomed packages. Failed and deleted packages extend
// none.
func (n *Needs) Extend(lifetimes map[catalog.PackageID]time.Duration) {
	lifetime := func(p *tracedPackage) time.Duration {
		if p.hidden {
			return math.MinInt64
		}
		if left, expires := lifetimes[p.id]; expires {
			return left
		}
		return math.MaxInt64
	}
	byLifetime := func(a, b *tracedPackage) int { return cmp.Compare(lifetime(a), lifetime(b)) }

	// The longest-lived packages come first, so the first visit of a risk settles it.
	covered := map[*risk]bool{}
	ownLifetimes := map[*tracedPackage]time.Duration{}
	for _, p := range n.packages {
		ownLifetimes[p] = lifetime(p)
	}
	for _, root := range slices.Backward(slices.SortedStableFunc(slices.Values(n.packages), byLifetime)) {
		for queue := []visit{{tracedPackage: root}}; len(queue) > 0; queue = queue[1:] {
			for _, r := range queue[0].directNeeds() {
				if covered[r.risk] {
					continue
				}
				covered[r.risk] = true
				provider := slices.MaxFunc(r.providers, byLifetime)
				if lifetime(provider) < ownLifetimes[root] {
					lifetimes[provider.id] = ownLifetimes[root]
					queue = append(queue, queue[0].next(provider))
				}
			}
		}
	}
}

package view

import (
	"cmp"
	"math"
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// ExtendLifetimes raises the remaining lifetimes of doomed packages, so that every needed file lasts as long as the package that
// needs it. lifetimes must contain every doomed package. All others live for math.MaxInt64.
func (n *Needs) ExtendLifetimes(lifetimes map[catalog.PackageID]time.Duration) {
	lifetime := func(p *goodPackage) time.Duration {
		if !p.doomed {
			return math.MaxInt64
		}
		return lifetimes[p.id]
	}
	byLifetime := func(a, b *goodPackage) int { return cmp.Compare(lifetime(a), lifetime(b)) }

	// The longest-lived packages come first, so the first visit of a risk settles it.
	covered := map[*risk]bool{}
	for _, root := range slices.Backward(slices.SortedStableFunc(slices.Values(n.packages), byLifetime)) {
		for queue := []*goodPackage{root}; len(queue) > 0; queue = queue[1:] {
			for _, r := range queue[0].allNeeds() {
				if covered[r] {
					continue
				}
				covered[r] = true
				provider := slices.MaxFunc(r.providers, byLifetime)
				if lifetime(provider) < lifetime(root) {
					lifetimes[provider.id] = lifetime(root)
					queue = append(queue, provider)
				}
			}
		}
	}
}

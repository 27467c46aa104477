package view

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// ExtendLifetimes raises the remaining lifetimes of packages, so that every needed file lasts as long as the package that needs it.
// Packages that are not in lifetimes are kept forever. It reuses the files that n has already read, so n must not be used afterward.
func (views Views) ExtendLifetimes(ctx context.Context, n *Needs, lifetimes map[catalog.PackageID]time.Duration) (err error) {
	expires := func(id catalog.PackageID) bool {
		_, ok := lifetimes[id]
		return ok
	}
	if len(n.wants) == 0 { // no package was doomed, so n has not read any files
		n, err = views.Needs(ctx, expires)
	} else {
		n.resetRisks(expires)
		err = n.findRisks(ctx, views)
	}
	if err != nil {
		return err
	}
	n.extendLifetimes(lifetimes)
	return nil
}

// resetRisks undoes findRisks, so that it can run again with different doomed packages.
func (n *Needs) resetRisks(doomed func(catalog.PackageID) bool) {
	n.doomed = doomed
	n.atRisk = nil
	isRecordedDependency := func(w want) bool { return w.pkg.id == "" }
	n.wants = slices.DeleteFunc(n.wants, isRecordedDependency)
	for _, p := range n.packages {
		p.doomed = doomed(p.id)
		p.needs, p.dependencies, p.provides = nil, nil, nil
	}
}

// extendLifetimes raises the lifetime of one provider of each needed file to that of the package that needs it. lifetimes must
// contain every doomed package.
func (n *Needs) extendLifetimes(lifetimes map[catalog.PackageID]time.Duration) {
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

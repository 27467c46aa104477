package view

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/pins"
)

// KeptChecks says which records the packages of one version keep. There are two rules:
//   - A build keeps the records of the checks that it supplied files for.
//   - A pinned package also inherits the records of all checks before its pin, except those of pull requests. Teams often check a build
//     and then tag a later commit, and nothing tells which of the checked libraries they ship.
type KeptChecks struct {
	Packages []catalog.Package // in any state, oldest first; empty if there are no checks
	Checks   []catalog.ReleaseCheck

	policy         pins.Policy
	release        catalog.PinnedRelease
	byBuild        map[string][]string
	ofPullRequests map[string]bool // by the ID of the check
	inherited      map[uint64][]string
}

// KeptChecks reads the checks of a version. key is a catalog.VersionKey.
func (ps *Pins) KeptChecks(product, key string) (*KeptChecks, error) {
	checks, err := ps.views.Checks(product, key)
	if err != nil {
		return nil, err
	}
	k := &KeptChecks{Checks: checks, policy: ps.policy,
		byBuild: map[string][]string{}, ofPullRequests: map[string]bool{}, inherited: map[uint64][]string{}}
	if len(checks) == 0 {
		return k, nil
	}
	if k.Packages, err = ps.views.PackagesOfVersion(product, key); err != nil {
		return nil, err
	}
	if k.release, err = ps.releaseOf(pins.Version{Product: product, Key: key}); err != nil {
		return nil, err
	}
	k.index()
	return k, nil
}

func (k *KeptChecks) index() {
	isProposed := map[string]bool{} // by build: all its packages are from pull requests
	for _, p := range k.Packages {
		earlier, known := isProposed[p.Build()]
		isProposed[p.Build()] = p.IsPullRequest() && (earlier || !known)
	}
	for _, c := range k.Checks {
		id := c.ID()
		hasRegularBuild := slices.ContainsFunc(c.Builds, func(build string) bool { return !isProposed[build] })
		mayBeInheritedAlready := k.policy.PredatesDefaults(c.Index) // older versions made no exception for pull requests
		k.ofPullRequests[id] = !hasRegularBuild && !mayBeInheritedAlready
		if c.Detached || c.OwnBinariesOf() != "" {
			continue
		}
		for _, build := range c.Builds {
			k.byBuild[build] = append(k.byBuild[build], id)
		}
	}
}

// Own returns the IDs of the checks of a package's build.
func (k *KeptChecks) Own(p catalog.Package) []string { return k.byBuild[p.Build()] }

// IsOfPullRequest reports whether no pin inherits a check.
func (k *KeptChecks) IsOfPullRequest(check string) bool { return k.ofPullRequests[check] }

func (k *KeptChecks) pinIndex(p catalog.Package) uint64 { return k.policy.PinIndex(p, k.release) }

// before returns the IDs of the checks that a pin inherits, which may include those of the pinned build.
func (k *KeptChecks) before(pinIndex uint64) []string {
	ids, known := k.inherited[pinIndex]
	if known {
		return ids
	}
	for _, c := range k.Checks {
		if id := c.ID(); c.Index < pinIndex && !k.ofPullRequests[id] {
			ids = append(ids, id)
		}
	}
	k.inherited[pinIndex] = ids
	return ids
}

// KeptBy returns the IDs of the checks that some packages keep: those of their builds, and those that they only inherit.
func (k *KeptChecks) KeptBy(isSelected func(catalog.Package) bool) (own, inherited []string) {
	builds, isOwn := map[string]bool{}, map[string]bool{}
	var latestPin uint64
	for _, p := range k.Packages {
		if isSelected(p) {
			builds[p.Build()] = true
			latestPin = max(latestPin, k.pinIndex(p))
		}
	}
	for build := range builds {
		for _, id := range k.byBuild[build] {
			own, isOwn[id] = append(own, id), true
		}
	}
	return own, slices.DeleteFunc(slices.Clone(k.before(latestPin)), func(id string) bool { return isOwn[id] })
}

// IsPinned reports whether a package inherits checks.
func (k *KeptChecks) IsPinned(p catalog.Package) bool { return k.pinIndex(p) > 0 }

// IsRelease reports whether the version is a pinned release. It is false if there are no checks.
func (k *KeptChecks) IsRelease() bool { return k.release.IsPinned() }

package catalog

import (
	"slices"
	"strings"
)

// LargeRelease is the number of packages above which a release probably has a version number that never changes.
const LargeRelease = 50

// A PinnedRelease is a version that a Git tag or a user has pinned. It decides which packages of that version it includes. The
// zero value is a version that is not pinned.
//
// The state machine depends on these results, so changing them requires a new feature level.
type PinnedRelease struct {
	Reason  string         `json:"reason"` // such as "pinned by its tag v1.0"
	Commits []PinnedCommit `json:"commits"`

	// OnlyPullRequests means that the release consists of pull request builds, so others may join it.
	OnlyPullRequests bool `json:"-"`
}

// A PinnedCommit says what a pinned package was built from. Fields are empty if the push did not say.
type PinnedCommit struct {
	Repo        string `json:"repo,omitempty"` // LabelRepo
	URL         string `json:"url,omitempty"`  // Origin.Repository
	Commit      string `json:"commit,omitempty"`
	PullRequest bool   `json:"pull_request,omitempty"`
}

// An Exclusion is the reason why a package is not part of a pinned release.
type Exclusion int

// Values of Exclusion.
const (
	NotExcluded Exclusion = iota
	ExcludedNoRelease
	ExcludedRemoved // unpinned, deleted or expired
	ExcludedPullRequest
	ExcludedOtherCommit
)

// IsPullRequest reports whether the package was built for a pull request.
func (p Package) IsPullRequest() bool { return p.Labels[LabelChange] != "" }

// IsReleaseVersion reports whether a version can be a release. Builds without a version have nothing in common.
func IsReleaseVersion(version string) bool { return strings.TrimSpace(version) != "" }

// Live reports whether a package is being pushed, or has been pushed and not deleted.
func (s State) Live() bool { return s == StateOpen || s == StateCommitted || s.Decided() }

// IsPinned reports whether the version is pinned.
func (r PinnedRelease) IsPinned() bool { return r.Reason != "" }

// Equal reports whether two releases include the same packages.
func (r PinnedRelease) Equal(o PinnedRelease) bool {
	return r.IsPinned() == o.IsPinned() && r.OnlyPullRequests == o.OnlyPullRequests && slices.Equal(r.Commits, o.Commits)
}

// AddCommitOf makes a package's commit one of the pinned commits. A pull request's commit counts only until a regular build is pinned.
func (r *PinnedRelease) AddCommitOf(p Package) {
	c := commitOf(p)
	if !c.PullRequest && r.PinsOnlyPullRequests() {
		r.Commits = nil
	}
	counts := !c.PullRequest || r.PinsOnlyPullRequests()
	if counts && !slices.Contains(r.Commits, c) {
		r.Commits = append(r.Commits, c)
	}
}

// PinsOnlyPullRequests reports whether all pinned commits are from pull requests.
func (r PinnedRelease) PinsOnlyPullRequests() bool {
	return len(r.Commits) == 0 || r.Commits[0].PullRequest
}

// Includes reports whether a package of the version is part of the release.
func (r PinnedRelease) Includes(p Package) bool { return r.ExclusionOf(p) == NotExcluded }

// ExclusionOf returns why a package of the version is not part of the release.
func (r PinnedRelease) ExclusionOf(p Package) Exclusion {
	exists := p.State.Live() || (p.State == StateTrashed && p.StaysInRelease)
	switch {
	case !r.IsPinned():
		return ExcludedNoRelease
	case p.Unpinned || !exists:
		return ExcludedRemoved
	case p.IsPullRequest() && !r.OnlyPullRequests:
		return ExcludedPullRequest
	case r.contradicts(commitOf(p)):
		return ExcludedOtherCommit
	}
	return NotExcluded
}

// contradicts reports whether commits of c's repository are pinned, and c is none of them.
func (r PinnedRelease) contradicts(c PinnedCommit) bool {
	differs := false
	for _, pinned := range r.Commits {
		if pinned.Commit == "" || !pinned.sameRepository(c) {
			continue
		}
		if strings.HasPrefix(pinned.Commit, c.Commit) || strings.HasPrefix(c.Commit, pinned.Commit) {
			return false // either hash may be abbreviated, and an unknown commit contradicts none
		}
		differs = true
	}
	return differs
}

func commitOf(p Package) PinnedCommit {
	fold := func(text string) string { return strings.ToLower(strings.TrimSpace(text)) }
	c := PinnedCommit{Repo: fold(p.Labels[LabelRepo]), Commit: fold(p.Labels[LabelCommit]), PullRequest: p.IsPullRequest()}
	if p.Origin != nil {
		c.URL = fold(p.Origin.Repository)
	}
	return c
}

// sameRepository compares the names if both pushes have one, and otherwise the addresses. Two pushes that name no repository
// are assumed to share one.
func (c PinnedCommit) sameRepository(o PinnedCommit) bool {
	switch {
	case c.Repo != "" && o.Repo != "":
		return c.Repo == o.Repo
	case c.URL != "" && o.URL != "":
		return c.URL == o.URL
	}
	return c.Repo == o.Repo
}

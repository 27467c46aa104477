package releases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/view"
)

// Many teams keep a version number after its release, so later builds push and check under the same name. This file keeps those builds
// from changing the release.

// isOwnBuild is false for a member that may be from another commit. The release includes such a package only to keep its files.
func (v *version) isOwnBuild(c *content) bool {
	return !v.release.IsPinned() || v.release.IsOwnBuild(c.Package)
}

// mayReplace reports whether a later member can count as a rerun of an earlier one.
func (v *version) mayReplace(later, earlier *content) bool {
	return v.isOwnBuild(later) || !v.isOwnBuild(earlier)
}

// keepOwnBuilds undoes the replacement of the release's own builds by members that may be from another commit.
func (r *release) keepOwnBuilds() {
	own := slices.DeleteFunc(slices.Clone(r.good), func(c *content) bool { return !r.version.isOwnBuild(c) })
	if len(own) == len(r.good) {
		return
	}
	current := map[*part]bool{}
	for _, g := range join(own) {
		current[g.main] = !g.replaced
	}
	for _, g := range r.builds {
		g.replaced = g.replaced && !current[g.main]
	}
}

// detectOtherBuild finds out whether the shipped files are those of a build that the release leaves out. If so, it changes the selected
// version to what it would be without a pin.
func (s *Service) detectOtherBuild(ctx context.Context, v *version, q api.ReleaseRequest) error {
	if len(q.Shipped) == 0 || !v.release.IsPinned() || len(v.all) == len(v.pushes) || v.release.HasCommit(q.Commit) {
		return nil
	}
	done, err := s.acquireCheckSlot(ctx)
	if err != nil {
		return err
	}
	defer done()
	r, err := s.load(ctx, *v)
	if errors.Is(err, errTooLarge) { // the check reports that
		return nil
	}
	if err != nil {
		return err
	}
	c := checker{fsm: s.fsm.Within(access.ScopeOf(ctx)), release: r}
	members := newBuildIndex(join(r.all))
	for _, g := range newContent(catalog.Package{Version: q.Version}, q.Shipped).programs() {
		if g.main.id == "" || members.find(g.main) != nil {
			continue
		}
		if other := c.rivalBuildOf(g); other != nil {
			v.setPushes(v.all)
			v.otherBuild = other
			break
		}
	}
	return c.err
}

// rivalBuildOf returns the package that a shipped binary comes from, if the release leaves that package out and has its own build at the
// same path and platform. Otherwise it returns nil.
func (c *checker) rivalBuildOf(g *program) *content {
	for _, key := range append([]symid.Key{g.main.key}, g.main.wants...) {
		if key.Valid() != nil {
			continue
		}
		candidates, err := c.fsm.LookupAll(key.Index(), view.MaxCandidates)
		c.err = cmp.Or(c.err, err)
		for _, candidate := range candidates {
			if !c.version.leavesOut(candidate.Package) {
				continue
			}
			if p := c.partOf(candidate); p != nil && p.sameBuild(g.main) && c.hasOwnBuildOf(p) {
				return p.from
			}
		}
	}
	return nil
}

func (r *release) hasOwnBuildOf(other *part) bool {
	samePlace := func(p part) bool {
		return p.path == other.path && (p.arch == "" || (p.kind == other.kind && p.arch == other.arch))
	}
	return slices.ContainsFunc(r.all, func(c *content) bool { return c.sameVariant(other.from) && slices.ContainsFunc(c.parts, samePlace) })
}

// noteOtherBuild says that a check is about another build than the release. other may be nil.
func (r *report) noteOtherBuild(other *content) {
	if other == nil {
		return
	}
	r.OtherBuild = other.ID
	r.addNote(gap{kind: api.GapOtherBuild, pkg: other.ID, text: fmt.Sprintf("The shipped files are from %s, which is not part of the pinned release. "+
		"This result is about that build, and no dependencies are recorded.", describeBuild(other))}, "")
}

func describeBuild(c *content) string {
	switch {
	case c.IsPullRequest():
		return "pull request " + c.Labels[catalog.LabelChange]
	case c.Commit() != "":
		return fmt.Sprintf("commit %.10s", c.Commit())
	}
	return "package " + string(c.ID)
}

package retention

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// maxVersionTags bounds api.UnpinnedVersion.Tags.
const maxVersionTags = 5

// unpinOtherTags ends the pins of the former tag patterns after the settings have become next, and returns what it has unpinned.
func (s *Service) unpinOtherTags(ctx context.Context, next catalog.Settings) (*api.TaggedPackages, error) {
	unpinned, err := s.unpinnedBy(ctx, next)
	if err != nil {
		return nil, err
	}
	if _, err := s.cluster.Propose(ctx, raftfsm.UnpinOtherTags{PinTags: next.PinPatterns(), ExcludedTags: next.ExcludedTags}); err != nil {
		return nil, err
	}
	audit.Describe(ctx, "unpinned %s with other tags", render.Count(unpinned.Packages, "package"))
	return unpinned, nil
}

// unpinnedBy returns the packages that are pinned now, and would not be with other settings.
func (s *Service) unpinnedBy(ctx context.Context, next catalog.Settings) (*api.TaggedPackages, error) {
	type version struct{ product, key string }
	count, positions := newTagCount(), map[version]int{}
	current := s.fsm.Settings()
	before, after := s.fsm.Pins(current), s.fsm.Pins(next)
	for p, err := range s.fsm.EachPackage(ctx, view.PackageFilter{}, "") {
		if err != nil {
			return nil, err
		}
		oldPin, oldErr := before.Of(p)
		newPin, newErr := after.Of(p)
		if err := errors.Join(oldErr, newErr); err != nil {
			return nil, err
		}
		if oldPin == "" || newPin != "" {
			continue
		}
		tags := slices.DeleteFunc(slices.Collect(p.Tags()), func(tag string) bool { return !current.IsPinnedBy(p, tag) })
		count.add(p.Bytes, tags...)
		key := version{p.Product, catalog.VersionKey(p.Product, p.Version)}
		if _, isListed := positions[key]; !isListed {
			positions[key] = len(count.Versions)
			count.Versions = append(count.Versions, api.UnpinnedVersion{Product: p.Product, Version: p.Version, Tags: []string{}})
		}
		addToVersion(&count.Versions[positions[key]], p, tags)
	}
	return &count.TaggedPackages, nil
}

// addToVersion adds a package with the tags that pin it.
func addToVersion(v *api.UnpinnedVersion, p catalog.Package, tags []string) {
	v.Packages++
	if p.Labels[catalog.LabelTag] != "" && !p.TagsComplete {
		v.MayHaveOtherTag = true
	}
	for _, tag := range tags {
		if len(v.Tags) < maxVersionTags && !slices.Contains(v.Tags, tag) {
			v.Tags = append(v.Tags, tag)
		}
	}
}

// A tagCount adds up packages. Add the newest first.
type tagCount struct {
	api.TaggedPackages
	seen map[string]bool
}

func newTagCount() *tagCount {
	return &tagCount{TaggedPackages: api.TaggedPackages{Tags: []string{}}, seen: map[string]bool{"": true}}
}

func (c *tagCount) add(bytes int64, tags ...string) {
	c.Packages++
	c.Bytes += bytes
	for _, tag := range tags {
		switch {
		case c.seen[tag]:
		case len(c.Tags) < api.MaxListedTags:
			c.Tags = append(c.Tags, tag)
		default:
			c.MoreTags++
		}
		c.seen[tag] = true
	}
}

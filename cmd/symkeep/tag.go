package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"symkeep/cmd/symkeep/internal/ci"
	"symkeep/internal/api"
	"symkeep/internal/api/pushinfo"
	"symkeep/internal/catalog"
)

// addGitTag labels a push with the Git tag of HEAD, unless a flag or the CI system has already set that label. It deliberately
// adds no label for the branch or commit, because existing retention rules would start to match them.
func addGitTag(ctx context.Context, labels map[string]string, push pushinfo.Push, lookup func(string) (string, bool)) {
	_, hasTag := labels[catalog.LabelTag]
	isPullRequest := labels[catalog.LabelChange] != "" || ci.IsPullRequest(getenv(lookup))
	product := strings.TrimSpace(push.Product)
	if hasTag || isPullRequest || product == catalog.SystemProduct {
		return
	}
	tags := ci.HeadTags(ctx)
	if len(tags) == 0 {
		return
	}
	if len(tags) > 1 {
		tags = preferPinningTags(ctx, tags, push.Servers)
	}
	version := catalog.VersionKey(product, strings.TrimSpace(push.Version))
	matching := slices.IndexFunc(tags, func(tag string) bool { return catalog.VersionKey(product, tag) == version })
	tag := tags[0]
	if matching >= 0 {
		tag = tags[matching]
	}
	addJobLabels(labels, ci.Job{Tag: tag})
}

// addGitCommit reports the commit of HEAD for a push without a commit label. It is not a label, so it only keeps later builds out of a
// pinned release.
func addGitCommit(ctx context.Context, client *api.ClientInfo, product string, labels map[string]string) {
	if _, hasCommit := labels[catalog.LabelCommit]; !hasCommit && strings.TrimSpace(product) != catalog.SystemProduct {
		client.Commit, client.Repository = ci.Head(ctx)
	}
}

// preferPinningTags returns the tags that pin a package in this cluster, or all tags if none does. A package stores only one
// tag, and a tag such as "latest" must not cost a release its pin.
func preferPinningTags(ctx context.Context, tags []string, servers pushinfo.Servers) []string {
	var settings catalog.Settings
	// If no server responds, the default patterns apply, and the push itself reports the problem.
	_ = servers.Try(ctx, 10*time.Second, func(ctx context.Context, c *api.Client) (bool, error) {
		retention, err := c.Retention(ctx)
		settings.PinTags = retention.PinTags
		return true, err
	})
	pinning := slices.DeleteFunc(slices.Clone(tags), func(tag string) bool { return !settings.PinsTag(tag) })
	if len(pinning) == 0 {
		return tags
	}
	return pinning
}

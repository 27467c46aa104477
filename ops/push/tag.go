package push

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os/exec"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/pushinfo"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/ops"
	"symkeep/ops/push/ci"
)

// maxSentTagBytes keeps the request that opens a package below the servers' limit, however many tags a commit has.
const maxSentTagBytes = 256 << 10

// addGitTag chooses the tag label of a push from the tags that the CI system and Git report, and returns the rest. A tag on the command
// line replaces them all. It deliberately adds no label for the branch or commit, because existing retention rules would start to
// match them.
func addGitTag(ctx context.Context, labels map[string]string, push pushinfo.Push, lookup func(string) (string, bool)) catalog.CommitTags {
	if given, isGiven := push.Labels[catalog.LabelTag]; isGiven {
		return catalog.CommitTags{TagsComplete: given != ""}
	}
	isPullRequest := labels[catalog.LabelChange] != "" || ci.IsPullRequest(ops.Getenv(lookup))
	product := strings.TrimSpace(push.Product)
	if isPullRequest || product == catalog.SystemProduct {
		return catalog.CommitTags{}
	}
	build := taggedBuild{product: product, version: catalog.VersionKey(product, strings.TrimSpace(push.Version)), jobTag: labels[catalog.LabelTag]}
	if ref := ci.RunRef(ops.Getenv(lookup)); build.jobTag == "" && build.isNamedBy(ref) {
		build.jobTag = ref
	}
	ofHead := ci.HeadTags(ctx)
	if len(ofHead) == 0 && build.jobTag == "" {
		warnIfUnreadable(ctx, push.Stderr, CIJob(lookup))
	}
	found := catalog.CommitTags{OtherTags: append([]string{build.jobTag}, ofHead...), TagsComplete: len(ofHead) > 0}
	tags := catalog.FitTags("", found, math.MaxInt)
	if len(tags.OtherTags) == 0 {
		return catalog.CommitTags{}
	}
	if len(tags.OtherTags) > 1 || build.relationOf(tags.OtherTags[0]) == unrelated {
		build.settings = pinSettings(ctx, push.Servers)
	}
	slices.SortStableFunc(tags.OtherTags, build.compare)

	label := tags.OtherTags[0]
	delete(labels, catalog.LabelTag)
	addJobLabels(labels, ci.Job{Tag: label})
	if labels[catalog.LabelTag] == "" { // there are too many labels
		return catalog.CommitTags{}
	}
	if build.settings.PinsTag(label) && build.relationOf(label) == unrelated {
		render.Wrap(push.Stderr, "warning: ", fmt.Sprintf("the Git tag %s of the current directory pins this push, but seems unrelated to version %s; "+
			"if it is not this build's tag, push with `--label tag=`", label, push.Version))
	}
	return catalog.FitTags(label, tags, maxSentTagBytes)
}

// warnIfUnreadable warns that a release may stay unpinned, because Git cannot read the checkout.
func warnIfUnreadable(ctx context.Context, w io.Writer, job ci.Job) {
	err := ci.CheckoutError(ctx)
	needsNoGit := errors.Is(err, exec.ErrNotFound) && job.Commit != "" // the CI system would have reported a tag
	if err != nil && !needsNoGit {
		render.Wrap(w, "warning: ", fmt.Sprintf("could not read the Git tag, so no tag pins this push: %v; "+
			"pass the tag with `--label tag=TAG`, or `--label tag=` if there is none", err))
	}
}

// addUnlabeled reports what Git and the CI system know about a push beyond its labels. None of it can make a package deletable.
func addUnlabeled(ctx context.Context, client *api.ClientInfo, product string, labels map[string]string, lookup func(string) (string, bool)) {
	isUnset := func(label string) bool {
		_, isSet := labels[label]
		return !isSet
	}
	if isUnset(catalog.LabelCommit) && strings.TrimSpace(product) != catalog.SystemProduct {
		client.Commit, client.Repository = ci.Head(ctx)
	}
	hints := ci.DetectHints(ops.Getenv(lookup))
	client.DefaultBranch = hints.DefaultBranch
	client.Proposed = hints.Proposed && isUnset(catalog.LabelChange)
	if isUnset(catalog.LabelBranch) {
		client.Branch = hints.Branch
	}
}

// pinSettings returns settings with the tag patterns of the cluster.
func pinSettings(ctx context.Context, servers pushinfo.Servers) (settings catalog.Settings) {
	// If no server responds, the default patterns apply, and the push itself reports the problem.
	_ = servers.Try(ctx, 10*time.Second, func(ctx context.Context, c *api.Client) (bool, error) {
		retention, err := c.Retention(ctx)
		if err == nil {
			settings = settings.WithPinTagList(retention.PinTags)
		}
		return true, err
	})
	return settings
}

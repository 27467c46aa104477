package releases

import (
	"slices"
	"strings"

	"symkeep/internal/sys/lazyre"
)

// A track separates versions that are built side by side, although their numbers interleave. The zero value is the main track.
type track struct {
	branch string // a feature branch or pull request
	flavor string // from the version's suffix, such as the distribution in 1.0-1~jammy
}

var (
	releaseBranch = lazyre.New(`(?i)^(refs/heads/|origin/)?((main|mainline|master|trunk|default|dev|develop|development|next|beta|staging|prod|production)$|` +
		`(rel|releases?|stable|lts|hotfix|support|maint|maintenance|rc)($|[^a-z])|([a-z]+[-_]?|branches/)?\d+(\.\d+|\.x)|v\d+$)`)
	// flavorWord includes a number only if it identifies a distribution. Other numbers, as in 1ubuntu3, count builds.
	flavorWord   = lazyre.New(`(el|fc|deb|debian|bpo|amzn|sles?)\d+|\d\d\.(04|10)\b|[a-z]{2,}`)
	hexWord      = lazyre.New(`\bg?[0-9a-f]{6,}\b`)
	describeForm = lazyre.New(`^-(\d+)-g[0-9a-f]{4,}\b`)

	buildWords = []string{"build", "commit", "dirty", "git", "rev", "sha", "svn"}
)

// timelineRank is parseRank, except that it sorts the output of `git describe` after its tag. Versions without fixed baselines
// keep the order of parseRank, so that an upgrade doesn't change their status.
func timelineRank(name string) rank {
	r := parseRank(name)
	if m := describeForm().FindStringSubmatch(r.suffix); m != nil && r.stage == suffixed {
		r.stage = afterTag
		r.steps = numbersIn(m[1])
	}
	return r
}

// trackOf derives a version's track from the branch of its first push and the words in its suffix. Tagged builds and release
// branches count as the main branch. Hashes and words such as "beta" or "build" are not flavors.
func trackOf(v *version) (t track) {
	first := v.pushes[0]
	if !first.isOnMain() {
		t.branch = first.branch
	}
	flavor := flavorWord().FindAllString(hexWord().ReplaceAllString(v.suffix, ""), -1)
	flavor = slices.DeleteFunc(flavor, func(word string) bool {
		_, isStage := stages[word]
		return isStage || slices.Contains(buildWords, word)
	})
	t.flavor = strings.Join(flavor, " ")
	return t
}

// isOnMain reports whether a build can be a baseline for all branches.
func (e *push) isOnMain() bool {
	return !e.proposed && (e.tag != "" || e.branch == "" || releaseBranch().MatchString(e.branch))
}

// continues reports whether a version on track t normally builds on one on the earlier track.
func (t track) continues(earlier track) bool {
	return (earlier.branch == "" || earlier.branch == t.branch) && t.sharesFlavor(earlier)
}

// sharesFlavor reports whether two tracks have the same flavor, or at least one has none.
func (t track) sharesFlavor(o track) bool {
	return t.flavor == o.flavor || t.flavor == "" || o.flavor == ""
}

// sameSeries reports whether two versions have the same major and minor number. Build numbers and hashes form a single series.
func (r rank) sameSeries(o rank) bool {
	return r.scheme == o.scheme && (r.scheme != dotted || r.compareFirst(o, 2) == 0)
}

func (r rank) isPrerelease() bool { return r.stage <= candidate || r.stage == afterTag }

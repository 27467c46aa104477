package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// A ReleaseCheck stands for all checks of shipped files from the same builds of a version. Its records last as long as one of those
// builds. Since feature level 19.
type ReleaseCheck struct {
	Builds []string `json:"builds"` // results of Package.Build; the build that was checked first, then those that it ships files from
	Index  uint64   `json:"index"`  // log index of the latest check before the version was pinned, or else of the first one after that
}

// ID identifies the check within its version. The catalog stores it, so the result for a given input must not change.
func (c ReleaseCheck) ID() string {
	sum := sha256.Sum256([]byte(strings.Join(c.Builds, "\x00")))
	return hex.EncodeToString(sum[:8])
}

// Build tells the builds of a version apart by their commit label. It is the same for a Git hash and its abbreviations, and empty for
// all pushes without the label. The catalog stores it, so the result for a given input must not change.
func (p Package) Build() string {
	const abbreviated, full = 7, 40
	commit := foldName(p.Labels[LabelCommit])
	isHex := strings.Trim(commit, "0123456789abcdef") == ""
	isRevisionNumber := len(commit) < full && !strings.ContainsAny(commit, "abcdef")
	if isHex && !isRevisionNumber && len(commit) > abbreviated {
		return commit[:abbreviated]
	}
	return commit
}

// KeptChecks says which checks' records the builds of one version keep. It maps each Package.Build to the IDs of checks.
type KeptChecks map[string][]string

// NewKeptChecks takes all packages of a version, oldest first, and its checks. A build keeps the records of the checks that it supplied
// files for. If no build of a tag was checked itself, each also keeps those of the last check before the tag, because teams often check a
// build and then tag a later commit.
func NewKeptChecks(packages []Package, checks []ReleaseCheck) KeptChecks {
	kept, isChecked := KeptChecks{}, map[string]bool{}
	for _, c := range checks {
		isChecked[c.Builds[0]] = true
		for _, build := range c.Builds {
			kept[build] = append(kept[build], c.ID())
		}
	}
	isTagChecked := map[string]bool{}
	firstTagged := map[string]Package{} // by build, if that was not checked
	for _, p := range packages {
		tag, build := p.Labels[LabelTag], p.Build()
		_, hasEarlierTag := firstTagged[build]
		switch {
		case tag == "":
		case isChecked[build]:
			isTagChecked[tag] = isTagChecked[tag] || (p.State.Live() && !p.Unpinned)
		case !hasEarlierTag:
			firstTagged[build] = p
		}
	}
	for build, p := range firstTagged {
		if !isTagChecked[p.Labels[LabelTag]] {
			kept[build] = append(kept[build], LastChecks(checks, p.OpenedIndex)...)
		}
	}
	return kept
}

// LastChecks returns the IDs of the checks of the build that was checked last before a log index. Each platform may have its own.
func LastChecks(checks []ReleaseCheck, before uint64) (ids []string) {
	earlier := slices.DeleteFunc(slices.Clone(checks), func(c ReleaseCheck) bool { return c.Index >= before })
	if len(earlier) == 0 {
		return nil
	}
	last := slices.MaxFunc(earlier, func(a, b ReleaseCheck) int { return cmp.Compare(a.Index, b.Index) })
	for _, c := range checks {
		if c.Builds[0] == last.Builds[0] {
			ids = append(ids, c.ID())
		}
	}
	return ids
}

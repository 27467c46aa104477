package numbering

import (
	"slices"
	"strings"

	"symkeep/internal/sys/lazyre"
)

const (
	mainWords    = `main|mainline|master|trunk|default|dev|develop|development|next|beta|staging|prod|production`
	releaseWords = `rel|releases?|stable|lts|hotfix|support|maint|maintenance|rc`
)

var (
	refPrefix = lazyre.New(`^(refs/heads/|origin/)`)
	// mainBranch matches main, release, release/anything, release-3.2, release-candidate, 3.1.x and v3, but not release-notes.
	mainBranch = lazyre.New(`^((` + mainWords + `)$|(` + releaseWords + `)($|/|[-_.]?v?\d|[-_](` + mainWords + `|` + releaseWords + `|candidate)$)|` +
		`(v|branches/)?\d+(\.\d+|\.x)|v\d+$)`)
	// numberedBranch matches the version in release/3.2, 3.x, shop-3.2 and python3.12.
	numberedBranch = lazyre.New(`^(?:(?:` + releaseWords + `)[-_./]?v?(\d+(?:\.\d+)*)|(?:[a-z]+[-_/]?)*?(\d+(?:\.\d+)+|\d+\.x)|v(\d+)$)`)
)

func foldBranch(branch string) string {
	return refPrefix().ReplaceAllString(strings.ToLower(branch), "")
}

// IsMainBranch reports whether a branch is named like one that releases are built from. A name such as shop-3.2 is one only for a build
// of that version, because python3.12 looks the same.
func IsMainBranch(branch string, version Rank) bool {
	branch = foldBranch(branch)
	return mainBranch().MatchString(branch) || (!strings.Contains(branch, "/") && IsBranchFor(branch, version))
}

// IsBranchFor reports whether a branch is named for a version or its series, as release/2.0 and 2.x are for 2.0.1.
func IsBranchFor(branch string, version Rank) bool {
	m := numberedBranch().FindStringSubmatch(foldBranch(branch))
	if m == nil || version.Scheme != Dotted {
		return false
	}
	series := Rank{Numbers: NumbersIn(m[1] + m[2] + m[3])}
	return version.CompareFirst(series, len(series.Numbers)) == 0
}

// IsTagFor reports whether a tag seems to name a version: the version starts with it, or their numbers agree as far as both go.
func IsTagFor(tag, version string) bool {
	tagWords, versionWords := Words(strings.ToLower(tag)), Words(strings.ToLower(version))
	if len(tagWords) > 0 && len(tagWords) <= len(versionWords) && slices.Equal(tagWords, versionWords[:len(tagWords)]) {
		return true
	}
	t, v := Parse(tag), Parse(version)
	shared := min(len(t.Numbers), len(v.Numbers))
	return shared > 0 && t.CompareFirst(v, shared) == 0
}

package push

import (
	"cmp"
	"unicode"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/numbering"
)

// A taggedBuild orders the tags of a commit by how well they describe one build of it.
type taggedBuild struct {
	product  string
	version  string           // a catalog.VersionKey
	jobTag   string           // for which the CI job runs, if any
	settings catalog.Settings // only its tag patterns are set
}

// A relation says how closely a tag belongs to a build.
type relation int

// Values of relation, the closest first.
const (
	startedJob     relation = iota
	sameVersion             // v1.6.0 for 1.6.0
	sameNumbers             // 1.6.0 for 1.6.0.2210
	namedNumbers            // release-1.6.0 for 1.6.0
	otherComponent          // sensor/v1.6.0 for 1.6.0
	unrelated
)

// compare puts the best label first. Pinning tags lead, because clusters below feature level 21 store only the label. Among equally
// related tags, v* leads, because it keeps its pin when an operator unpins the other tags.
func (b taggedBuild) compare(x, y string) int {
	if order := trueFirst(b.settings.PinsTag(x), b.settings.PinsTag(y)); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(b.relationOf(x), b.relationOf(y)), trueFirst(catalog.IsVersionTag(x), catalog.IsVersionTag(y)))
}

func trueFirst(x, y bool) int {
	switch {
	case x == y:
		return 0
	case x:
		return -1
	}
	return 1
}

func (b taggedBuild) isNamedBy(tag string) bool {
	return tag != "" && catalog.VersionKey(b.product, tag) == b.version
}

func (b taggedBuild) relationOf(tag string) relation {
	key := catalog.VersionKey(b.product, tag) // starts with a digit, unless the tag has a prefix other than v and the product
	switch {
	case tag == b.jobTag:
		return startedJob
	case key == b.version:
		return sameVersion
	case !numbering.IsTagFor(key, b.version):
		return unrelated
	case unicode.IsDigit(rune(key[0])):
		return sameNumbers
	}
	ofTag, ofBuild := numbering.Parse(key), numbering.Parse(b.version)
	isNightlyOfRelease := ofBuild.Stage == numbering.Development && ofTag.Stage != numbering.Development && len(ofTag.Numbers) > 0
	switch {
	case isNightlyOfRelease: // the numbers agree by chance
		return unrelated
	case ofTag.Component != "":
		return otherComponent
	}
	return namedNumbers
}

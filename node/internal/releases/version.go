package releases

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/sys/lazyre"
)

// A scheme is a way to name versions. Only versions of one scheme have an order.
type scheme int8

const (
	unordered scheme = iota // commit hashes and words, which only the time of their push orders
	counted                 // 57, build-57
	dotted                  // 2.3.0, v2.3-rc1
)

// A stage orders the versions with the same numbers.
type stage int8

const (
	development stage = iota
	alpha
	beta
	candidate
	suffixed // any other suffix, such as a commit
	final
	hotfix
	afterTag // commits after a tag, as in v1.0-3-gabc1234; only in a timeline
)

var stages = map[string]stage{
	"dev": development, "snapshot": development, "nightly": development, "canary": development, "daily": development, "insider": development,
	"insiders": development, "next": development,
	"alpha": alpha, "a": alpha, "beta": beta, "b": beta, "pre": beta, "preview": beta, "rc": candidate,
	"final": final, "release": final, "ga": final, "f": final, "r": final,
	"hotfix": hotfix, "hf": hotfix, "patch": hotfix, "post": hotfix, "sp": hotfix, "p": hotfix, "u": hotfix,
}

var (
	epochForm    = lazyre.New(`^(\d{1,4})[:!](\d.*)`)
	dottedForm   = lazyre.New(`^([a-z_/ -]*|[a-z][a-z0-9+_/ .-]*?[-_/ ]v?)(\d+(?:\.\d+)+|\d{1,4}(?:_\d{1,4})+)([^+]*)`) // the prefix may be x264-
	dateForm     = lazyre.New(`^([a-z_/ -]*)(20\d\d-?[01]\d-?[0-3]\d)\b([^+]*)`)
	countedForm  = lazyre.New(`^([a-z_/ -]*)(\d+)([^+]*)`)
	revisionForm = lazyre.New(`^-\d{1,5}($|[.~]|ubuntu|deb|build)`) // as in the versions of deb and rpm
	letterForm   = lazyre.New(`^(z?[a-z])($|-\d)`)                  // OpenSSL 1.1.1w
	suffixForm   = lazyre.New(`^[-._~ ]?([a-z]+)[-._ ]?\d*\b`)
)

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

// A rank is the part of a version's name that orders it.
type rank struct {
	component string // the app of app@2.3 and app/v2.3, as in the tags of a repository with several programs
	channel   string // the word that gives the stage development
	suffix    string // everything after the numbers
	epoch     int
	numbers   []int
	steps     []int // the 2 of rc2
	scheme    scheme
	stage     stage
}

func parseRank(version string) rank {
	version = strings.ToLower(version)
	r := rank{stage: final}
	if at := strings.LastIndexByte(version, '@'); at > 0 && !isDigit(rune(version[0])) {
		r.component, version = version[:at], version[at+1:]
	}
	if m := epochForm().FindStringSubmatch(version); m != nil {
		r.epoch, version = numbersIn(m[1])[0], m[2]
	}
	m := dottedForm().FindStringSubmatch(version)
	if m != nil {
		r.scheme = dotted
	} else if m = dateForm().FindStringSubmatch(version); m != nil {
		r.scheme, m[2] = counted, strings.ReplaceAll(m[2], "-", "")
	} else if m = countedForm().FindStringSubmatch(version); m != nil && !slices.ContainsFunc(words(version), isHash) {
		r.scheme = counted
	} else {
		m = []string{version, version, "", ""}
	}
	if component, ok := strings.CutSuffix(m[1], "/v"); ok {
		r.component = component
	}
	r.numbers = numbersIn(m[2])
	r.suffix = m[3] + version[len(m[0]):]
	r.parseSuffix(m[3])
	for _, word := range words(m[1] + " " + m[3]) {
		word = strings.TrimRightFunc(word, isDigit)
		if s, known := stages[word]; known && s == development {
			r.stage, r.channel = development, word
		}
	}
	return r
}

func (r *rank) parseSuffix(suffix string) {
	if suffix == "" {
		return
	}
	r.stage = suffixed
	if m := letterForm().FindStringSubmatch(suffix); m != nil {
		r.stage, r.steps = hotfix, []int{len(m[1]), int(m[1][len(m[1])-1])}
	} else if revisionForm().MatchString(suffix) {
		r.stage = final
	} else if m := suffixForm().FindStringSubmatch(suffix); m != nil && !isHash(words(suffix)[0]) {
		if s, known := stages[m[1]]; known {
			r.stage = s
		}
	}
	for _, word := range words(suffix) {
		if r.stage == suffixed || isHash(word) && (len(word) == 7 || strings.TrimFunc(word, isDigit) != "") { // a date has 8 digits
			break
		}
		r.steps = append(r.steps, numbersIn(word)...)
	}
}

func numbersIn(text string) (numbers []int) {
	for digits := range strings.FieldsFuncSeq(text, func(r rune) bool { return !isDigit(r) }) {
		n, _ := strconv.Atoi(digits) // the largest int if it overflows
		numbers = append(numbers, n)
	}
	return numbers
}

// isComparable reports whether one of two versions can follow the other.
func (r rank) isComparable(o rank) bool {
	return r.scheme == o.scheme && (r.component == o.component || r.component == "" || o.component == "")
}

// words splits a text in lower case at everything but letters and digits.
func words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') })
}

// isHash reports whether a word may be a commit. One short hash in 27 has only digits.
func isHash(word string) bool {
	word = strings.TrimPrefix(word, "g")
	return len(word) >= 7 && strings.Trim(word, "0123456789abcdef") == ""
}

// number returns number i, which is 0 after the last one.
func (r rank) number(i int) int {
	if i < len(r.numbers) {
		return r.numbers[i]
	}
	return 0
}

// compareFirst compares the first n numbers.
func (r rank) compareFirst(o rank, n int) int {
	for i := range n {
		if c := cmp.Compare(r.number(i), o.number(i)); c != 0 {
			return c
		}
	}
	return 0
}

func (r rank) compareNumbers(o rank) int {
	return r.compareFirst(o, max(len(r.numbers), len(o.numbers)))
}

func (r rank) compare(o rank) int {
	return cmp.Or(cmp.Compare(r.scheme, o.scheme), cmp.Compare(r.epoch, o.epoch), r.compareNumbers(o), cmp.Compare(r.stage, o.stage), slices.Compare(r.steps, o.steps))
}

// maxSkipped bounds the versions that the search for the previous one skips.
const maxSkipped = 5000

// baselines returns the baselines of a version among the eligible versions that exist now.
func (p *product) baselines(v *version, eligible func(*version) bool) []*version {
	at := p.position(v)
	if found := baselinesAmong(p.versions[max(0, at-maxSkipped):at], v, eligible); len(found) > 0 {
		return found
	}
	return p.beforeScheme(v, eligible)
}

// lastOf returns the last version of a list that fits, or nil.
func lastOf(list []*version, fits func(*version) bool) *version {
	for _, v := range slices.Backward(list) {
		if fits(v) {
			return v
		}
	}
	return nil
}

// baselinesAmong returns the versions whose programs v should have. The first is the previous version. A hotfix often has only some
// platforms, so 2.3.0 is compared with 2.2.0 as well as 2.2.1. It is also compared with its last release candidate.
// A nightly build is compared only with the previous one.
func baselinesAmong(lowerVersions []*version, v *version, eligible func(*version) bool) []*version {
	highestOf := func(list []*version, fits func(*version) bool) *version {
		return lastOf(list, func(o *version) bool { return o.isComparable(v.rank) && fits(o) && eligible(o) })
	}
	highest := func(fits func(*version) bool) *version { return highestOf(lowerVersions, fits) }
	from := func(numbers []int) []*version { // keeps a search within one series from reading the whole history
		lowest := rank{scheme: v.scheme, numbers: numbers}
		at, _ := slices.BinarySearchFunc(lowerVersions, lowest, (*version).compare)
		return lowerVersions[at:]
	}
	if v.channel != "" {
		onBranch := highest(func(o *version) bool { return o.channel == v.channel && o.pushes[0].branch == v.pushes[0].branch })
		if previous := cmp.Or(onBranch, highest(func(o *version) bool { return o.channel == v.channel })); previous != nil {
			return []*version{previous}
		}
	}
	released := func(o *version) bool {
		return o.stage == final || o.stage == hotfix || o.stage == v.stage && v.stage >= suffixed
	}
	last := highest(released)
	prefix := v.numbers[:max(0, len(v.numbers)-1)]
	previous := highestOf(from(prefix), func(o *version) bool { // branches may share a counter of builds
		return released(o) && o.pushes[0].branch == v.pushes[0].branch && o.compareFirst(v.rank, len(prefix)) == 0
	})
	if previous == nil || v.scheme == dotted && previous.pushes[0].branch == "" {
		previous = last
	}
	lower := highest(func(*version) bool { return true })
	if previous = cmp.Or(previous, lower); previous == nil {
		return nil
	}
	all := []*version{previous}
	if last != nil && last.pushes[0].branch == "" { // the job of a tag has no branch
		all = append(all, last)
	}
	if v.scheme == dotted && previous.compareFirst(v.rank, 2) != 0 {
		series := rank{numbers: previous.numbers[:2]}
		all = append(all, highestOf(from(series.numbers), func(o *version) bool { return released(o) && o.stage != hotfix && o.compareFirst(series, 3) == 0 }))
	}
	if lower.stage > development && lower.stage <= candidate && lower.compareNumbers(v.rank) == 0 {
		all = append(all, lower)
	}
	return slices.Compact(slices.DeleteFunc(all, func(o *version) bool { return o == nil }))
}

// beforeScheme returns the baseline for the first version of a scheme, such as 1.1 after 1: the version that was pushed before it.
func (p *product) beforeScheme(v *version, eligible func(*version) bool) []*version {
	at, _ := slices.BinarySearchFunc(p.pushes, v.pushes[0].id, comparePush)
	for _, e := range slices.Backward(p.pushes[max(0, at-maxSkipped):at]) {
		if e.isGood() && e.version.scheme != v.scheme && eligible(e.version) {
			return []*version{e.version}
		}
	}
	return nil
}

// isSideBranch reports whether v is from a pull request, or a build of a branch, to which a later version does not belong. Its programs
// start no lasting gap there.
func (v *version) isSideBranch(later *version) bool {
	was, is := v.pushes[0], later.pushes[0]
	return was.branch != is.branch && (was.proposed || v.scheme != dotted && was.branch != "" && is.branch != "")
}

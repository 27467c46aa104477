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
)

var stages = map[string]stage{
	"dev": development, "snapshot": development, "nightly": development, "canary": development,
	"alpha": alpha, "a": alpha, "beta": beta, "b": beta, "pre": beta, "preview": beta, "rc": candidate,
	"final": final, "release": final, "ga": final, "hotfix": hotfix, "hf": hotfix, "patch": hotfix, "post": hotfix, "sp": hotfix,
}

var (
	versionForm  = lazyre.New(`^[a-z_/ -]*(\d+(?:\.\d+)*)([^+]*)`)
	revisionForm = lazyre.New(`^-\d{1,5}$`) // as in the versions of deb and rpm
	suffixForm   = lazyre.New(`^[-._~ ]?([a-z]+)[-._ ]?(\d{0,5})\b`)
)

// A rank is the part of a version's name that orders it.
type rank struct {
	numbers []int
	step    int // the 2 of rc2
	scheme  scheme
	stage   stage
}

func parseRank(version string) rank {
	version = strings.ToLower(version)
	m := versionForm().FindStringSubmatch(version)
	if m == nil || !strings.Contains(m[1], ".") && slices.ContainsFunc(words(version), isHash) {
		return rank{stage: final}
	}
	r := rank{scheme: counted, stage: final}
	for digits := range strings.SplitSeq(m[1], ".") {
		n, _ := strconv.Atoi(digits) // the largest int if it overflows
		r.numbers = append(r.numbers, n)
	}
	if len(r.numbers) > 1 {
		r.scheme = dotted
	}
	if revisionForm().MatchString(m[2]) {
		r.step, _ = strconv.Atoi(m[2][1:])
	} else if m[2] != "" {
		r.stage = suffixed
	}
	if suffix := suffixForm().FindStringSubmatch(m[2]); suffix != nil {
		if s, known := stages[suffix[1]]; known {
			r.stage = s
			r.step, _ = strconv.Atoi(suffix[2]) // 0 without digits
		}
	}
	return r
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
	return cmp.Or(cmp.Compare(r.scheme, o.scheme), r.compareNumbers(o), cmp.Compare(r.stage, o.stage), cmp.Compare(r.step, o.step))
}

// maxSkipped bounds the versions that the search for the previous one skips.
const maxSkipped = 5000

// baselines returns the versions whose programs v should have. The first is the previous version. A hotfix often has only some
// platforms, so 2.3.0 is compared with 2.2.0 as well as 2.2.1. It is also compared with its last release candidate.
func (p *product) baselines(v *version) []*version {
	at, _ := slices.BinarySearchFunc(p.versions, v, compareVersions)
	highest := func(fits func(*version) bool) *version {
		for _, o := range slices.Backward(p.versions[max(0, at-maxSkipped):at]) {
			if o.scheme == v.scheme && fits(o) && slices.ContainsFunc(o.pushes, (*push).isGood) {
				return o
			}
		}
		return nil
	}
	released := func(o *version) bool { return o.stage >= final || o.stage == suffixed && v.stage == suffixed }
	last := highest(released)
	previous := highest(func(o *version) bool { // branches may share a counter of builds
		return released(o) && o.pushes[0].branch == v.pushes[0].branch && o.compareFirst(v.rank, len(v.numbers)-1) == 0
	})
	if previous == nil || v.scheme == dotted && previous.pushes[0].branch == "" {
		previous = last
	}
	lower := highest(func(*version) bool { return true })
	if previous = cmp.Or(previous, lower); previous == nil {
		return p.beforeScheme(v)
	}
	all := []*version{previous}
	if last != nil && last.pushes[0].branch == "" { // the job of a tag has no branch
		all = append(all, last)
	}
	if v.scheme == dotted && previous.compareFirst(v.rank, 2) != 0 {
		series := rank{numbers: previous.numbers[:2]}
		all = append(all, highest(func(o *version) bool { return released(o) && o.stage != hotfix && o.compareFirst(series, 3) == 0 }))
	}
	if lower.stage > development && lower.stage <= candidate && lower.compareNumbers(v.rank) == 0 {
		all = append(all, lower)
	}
	return slices.Compact(slices.DeleteFunc(all, func(o *version) bool { return o == nil }))
}

// beforeScheme returns the baseline for the first version of a scheme, such as 1.1 after 1: the version that was pushed before it.
func (p *product) beforeScheme(v *version) []*version {
	at, _ := slices.BinarySearchFunc(p.pushes, v.pushes[0].id, comparePush)
	for _, e := range slices.Backward(p.pushes[max(0, at-maxSkipped):at]) {
		if e.isGood() && e.version.scheme != v.scheme {
			return []*version{e.version}
		}
	}
	return nil
}

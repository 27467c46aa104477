// Package numbering reads the names that teams give to their versions, tags and branches. It orders versions, and tells which names
// belong together. All functions are pure.
package numbering

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	dpkg "pault.ag/go/debian/version"

	"symkeep/internal/sys/lazyre"
)

// A Scheme is a way to name versions. Only versions of one scheme have an order.
type Scheme int8

// Values of Scheme.
const (
	Unordered Scheme = iota // commit hashes and words, which only the time of their push orders
	Counted                 // 57, build-57
	Dotted                  // 2.3.0, v2.3-rc1
)

// A Stage orders the versions with the same numbers.
type Stage int8

// Values of Stage, from the earliest to the latest.
const (
	Development Stage = iota
	Alpha
	Beta
	Candidate
	Suffixed // any other suffix, such as a commit
	Final
	Hotfix
	AfterTag // commits after a tag, as in v1.0-3-gabc1234; only from ParseDescribed
)

var stages = map[string]Stage{
	"dev": Development, "snapshot": Development, "nightly": Development, "canary": Development, "daily": Development, "insider": Development,
	"insiders": Development, "next": Development,
	"alpha": Alpha, "a": Alpha, "beta": Beta, "b": Beta, "pre": Beta, "preview": Beta, "rc": Candidate,
	"final": Final, "release": Final, "ga": Final, "f": Final, "r": Final,
	"hotfix": Hotfix, "hf": Hotfix, "patch": Hotfix, "post": Hotfix, "sp": Hotfix, "p": Hotfix, "u": Hotfix,
}

var (
	epochForm    = lazyre.New(`^(\d{1,4})[:!](\d.*)`)
	dottedForm   = lazyre.New(`^([a-z_/ -]*|[a-z][a-z0-9+_/ .-]*?[-_/ ]v?)(\d+(?:\.\d+)+|\d{1,4}(?:_\d{1,4})+)([^+]*)`) // the prefix may be x264-
	dateForm     = lazyre.New(`^([a-z_/ -]*)(20\d\d-?[01]\d-?[0-3]\d)\b([^+]*)`)
	countedForm  = lazyre.New(`^([a-z_/ -]*)(\d+)([^+]*)`)
	revisionForm = lazyre.New(`^-\d{1,5}($|[.~]|ubuntu|deb|build)`) // as in the versions of deb and rpm
	letterForm   = lazyre.New(`^(z?[a-z])($|-\d)`)                  // OpenSSL 1.1.1w
	suffixForm   = lazyre.New(`^[-._~ ]?([a-z]+)[-._ ]?\d*\b`)
	describeForm = lazyre.New(`^-(\d+)-g[0-9a-f]{4,}\b`)

	// The part after a plus is build metadata without an order, except in these versions of debs.
	repackedForm = lazyre.New(`^([^+]*\+.*)-(\d{1,5}($|[.+~]|ubuntu|deb|build)[^-]*)$`) // 1.2+dfsg-1
	updateForm   = lazyre.New(`\+(deb\d+u|b|nmu|esm|rp[it]|ubuntu)\d{1,3}$`)            // 1.2-1+deb12u3

	// flavorWord includes a number only if it identifies a distribution. Other numbers, as in 1ubuntu3, count builds.
	flavorWord = lazyre.New(`(el|fc|deb|debian|bpo|amzn|sles?)\d+|\d\d\.(04|10)\b|[a-z]{2,}`)
	hexWord    = lazyre.New(`\bg?[0-9a-f]{6,}\b`)

	buildWords = []string{"build", "commit", "dirty", "git", "rev", "sha", "svn"}
)

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

// A Rank is the part of a version's name that orders it.
type Rank struct {
	Component string // the app of app@2.3 and app/v2.3, as in the tags of a repository with several programs
	Channel   string // the word that gives the stage Development
	Flavor    string // from the suffix, such as the distribution in 1.0-1~jammy
	Epoch     int
	Numbers   []int
	Scheme    Scheme
	Stage     Stage

	suffix string       // everything after the numbers
	steps  []int        // the 2 of rc2
	deb    dpkg.Version // the suffix of a deb's version that contains a plus
}

// Parse accepts any name. The result is Unordered if the name has no number.
func Parse(version string) Rank {
	version = strings.ToLower(version)
	r := Rank{Stage: Final}
	if at := strings.LastIndexByte(version, '@'); at > 0 && !isDigit(rune(version[0])) {
		r.Component, version = version[:at], version[at+1:]
	}
	if m := epochForm().FindStringSubmatch(version); m != nil {
		r.Epoch, version = NumbersIn(m[1])[0], m[2]
	}
	m := dottedForm().FindStringSubmatch(version)
	if m != nil {
		r.Scheme = Dotted
	} else if m = dateForm().FindStringSubmatch(version); m != nil {
		r.Scheme, m[2] = Counted, strings.ReplaceAll(m[2], "-", "")
	} else if m = countedForm().FindStringSubmatch(version); m != nil && !slices.ContainsFunc(Words(version), isHash) {
		r.Scheme = Counted
	} else {
		m = []string{version, version, "", ""}
	}
	if component, ok := strings.CutSuffix(m[1], "/v"); ok {
		r.Component = component
	}
	r.Numbers = NumbersIn(m[2])
	r.suffix = m[3] + version[len(m[0]):]
	r.Flavor = flavorOf(r.suffix)
	r.parseSuffix(m[3])
	r.parseDebSuffix()
	for _, word := range Words(m[1] + " " + m[3]) {
		word = strings.TrimRightFunc(word, isDigit)
		if s, known := stages[word]; known && s == Development {
			r.Stage, r.Channel = Development, word
		}
	}
	return r
}

// ParseDescribed is Parse, except that it sorts the output of `git describe` after its tag.
func ParseDescribed(version string) Rank {
	r := Parse(version)
	if m := describeForm().FindStringSubmatch(r.suffix); m != nil && r.Stage == Suffixed {
		r.Stage = AfterTag
		r.steps = NumbersIn(m[1])
	}
	return r
}

// flavorOf returns the words of a suffix that separate versions which are built side by side. Hashes and words such as "beta" or "build"
// are not flavors.
func flavorOf(suffix string) string {
	flavor := flavorWord().FindAllString(hexWord().ReplaceAllString(suffix, ""), -1)
	flavor = slices.DeleteFunc(flavor, func(word string) bool {
		_, isStage := stages[word]
		return isStage || slices.Contains(buildWords, word)
	})
	return strings.Join(flavor, " ")
}

func (r *Rank) parseSuffix(suffix string) {
	if suffix == "" {
		return
	}
	r.Stage = Suffixed
	if m := letterForm().FindStringSubmatch(suffix); m != nil {
		r.Stage, r.steps = Hotfix, []int{len(m[1]), int(m[1][len(m[1])-1])}
	} else if revisionForm().MatchString(suffix) {
		r.Stage = Final
	} else if m := suffixForm().FindStringSubmatch(suffix); m != nil && !isHash(Words(suffix)[0]) {
		if s, known := stages[m[1]]; known {
			r.Stage = s
		}
	}
	for _, word := range Words(suffix) {
		if r.Stage == Suffixed || isHash(word) && (len(word) == 7 || strings.TrimFunc(word, isDigit) != "") { // a date has 8 digits
			break
		}
		r.steps = append(r.steps, NumbersIn(word)...)
	}
}

// parseDebSuffix lets dpkg's rules order the versions of debs that differ only after a plus.
func (r *Rank) parseDebSuffix() {
	if m := repackedForm().FindStringSubmatch(r.suffix); m != nil {
		r.steps = append(r.steps, math.MaxInt) // after all revisions of the original
		r.deb = dpkg.Version{Version: m[1], Revision: m[2]}
	} else if updateForm().MatchString(r.suffix) {
		_, update, _ := strings.Cut(r.suffix, "+")
		r.deb = dpkg.Version{Revision: update}
	}
}

// NumbersIn returns all numbers in a text.
func NumbersIn(text string) (numbers []int) {
	for digits := range strings.FieldsFuncSeq(text, func(r rune) bool { return !isDigit(r) }) {
		n, _ := strconv.Atoi(digits) // the largest int if it overflows
		numbers = append(numbers, n)
	}
	return numbers
}

// IsComparable reports whether one of two versions can follow the other.
func (r Rank) IsComparable(o Rank) bool {
	return r.Scheme == o.Scheme && (r.Component == o.Component || r.Component == "" || o.Component == "")
}

// Words splits a text in lower case at everything but letters and digits.
func Words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') })
}

// isHash reports whether a word may be a commit. One short hash in 27 has only digits.
func isHash(word string) bool {
	word = strings.TrimPrefix(word, "g")
	return len(word) >= 7 && strings.Trim(word, "0123456789abcdef") == ""
}

// Number returns number i, which is 0 after the last one.
func (r Rank) Number(i int) int {
	if i < len(r.Numbers) {
		return r.Numbers[i]
	}
	return 0
}

// CompareFirst compares the first n numbers.
func (r Rank) CompareFirst(o Rank, n int) int {
	for i := range n {
		if c := cmp.Compare(r.Number(i), o.Number(i)); c != 0 {
			return c
		}
	}
	return 0
}

// CompareNumbers compares all numbers.
func (r Rank) CompareNumbers(o Rank) int {
	return r.CompareFirst(o, max(len(r.Numbers), len(o.Numbers)))
}

// Compare orders all versions. Some different names are equal.
func (r Rank) Compare(o Rank) int {
	return cmp.Or(
		cmp.Compare(r.Scheme, o.Scheme),
		cmp.Compare(r.Epoch, o.Epoch),
		r.CompareNumbers(o),
		cmp.Compare(r.Stage, o.Stage),
		slices.Compare(r.steps, o.steps),
		cmp.Compare(dpkg.Compare(r.deb, o.deb), 0),
	)
}

// SameSeries reports whether two versions have the same major and minor number. Build numbers and hashes form a single series.
func (r Rank) SameSeries(o Rank) bool {
	return r.Scheme == o.Scheme && (r.Scheme != Dotted || r.CompareFirst(o, 2) == 0)
}

// SharesFlavor reports whether two versions have the same flavor, or at least one has none.
func (r Rank) SharesFlavor(o Rank) bool {
	return r.Flavor == o.Flavor || r.Flavor == "" || o.Flavor == ""
}

// IsPrerelease reports whether the version is a step towards a release.
func (r Rank) IsPrerelease() bool { return r.Stage <= Candidate || r.Stage == AfterTag }

package retention

import (
	"errors"
	"slices"
	"strings"
	"unicode"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/numbering"
)

// Every tag pins by default, but some teams tag their nightlies. This file guesses which pins are mistakes, and proposes patterns without
// them. It counts a package only if the proposed command really unpins it. The guess changes nothing by itself.

// A pinnedBuild is a pinned package that the rules would otherwise delete sooner or later.
type pinnedBuild struct {
	*entry
	pkg catalog.Package
}

// countTagged counts the packages that are pinned by tags which may not mark releases.
func (k *keptCount) countTagged() error {
	var builds []pinnedBuild
	for _, e := range k.plan.entries {
		if !e.isPinnedFromRule || e.hasManualPin {
			continue
		}
		pkg, err := k.fsm.Package(e.id)
		if err != nil {
			return err
		}
		builds = append(builds, pinnedBuild{e, pkg})
	}
	list := k.proposePinTags(builds)
	narrowed := k.settings
	if list != nil {
		narrowed = k.withPinTags(k.settings, list)
	}
	narrowed = narrowed.WithoutOtherFormerTags()
	onlyReleases := narrowed.WithoutOtherTags()
	afterNarrowing, afterListing := k.fsm.Pins(narrowed), k.fsm.Pins(onlyReleases)
	for _, b := range builds {
		narrowedPin, narrowedErr := afterNarrowing.Of(b.pkg)
		listedPin, listedErr := afterListing.Of(b.pkg)
		if err := errors.Join(narrowedErr, listedErr); err != nil {
			return err
		}
		switch {
		case narrowedPin == "":
			k.addTagged(b, api.KeptCause{Kind: api.KeptByNightlyTags, PinTags: list})
		case listedPin == "":
			exclusions := slices.DeleteFunc(narrowed.PinTagList(), func(entry string) bool { return !catalog.IsTagExclusion(entry) })
			k.addTagged(b, api.KeptCause{Kind: api.KeptByOtherTags, PinTags: exclusions})
		default:
			k.countIfUnrelated(b)
		}
	}
	return nil
}

func (k *keptCount) addTagged(b pinnedBuild, c api.KeptCause) {
	cause, tag := k.cause(c), k.settings.PinningTag(b.pkg)
	if cause.Tag == "" {
		cause.Tag = tag
	}
	k.add(b.entry, cause)
	k.tagged.add(b.bytes, tag)
}

// proposePinTags returns a list for --pin-tags that excludes the tags of development builds, or nil if the current one will do. The list
// also has the former patterns that an operator has chosen, so that --unpin-other-tags spares their releases.
func (k *keptCount) proposePinTags(builds []pinnedBuild) []string {
	proposed := k.settings
	for _, b := range builds {
		for tag := range b.pkg.Tags() {
			needsExclusion := proposed.PinsTag(tag) || catalog.IsVersionTag(tag) && !proposed.ExcludesTag(tag)
			if !needsExclusion || !k.settings.IsPinnedBy(b.pkg, tag) {
				continue
			}
			if pattern := k.developmentPattern(b, tag); pattern != "" {
				proposed.ExcludedTags = append(slices.Clip(proposed.ExcludedTags), pattern)
			}
		}
	}
	for _, f := range k.settings.FormerPinTags {
		pattern := strings.TrimSpace(f.Pattern)
		needsNoEntry := f.OnlyVersionTags || pattern == "*" || catalog.IsVersionTag(pattern) || proposed.PinsTag(pattern) || proposed.ExcludesTag(pattern)
		pinsNothing := pattern == "" || catalog.IsTagExclusion(pattern) || catalog.CheckTagPattern(pattern) != nil
		if !needsNoEntry && !pinsNothing && channelOf("", pattern) == "" {
			proposed.PinTags = append(slices.Clip(proposed.PinPatterns()), pattern)
		}
	}
	if proposed.PinsSameTags(k.settings) {
		return nil
	}
	return proposed.PinTagList()
}

// developmentPattern returns a pattern for a tag that seems to mark a development build, or "". That is a tag with a word such as
// "nightly", or a prerelease with a word by which the package's rule selects versions. An operator can pin such tags on purpose, with a
// pattern that contains the word.
func (k *keptCount) developmentPattern(b pinnedBuild, tag string) string {
	word := channelOf(b.product, tag)
	if word == "" {
		word = selectedPrerelease(k.settings.Retention[b.firstMatch], catalog.VersionKey(b.product, tag))
	}
	hasWord := func(pattern string) bool {
		return !catalog.IsTagExclusion(pattern) && strings.Contains(strings.ToLower(pattern), word)
	}
	if word == "" || slices.ContainsFunc(k.settings.PinTags, hasWord) {
		return ""
	}
	return patternFor(tag, word)
}

// channelOf returns the word, in lower case, that marks a tag or a version as a development build. It returns "" for other names.
func channelOf(product, name string) string {
	return numbering.Parse(catalog.VersionKey(product, name)).Channel
}

// selectedPrerelease returns the word that a rule's version filter shares with the suffix of a prerelease, such as "beta", or "".
func selectedPrerelease(rule catalog.RetentionRule, tag string) string {
	numbersAt := strings.IndexFunc(tag, unicode.IsDigit)
	if numbersAt < 0 || numbering.Parse(tag).Stage >= numbering.Final {
		return ""
	}
	ofTag := letterWords(tag[numbersAt:])
	for _, word := range letterWords(rule.Version) {
		if len(word) > 1 && slices.Contains(ofTag, word) {
			return word
		}
	}
	return ""
}

func letterWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !isLetter(r) })
}

func isLetter(r rune) bool { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' }

// patternFor returns a pattern for the names that contain a word as name spells it. A short word keeps its separators, so that "dev"
// does not select "device".
func patternFor(name, word string) string {
	const longWord = 5
	for end := len(name); end >= len(word); end-- {
		start := end - len(word)
		startsWord := start == 0 || !isLetter(rune(name[start-1]))
		endsWord := end == len(name) || !isLetter(rune(name[end]))
		if !startsWord || !endsWord || !strings.EqualFold(name[start:end], word) {
			continue
		}
		if len(word) >= longWord {
			return "*" + name[start:end] + "*"
		}
		before, after := "", ""
		if start > 0 {
			before = "*" + separator(name[start-1])
		}
		if end < len(name) {
			after = separator(name[end]) + "*"
		}
		return before + name[start:end] + after
	}
	return ""
}

func separator(c byte) string {
	if strings.IndexByte("-._/+", c) < 0 {
		return ""
	}
	return string(rune(c))
}

// countIfUnrelated counts a development build that is pinned because its commit is also that of a release. No pattern can tell the
// two apart, so its command unpins by version.
func (k *keptCount) countIfUnrelated(b pinnedBuild) {
	word := channelOf(b.product, b.version)
	if word == "" {
		return
	}
	cause := api.KeptCause{Kind: api.KeptByUnrelatedTags, Product: b.product, Version: patternFor(b.version, word)}
	tag := k.settings.PinningTag(b.pkg)
	if tag == "" || channelOf(b.product, tag) != "" || cause.Version == "" {
		return
	}
	// The command would also remove the pins that someone has set on purpose.
	isSelected := func(e *entry) bool {
		return e.product == cause.Product && catalog.MatchPattern(cause.Version, e.version)
	}
	if !slices.ContainsFunc(k.plan.manualPins, isSelected) {
		k.addTagged(b, cause)
	}
}

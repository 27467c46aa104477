package manual

import (
	"strings"
	"unicode"

	"github.com/kljensen/snowball/english"

	"symkeep/internal/sys/lazyre"
)

// A word is a word or identifier in a page or query, reduced to the terms that the index stores.
type word struct {
	// identifier is the lowercase spelling of a word that contains punctuation, such as --tls-cert, GEN-HTML or ca.crt.
	// It is empty for ordinary words.
	identifier string
	stems      []string // of the word or its parts, without stop words
}

var wordPattern = lazyre.New(`(?:--|\B\.)?[\p{L}\p{N}]+(?:[-_.][\p{L}\p{N}]+)*(?:\+\+|#\B)?`)

// spellings joins terms that people write as either one word or two, and expands negations.
var spellings = strings.NewReplacer(
	" back up ", " backup ", " backing up ", " backup ", " backed up ", " backup ", " log in ", " login ", " sign in ", " login ",
	" set up ", " setup ", " roll back ", " rollback ", " clean up ", " cleanup ", " time out ", " timeout ", " times out ", " timeout ",
	"stacktrace", "stack trace", "callstack", "stack trace", "call stack", "stack trace", "coredump", "core dump", "quickstart", "quick start",
	"e-mail", "email", "cannot", "can not", "can't", "can not", "won't", "will not", "n't", " not", "n’t", " not",
)

// stopWords are ignored, so that a whole question finds the same pages as its keywords.
const stopWords = " a about after all an and any are as at be been but by can could did do does for from get gets go goes has have happen happens how i if in " +
	"into is it its just many me mean much my need of on or our possible s should so some that the their them then there these they this to us " +
	"want was way we what when where which why will with would you your "

// splitWords splits text into lowercase words with their stems, omitting the stems of stop words. A word that contains punctuation
// also keeps its spelling as an identifier.
func splitWords(text string) []word {
	text = spellings.Replace(" " + strings.ToLower(text) + " ")
	isPunctuation := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) }
	var words []word
	for _, spelling := range wordPattern().FindAllString(text, -1) {
		var w word
		if strings.ContainsFunc(spelling, isPunctuation) {
			w.identifier = spelling
		}
		for part := range strings.FieldsFuncSeq(spelling, isPunctuation) {
			if !strings.Contains(stopWords, " "+part+" ") {
				w.stems = append(w.stems, stem(part))
			}
		}
		words = append(words, w)
	}
	return words
}

// stem reduces the forms of a word, such as "deleting" and "deletion", to one term.
func stem(lower string) string {
	switch {
	case strings.HasPrefix(lower, "symbolicat"), strings.HasPrefix(lower, "symboliz"): // the stemmer would merge it with "symbol"
		return "symbolicate"
	case strings.HasPrefix(lower, "finding"): // a product term, not a form of "find"
		return "finding"
	case lower == "windows":
		return lower
	case lower == "pdbs" || lower == "dlls": // the stemmer only recognizes plurals that contain a vowel
		return strings.TrimSuffix(lower, "s")
	}
	return english.Stem(lower, true)
}

// termsOf returns the identifiers and stems of the words.
func termsOf(words []word) []string {
	var terms []string
	for _, w := range words {
		if w.identifier != "" {
			terms = append(terms, w.identifier)
		}
		terms = append(terms, w.stems...)
	}
	return terms
}

// pairsOf returns one term for each two adjacent stems. These terms make a phrase rank above the same words far apart.
func pairsOf(words []word) []string {
	var pairs []string
	var previous string
	for _, w := range words {
		for _, s := range w.stems {
			if previous != "" {
				pairs = append(pairs, previous+" "+s)
			}
			previous = s
		}
	}
	return pairs
}

// synonyms lists groups of words that people use for the same thing.
var synonyms = []string{
	"alarm alert", "push upload publish", "email mail smtp", "delete remove cleanup prune", "corrupt damaged broken", "directory folder",
	"sso oidc openid", "https tls ssl", "certificate cert", "binary executable program", "upgrade update", "downgrade rollback",
	"restore recover recovery undelete", "authentication auth login", "permission role", "setup configure config", "docker container",
	"kubernetes k8s", "macos mac osx", "replica replication", "migrate import", "reject refuse", "notify notification", "fail failure",
	"dead die down", "performance speed fast throughput", "keep kept", "lose lost loss", "large big size",
	"limit maximum max", "accept waiver", "dotnet c# .net",
}

package manual

import (
	"maps"
	"math"
	"slices"
	"strings"
)

// Sections are ranked with BM25F (Robertson and Zaragoza, The Probabilistic Relevance Framework, 2009). These weights say how
// many occurrences in body text one occurrence elsewhere is worth.
const (
	headingWeight    = 4.0
	definitionWeight = 6.0 // see section.defines
	summaryWeight    = 3.0 // the page's entry on the home page, for the first section of the page
	titleWeight      = 1.0 // the page title, for every section of the page
)

// BM25 parameters.
const (
	saturation    = 2.0 // k1: how quickly repeating a term stops improving the score
	lengthPenalty = 0.6 // b: how much less an occurrence counts in a long section
	typicalLength = 90  // terms in a section
)

// An index maps search terms to the sections that contain them.
type index struct {
	sections []*section
	terms    map[string][]posting
	synonyms map[string][]string // by term
}

// A posting records how often a term occurs in one section, with weights applied.
type posting struct {
	section   int // position in index.sections
	frequency float64
}

func newIndex(m *Manual) *index {
	x := &index{terms: map[string][]posting{}, synonyms: map[string][]string{}}
	for _, group := range synonyms {
		var terms []string
		for _, w := range splitWords(group) {
			terms = append(terms, termsOf([]word{w})[0])
		}
		for _, term := range terms {
			x.synonyms[term] = terms
		}
	}
	summaries := map[string]string{}
	for _, g := range m.Groups {
		for _, e := range g.Entries {
			summaries[e.Page] = e.Title + " " + e.Description
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.Pages)) {
		if name == Home { // it mentions every topic, but explains none
			continue
		}
		summary := summaries[name]
		for _, s := range m.Pages[name].sections {
			x.add(s, summary)
			summary = ""
		}
	}
	return x
}

// add indexes a section, with separate weights for its text, heading, page title and defined identifiers. summary is the page's title
// and description in the table of contents, and is empty except for the first section.
func (x *index) add(s *section, summary string) {
	frequencies := map[string]float64{}
	count := func(words []word, weight float64) {
		for _, term := range slices.Concat(termsOf(words), pairsOf(words)) {
			frequencies[term] += weight
		}
	}
	body := splitWords(strings.Join(s.blocks, " "))
	relativeLength := float64(len(termsOf(body))) / typicalLength
	count(body, 1/(1-lengthPenalty+lengthPenalty*max(relativeLength, 1)))
	count(splitWords(s.Text), headingWeight)
	count(splitWords(s.page.Title), titleWeight)
	count(splitWords(summary), summaryWeight)
	for _, identifier := range s.defines {
		frequencies[identifier] += definitionWeight
	}
	for term, frequency := range frequencies {
		x.terms[term] = append(x.terms[term], posting{len(x.sections), frequency})
	}
	x.sections = append(x.sections, s)
}

// rarity returns the inverse document frequency of a term that occurs in the given number of sections.
func (x *index) rarity(sections int) float64 {
	return math.Log(1 + (float64(len(x.sections)-sections)+0.5)/(float64(sections)+0.5))
}

// completions returns the indexed words and identifiers that start with a prefix.
func (x *index) completions(prefix string) []string {
	const minPrefix = 4
	if len(prefix) < minPrefix {
		return nil
	}
	var terms []string
	for term := range x.terms {
		if strings.HasPrefix(term, prefix) && !strings.Contains(term, " ") {
			terms = append(terms, term)
		}
	}
	slices.Sort(terms)
	return terms
}

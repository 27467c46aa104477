package manual

import (
	"cmp"
	"slices"
	"strings"
)

const (
	maxQuery   = 500 // bytes; the rest is ignored
	maxPerPage = 2   // results, so that one long page cannot fill the list

	synonymWeight = 0.5 // of a synonym or completion, relative to the word that the user typed
	pairWeight    = 0.8 // of two adjacent query words, relative to a single word
	minCoverage   = 0.3 // share of the query, weighted by rarity, that a result must contain
)

// A Result is a section that matches a query.
type Result struct {
	Page    *Page
	Heading Heading
	Snippet []Fragment
}

// A queryTerm is one word of a query, together with the other terms that count as a match for it.
type queryTerm struct {
	exact   string
	similar []string
}

// A candidate accumulates how well one section matches a query.
type candidate struct {
	*section
	score   float64
	covered float64 // total rarity of the query terms that the section contains
}

// Search returns up to limit sections, best match first. The query may be keywords, a question, a flag or an error message.
func (m *Manual) Search(query string, limit int) []Result {
	words := splitWords(query[:min(len(query), maxQuery)])
	terms := m.index.queryTerms(words)
	var results []Result
	perPage := map[*Page]int{}
	for _, c := range m.index.rank(terms, pairsOf(words)) {
		if len(results) == limit {
			break
		}
		perPage[c.page]++
		if perPage[c.page] <= maxPerPage {
			results = append(results, Result{Page: c.page, Heading: c.Heading, Snippet: m.index.snippet(c.section, terms)})
		}
	}
	return results
}

// queryTerms returns the distinct search terms in words, each with its synonyms or, if it is unknown, its completions.
func (x *index) queryTerms(words []word) []queryTerm {
	var terms []queryTerm
	for _, w := range words {
		for _, exact := range x.searchTerms(w) {
			if slices.ContainsFunc(terms, func(t queryTerm) bool { return t.exact == exact }) {
				continue
			}
			similar := x.synonyms[exact]
			if similar == nil && x.terms[exact] == nil {
				similar = x.completions(exact)
			}
			terms = append(terms, queryTerm{exact, similar})
		}
	}
	return terms
}

// searchTerms decides whether to search for an identifier as a whole, for its parts, or for both.
func (x *index) searchTerms(w word) []string {
	id := w.identifier
	if id == "" {
		return w.stems
	}
	// The environment variable SYMKEEP_TLS_CERT is documented as the flag --tls-cert, and people also omit the dashes.
	flag := "--" + strings.ReplaceAll(strings.TrimPrefix(id, "symkeep_"), "_", "-")
	if x.terms[id] == nil && x.terms[flag] != nil {
		return []string{flag}
	}
	mayBeEnglish := !strings.HasPrefix(id, "--") && !strings.ContainsAny(id, "._+#") // such as "high-availability"
	switch {
	case !mayBeEnglish:
		return []string{id}
	case x.terms[id] == nil:
		return w.stems
	}
	return append([]string{id}, w.stems...)
}

// frequencies returns the weighted frequency of a query term in each section that contains it.
func (x *index) frequencies(t queryTerm) map[int]float64 {
	bySection := map[int]float64{}
	for _, p := range x.terms[t.exact] {
		bySection[p.section] = p.frequency
	}
	for _, term := range t.similar {
		if term == t.exact {
			continue
		}
		for _, p := range x.terms[term] {
			bySection[p.section] += synonymWeight * p.frequency
		}
	}
	return bySection
}

// rank returns the sections that contain enough of the query, best first.
func (x *index) rank(terms []queryTerm, pairs []string) []candidate {
	candidates := make([]candidate, len(x.sections))
	var total float64
	for _, t := range terms {
		frequencies := x.frequencies(t)
		rarity := x.rarity(len(frequencies))
		if len(frequencies) == 0 {
			rarity /= 2 // questions and error messages often contain names that the manual cannot know
		}
		total += rarity
		for i, frequency := range frequencies {
			candidates[i].score += rarity * saturate(frequency)
			candidates[i].covered += rarity
		}
	}
	for _, pair := range pairs {
		postings := x.terms[pair]
		for _, p := range postings {
			candidates[p.section].score += pairWeight * x.rarity(len(postings)) * saturate(p.frequency)
		}
	}
	var matches []candidate
	for i, c := range candidates {
		if c.covered > minCoverage*total {
			c.section = x.sections[i]
			c.score *= 1 + c.covered/total
			matches = append(matches, c)
		}
	}
	slices.SortStableFunc(matches, func(a, b candidate) int { return cmp.Compare(b.score, a.score) })
	return matches
}

// saturate maps a term frequency to a score below 1, so that each repetition counts less, as in BM25.
func saturate(frequency float64) float64 { return frequency / (frequency + saturation) }

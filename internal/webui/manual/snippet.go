package manual

import (
	"slices"
	"strings"
)

const (
	snippetWords = 36
	leadingWords = 10 // shown before the first match
)

// A Fragment is one word of a snippet, as plain text. Fragments are displayed with spaces between them.
type Fragment struct {
	Text  string
	Match bool // the word matches the query
}

// snippet returns the passage of a section that contains the most query terms. If only the heading matches, it returns the
// beginning of the section.
func (x *index) snippet(s *section, terms []queryTerm) []Fragment {
	var best []Fragment
	bestScore := -1.0
	for _, block := range s.blocks {
		words := strings.Fields(block)
		wordTerms := make([][]string, len(words))
		fragments := make([]Fragment, len(words))
		for i, text := range words {
			wordTerms[i] = termsOf(splitWords(text))
			fragments[i] = Fragment{Text: text, Match: x.matchScore(terms, wordTerms[i]) > 0}
		}
		for i, f := range fragments {
			if i > 0 && !f.Match {
				continue
			}
			start := max(0, i-leadingWords)
			end := min(len(words), start+snippetWords)
			score := x.matchScore(terms, slices.Concat(wordTerms[start:end]...))
			if score > bestScore {
				bestScore = score
				best = excerpt(fragments, start, end)
			}
		}
	}
	return best
}

// matchScore returns the total rarity of the query terms that occur in a passage.
func (x *index) matchScore(terms []queryTerm, passage []string) float64 {
	inPassage := func(term string) bool { return slices.Contains(passage, term) }
	var score float64
	for _, t := range terms {
		if inPassage(t.exact) {
			score += x.rarity(len(x.terms[t.exact]))
		} else if slices.ContainsFunc(t.similar, inPassage) {
			score += synonymWeight
		}
	}
	return score
}

// excerpt returns fragments[start:end], with an ellipsis wherever text was left out.
func excerpt(fragments []Fragment, start, end int) []Fragment {
	var part []Fragment
	if start > 0 {
		part = append(part, Fragment{Text: "…"})
	}
	part = append(part, fragments[start:end]...)
	if end < len(fragments) {
		part = append(part, Fragment{Text: "…"})
	}
	return part
}

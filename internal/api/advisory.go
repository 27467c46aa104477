package api

import (
	"slices"

	"symkeep/internal/render/remedy"
)

// An Advisory has the parts of a warning or a note, so that a page can show its remedy in its own words.
type Advisory struct {
	Text   string        `json:"text"`            // what the matter is
	Remedy remedy.Remedy `json:"remedy,omitzero"` // what to do
}

// Line returns the text and the remedy as one line, which is how the response's other fields contain them.
func (a Advisory) Line() string { return a.Remedy.After(a.Text) }

// Advisories have the parts of those texts in a response that end with a remedy.
type Advisories []Advisory

// Add records the parts of a text, and returns it as one line.
func (all *Advisories) Add(text string, r remedy.Remedy) string {
	a := Advisory{text, r}
	if !r.IsZero() && !slices.Contains(*all, a) {
		*all = append(*all, a)
	}
	return a.Line()
}

// Of returns the parts of a line from Add. Any other line has no remedy.
func (all Advisories) Of(line string) Advisory {
	for _, a := range all {
		if a.Line() == line {
			return a
		}
	}
	return Advisory{Text: line}
}

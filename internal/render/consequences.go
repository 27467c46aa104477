package render

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/validate/causes"
)

// Causes folds the findings about the files that a push or check has not ignored. The most important causes come first.
func Causes(r api.Result) []causes.Cause {
	var all []causes.Finding
	add := func(path string, findings []catalog.Finding) {
		for _, f := range findings {
			all = append(all, causes.Finding{Path: path, Finding: f})
		}
	}
	add("", r.Findings)
	for _, f := range r.Files {
		if f.Status != api.FileIgnored {
			add(f.Path, f.Findings)
		}
	}
	return slices.SortedStableFunc(slices.Values(causes.Fold(all)), func(a, b causes.Cause) int { return a.Rank() - b.Rank() })
}

// maxAffected is how many files are named for one code of consequences.
const maxAffected = 3

// consequences summarizes the findings that follow from some causes, by severity and code.
type consequences []consequence

type consequence struct {
	title string
	paths []string
	more  int // findings in other files
}

func (all *consequences) add(f causes.Finding) {
	title := string(f.Severity) + " " + f.Label()
	i := slices.IndexFunc(*all, func(c consequence) bool { return c.title == title })
	if i < 0 {
		i, *all = len(*all), append(*all, consequence{title: title})
	}
	switch c := &(*all)[i]; {
	case slices.Contains(c.paths, f.Path):
	case len(c.paths) < maxAffected:
		c.paths = append(c.paths, f.Path)
	default:
		c.more++
	}
}

func (all consequences) text() string {
	if len(all) == 0 {
		return ""
	}
	var parts []string
	for _, c := range all {
		parts = append(parts, c.title+" in "+list(c.paths, c.more))
	}
	return CleanLine("This problem also causes " + strings.Join(parts, ", and ") + ".")
}

// Consequences returns a sentence that follows the advice for a cause, or "" if it has no consequences.
func Consequences(c causes.Cause) string {
	var all consequences
	for _, f := range c.Consequences {
		all.add(f)
	}
	return all.text()
}

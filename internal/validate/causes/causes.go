// Package causes folds findings into the findings that cause them, so that people read the right remedy first.
//
// There is one rule: a finding is a consequence if another finding about the same file, or about the other half of its pair of program and
// debug file, explains it. rule.go says which findings explain which, and pair.go finds the pairs. The package reads only paths and
// findings, so it also works for packages that earlier versions have validated. It never changes a verdict.
package causes

import (
	"slices"

	"symkeep/internal/catalog"
)

// A Finding is a finding with the path of its file. The path is empty for a finding about the package.
type Finding struct {
	Path string
	catalog.Finding
}

// A Cause is a finding that no other finding explains.
type Cause struct {
	Finding
	Consequences []Finding
}

// Worst returns the highest severity of the cause and its consequences.
func (c Cause) Worst() catalog.Severity {
	if slices.ContainsFunc(c.Consequences, func(f Finding) bool { return f.Severity == catalog.Error }) {
		return catalog.Error
	}
	return c.Severity
}

// Rank is lower for causes that people should read first. Errors that only say that something is missing follow the other errors, because
// they may be consequences that Fold has not recognized.
func (c Cause) Rank() int {
	switch worst := c.Worst(); {
	case worst == catalog.Error && classOf(c.Finding)&lacking == 0:
		return 0
	case worst == catalog.Error:
		return 1
	case worst == catalog.Warning:
		return 2
	}
	return 3
}

// Fold returns each finding once, as a cause or as a consequence. The causes keep their order.
func Fold(findings []Finding) []Cause {
	files := byFile(findings)
	pairUp(files)
	for _, f := range files {
		for _, n := range f.findings {
			n.cause = f.explain(n)
		}
	}
	all, folded := make([]Cause, len(findings)), make([]bool, len(findings))
	for _, f := range files {
		for _, n := range f.findings {
			root := n
			for root.cause != nil {
				root = root.cause
			}
			if all[n.at].Finding, folded[n.at] = n.Finding, root != n; root != n {
				all[root.at].Consequences = append(all[root.at].Consequences, n.Finding)
			}
		}
	}
	causes := all[:0]
	for i, c := range all {
		if !folded[i] {
			causes = append(causes, c)
		}
	}
	return causes
}

// A file has the findings about one path.
type file struct {
	path            string
	findings        []*node
	debug, programs []*file // the other halves of its pairs
}

// A node is a finding with its direct cause.
type node struct {
	Finding
	at    int // position among all findings
	class class
	cause *node
}

func byFile(findings []Finding) (files []*file) {
	byPath := map[string]*file{}
	for i, found := range findings {
		f := byPath[found.Path]
		if f == nil {
			f = &file{path: found.Path}
			byPath[f.path], files = f, append(files, f)
		}
		f.findings = append(f.findings, &node{Finding: found, at: i, class: classOf(found)})
	}
	return files
}

// window is how many findings a Stream folds together.
const window = 10_000

// A Stream is Fold in bounded memory, for findings that arrive one by one. The zero value is ready for use.
type Stream struct{ pending []Finding }

// Add returns the causes that are complete now, usually none.
func (s *Stream) Add(f Finding) (complete []Cause) {
	if f.Severity == catalog.Info {
		return []Cause{{Finding: f}}
	}
	if len(s.pending) == window {
		complete = s.Flush()
	}
	s.pending = append(s.pending, f)
	return complete
}

// Flush returns the remaining causes.
func (s *Stream) Flush() (complete []Cause) {
	if len(s.pending) > 0 {
		complete, s.pending = Fold(s.pending), nil
	}
	return complete
}

package settings

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"symkeep/internal/api"
)

// orderedSections are the lists whose order is a part of the settings.
var orderedSections = []string{"notifications", "retention", "upstreams"}

// A line is one value of a section, or one entry of its list.
type line struct {
	exact string // for comparisons
	shown string // without secrets
}

// differences compares two files that have all sections.
func differences(old, next file) []api.SettingsChange {
	changes := []api.SettingsChange{}
	oldLines, nextLines := linesOf(old), linesOf(next)
	for _, s := range sectionsOf(old) {
		removed, added := oldLines[s.name], nextLines[s.name]
		if slices.Contains(orderedSections, s.name) {
			removed, added = withoutCommonEnds(removed, added)
		} else {
			removed, added = without(removed, added), without(added, removed)
		}
		if len(removed)+len(added) > 0 {
			shown := func(l line) string { return l.shown }
			changes = append(changes, api.SettingsChange{Section: s.name, Removed: convert(removed, shown), Added: convert(added, shown)})
		}
	}
	return changes
}

// linesOf returns the lines of each section that a file has.
func linesOf(f file) map[string][]line {
	lines := map[string][]line{}
	safe := sectionsOf(f.withoutSecrets())
	for i, s := range sectionsOf(f) {
		shown := split(safe[i].value)
		lines[s.name] = []line{}
		for k, exact := range split(s.value) {
			lines[s.name] = append(lines[s.name], line{exact, shown[k]})
		}
	}
	return lines
}

func split(n *yaml.Node) (texts []string) {
	switch n.Kind {
	case yaml.SequenceNode:
		return convert(n.Content, oneLine)
	case yaml.MappingNode:
		for i := 0; i < len(n.Content); i += 2 {
			texts = append(texts, n.Content[i].Value+": "+oneLine(n.Content[i+1]))
		}
		return texts
	}
	return []string{oneLine(n)}
}

func without(lines, others []line) []line {
	isOther := map[line]bool{}
	for _, l := range others {
		isOther[l] = true
	}
	return slices.DeleteFunc(slices.Clone(lines), func(l line) bool { return isOther[l] })
}

func withoutCommonEnds(a, b []line) (restOfA, restOfB []line) {
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return a, b
}

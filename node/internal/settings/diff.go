package settings

import (
	"slices"

	"go.yaml.in/yaml/v4"

	"symkeep/internal/api"
)

// orderedSections are the lists whose order is a part of the settings.
var orderedSections = []string{"notifications", "retention", "upstreams"}

// A line is one value of a section, or one entry of its list.
type line struct {
	exact string // for comparisons
	shown string // without secrets
}

// A listing has the lines of each section of a file. An absent section has no entry.
type listing map[string][]line

// differences compares two listings that have all sections.
func differences(old, next listing) []api.SettingsChange {
	changes := []api.SettingsChange{}
	for _, s := range sectionsOf(fileOf(state{})) { // for their order
		removed, added := old[s.name], next[s.name]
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

func linesOf(f file) listing {
	lines := listing{}
	for _, s := range sectionsOf(f) {
		lines[s.name] = convert(split(s.value), func(text string) line { return line{text, text} })
	}
	for _, s := range sectionsOf(file{Notifications: f.Notifications, Upstreams: f.Upstreams}.withoutSecrets()) {
		for i, text := range split(s.value) {
			lines[s.name][i].shown = text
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

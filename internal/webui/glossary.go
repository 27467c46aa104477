package webui

import (
	"fmt"
	"html/template"
	"slices"
)

// glossaryPage is the page of the manual that defines the product's terms.
const glossaryPage = "concepts.md"

// glossary lists the terms that pages may link to, by the ID of the heading under which they are defined.
var glossary = map[string][]string{
	"uploading-symbols":          {"push", "package", "release", "finding", "verdict", "policy", "gap", "waiver"},
	"finding-symbols":            {"build ID", "module", "key", "miss", "upstreams"},
	"keeping-and-deleting":       {"trash", "purge", "pin", "protected"},
	"access-and-notifications":   {"role", "scope", "trust rule", "alarm"},
	"storage":                    {"node", "blob", "replicas", "zones", "backup location", "cold files"},
	"the-catalog-and-the-leader": {"catalog", "voters", "leader", "quorum"},
}

// term returns a text that links to the definition of a term, as in {{term "gap" "gaps"}}.
func term(name, text string) (template.HTML, error) {
	for heading, names := range glossary {
		if slices.Contains(names, name) {
			link := fmt.Sprintf(`<a class="term" href="%s%s#%s">%s</a>`, manualPath, glossaryPage, heading, template.HTMLEscapeString(text))
			return template.HTML(link), nil //nolint:gosec // the text is escaped
		}
	}
	return "", fmt.Errorf("the glossary has no term %q", name)
}

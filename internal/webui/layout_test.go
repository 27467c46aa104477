package webui

import "testing"

// A node parses a template at its first use, so it would start with a broken one.
func TestEveryTemplateParses(t *testing.T) {
	for name, parsed := range pageTemplates {
		if parsed().Lookup(name+".html") == nil {
			t.Errorf("the template of %s lacks its own file", name)
		}
	}
}

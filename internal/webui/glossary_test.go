package webui

import (
	"strings"
	"testing"
)

func TestGlossaryDefinesItsTerms(t *testing.T) {
	page := wellAPI().visit("GET", manualPath+glossaryPage).Body.String()
	for heading, names := range glossary {
		_, section, _ := strings.Cut(page, ` id="`+heading+`"`)
		section, _, _ = strings.Cut(section, "<h2")
		for _, name := range names {
			if !strings.Contains(section, "<strong>"+name+"</strong>") {
				t.Errorf("%s#%s does not define %q", glossaryPage, heading, name)
			}
		}
	}
}

func TestTerm(t *testing.T) {
	const want = `<a class="term" href="/ui/manual/concepts.md#uploading-symbols">2 &lt;gaps&gt;</a>`
	if got, err := term("gap", "2 <gaps>"); got != want || err != nil {
		t.Errorf("term(gap) = %s, %v, want %s", got, err, want)
	}
	if got, err := term("hole", "hole"); err == nil {
		t.Errorf("term(hole) = %s, want an error", got)
	}
}

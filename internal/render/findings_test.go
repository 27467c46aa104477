package render_test

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// The advice for the first file must not stand for a file of another kind.
func TestGroupsByAdvice(t *testing.T) {
	var findings render.Findings
	for _, file := range [][2]string{{"tool", "Link it"}, {"fw.elf", "Edit the linker script"}, {"daemon", "Link it"}} {
		advice := file[1] + "; for a third-party binary, run `symkeep release accept shop " + file[0] + "` and push again"
		findings.Add(file[0], catalog.NewFinding("ELF-NOID", catalog.Warning, catalog.MessageParts{Name: file[0], Text: "no ID", Advice: advice}.Message()))
	}
	groups := findings.Groups()
	if len(groups) != 2 || !strings.Contains(groups[0].Advice, "shop tool daemon`") || !strings.HasPrefix(groups[1].Advice, "Edit the linker script") {
		t.Errorf("groups = %+v, want one for the two applications and one for the firmware", groups)
	}
}

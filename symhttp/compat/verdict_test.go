package compat

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

func TestFindingsIncludeEmbeddedSource(t *testing.T) {
	var findings render.Findings
	findings.Add("a.pdb", catalog.NewFinding("GEN-EMBEDS", catalog.Info, "embeds source code"))
	findings.Add("b.pdb", catalog.NewFinding("GEN-SAME", catalog.Info, "another note"))
	lines := Verdict{groups: findings.Groups()}.Findings()
	if len(lines) != 1 || !strings.HasPrefix(lines[0], "info GEN-EMBEDS: a.pdb: embeds source code") {
		t.Errorf("lines = %q, want only GEN-EMBEDS", lines)
	}
}

package render_test

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// The advice for the first file must not stand for a file of another kind.
func TestGroupsByAdvice(t *testing.T) {
	var findings render.Findings
	for _, file := range [][2]string{{"tool", "Link it"}, {"fw.elf", "Edit the linker script"}, {"daemon", "Link it"}} {
		parts := catalog.MessageParts{Name: file[0], Text: "no ID", Advice: file[1], Accept: "shop " + file[0]}
		findings.Add(file[0], parts.Finding("ELF-NOID", catalog.Warning))
	}
	groups := findings.Groups()
	if len(groups) != 2 || !strings.Contains(groups[0].Advice, "shop tool daemon`") || !strings.HasPrefix(groups[1].Advice, "Edit the linker script") {
		t.Errorf("groups = %+v, want one for the two applications and one for the firmware", groups)
	}
	const onPage = "Link it; for a third-party binary, accept the gap on the page of its release and push again."
	if got := groups[0].PageAdvice; got != onPage {
		t.Errorf("advice on a page = %q, want %q", got, onPage)
	}
}

func TestTitleOfParagraph(t *testing.T) {
	var findings render.Findings
	findings.Add("notes: a  b.txt", catalog.MessageParts{Text: "skipped"}.Finding("GEN-CASE", catalog.Info))
	got, _ := findings.Paragraphs(10, render.ErrorsFirst)
	if len(got) != 1 || got[0].Title != "GEN-CASE in notes: a  b.txt" || got[0].Summary != ": skipped" {
		t.Errorf("paragraphs = %+v, want one with the whole file name in its title", got)
	}
}

func TestGapEntriesKeepPageForms(t *testing.T) {
	gap := func(platform string, r remedy.Remedy) api.ReleaseGap {
		return api.ReleaseGap{Kind: api.GapNoLines, Platform: platform, Files: []string{"app"}, Next: r.Text, Advice: r}
	}
	entries := render.GapEntries([]api.ReleaseGap{gap("Linux", remedy.Retry.With("01J")), gap("macOS", remedy.Say("Push it"))})
	const want = "Linux: Click Retry validation on the package's page macOS: Push it"
	if len(entries) != 1 || entries[0].Advice.Page() != want {
		t.Errorf("entries = %#v, want one with the advice %q", entries, want)
	}
}

package manual_test

import (
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"symkeep/internal/webui/manual"
)

var pages = map[string]string{
	manual.Home: "# Manual\n\n## Guides\n\n- [Retention](retention.md): garbage collection\n- [Backups](more/backup.md): disaster\n  recovery\n\n" +
		"## Developers\n\n- [Architecture](../ARCHITECTURE.md): the code\n",
	"retention.md": "# Delete old builds\n\nRules free disk space. Make a backup first.\n\n## Example\n\nYour own PDB may fail with GEN-HTML.\n\n" +
		"## Example\n\n" + strings.Repeat("filler ", 100) + "A dry run changes nothing. " + strings.Repeat("filler ", 100),
	"more/backup.md": "# Back up a cluster\n\nRun it in a dry room, with `--saved-before`.\n\n## Alarms\n\nDeduplication saves space.\n",
	"reference.md": "# Reference\n\n## Flags\n\n| flag | effect |\n| - | - |\n| `--own` | marks a server as internal |\n\n" +
		"## Help\n\n```\n  --saved-before TIME   skips newer ones\n```\n\n" +
		"## Codes\n\n| code | problem |\n| - | - |\n| GEN-EMPTY | no HTML at all |\n| GEN-HTML | a web page |\n",
}

func load(t testing.TB, extraPage string) *manual.Manual {
	t.Helper()
	files := fstest.MapFS{"extra.md": {Data: []byte(extraPage)}}
	for name, text := range pages {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	m, err := manual.Load(files)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestNavigation(t *testing.T) {
	m := load(t, "")
	groups := []manual.Group{{Title: "Guides", Entries: []manual.Entry{
		{Title: "Retention", Page: "retention.md", Description: "garbage collection"},
		{Title: "Backups", Page: "more/backup.md", Description: "disaster recovery"},
	}}}
	if !reflect.DeepEqual(m.Groups, groups) {
		t.Errorf("sidebar = %+v, want %+v", m.Groups, groups)
	}
	contents := []manual.Heading{{Text: "Example", Anchor: "example", Level: 2}, {Text: "Example", Anchor: "example-1", Level: 2}}
	if got := m.Pages["retention.md"].Contents; !reflect.DeepEqual(got, contents) {
		t.Errorf("contents = %+v, want %+v", got, contents)
	}
}

func TestSearch(t *testing.T) {
	m := load(t, "")
	for query, want := range map[string]string{
		"DELETION":                       "delete-old-builds",
		"How do I remove my old builds?": "delete-old-builds",
		"garbage collection":             "delete-old-builds",
		"backups":                        "back-up-a-cluster",
		"disaster-recovery":              "back-up-a-cluster",
		"alerting":                       "alarms",
		"dedup":                          "alarms",
		"PDBs":                           "example",
		"dry run":                        "example-1",
		"--own":                          "flags",
		"--saved-before=2026":            "help",
		"SYMKEEP_SAVED_BEFORE":           "help",
		"what does gen-html mean":        "gen-html",
		"shop.pdb":                       "",
		"zebra":                          "",
		"how do I":                       "",
	} {
		var got string
		for _, r := range m.Search(query, 1) {
			got = r.Heading.Anchor
		}
		if got != want {
			t.Errorf("Search(%q) = section %q, want %q", query, got, want)
		}
	}
}

func TestSnippet(t *testing.T) {
	var got string
	for _, f := range load(t, "").Search("changed", 1)[0].Snippet {
		if f.Match {
			f.Text = "[" + f.Text + "]"
		}
		got += f.Text + " "
	}
	want := "… " + strings.Repeat("filler ", 7) + "A dry run [changes] nothing. " + strings.Repeat("filler ", 24) + "… "
	if got != want {
		t.Errorf("snippet = %q, want %q", got, want)
	}
}

// FuzzSearch checks that every result links to an anchor that exists.
func FuzzSearch(f *testing.F) {
	f.Add("GEN-HTML", pages["reference.md"])
	f.Add("İ\xff --c++", "#\n\n| |\n|-|\n| |\n\n## İ\n")
	f.Fuzz(func(t *testing.T, query, page string) {
		for _, r := range load(t, page).Search(query, 5) {
			if !strings.Contains(string(r.Page.HTML), ` id="`+r.Heading.Anchor+`"`) {
				t.Errorf("%s has no anchor %q", r.Page.Name, r.Heading.Anchor)
			}
		}
	})
}

func TestSnippetHasNoMarkdownEscapes(t *testing.T) {
	var got string
	for _, f := range load(t, "# Patterns\n\nUse \\* as a wildcard in `out\\*.pdb`.\n").Search("wildcard", 1)[0].Snippet {
		got += f.Text + " "
	}
	if want := `Use * as a wildcard in out\*.pdb.`; strings.TrimSpace(got) != want {
		t.Errorf("snippet = %q, want %q", got, want)
	}
}

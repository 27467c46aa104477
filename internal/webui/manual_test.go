package webui

import (
	"io/fs"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/docs"
	"symkeep/internal/api"
	"symkeep/internal/webui/manual"
)

func TestManualBeforeLogin(t *testing.T) {
	f := beforeLogin(api.AccessToken)
	wantPage(t, f.visit("GET", manualPath+"web.md"), 200, "<title>Web interface", "On this page", `href="#search"`, `<h2 id="search">`, "<table>", `data-title="Result"`)
	wantPage(t, f.visit("GET", manualPath+"pictures/stack.png"), 200, "PNG")
	wantPage(t, f.visit("GET", manualPath), 200, "<title>Manual", `href="start.md"`, `!href="../`)
	wantPage(t, f.visit("GET", manualPath+"?q=GEN-HTML"), 200, "Results for", "findings.md#gen-html")
	wantPage(t, f.visit("GET", manualPath+"?q="+url.QueryEscape(evil)), 200, "Results for")
	for _, name := range []string{"none.md", "pictures", "pictures/", "embed.go"} {
		wantPage(t, f.visit("GET", manualPath+name), 404, "There is no page")
	}
}

// TestManualLinks expects that every link to the manual, from its own pages or from a template, leads to an existing file and heading.
func TestManualLinks(t *testing.T) {
	m, err := loadManual()
	if err != nil {
		t.Fatal(err)
	}
	rendered := map[string]string{manualPath: ""}
	err = fs.WalkDir(docs.Files, ".", func(name string, _ fs.DirEntry, err error) error {
		rendered[manualPath+name] = ""
		if page := m.Pages[name]; page != nil {
			rendered[manualPath+name] = string(page.HTML)
		}
		return err
	})
	templates, _ := fs.Glob(templateFiles, "templates/*")
	manualLink := regexp.MustCompile(`href="/ui/manual/[^"{]*"`)
	for _, name := range templates {
		source, _ := fs.ReadFile(templateFiles, name)
		rendered[name] = strings.Join(manualLink.FindAllString(string(source), -1), " ")
	}
	if err != nil {
		t.Fatal(err)
	}
	links := regexp.MustCompile(`(?:href|src)="([^":]*)"`)
	for address, page := range rendered {
		for _, m := range links.FindAllStringSubmatch(page, -1) {
			to, err := (&url.URL{Path: address}).Parse(m[1])
			if err != nil {
				t.Fatal(err)
			}
			if target, ok := rendered[to.Path]; !ok || to.Fragment != "" && !strings.Contains(target, `id="`+to.Fragment+`"`) {
				t.Errorf("%s: the link %s leads nowhere", address, m[1])
			}
		}
	}
}

// TestManualSearch expects that common searches find the right page of the real manual among the first three results.
func TestManualSearch(t *testing.T) {
	m, err := loadManual()
	if err != nil {
		t.Fatal(err)
	}
	for query, want := range map[string]string{
		"How do I delete old builds?":    "retention.md",
		"How do I set up Visual Studio?": "debuggers.md",
		"send alerts to Slack":           "notifications.md",
		"disaster recovery":              "backup.md",
		"reverse proxy":                  "proxies.md",
		"path prefix":                    "proxies.md",
		"IIS":                            "proxies.md",
		"I lost a PDB":                   "not-found.md",
		"print the build ID of a file":   "not-found.md",
		"single server":                  "single-server.md",
		"symbolicate a log":              "crash-texts.md",
		"SSO":                            "security.md",
		"--gossip-addr":                  "configuration.md",
		"pdb-trunc":                      "findings.md",
	} {
		var got []string
		for _, r := range m.Search(query, 3) {
			got = append(got, r.Page.Name)
		}
		if !slices.Contains(got, want) {
			t.Errorf("Search(%q) = %q, want %s", query, got, want)
		}
	}
	isAboutPins := func(r manual.Result) bool { return r.Heading.Anchor == "pins" }
	if !slices.ContainsFunc(m.Search("How do I keep releases forever?", 3), isAboutPins) {
		t.Error("the question how to keep releases does not find the section on pins")
	}
	wantPage(t, wellAPI().visit("GET", manualPath+"reference/push.md"), 200, `href="/ui/manual/start.md"`, `href="/ui/manual/reference/push.md" aria-current`)
}

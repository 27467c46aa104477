package lint_test

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"symkeep/raftfsm"
)

var (
	fence   = regexp.MustCompile("(?ms)^```.*?^```$")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	code    = regexp.MustCompile("`([^`\n]+)`")
	notSlug = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// pages returns the text of every Markdown file by its path, without the blocks of code.
func pages(t *testing.T) map[string]string {
	t.Helper()
	root, all := os.DirFS("../../.."), map[string]string{}
	err := fs.WalkDir(root, ".", func(p string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && p != "." && notOurs(e.Name()):
			return fs.SkipDir
		case e.IsDir() || path.Ext(p) != ".md":
			return nil
		}
		text, err := fs.ReadFile(root, p)
		all[p] = fence.ReplaceAllString(string(text), "")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// anchors returns what links to the headings of a page end in, as GitHub makes it.
func anchors(page string) map[string]bool {
	all := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(page, -1) {
		all[strings.ReplaceAll(notSlug.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")] = true
	}
	return all
}

// Links between pages lead to files and headings that exist.
func TestLinks(t *testing.T) {
	all := pages(t)
	for p, text := range all {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			to := p
			if file != "" {
				to = path.Join(path.Dir(p), file)
			}
			if _, err := os.Stat("../../../" + to); err != nil {
				t.Errorf("%s: link %s: %v", p, m[1], err)
			} else if anchor != "" && !anchors(all[to])[anchor] {
				t.Errorf("%s: link %s: %s has no such heading", p, m[1], to)
			}
		}
	}
}

// The pages for developers name files and directories that exist. A path may be a pattern.
func TestPathsInPages(t *testing.T) {
	all, seen := pages(t), 0
	for _, p := range []string{"ARCHITECTURE.md", "CONTRIBUTING.md"} {
		for _, m := range code.FindAllStringSubmatch(all[p], -1) {
			first, _, slash := strings.Cut(m[1], "/")
			if _, err := os.Stat("../../../" + first); !slash || first == "" || first == "tmp" || err != nil && path.Ext(m[1]) != ".go" {
				continue // no path of the repository
			}
			seen++
			if found, err := fs.Glob(os.DirFS("../../.."), strings.TrimSuffix(m[1], "/")); err != nil || len(found) == 0 {
				t.Errorf("%s: %s does not exist: name the file or package that has this task now", p, m[1])
			}
		}
	}
	if seen < 30 {
		t.Errorf("%d paths found, want 30 or more: has the pattern missed some?", seen)
	}
}

// TestUpgradeGuideNamesLevels expects that the upgrade guide is rewritten for each new feature level.
func TestUpgradeGuideNamesLevels(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/upgrade.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, level := range []int{raftfsm.PreviousFeature, raftfsm.MaxFeature} {
		if !strings.Contains(string(guide), fmt.Sprint("level ", level)) {
			t.Errorf("docs/upgrade.md doesn't mention feature level %d", level)
		}
	}
}

// maxInternal is how many entries the folder internal may have, so that a reader can survey it.
const maxInternal = 18

// TestArchitectureListsFolders expects that ARCHITECTURE.md names every entry of internal, and every area of a node.
func TestArchitectureListsFolders(t *testing.T) {
	page := pages(t)["ARCHITECTURE.md"]
	for _, dir := range []string{"internal", "node", "node/internal"} {
		entries, err := os.ReadDir("../../../" + dir)
		if err != nil {
			t.Fatal(err)
		}
		if dir == "internal" && len(entries) > maxInternal {
			t.Errorf("internal has %d entries, want at most %d: put the new package into the folder of its purpose", len(entries), maxInternal)
		}
		for _, e := range entries {
			if e.IsDir() && !notOurs(e.Name()) && !strings.Contains(page, e.Name()+"`") {
				t.Errorf("ARCHITECTURE.md does not name %s/%s: add it to the table of its folder", dir, e.Name())
			}
		}
	}
}

// TestPartsDescribeThemselves expects a package comment in every part of a node, because ARCHITECTURE.md lists only their areas.
func TestPartsDescribeThemselves(t *testing.T) {
	described := map[string]bool{}
	for _, f := range sources(t) {
		if !within(f.dir(), "node/internal") || strings.HasSuffix(f.path, "_test.go") {
			continue
		}
		header, err := parser.ParseFile(token.NewFileSet(), "../../../"+f.path, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		described[f.dir()] = described[f.dir()] || header.Doc != nil
	}
	for dir, hasComment := range described {
		if !hasComment {
			t.Errorf("%s has no package comment", dir)
		}
	}
}

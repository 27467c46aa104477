// Package manual renders the Markdown pages of the built-in manual as HTML, and provides their navigation and full-text search.
// A Manual never changes after Load, so it is safe for concurrent use.
package manual

import (
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
)

// Home is the name of the page that lists all other pages.
const Home = "README.md"

// A Manual contains all rendered pages and their search index.
type Manual struct {
	Pages  map[string]*Page // by file name, such as reference/push.md
	Groups []Group          // the sidebar

	index *index
}

// A Group is a heading on the home page, together with the pages listed under it.
type Group struct {
	Title   string
	Entries []Entry
}

// An Entry is a list item on the home page, written as "- [Title](page.md): description".
type Entry struct {
	Title, Page, Description string
}

// Load renders and indexes all .md files. One of them must be Home.
func Load(files fs.FS) (*Manual, error) {
	m := &Manual{Pages: map[string]*Page{}}
	err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		source, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		m.Pages[name], err = renderPage(name, source)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("load the manual: %w", err)
	}
	home, err := fs.ReadFile(files, Home)
	if err != nil {
		return nil, fmt.Errorf("load the manual: %w", err)
	}
	m.Groups = m.parseGroups(home)
	m.index = newIndex(m)
	return m, nil
}

// parseGroups builds the sidebar from the lists on the home page.
func (m *Manual) parseGroups(source []byte) []Group {
	var groups []Group
	var heading string
	for _, n := range descendants(parse(source)) {
		switch n.(type) {
		case *ast.Heading:
			heading = plainText(n, source)
		case *ast.ListItem:
			entry := parseEntry(n, source)
			if m.Pages[entry.Page] == nil { // not a link, or a link that leaves the manual
				continue
			}
			if len(groups) == 0 || groups[len(groups)-1].Title != heading {
				groups = append(groups, Group{Title: heading})
			}
			group := &groups[len(groups)-1]
			group.Entries = append(group.Entries, entry)
		}
	}
	return groups
}

// parseEntry returns the zero value if the list item contains no link.
func parseEntry(item ast.Node, source []byte) Entry {
	for _, n := range descendants(item) {
		if link, ok := n.(*ast.Link); ok {
			title := plainText(link, source)
			_, description, _ := strings.Cut(plainText(item, source), title+": ")
			return Entry{Title: title, Page: link.Destination.Value(source), Description: description}
		}
	}
	return Entry{}
}

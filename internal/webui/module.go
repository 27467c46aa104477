package webui

import (
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
)

// modulePath returns the address of the page about the name of a file.
func modulePath(file string) string { return "/ui/modules/" + url.PathEscape(symid.BaseName(file)) }

func (u *UI) module(r request) (*Page, error) { return u.moduleNamed(r, r.PathValue("name")) }

func (u *UI) moduleNamed(r request, name string) (*Page, error) {
	t := &Table{ID: "builds", Caption: "Builds", Untitled: true, Empty: "No package contains a file with this name.",
		Columns: []string{"Product", "Version", "Contents", "State", "Branch", "Kind", "Architecture", "Ids", "Size", "Built", "Pushed", "Releases", "Also in", "File", "Package"},
		Minor:   []string{"Kind", "Size", "Built"}, ExportOnly: []string{"File", "Package"}, ExportLast: []string{"Contents", "Releases"}}
	fetch := func(cursor string, limit int) (part[api.ModuleBuild], error) {
		page, err := u.api.Module(r.Context(), api.ModuleQuery{Name: name, Before: catalog.PackageID(cursor), Limit: limit})
		return part[api.ModuleBuild]{items: page.Builds, next: page.Next}, err
	}
	builds, err := pagedList[api.ModuleBuild]{param: "before", fetch: fetch}.read(r, t)
	if err != nil {
		return nil, err
	}
	for _, b := range builds {
		releases, others, err := u.occurrenceCells(r, b)
		if err != nil {
			return nil, err
		}
		t.Rows = append(t.Rows, append(buildRow(b), releases, others, text(b.File.Path), text(string(b.Package))))
	}
	p := &Page{Title: "Builds of " + name, Template: "module", Section: packagesPath, Tables: []*Table{t}}
	if t.hasItems() {
		return p, nil
	}
	similar, err := nameTable(r, "Similar file names", func(q api.SearchQuery) ([]string, int, error) {
		q.Text = strings.TrimSuffix(name, "*")
		page, err := u.api.ModuleNames(r.Context(), q)
		return page.Names, page.Next, err
	})
	p.Tables = append(p.Tables, similar)
	return p, err
}

// nameTable lists the names of files. search completes a query, and returns its names and the offset of the next ones.
func nameTable(r request, caption string, search func(api.SearchQuery) ([]string, int, error)) (*Table, error) {
	t := &Table{ID: "filenames", Caption: caption, Columns: []string{"File"}}
	names, err := searchList(t.ID, pageRows, search).read(r, t)
	for _, name := range names {
		t.Rows = append(t.Rows, []Cell{text(name).withLink(modulePath(name))})
	}
	return t, err
}

// searchList returns the list for the results of a search.
func searchList[T any](table string, rows int, search func(api.SearchQuery) (items []T, next int, err error)) pagedList[T] {
	fetch := func(cursor string, limit int) (p part[T], _ error) {
		offset, err := parseOffset(cursor)
		if err != nil {
			return p, err
		}
		items, next, err := search(api.SearchQuery{Offset: offset, Limit: limit})
		return part[T]{items: items, next: offsetCursor(next)}, err
	}
	return pagedList[T]{param: table + "_offset", rows: rows, fetch: fetch}
}

// idsOf returns the different ids of a file. The first is the id that people know best.
func idsOf(f catalog.File) (ids []string) {
	for _, id := range f.IDs {
		texts := []string{id.DebugID, id.BuildID, id.CodeID}
		if f.Kind == catalog.KindELF {
			texts = []string{id.BuildID, id.DebugID, id.CodeID}
		}
		for _, text := range texts {
			if text != "" && !slices.Contains(ids, text) {
				ids = append(ids, text)
			}
		}
	}
	return ids
}

func idsCell(f catalog.File) Cell {
	ids := idsOf(f)
	c := Cell{Data: strings.Join(ids, " "), Code: true}
	for _, id := range ids {
		c.Links = append(c.Links, Link{id, keyPath(id)})
	}
	return c
}

// buildRow returns the first cells about a file.
func buildRow(b api.ModuleBuild) []Cell {
	link := packagePath(b.Package)
	return []Cell{text(b.Product).withLink(link), text(b.Version).withLink(link), {Text: render.Contents(b.File), Note: symid.BaseName(b.File.Path)}, state(b.State),
		text(b.Labels[catalog.LabelBranch]), text(string(b.File.Kind)), text(b.File.Arch), idsCell(b.File), bytesCell(b.File.Size), stamp(b.BuiltAt), stamp(b.OpenedAt)}
}

package webui

import (
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A moduleView is the content of the page about files with one name.
type moduleView struct {
	Name  string
	Alike []Link // names that begin with Name; set if there is no file with this name
}

// modulePath returns the address of the page about the name of a file.
func modulePath(file string) string { return "/ui/modules/" + url.PathEscape(symid.BaseName(file)) }

func (u *UI) module(r request) (*Page, error) { return u.moduleNamed(r, r.PathValue("name")) }

func (u *UI) moduleNamed(r request, name string) (*Page, error) {
	v := moduleView{Name: name}
	t := &Table{ID: "builds", Caption: "Builds", Columns: []string{"Product", "Version", "State", "Branch", "Kind", "Architecture", "Ids", "Size", "Built", "Pushed", "Also in"},
		Minor: []string{"Kind", "Size", "Built"}, Empty: "No package contains a file with this name."}
	q := api.ModuleQuery{Name: v.Name, Before: catalog.PackageID(r.param("before")), Limit: 50}
	rows := q.Limit
	if r.exporting() {
		rows, q.Limit = maxExport, 500
		t.Columns = append(t.Columns, "File", "Package")
	}
	for {
		page, err := u.api.Module(r.Context(), q)
		if err != nil {
			return nil, err
		}
		for _, b := range page.Builds {
			row := buildRow(b)
			if r.exporting() {
				row = append(row, text(b.File.Path), text(string(b.Package)))
			}
			t.Rows = append(t.Rows, row)
		}
		q.Before = catalog.PackageID(page.Next)
		if page.Next == "" {
			break
		}
		if len(t.Rows) >= rows || !r.exporting() {
			t.Next = withParams(r.URL, url.Values{"before": {page.Next}})
			break
		}
	}
	if len(t.Rows) == 0 {
		alike, err := u.api.ModuleNames(r.Context(), strings.TrimSuffix(v.Name, "*"), 100)
		if err != nil {
			return nil, err
		}
		for _, name := range alike.Names {
			v.Alike = append(v.Alike, Link{name, modulePath(name)})
		}
	}
	return &Page{Title: v.Name, Template: "module", Tables: []*Table{t}, Content: v}, nil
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

// alsoCell lists the first other packages that have the file of a build.
func alsoCell(b api.ModuleBuild) (c Cell) {
	var names []string
	for _, p := range b.Also {
		names = append(names, p.Product+" "+p.Version)
		c.Links = append(c.Links, Link{names[len(names)-1], packagePath(p.Package)})
	}
	c.Data = strings.Join(names, ", ")
	return c
}

func buildRow(b api.ModuleBuild) []Cell {
	link := packagePath(b.Package)
	return []Cell{text(b.Product).withLink(link), text(b.Version).withLink(link), state(b.State), text(b.Labels[catalog.LabelBranch]), text(string(b.File.Kind)), text(b.File.Arch),
		idsCell(b.File), bytesCell(b.File.Size), stamp(b.BuiltAt), stamp(b.OpenedAt), alsoCell(b)}
}

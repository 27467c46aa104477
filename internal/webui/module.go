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

func (u *UI) module(r request) (*Page, error) {
	v := moduleView{Name: r.PathValue("name")}
	t := &Table{ID: "builds", Caption: "Builds", Columns: []string{"Product", "Version", "State", "Branch", "Kind", "Architecture", "Ids", "Size", "Built", "Pushed"},
		Empty: "No package has a file with this name."}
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

func buildRow(b api.ModuleBuild) []Cell {
	var ids []string
	for _, id := range b.File.IDs {
		for _, text := range []string{id.DebugID, id.BuildID, id.CodeID} {
			if text != "" && !slices.Contains(ids, text) {
				ids = append(ids, text)
			}
		}
	}
	id := Cell{Data: strings.Join(ids, " ")}
	for _, text := range ids {
		id.Links = append(id.Links, Link{text, keyPath(text)})
	}
	link := packagePath(b.Package)
	return []Cell{text(b.Product).withLink(link), text(b.Version).withLink(link), state(b.State), text(b.Labels[catalog.LabelBranch]), text(string(b.File.Kind)), text(b.File.Arch),
		id, bytesCell(b.File.Size), stamp(b.BuiltAt), stamp(b.OpenedAt)}
}

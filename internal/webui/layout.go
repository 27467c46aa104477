package webui

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/report"
)

//go:embed templates
var templateFiles embed.FS

// A Page is the content of a page. The layout adds the navigation.
type Page struct {
	Title    string
	Template string // templates/NAME.html
	Status   int    // of the answer; 0 means 200
	Script   string // file in the directory static that only this page needs; may be empty
	Tables   []*Table
	Content  any // .Content in the template
}

// A section is a link in the navigation.
type section struct{ Path, Title string }

var sections = []section{
	{Root, "Overview"},
	{"/ui/packages", "Packages"},
	{"/ui/find", "Find"},
	{"/ui/missing", "Missing"},
	{"/ui/connect", "Connect"},
	{uploadPath, "Upload"},
	{"/ui/cluster", "Cluster"},
}

// A view has the data for the layout.
type view struct {
	*Page
	Here  string // path of the section that the page belongs to
	Who   api.Identity
	Query string // content of the search field
}

// Sections returns the links in the navigation that the visitor may use.
func (v view) Sections() []section {
	return slices.DeleteFunc(slices.Clone(sections), func(s section) bool { return s.Path == uploadPath && !v.MayPush() })
}

// MayPush reports whether the visitor may change packages of at least some products.
func (v view) MayPush() bool { return v.Who.Role.Includes(catalog.RolePusher) }

// MayOperate reports whether the visitor may change the cluster.
func (v view) MayOperate() bool { return v.Who.Role.Includes(catalog.RoleOperator) }

var templateFuncs = template.FuncMap{
	"count":  func(n int, noun string) string { return report.Count(n, noun) },
	"number": func(n int) string { return report.Number(n) },
	"size":   report.Size,
	"stamp":  report.Stamp,
	"asset":  assetPath,
	"prose":  prose,
}

// prose returns HTML in which text between backticks is formatted as code.
func prose(text string) template.HTML {
	var b strings.Builder
	for i, part := range strings.Split(text, "`") {
		part = template.HTMLEscapeString(part)
		if i%2 == 1 {
			part = "<code>" + part + "</code>"
		}
		b.WriteString(part)
	}
	return template.HTML(b.String()) //nolint:gosec // every part is escaped
}

// parseTemplates returns one template per page, which includes the layout.
func parseTemplates() map[string]*template.Template {
	shared := template.Must(template.New("layout.html").Funcs(templateFuncs).ParseFS(templateFiles, "templates/layout.html", "templates/table.html", "templates/chart.html", "templates/guide.html"))
	files, err := templateFiles.ReadDir("templates")
	if err != nil {
		panic(err) // the directory is part of the binary
	}
	all := map[string]*template.Template{}
	for _, f := range files {
		if shared.Lookup(f.Name()) == nil {
			t := template.Must(template.Must(shared.Clone()).ParseFS(templateFiles, path.Join("templates", f.Name())))
			all[strings.TrimSuffix(f.Name(), ".html")] = t
		}
	}
	return all
}

// render writes a page. If it returns an error, it has written nothing.
func (u *UI) render(w http.ResponseWriter, r *http.Request, who api.Identity, p *Page) error {
	t := u.templates[p.Template]
	if t == nil {
		return fmt.Errorf("page %q has no template", p.Template)
	}
	for _, table := range p.Tables {
		table.link(r.URL)
	}
	var b bytes.Buffer
	if err := t.Execute(&b, view{Page: p, Here: sectionOf(r.URL.Path), Who: who, Query: r.FormValue("q")}); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if p.Status != 0 {
		w.WriteHeader(p.Status)
	}
	_, err := b.WriteTo(w)
	return err
}

// sectionOf returns the path of the section to which a page belongs, or an empty text.
func sectionOf(page string) string {
	if page == Root {
		return Root
	}
	for _, s := range sections[1:] {
		if page == s.Path || strings.HasPrefix(page, s.Path+"/") {
			return s.Path
		}
	}
	return ""
}

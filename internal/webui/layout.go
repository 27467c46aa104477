package webui

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

//go:embed templates
var templateFiles embed.FS

// A Page is the content of a page. The layout adds the navigation.
type Page struct {
	Title    string
	Template string   // templates/NAME.html
	Section  string   // path that selects the tab, if that of the page would select a wrong one
	Status   int      // of the answer; 0 means 200
	Scripts  []string // files in the directory static that only this page needs
	Live     int      // seconds after which the browser updates the whole page; 0 means never
	Notice   *notice  // if it is nil, render shows the notice of the last action
	Tables   []*Table
	Embedded []embeddedExport // offered in the Export menu, along with the tables
	Content  any              // .Content in the template

	Revisions map[catalog.Section]catalog.Revision // set by withRevisions
}

// A view has the data for the layout.
type view struct {
	*Page
	Menu    menu
	Address string       // of the page, even if it is the answer to a form
	Who     api.Identity // the zero value before the login
	Query   string       // content of the search field
}

// Visitor returns the name of the person who is logged in, or else the label of their token.
func (v view) Visitor() string { return strings.TrimPrefix(v.Who.Label, catalog.LoginLabel+" ") }

// Refused reports whether the page shows the error of a form whose address ends in action.
func (v view) Refused(action string) bool {
	return v.Notice != nil && v.Notice.posted != nil && path.Base(v.Notice.posted.URL.Path) == action
}

// Input returns what the visitor has entered into a field of the form that was refused.
func (v view) Input(action, field string) string {
	if !v.Refused(action) {
		return ""
	}
	return v.Notice.posted.FormValue(field)
}

// Selected reports whether a checkbox was checked in the form that was refused. Otherwise it returns preset.
func (v view) Selected(action, field, value string, preset bool) bool {
	if !v.Refused(action) {
		return preset
	}
	return slices.Contains(v.Notice.posted.Form[field], value)
}

// InputOr is like Input, but returns the stored value unless the form was refused.
func (v view) InputOr(action, field, stored string) string {
	if !v.Refused(action) {
		return stored
	}
	return v.Input(action, field)
}

// MayPush reports whether the visitor may change packages of at least some products.
func (v view) MayPush() bool { return v.Who.Role.Includes(catalog.RolePusher) }

// MayDestroy reports whether the visitor may delete and unpin packages of at least some products.
func (v view) MayDestroy() bool {
	return v.MayPush() && (v.Who.Role != catalog.RolePushOnly || len(v.Who.PusherOf) > 0)
}

// MayOperate reports whether the visitor may change the cluster.
func (v view) MayOperate() bool { return v.Who.Role.Includes(catalog.RoleOperator) }

var templateFuncs = template.FuncMap{
	"count":    func(n int, noun string) string { return render.Count(n, noun) },
	"number":   func(n int) string { return render.Number(n) },
	"size":     render.Size,
	"when":     when,
	"sentence": sentence,
	"stamp":    render.Stamp,
	"asset":    assetPath,
	"prose":    prose,
	"term":     term,
	"names":    render.FirstNames,
	"build":    newBuildView,
	"releases": render.PinnedReleases,
}

// sharedTemplates returns the layout, and the parts that several pages include.
var sharedTemplates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("layout.html").Funcs(templateFuncs).ParseFS(templateFiles, "templates/layout.html", "templates/table.html",
		"templates/chart.html", "templates/guide.html", "templates/stacks.html", "templates/file_pickers.html", "templates/manual_results.html"))
})

// pageTemplates has the template of each page, by name. Each has its own copy of the shared templates, so it is parsed at its first use.
var pageTemplates = func() map[string]func() *template.Template {
	files, err := templateFiles.ReadDir("templates")
	if err != nil {
		panic(err) // the directory is part of the binary
	}
	all := map[string]func() *template.Template{}
	for _, f := range files {
		all[strings.TrimSuffix(f.Name(), ".html")] = sync.OnceValue(func() *template.Template {
			return template.Must(template.Must(sharedTemplates().Clone()).ParseFS(templateFiles, path.Join("templates", f.Name())))
		})
	}
	return all
}()

// render writes a page. If it returns an error, it has written nothing.
func (u *UI) render(w http.ResponseWriter, r *http.Request, who api.Identity, p *Page) error {
	parsed := pageTemplates[p.Template]
	if parsed == nil {
		return fmt.Errorf("page %q has no template", p.Template)
	}
	for _, table := range p.Tables {
		table.link(r.URL)
	}
	if p.Notice == nil && !fromScript(r) { // a live page in another tab must not take it
		p.Notice = takeNotice(w, r)
	}
	if p.Notice != nil && p.Notice.Failed() {
		p.Status = p.Notice.status
	}
	here := cmp.Or(p.Section, r.URL.Path)
	var b bytes.Buffer
	if err := parsed().Execute(&b, view{Page: p, Menu: newMenu(here, who), Address: r.URL.RequestURI(), Who: who, Query: r.FormValue("q")}); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if p.Status != 0 {
		w.WriteHeader(p.Status)
	}
	_, err := b.WriteTo(w)
	return err
}

package webui

import (
	"cmp"
	"io/fs"
	"math"
	"net/http"
	"path"
	"sync"

	"symkeep/docs"
	"symkeep/internal/webui/manual"
)

// manualPath is the URL of the docs directory. Pages keep their file names, so that their relative links work.
const manualPath = "/ui/manual/"

// loadManual renders and indexes the manual when it is first needed.
var loadManual = sync.OnceValues(func() (*manual.Manual, error) { return manual.Load(docs.Files) })

// A manualView is either a page of the manual or the results of searching it.
type manualView struct {
	manual.Page
	Groups  []manual.Group
	Query   string
	Results []manual.Result
	List    *Table // has the links to the other pages of results
}

// showManual sends a page or picture from the manual. It requires no login, because the manual explains how to get one.
func (u *UI) showManual(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	info, err := fs.Stat(docs.Files, name)
	if err == nil && !info.IsDir() && path.Ext(name) != ".md" {
		http.ServeFileFS(w, r, docs.Files, name)
		return
	}
	who, _ := u.api.Identity(r.Context()) // only for the navigation
	u.show(w, request{r, who}, u.manualPage)
}

func (u *UI) manualPage(r request) (*Page, error) {
	m, err := loadManual()
	if err != nil {
		return nil, err
	}
	page := m.Pages[cmp.Or(r.PathValue("name"), manual.Home)]
	if page == nil {
		return u.unknown(r)
	}
	v := manualView{Groups: m.Groups, Query: r.param("q"), List: new(Table)}
	if v.Query == "" {
		v.Page = *page
	} else {
		v.Title = "Search the manual"
		v.List.ID, v.List.Untitled = "results", true
		all := m.Search(v.Query, math.MaxInt)
		v.Results, err = pageOf(r, v.List, all, searchRows, len(all))
	}
	return &Page{Title: v.Title, Template: "manual", Content: v}, err
}

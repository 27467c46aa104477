package webui

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

const releasesPath = "/ui/releases"

// releasePath returns the address of a version, or of a product if version is empty. Both are parameters, because they may have
// slashes and dots.
func releasePath(product, version string) string {
	v := url.Values{"product": {product}}
	if version != "" {
		v.Set("version", version)
	}
	return releasesPath + "?" + v.Encode()
}

// A releasesView is the content of the list of products, or of the versions of one.
type releasesView struct {
	api.ReleasesQuery
	Noun  string // for a row
	Total int
}

func (u *UI) releases(r request) (*Page, error) {
	if r.FormValue("version") != "" {
		return u.release(r)
	}
	offset, err := strconv.Atoi(cmp.Or(r.param("offset"), "0"))
	if err != nil {
		return nil, badInput("The offset %.80q is not valid. It must be a number.", r.param("offset"))
	}
	q := api.ReleasesQuery{Product: r.FormValue("product"), Search: r.param("search"), Offset: offset}
	list, err := u.api.Releases(r.Context(), q)
	if err != nil {
		return nil, err
	}
	v := releasesView{ReleasesQuery: q, Noun: "version", Total: list.Total}
	t := &Table{ID: "releases", Caption: "Versions", Untitled: true, Minor: []string{"Packages", "Versions"},
		Columns: []string{"Version", "State", "Platforms", "Packages", "Pushed"}}
	if q.Product == "" {
		v.Noun, t.Caption, t.Columns = "product", "Products", []string{"Product", "Version", "State", "Platforms", "Versions", "Pushed"}
	}
	t.Empty = "No matching " + v.Noun + "s."
	if q == (api.ReleasesQuery{}) {
		t.Empty = "Nothing has been pushed yet. Run `symkeep push --product NAME --version VERSION DIRECTORY` after a build."
	}
	if list.Next != 0 {
		t.Next = withParams(r.URL, url.Values{"offset": {strconv.Itoa(list.Next)}})
	}
	for _, s := range list.Releases {
		t.Rows = append(t.Rows, releaseRow(s, q.Product == ""))
	}
	return &Page{Title: cmp.Or(q.Product, "Releases"), Template: "releases", Tables: []*Table{t}, Content: v}, nil
}

func releaseRow(s api.ReleaseSummary, withProduct bool) (row []Cell) {
	link, count := releasePath(s.Product, s.Version), s.Packages
	if withProduct {
		row, count = append(row, text(s.Product).withLink(releasePath(s.Product, ""))), s.Versions
	}
	state := Cell{Text: "complete", Mark: "good"}
	switch {
	case s.Deleted:
		state = Cell{Text: "deleted", Mark: "quiet"}
	case !s.Checked:
		state = Cell{Text: "click to check", Mark: "quiet", Link: link, Unknown: true}
	case s.Gaps > 0:
		state = Cell{Text: render.Count(s.Gaps, "gap"), Mark: "bad", Link: link}
	}
	if s.Pins != nil {
		state.Badge = render.Pins(*s.Pins)
	}
	var platforms Cell
	var names []string
	for _, p := range s.Platforms {
		tag := Cell{Text: p.Platform, Mark: "quiet"}
		if len(p.Gaps) > 0 {
			tag = Cell{Text: p.Platform + ": " + render.GapName(p.Gaps[0]), Mark: "bad"}
		} else if p.Programs == 0 {
			continue
		}
		platforms.Tags, names = append(platforms.Tags, tag), append(names, tag.Text)
	}
	platforms.Data = strings.Join(names, ", ")
	return append(row, text(s.Version).withLink(link), state, platforms, number(count), stamp(s.PushedAt))
}

package webui

import (
	"net/url"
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

// NeedsFilter reports whether the list is long enough for a search field.
func (v releasesView) NeedsFilter() bool { return v.Total > 10 || v.Search != "" }

func (u *UI) releases(r request) (*Page, error) {
	if r.FormValue("version") != "" {
		return u.release(r)
	}
	q := api.ReleasesQuery{Product: r.FormValue("product"), Search: r.param("search")}
	v := releasesView{ReleasesQuery: q, Noun: "release"}
	t := &Table{ID: "releases", Caption: "Releases", Untitled: true, Minor: []string{"Packages", "Versions"}, ExportOnly: []string{"Pin"},
		Columns: []string{"Version", "Branch", "State", "Platforms", "Packages", "Pushed", "Pin"}}
	if q.Product == "" {
		v.Noun, t.Caption, t.Columns = "product", "Products", []string{"Product", "Version", "Branch", "State", "Platforms", "Versions", "Pushed", "Pin"}
	}
	t.Empty = "No matching " + v.Noun + "s."
	if q == (api.ReleasesQuery{}) {
		t.Empty = "Nothing has been pushed yet. Run `symkeep push --product NAME --version VERSION DIRECTORY` after a build."
	}
	fetch := func(cursor string, _ int) (p part[api.ReleaseSummary], err error) {
		if q.Offset, err = parseOffset(cursor); err != nil {
			return p, err
		}
		page, err := u.api.Releases(r.Context(), q)
		v.Total = page.Total
		return part[api.ReleaseSummary]{items: page.Releases, next: offsetCursor(page.Next), total: &page.Total}, err
	}
	listed, err := pagedList[api.ReleaseSummary]{param: "offset", fetch: fetch}.read(r, t)
	if err != nil {
		return nil, err
	}
	for _, s := range listed {
		t.Rows = append(t.Rows, releaseRow(s, q.Product == ""))
	}
	title := "Releases"
	if q.Product != "" {
		title += " of " + q.Product
	}
	return &Page{Title: title, Template: "releases", Tables: []*Table{t}, Content: v}, nil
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
	case s.InProgress:
		state = Cell{Text: "in progress", Mark: gapMark(s.Attention), Link: link}
	case s.Gaps > 0:
		state = Cell{Text: render.Count(s.Gaps, "gap"), Mark: gapMark(s.Attention), Link: link}
	}
	if s.Pins != nil {
		state.Badge = render.Pins(*s.Pins)
	}
	var platforms Cell
	var names []string
	for _, p := range s.Platforms {
		tag := Cell{Text: p.Platform, Mark: "quiet"}
		if len(p.Gaps) > 0 {
			tag = Cell{Text: p.Platform + ": " + render.PlatformGap(p, p.Gaps[0]), Mark: gapMark(s.Attention)}
		} else if p.Programs == 0 {
			continue
		}
		platforms.Tags, names = append(platforms.Tags, tag), append(names, tag.Text)
	}
	platforms.Data = strings.Join(names, ", ")
	return append(row, text(s.Version).withLink(link), text(render.Branch(s)), state, platforms, number(count), stamp(s.PushedAt), text(state.Badge))
}

// gapMark returns the color for the gaps of a version.
func gapMark(a api.Attention) string {
	switch {
	case a.NeedsAction:
		return "bad"
	case a.InProgress:
		return "info"
	}
	return "warn"
}

package webui

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A packageFilter is the content of the page with the list of packages: the fields of its form.
type packageFilter struct {
	Product, Version, Branch, By string
	Since, Until, Built          string // days
	Larger                       string // MiB
	State                        catalog.State
	Retry                        string // address of the page that validates failed packages again; empty if none is listed
	Delete                       string // address of the page that deletes the selected packages; empty without filters
}

// States returns the choices for State.
func (packageFilter) States() []catalog.State {
	return []catalog.State{catalog.StateGood, catalog.StateFailed, catalog.StateStuck, catalog.StateCommitted, catalog.StateOpen,
		catalog.StateTrashed, catalog.StatePurged, catalog.StateExpired}
}

func (u *UI) packages(r request) (*Page, error) {
	f, q, err := packagesQuery(r)
	if err != nil {
		return nil, err
	}
	t, err := u.packageTable(r, q)
	if err != nil {
		return nil, err
	}
	if f.State == catalog.StateFailed && len(t.Rows) > 0 {
		f.Retry = "/ui/packages/retry?" + r.URL.RawQuery
	}
	if q.Narrows() && len(t.Rows) > 0 {
		all := r.URL.Query()
		all.Del("before") // the link applies to all pages of the list
		f.Delete = "/ui/packages/delete?" + all.Encode()
	}
	return &Page{Title: "Packages", Template: "packages", Tables: []*Table{t}, Content: f}, nil
}

// packagesQuery parses the filters in the address.
func packagesQuery(r request) (packageFilter, api.PackagesQuery, error) {
	f := packageFilter{Product: r.param("product"), Version: r.param("version"), Branch: r.param("branch"), By: r.param("by"),
		Larger: r.param("larger"), State: catalog.State(r.param("state"))}
	q := api.PackagesQuery{Product: f.Product, Version: f.Version, By: f.By, State: f.State, Before: catalog.PackageID(r.param("before")), Limit: 50}
	if f.Branch != "" {
		q.Labels = map[string]string{catalog.LabelBranch: f.Branch}
	}
	if f.Larger != "" {
		n, err := strconv.ParseUint(f.Larger, 10, 32)
		if err != nil {
			return f, q, &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("size %q: wanted a number of MiB", f.Larger)}
		}
		q.LargerThan = int64(n) << 20
	}
	for _, p := range []struct {
		name string
		day  *string
		time *time.Time
		end  bool
	}{{"since", &f.Since, &q.Since, false}, {"until", &f.Until, &q.Until, true}, {"built", &f.Built, &q.BuiltBefore, false}} {
		text := r.param(p.name)
		if text == "" {
			continue
		}
		begin, end, err := api.ParsePeriod(text, time.Now())
		if err != nil {
			return f, q, &api.Error{Status: http.StatusBadRequest, Message: catalog.Text(err)}
		}
		*p.day, *p.time = begin.UTC().Format(time.DateOnly), begin
		if p.end {
			*p.time = end
		}
	}
	return f, q, nil
}

// packageTable lists packages, newest first.
func (u *UI) packageTable(r request, q api.PackagesQuery) (*Table, error) {
	t := &Table{ID: "packages", Caption: "Packages", Empty: "No package matches.",
		Columns: packageColumns}
	rows := q.Limit
	if r.exporting() {
		rows, q.Limit = maxExport, 500
		t.Columns = append(slices.Clone(t.Columns), "Package")
	}
	for {
		page, err := u.api.Packages(r.Context(), q)
		if err != nil {
			return nil, err
		}
		for _, p := range page.Packages {
			row := packageRow(p)
			if r.exporting() {
				row = append(row, text(string(p.ID)))
			}
			t.Rows = append(t.Rows, row)
		}
		if page.Next == "" {
			return t, nil
		}
		q.Before = catalog.PackageID(page.Next)
		if len(t.Rows) >= rows || !r.exporting() {
			break
		}
	}
	if len(t.Rows) == 0 {
		t.Empty = "No package since " + q.Before.Time().UTC().Format(time.DateOnly) + " matches."
	}
	t.Next = withParams(r.URL, url.Values{"before": {string(q.Before)}})
	return t, nil
}

// packageColumns are the columns of packageRow.
var packageColumns = []string{"Product", "Version", "State", "Branch", "Pushed by", "Files", "Size", "Errors", "Warnings", "Built", "Pushed"}

func packageRow(p catalog.Package) []Cell {
	link := packagePath(p.ID)
	by := Cell{}
	if p.Origin != nil {
		by = text(p.Origin.Who())
	}
	status := state(p.State)
	if p.Pin != "" {
		status.Text, status.Data = status.Text+", pinned", status.Text
	}
	return []Cell{text(p.Product).withLink(link), text(p.Version).withLink(link), status, text(p.Labels[catalog.LabelBranch]), by,
		number(p.Files), bytesCell(p.Bytes), number(p.Errors), number(p.Warnings), stamp(p.BuiltAt), stamp(p.OpenedAt)}
}

// packagesOf returns the address of the list with the packages of a product.
func packagesOf(product string) string {
	return "/ui/packages?" + url.Values{"product": {product}}.Encode()
}

package webui

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const packagesPath = "/ui/packages"

// A packageFilter has the fields of the form above the list of packages.
type packageFilter struct {
	Search, Product, Version, Branch, By string
	Labels                               []string // as KEY=VALUE
	Since, Until, Built, Used, Unused    string   // days
	Contains                             string
	Pinned                               bool
	Larger                               string // MiB
	State                                catalog.State
}

// Details describes the values in the fields that the form folds away.
func (f packageFilter) Details() string {
	var set []string
	for _, field := range []struct{ name, value string }{
		{"product", f.Product}, {"version", f.Version}, {"branch", f.Branch}, {"label", strings.Join(f.Labels, " ")}, {"pushed by", f.By},
		{"from", f.Since}, {"to", f.Until}, {"built before", f.Built}, {"size in MiB above", f.Larger},
		{"used since", f.Used}, {"not used since", f.Unused}, {"containing", f.Contains},
	} {
		if field.value != "" {
			set = append(set, field.name+" "+field.value)
		}
	}
	if f.Pinned {
		set = append(set, "pinned")
	}
	return strings.Join(set, ", ")
}

// States returns the choices for State. A rare state is offered only if the address selects it.
func (f packageFilter) States() (choices []Cell) {
	states := []catalog.State{catalog.StateGood, catalog.StateFailed, catalog.StateOpen, catalog.StateTrashed}
	if f.State != "" && !slices.Contains(states, f.State) {
		states = append(states, f.State)
	}
	for _, s := range states {
		choices = append(choices, state(s))
	}
	return choices
}

// A packagesView is the content of the page with the list of packages.
type packagesView struct {
	packageFilter
	Products, Branches []string // suggestions for the fields
	Listed             int
	IsExactProduct     bool   // Product looks like a pattern, but is a name
	Retry              string // address of the page that validates failed packages again; empty if none is listed
	Undelete           string // address of the page that restores deleted packages; empty unless only those are listed
	Delete             string // address of the page that deletes the selected packages; empty without filters
}

func (u *UI) packages(r request) (*Page, error) {
	f, q, err := u.packagesQuery(r)
	v := &packagesView{packageFilter: f, IsExactProduct: q.ExactProduct}
	p := &Page{Title: "Packages", Template: "packages", Content: v}
	if err != nil {
		return p, err
	}
	var sums api.Statistics
	if !r.who.Limited() {
		sums, err = u.api.Statistics(r.Context())
	}
	if err != nil {
		return p, err
	}
	t := newPackageTable("packages", "Packages")
	t.Untitled = true
	listed, err := u.listPackages(r, t, q)
	if err != nil {
		return p, err
	}
	v.Listed = len(listed)
	v.Products, v.Branches = suggestions(sums, listed)
	all := r.URL.Query()
	all.Del("before") // the links apply to all pages of the list
	all.Del("packages_row")
	if f.State == catalog.StateFailed && v.Listed > 0 {
		v.Retry = "/ui/packages/retry?" + all.Encode()
	}
	if f.State == catalog.StateTrashed && v.Listed > 0 {
		v.Undelete = undeletePath + "?" + all.Encode()
	}
	if q.Narrows() && slices.ContainsFunc(listed, api.ChangeDelete.Affects) {
		v.Delete = "/ui/packages/delete?" + all.Encode()
	}
	if q.Labels[catalog.LabelCommit] != "" {
		t.show("Commit")
	}
	p.Tables = []*Table{t}
	switch {
	case t.Next != "":
		t.Empty = "No matching packages have been found so far."
	case f.Product+f.Version+f.Branch != "":
		t.Empty += " Product, version and branch must match exactly, unless you use `*` as a wildcard. Use the Search field for partial matches."
	}
	return p, nil
}

// suggestions returns the largest products, and the products and branches of the listed packages.
func suggestions(sums api.Statistics, listed []catalog.Package) (products, branches []string) {
	for _, p := range sums.Products {
		products = append(products, p.Product)
	}
	for _, p := range listed {
		products, branches = append(products, p.Product), append(branches, p.Labels[catalog.LabelBranch])
	}
	slices.Sort(products)
	slices.Sort(branches)
	return slices.Compact(products), slices.Compact(branches)
}

// packagesQuery returns the filters in the address. The filter is complete even if there is an error. A * is no wildcard if a
// product has it in its name, so that its links and suggestions never select other products.
func (u *UI) packagesQuery(r request) (packageFilter, api.PackagesQuery, error) {
	f, q, err := parsePackageFilter(r)
	if err != nil || catalog.NewPattern(q.Product).IsExact() {
		return f, q, err
	}
	named, err := u.api.Packages(r.Context(), api.PackagesQuery{Product: q.Product, ExactProduct: true, Limit: 1})
	q.ExactProduct = len(named.Packages) > 0 && named.Packages[0].Product == q.Product
	return f, q, err
}

func parsePackageFilter(r request) (packageFilter, api.PackagesQuery, error) {
	f := packageFilter{Search: r.param("search"), Product: r.param("product"), Version: r.param("version"), Branch: r.param("branch"), By: r.param("by"),
		Since: r.param("since"), Until: r.param("until"), Built: r.param("built"), Larger: r.param("larger"), State: catalog.State(r.param("state")),
		Used: r.param("used"), Unused: r.param("unused"), Contains: r.param("contains"), Pinned: r.param("pinned") != ""}
	for _, label := range r.Form["label"] {
		if label = strings.TrimSpace(label); label != "" {
			f.Labels = append(f.Labels, label)
		}
	}
	q := api.PackagesQuery{Search: f.Search, Product: f.Product, Version: f.Version, By: f.By, State: f.State, Labels: map[string]string{},
		Contains: withoutChecksumSyntax(f.Contains), Pinned: f.Pinned}
	if f.Branch != "" {
		q.Labels[catalog.LabelBranch] = f.Branch
	}
	for _, label := range f.Labels {
		key, value, ok := strings.Cut(label, "=")
		if _, twice := q.Labels[key]; !ok || key == "" || twice {
			return f, q, badInputWith("Use KEY=VALUE, such as commit=4f2a91c*, and list each key only once.", "The label %.80q is not valid.", label)
		}
		q.Labels[key] = value
	}
	if f.Larger != "" {
		n, err := strconv.ParseUint(f.Larger, 10, 32)
		if err != nil {
			return f, q, badInputWith("Enter a whole number of MiB.", "The size %.80q is not valid.", f.Larger)
		}
		q.LargerThan = int64(n) << 20
	}
	for _, p := range []struct {
		day  *string
		time *time.Time
		end  bool
	}{{&f.Since, &q.Since, false}, {&f.Until, &q.Until, true}, {&f.Built, &q.BuiltBefore, false}, {&f.Used, &q.UsedSince, false}, {&f.Unused, &q.UnusedSince, false}} {
		if *p.day == "" {
			continue
		}
		begin, end, err := api.ParsePeriod(*p.day, time.Now())
		if err != nil {
			return f, q, api.NewError(err, "")
		}
		*p.day, *p.time = begin.UTC().Format(time.DateOnly), begin
		if p.end {
			*p.time = end
		}
	}
	return f, q, checkPeriod(f.Since, f.Until)
}

// checkPeriod checks the order of the fields From and To. Each is empty, or has the form 2026-12-31.
func checkPeriod(from, to string) error {
	if to != "" && from > to {
		return badInput("The From date is after the To date.")
	}
	return nil
}

// newPackageTable returns a table for addPackages.
func newPackageTable(id, caption string) *Table {
	return &Table{ID: id, Caption: caption, Empty: "No matching packages.", SingleLine: true,
		Columns: []string{"Product", "Version", "Platform", "State", "Branch", "Commit", "Pushed by", "Files", "Size", "Errors", "Warnings", "Built", "Pushed", "Last used", "Package", "Pin"},
		Minor:   []string{"Commit", "Size", "Warnings"}, ExportOnly: []string{"Commit", "Pushed by", "Files", "Errors", "Package", "Pin"},
		ExportLast: []string{"Platform", "Last used", "Pin"}}
}

func (t *Table) addPackages(packages []catalog.Package) {
	for _, p := range packages {
		t.Rows = append(t.Rows, packageRow(p))
	}
}

// listPackages fills a table with a page of the packages that match a query, and returns them.
func (u *UI) listPackages(r request, t *Table, q api.PackagesQuery) ([]catalog.Package, error) {
	q.Failure, q.Count = !r.exporting(), !r.exporting()
	packages, err := u.packageList(r, q).read(r, t)
	t.addPackages(packages)
	return packages, err
}

// packageList returns the packages that match a query. Its limit is the number of rows on a page, and may be 0.
func (u *UI) packageList(r request, q api.PackagesQuery) pagedList[catalog.Package] {
	q.Platforms = true
	fetch := func(cursor string, limit int) (part[catalog.Package], error) {
		q.Before, q.Limit = catalog.PackageID(cursor), limit
		page, err := u.api.Packages(r.Context(), q)
		q.Count = false // once is enough
		return part[catalog.Package]{page.Packages, page.Next, page.Total, page.TotalIsPartial}, err
	}
	return pagedList[catalog.Package]{param: "before", rows: q.Limit, fetch: fetch}
}

func packageRow(p catalog.Package) []Cell {
	link := packagePath(p.ID)
	by := Cell{}
	if p.Origin != nil {
		by = text(p.Origin.Who())
	}
	status := packageState(p)
	if p.Pin != "" {
		status.Badge = "pinned"
	}
	commit := p.Labels[catalog.LabelCommit]
	return []Cell{text(p.Product).withLink(link), text(p.Version).withLink(link), text(strings.Join(p.Platforms, ", ")), status, text(p.Labels[catalog.LabelBranch]),
		{Text: shortID(commit), Data: commit, Code: true}, by,
		number(p.Files), bytesCell(p.Bytes), number(p.Errors), number(p.Warnings), stamp(p.BuiltAt), stamp(p.OpenedAt), lastUse(p), text(string(p.ID)), text(p.Pin)}
}

// lastUse shows only the day, because nodes record a use at most twice a day.
func lastUse(p catalog.Package) Cell {
	if p.UsedAt.IsZero() && p.State == catalog.StateGood {
		return Cell{Text: "never", Unknown: true}
	}
	return Cell{Text: render.Day(p.UsedAt), Unknown: p.UsedAt.IsZero()}
}

// packageState shows a failure in red only while it needs action.
func packageState(p catalog.Package) Cell {
	cell := state(p.State)
	switch {
	case p.Discarded:
		cell.Text = "discarded"
	case p.Failure.NeedsAction:
		cell.Mark = "bad"
	case p.Failure.FixedBy != "":
		cell.Text, cell.Mark = cell.Text+", fixed later", "quiet"
	}
	return cell
}

// shortID returns the beginning of a commit or of the id of a file, which is enough for the search.
func shortID(id string) string { return fmt.Sprintf("%.8s", id) }

// packagesWith returns the address of the list of packages with some filters.
func packagesWith(filters url.Values) string { return packagesPath + "?" + filters.Encode() }

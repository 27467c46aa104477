package webui

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// maxDelete bounds the packages that one form deletes, so that the browser gets an answer soon.
const maxDelete = 200

// A deletePlan is the content of the page that shows a deletion before the visitor confirms it.
type deletePlan struct {
	api.PackagesPlan
	Warnings []string // about other packages that would lose a file
	IDs      string   // ids of the packages, separated by blanks. Only these are deleted
	Limit    string   // see describeLimit
	Reason   string
	Action   string // address of the form
	Back     string // address of the list
}

// planDelete shows what would be deleted: the packages that match the filters, or the one named package.
func (u *UI) planDelete(r request) (*Page, error) {
	_, q, err := u.packagesQuery(r)
	if err != nil {
		return nil, err
	}
	req := planRequest(r, api.ChangeDelete, q)
	if id := r.param("package"); id != "" {
		req.Packages = []catalog.PackageID{catalog.PackageID(id)}
	}
	plan, err := u.api.PlanPackages(r.Context(), req)
	if err != nil {
		return nil, err
	}
	deleted := newPackageTable("packages", "Packages to delete")
	deleted.Empty = "No packages would be deleted."
	if _, err := u.addPlanned(r, deleted, plan.Listed, len(plan.Packages)); err != nil {
		return nil, err
	}
	tables := []*Table{deleted}
	if plan.Pinned > 0 {
		kept, err := u.keptTable(r, plan)
		if err != nil {
			return nil, err
		}
		tables = append(tables, kept)
	}
	return &Page{Title: "Delete packages", Template: "delete", Tables: tables, Content: deletePlan{
		PackagesPlan: plan, Warnings: render.Losses(api.ChangeDelete, plan), IDs: joinIDs(plan.Packages),
		Limit: u.describeLimit(r, q, plan.More), Reason: r.param("reason"), Action: r.URL.RequestURI(), Back: listOf(r),
	}}, nil
}

// planRequest asks for the packages that one form changes, or for all of them if the visitor exports the list.
func planRequest(r request, change api.Change, q api.PackagesQuery) api.PlanRequest {
	q.Limit = maxDelete
	if r.exporting() {
		q.Limit = api.MaxPlanned
	}
	listed := max(r.rowsNeeded("packages", api.PlannedListed, api.MaxPlanned), r.rowsNeeded("pinned", api.PlannedListed, api.MaxPlanned))
	return api.PlanRequest{Change: change, Query: q, Listed: listed}
}

// describeLimit says how many packages match a query, if one form cannot change them all. Otherwise it returns "".
func (u *UI) describeLimit(r request, q api.PackagesQuery, isLimited bool) string {
	if !isLimited {
		return ""
	}
	q.Limit, q.Count = 1, true
	matching := "the packages"
	if page, _ := u.api.Packages(r.Context(), q); page.Total != nil { // an error only costs the number
		matching = totalText(*page.Total, page.TotalIsPartial) + " packages"
	}
	return "This changes only the newest of " + matching + " that match. Repeat it for the older ones."
}

// addPlanned fills a table with a page of the packages that a plan lists, and returns them.
func (u *UI) addPlanned(r request, t *Table, listed []catalog.Package, total int) ([]catalog.Package, error) {
	packages, err := pageOf(r, t, listed, api.PlannedListed, total)
	for i, p := range packages {
		if st, err := u.api.PackageWithPlatforms(r.Context(), p.ID); err == nil { // otherwise that cell stays empty
			packages[i].Platforms = st.Platforms
		}
	}
	t.addPackages(packages)
	return packages, err
}

// keptTable lists the protected packages of a plan, with the reason for each. Some are not pinned, but needed by a pinned package.
func (u *UI) keptTable(r request, plan api.PackagesPlan) (*Table, error) {
	t := newPackageTable("pinned", "Protected packages that will be kept")
	t.SingleLine = false
	kept, err := u.addPlanned(r, t, plan.Kept, plan.Pinned)
	column := slices.Index(t.Columns, "State")
	for i, p := range kept {
		t.Rows[i][column].Badge, t.Rows[i][column].Note = "", p.Pin
	}
	return t, err
}

// listOf returns the address of the page from which the visitor came to a plan.
func listOf(r request) string {
	if id := r.param("package"); id != "" {
		return packagePath(catalog.PackageID(id))
	}
	filters := r.URL.Query()
	for _, name := range []string{"reason", "packages_offset", "packages_row", "pinned_offset", "pinned_row"} {
		filters.Del(name)
	}
	return packagesWith(filters)
}

// deletePackages deletes the packages that planDelete has shown.
func (u *UI) deletePackages(r request) (outcome, error) {
	deleted, skipped, err := changeEach(r, func(id catalog.PackageID) error {
		return u.api.Delete(r.Context(), id, api.DeleteRequest{Reason: r.param("reason"), UnlessProtected: r.param("package") != string(id)})
	})
	o := outcome{Next: listOf(r), Back: withParams(r.URL, url.Values{"reason": {r.param("reason")}})}
	o.Undo = undeleteForm(deleted)
	o.countChanges("Deleted", len(deleted), skipped, "pinned or deleted")
	return o, err
}

// countChanges describes the result of changeEach. others says what someone else may have done to the skipped packages.
func (o *outcome) countChanges(verb string, changed, skipped int, others string) {
	if changed > 0 {
		o.Text = verb + " " + render.Count(changed, "package") + "."
	}
	if skipped > 0 {
		o.Warnings = append(o.Warnings, "Skipped "+render.Count(skipped, "package")+" that someone "+others+" in the meantime.")
	}
}

// joinIDs returns the value of the field that changeEach reads.
func joinIDs(ids []catalog.PackageID) string {
	var texts []string
	for _, id := range ids {
		texts = append(texts, string(id))
	}
	return strings.Join(texts, " ")
}

// changeEach calls change for the ids in the field packages, until it fails. It skips packages whose state does not allow the change.
func changeEach(r request, change func(catalog.PackageID) error) (changed []string, skipped int, err error) {
	ids := strings.Fields(r.FormValue("packages"))
	if len(ids) > maxDelete {
		return nil, 0, badInput("The request lists %d packages, but one request can change at most %d.", len(ids), maxDelete)
	}
	for _, text := range ids {
		id, err := catalog.ParsePackageID(text)
		if err != nil {
			return changed, skipped, api.NewError(err, "")
		}
		switch err := change(id); {
		case errors.Is(err, catalog.ErrConflict):
			skipped++
		case err != nil:
			return changed, skipped, err
		default:
			changed = append(changed, string(id))
		}
	}
	return changed, skipped, nil
}

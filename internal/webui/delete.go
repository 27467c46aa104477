package webui

import (
	"errors"
	"fmt"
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
	Reason   string
	Action   string // address of the form
	Back     string // address of the list
}

// planDelete shows what would be deleted: the packages that match the filters, or the one named package.
func (u *UI) planDelete(r request) (*Page, error) {
	_, q, err := packagesQuery(r)
	if err != nil {
		return nil, err
	}
	q.Limit = maxDelete
	req := api.PlanRequest{Change: api.ChangeDelete, Query: q}
	if id := r.param("package"); id != "" {
		req.Packages = []catalog.PackageID{catalog.PackageID(id)}
	}
	plan, err := u.api.PlanPackages(r.Context(), req)
	if err != nil {
		return nil, err
	}
	u.addPlatforms(r, plan.Listed)
	u.addPlatforms(r, plan.Kept)
	tables := []*Table{plannedTable(r, "packages", "Packages to delete", plan.Listed, len(plan.Packages))}
	tables[0].Empty = "No packages would be deleted."
	if plan.Pinned > 0 {
		tables = append(tables, keptTable(r, plan))
	}
	return &Page{Title: "Delete packages", Template: "delete", Tables: tables, Content: deletePlan{
		PackagesPlan: plan, Warnings: render.Losses(api.ChangeDelete, plan), IDs: joinIDs(plan.Packages),
		Reason: r.param("reason"), Action: r.URL.RequestURI(), Back: listOf(r),
	}}, nil
}

// addPlatforms fills in the platforms of the few packages that a plan lists. If a lookup fails, that cell stays empty.
func (u *UI) addPlatforms(r request, packages []catalog.Package) {
	for i, p := range packages {
		if st, err := u.api.PackageWithPlatforms(r.Context(), p.ID); err == nil {
			packages[i].Platforms = st.Platforms
		}
	}
}

// plannedTable lists the first packages of a plan.
func plannedTable(r request, id, caption string, listed []catalog.Package, total int) *Table {
	t := packageTable(r, listed)
	t.ID, t.Caption = id, caption
	if total > len(listed) {
		t.Caption += fmt.Sprintf(": the first %d of %s", len(listed), render.Number(total))
	}
	return t
}

// keptTable lists the protected packages of a plan, with the reason for each. Some are not pinned, but needed by a pinned package.
func keptTable(r request, plan api.PackagesPlan) *Table {
	t := plannedTable(r, "pinned", "Protected packages that will be kept", plan.Kept, plan.Pinned)
	t.SingleLine = false
	column := slices.Index(t.Columns, "State")
	for i, p := range plan.Kept {
		t.Rows[i][column].Badge, t.Rows[i][column].Note = "", p.Pin
	}
	return t
}

// listOf returns the address of the page from which the visitor came to a plan.
func listOf(r request) string {
	if id := r.param("package"); id != "" {
		return packagePath(catalog.PackageID(id))
	}
	filters := r.URL.Query()
	filters.Del("reason")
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

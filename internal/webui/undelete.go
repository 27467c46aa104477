package webui

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

const undeletePath = packagesPath + "/undelete"

// An undeletePlan is the content of the page that lists deleted packages before the visitor restores them.
type undeletePlan struct {
	api.PackagesPlan
	IDs   string // of the packages, separated by blanks. Only these are restored
	Limit string // see describeLimit
	Back  string // address of the list
}

// planUndelete shows the deleted packages that match the filters.
func (u *UI) planUndelete(r request) (*Page, error) {
	_, q, err := u.packagesQuery(r)
	if err != nil {
		return nil, err
	}
	q.State = catalog.StateTrashed
	plan, err := u.api.PlanPackages(r.Context(), planRequest(r, api.ChangeUndelete, q))
	if err != nil {
		return nil, err
	}
	t := newPackageTable("packages", "Packages to restore")
	if _, err := u.addPlanned(r, t, plan.Listed, len(plan.Packages)); err != nil {
		return nil, err
	}
	t.Empty = "There are no packages to restore."
	v := undeletePlan{PackagesPlan: plan, IDs: joinIDs(plan.Packages), Limit: u.describeLimit(r, q, plan.More), Back: listOf(r)}
	return &Page{Title: "Restore packages", Template: "undelete", Tables: []*Table{t}, Content: v}, nil
}

// undeleteForm returns the form that restores packages, or nil if there are none.
func undeleteForm(ids []string) *undoForm {
	if len(ids) == 0 {
		return nil
	}
	return &undoForm{undeletePath, map[string]string{"packages": strings.Join(ids, " ")}}
}

// undeletePackages restores the packages of an undeletePlan or an undeleteForm.
func (u *UI) undeletePackages(r request) (outcome, error) {
	restored, skipped, err := changeEach(r, func(id catalog.PackageID) error { return u.api.Undelete(r.Context(), id) })
	o := outcome{Next: localPath(r.param("next"))}
	o.countChanges("Restored", len(restored), skipped, "purged or restored")
	if err != nil {
		o.Undo = undeleteForm(strings.Fields(r.FormValue("packages"))[len(restored)+skipped:])
	}
	return o, err
}
